# A backup every night on the active node, and the binlog archive; without hadb:backup:directory nothing is installed.
# Scope: node. Safe to run again; a backup that is under way goes on.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/release.jinja" import release with context %}
{% from "hadb/map.jinja" import hadb with context %}
{% set backup, systemd = hadb.backup, "/etc/systemd/system/" %}
{% set units = ["hadb-backup.timer", "hadb-backup.service", "hadb-log.service"] %}
{% set wanted = backup.directory is defined %}
{% for unit in units if not wanted and salt["file.file_exists"](systemd ~ unit) %}
{% if unit != "hadb-backup.service" %}
hadb leaves no running {{ unit }}:
  service.dead:
    - name: {{ unit }}
    - enable: False
    - require_in:
      - file: hadb leaves no {{ unit }}
{% endif %}
hadb leaves no {{ unit }}:
  file.absent:
    - name: {{ systemd ~ unit }}
{% endfor %}
include:
  - hadb.package
  - hadb.package.code
{% if wanted %}
{% for unit in units %}
hadb backup has {{ unit }}:
  file.managed:
    - name: {{ systemd ~ unit }}
    - source: salt://hadb/files/{{ unit }}
    - template: jinja
    - context: {{ {"at": backup.at, "release": release} | json }}
    - user: root
    - group: root
    - mode: '0644'
{% endfor %}
{% for unit in ("hadb-backup.timer", "hadb-log.service") %}
hadb backup starts {{ unit.partition(".")[0] }}:
  hadb_unit.running:
    - name: {{ unit }}
    - watch:
      - file: hadb backup has {{ unit }}
{% if unit == "hadb-log.service" %}
      - file: hadb services have their settings
      - hadb: hadb code is installed
{% endif %}
    - require:
      - sls: hadb.package.code
      - sls: hadb.package
      - file: hadb backup has hadb-backup.service
{% endfor %}
{% else %}
hadb leaves no metrics of backups:
  file.absent:
    - name: /var/lib/prometheus/node-exporter/hadb-backup.prom
{% endif %}
{% endcall %}
