# Installs the packages; the database user exists first, so that its files get the equal ids. Scope: node.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/map.jinja" import hadb with context %}
include:
  - hadb.package.hold
  - hadb.database.user
  - hadb.database.service
{% if hadb.fencing.sbd is defined %}
  - hadb.package.sbd
{% endif %}

hadb packages are whole:
  hadb.packages_whole:
    - require:
      - hadb: hadb keeps packages from starting cluster and database
      - file: hadb keeps needrestart from restarting cluster and database

hadb packages are installed:
  pkg.installed:
    - pkgs: {{ salt["hadb.packages"]() | json }}
    - install_recommends: False
    - require:
      - hadb: hadb packages are whole
      - sls: hadb.database.user
      - sls: hadb.database.service
{% if hadb.fencing.sbd is defined %}
      - sls: hadb.package.sbd
{% endif %}
{% endcall %}
