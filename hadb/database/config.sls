# The option file that the server is started with, whole: nothing in /etc/mysql can weaken it. Scope: node.
# Safe to run again: the server that is installed checks the file before it counts, and a running one takes it at its next start.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/map.jinja" import hadb with context %}
{% set database = hadb.database %}
include:
  - hadb.package
  - hadb.database.user
{% if database.tls is defined %}
  - hadb.database.tls
{% endif %}

hadb database is configured:
  dbnode.configured:
    - name: {{ database.config_file | json }}
    - flavour: {{ database.flavour | json }}
    - datadir: {{ database.datadir | json }}
    - socket: {{ database.socket | json }}
    - pid_file: {{ database.pid_file | json }}
    - error_log: {{ database.error_log | json }}
    - user: {{ database.user.name | json }}
    - port: {{ database.port | json }}
    - bind_address: {{ database.bind_address | json }}
    - settings: {{ database.settings | json }}
    - binary: {{ database.binary | json }}
    - mount_point: {{ hadb.storage.filesystem.mount_point | json }}
    - require:
      - sls: hadb.package
      - dbnode: hadb database account is present
{% if database.tls is defined %}
      - dbtls: hadb database has its certificate
{% endif %}
{% endcall %}
