# A backup every night on the active node, and the binlog archive; without hadb:backup:directory nothing is installed.
# Scope: node. Safe to run again; a backup that is under way goes on.
{% from "hadb/release.jinja" import release with context %}
{% from "hadb/map.jinja" import hadb with context %}
{% set backup, settings, systemd = hadb.backup, "/etc/hadb/backup.conf", "/etc/systemd/system/" %}
{% set units = ["hadb-backup.timer", "hadb-backup.service", "hadb-log.service"] %}
{% set wanted = backup.directory is defined %}
{# hadb-log.path is of release 0.1.0. #}
{% for unit in ["hadb-log.path"] + ([] if wanted else units) if salt["file.file_exists"](systemd ~ unit) %}
{% if unit != "hadb-backup.service" %}
hadb leaves no running {{ unit }}:
  service.dead:
    - name: {{ unit }}
    - enable: False
    - require_in:
      - file: hadb leaves no {{ unit }}
{% if wanted %}
      - file: hadb backup has hadb-log.service
{% endif %}
{% endif %}
hadb leaves no {{ unit }}:
  file.absent:
    - name: {{ systemd ~ unit }}
{% endfor %}
{% if wanted %}
include:
  - hadb.package
  - hadb.package.code

hadb backup has {{ settings }}:
  file.managed:
    - name: {{ settings }}
    - contents:
      - "# Managed by Salt (hadb). Read by hadb-backup.service, hadb-log.service and the module dbbackup."
      - directory={{ backup.directory }}
      - keep={{ backup.keep }}
      - keep_days={{ backup.get("keep_days", 0) }}
      - log={{ backup.log }}
      - cluster={{ hadb.cluster_name }}
      - nodes={{ hadb.nodes | sort | join(" ") }}
      - config={{ hadb.database.config_file }}
      - datadir={{ hadb.database.datadir }}
      - socket={{ hadb.database.socket }}
{% if backup.offsite is defined %}
      - offsite_every={{ backup.offsite.every }}
{% endif %}
    - user: root
    - group: root
    - mode: '0644'
    - makedirs: True
    - dir_mode: '0755'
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
      - file: hadb backup has {{ settings }}
{% if unit == "hadb-log.service" %}
      - hadb: hadb code is installed
{% endif %}
    - require:
      - hadb: hadb code is installed
      - sls: hadb.package
      - file: hadb backup has hadb-backup.service
{% endfor %}
{% else %}
{% for path in (settings, "/var/lib/prometheus/node-exporter/hadb-backup.prom") %}
hadb leaves no {{ path }}:
  file.absent:
    - name: {{ path }}
{% endfor %}
{% endif %}
