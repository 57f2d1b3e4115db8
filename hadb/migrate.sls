# Takes away what earlier releases have left on a node, and installs the services that have replaced it.
# Scope: node. Safe to run again; touches neither the cluster's configuration nor the database.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/map.jinja" import hadb with context %}
{% set systemd = "/etc/systemd/system/" %}
include:
  - hadb.database.backup
  - hadb.pacemaker.fitness

{# Release 0.1.0 starts the archiver by this unit, so it has to be gone before the archiver is replaced or stopped. #}
{% if salt["file.file_exists"](systemd ~ "hadb-log.path") %}
hadb leaves no running hadb-log.path:
  service.dead:
    - name: hadb-log.path
    - enable: False

hadb leaves no hadb-log.path:
  file.absent:
    - name: {{ systemd }}hadb-log.path
    - require:
      - service: hadb leaves no running hadb-log.path
{% if hadb.backup.directory is defined %}
    - require_in:
      - file: hadb backup has hadb-log.service
{% elif salt["file.file_exists"](systemd ~ "hadb-log.service") %}
    - require_in:
      - service: hadb leaves no running hadb-log.service
{% endif %}
{% endif %}

{# Releases up to 1.1 keep the settings of backups there. #}
hadb leaves no /etc/hadb/backup.conf:
  file.absent:
    - name: /etc/hadb/backup.conf
    - require:
      - file: hadb services have their settings
{% endcall %}
