# Installs the packages; the database user exists first, so that its files get the equal ids. Scope: node.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/map.jinja" import hadb with context %}
{% set wanted = hadb.packages.base + hadb.packages.storage + hadb.packages.cluster + hadb.packages.fencing
    + hadb.packages["database_" ~ hadb.database.flavour] %}
{% if hadb.fencing.reservations %}{% set wanted = wanted + hadb.packages.reservations %}{% endif %}
{% if hadb.fencing.sbd is defined %}{% set wanted = wanted + hadb.packages.sbd %}{% endif %}
{% if hadb.fencing.get("protocol") == "redfish" %}{% set wanted = wanted + hadb.packages.fencing_curl %}{% endif %}
{# It would bring ifupdown to a node that has none. #}
{% if hadb.heartbeat.mode == "bond" and hadb.heartbeat.manage and salt["cmd.has_exec"]("ifup") %}{% set wanted = wanted + hadb.packages.bond %}{% endif %}
{% if hadb.storage.filesystem.type == "xfs" %}{% set wanted = wanted + hadb.packages.xfs %}{% endif %}
{% if hadb.corosync.quorum_device is defined %}{% set wanted = wanted + hadb.packages.quorum_device %}{% endif %}
{% if hadb.backup.directory is defined and hadb.database.flavour == "mariadb" %}{% set wanted = wanted + hadb.packages.backup %}{% endif %}
{% if hadb.backup.offsite is defined %}{% set wanted = wanted + hadb.packages.offsite %}{% endif %}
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
      - file: hadb keeps packages from starting cluster and database
      - file: hadb keeps needrestart from restarting cluster and database

hadb packages are installed:
  pkg.installed:
    - pkgs: {{ wanted | json }}
    - install_recommends: False
    - require:
      - hadb: hadb packages are whole
      - sls: hadb.database.user
      - sls: hadb.database.service
{% if hadb.fencing.sbd is defined %}
      - sls: hadb.package.sbd
{% endif %}
{% endcall %}
