# This node tells the cluster whether it could run the database. That is the monitor's job, so this takes away the
# separate service that releases up to 1.0.0 have for it. Scope: node. Safe to run again.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% set unit = "/etc/systemd/system/hadb-fitness.service" %}
include:
  - hadb.pacemaker.agents
  - hadb.pacemaker.monitor
{% if salt["file.file_exists"](unit) %}

hadb leaves no running check beside the monitor:
  service.dead:
    - name: hadb-fitness
    - enable: False
    - require_in:
      - hadb_unit: hadb monitor runs
{% for path in ("/usr/lib/hadb/fitness", "/etc/hadb/fitness.conf", "/var/lib/prometheus/node-exporter/hadb.prom", unit) %}

hadb leaves no {{ path }} of that check:
  file.absent:
    - name: {{ path }}
    - require:
      - service: hadb leaves no running check beside the monitor
{% endfor %}
{% else %}

hadb leaves no check beside the monitor:
  file.absent:
    - name: {{ unit }}
{% endif %}
{% endcall %}
