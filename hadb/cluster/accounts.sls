# Databases, accounts and grants; Nova's own by the preset. Scope: once. Safe to run again, with the server
# running or not. Access that the pillar no longer gives is closed; passwords are read by the state, not rendered.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/map.jinja" import hadb with context %}
{% set accounts = dict() %}
{% for name, account in hadb.database.accounts | dictsort %}
{% do accounts.update({name: {"hosts": account.get("hosts"), "grants": account.get("grants")}}) %}
{% for key in ("tls", "plugin", "admin") if key in account %}{% do accounts[name].update({key: account[key]}) %}{% endfor %}
{% endfor %}
include:
  - hadb.cluster.instance

hadb databases and accounts are complete:
  dbinstance.content_present:
    - name: {{ hadb.database.datadir | json }}
    - mount_point: {{ hadb.storage.filesystem.mount_point | json }}
    - flavour: {{ hadb.database.flavour | json }}
    - presets: {{ hadb.database.presets | json }}
    - databases: {{ hadb.database.databases | json }}
    - accounts: {{ accounts | json }}
{% for key in ("other_accounts", "close") if key in hadb.database %}
    - {{ key }}: {{ hadb.database[key] | json }}
{% endfor %}
    - socket: {{ hadb.database.socket | json }}
    - pid_file: {{ hadb.database.pid_file | json }}
    - config: {{ hadb.database.config_file | json }}
    - require:
      - dbinstance: hadb database instance is made
{% endcall %}
