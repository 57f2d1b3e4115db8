# The monitor of what Pacemaker cannot see: client network, LUNs, commits, and connections that a failover leaves.
# Scope: node. Safe to run again; touches neither the cluster's configuration nor the database.
{% from "hadb/map.jinja" import hadb with context %}
{% set called, vips, ours = salt["hadb.interfaces"](), {}, [] %}
{% for name, vip in hadb.vips.items() %}{% do vips.update({name: [vip.address, called[vip.interface]]}) %}{% endfor %}
{% for node in hadb.nodes.values() %}
{% do ours.extend([node.address] + node.links + ([node.bmc.address] if node.bmc is defined else [])) %}
{% endfor %}
{% set database = {} %}
{% for key in ("flavour", "port", "datadir", "socket", "pid_file", "error_log", "config_file") %}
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
    "ours": ours | sort,
    "failover_after": hadb.storage.get("failover_after", 0),
  } %}
{% set code = salt["hadb.version"]().core_path.rpartition("/")[0] %}
include:
  - hadb.package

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
    - context: {{ {"python": grains.pythonexecutable, "code": code} | json }}
    - user: root
    - group: root
    - mode: '0644'

hadb monitor runs:
  hadb_unit.running:
    - name: hadb-monitor
    - watch:
      - file: hadb monitor knows what to look at
      - file: hadb monitor has its unit
    - require:
      - sls: hadb.package
