# The monitor of what Pacemaker cannot see: client network, LUNs, commits, readiness, and connections that a failover leaves.
# Scope: node. Safe to run again; touches neither the cluster's configuration nor the database.
{% from "hadb/release.jinja" import release with context %}
{% from "hadb/map.jinja" import hadb with context %}
{% set called, vips, witnesses, ours = salt["hadb.interfaces"](), {}, {}, [] %}
{% for name, vip in hadb.vips.items() %}
{% do vips.update({name: [vip.address, called[vip.interface]]}) %}
{% do witnesses.update({name: vip.get("witnesses", [])}) %}
{% endfor %}
{% for node in hadb.nodes.values() %}
{% do ours.extend([node.address] + node.links + ([node.bmc.address] if node.bmc is defined else [])) %}
{% endfor %}
{% set database = {} %}
{% for key in ("flavour", "port", "datadir", "socket", "pid_file", "error_log", "config_file", "binary", "user") %}
{% do database.update({key: hadb.database[key]}) %}
{% endfor %}
{% if hadb.database.tls is defined %}{% do database.update({"tls": true}) %}{% endif %}
{% set settings = {
    "nodes": hadb.nodes | sort,
    "luns": hadb.storage.luns | rejectattr("retire", "true") | map(attribute="wwid") | list,
    "volume": hadb.storage.vg ~ "/" ~ hadb.storage.lv,
    "mount_point": hadb.storage.filesystem.mount_point,
    "database": database,
    "backups": hadb.backup.get("directory", ""),
    "vips": vips,
    "witnesses": witnesses,
    "ours": ours | sort,
    "failover_after": hadb.storage.get("failover_after", 0),
    "sbd": hadb.fencing.sbd is defined,
    "agents": hadb.pacemaker.agents,
  } %}
include:
  - hadb.package
  - hadb.package.code

hadb monitor knows what to look at:
  file.managed:
    - name: /etc/hadb/monitor.json
    - contents: {{ settings | json | json }}
    - user: root
    - group: root
    - mode: '0644'
    - makedirs: True
    - dir_mode: '0755'

hadb monitor has its unit:
  file.managed:
    - name: /etc/systemd/system/hadb-monitor.service
    - source: salt://hadb/files/hadb-monitor.service
    - template: jinja
    - context: {{ {"release": release} | json }}
    - user: root
    - group: root
    - mode: '0644'

hadb monitor runs:
  hadb_unit.running:
    - name: hadb-monitor
    - watch:
      - file: hadb monitor knows what to look at
      - file: hadb monitor has its unit
      - hadb: hadb code is installed
    - require:
      - sls: hadb.package
