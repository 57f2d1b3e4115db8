# What: Corosync starts at boot, so that a node that was fenced comes back by itself. Not started here.
# Scope: node. Safe to re-run at any time.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/map.jinja" import hadb with context %}
include:
  - hadb.package

hadb corosync starts at boot:
  hadb_unit.enabled:
    - name: corosync
    - require:
      - sls: hadb.package
{% if hadb.corosync.quorum_device is defined %}

hadb corosync-qdevice ends with Corosync:
  file.managed:
    - name: /etc/systemd/system/corosync-qdevice.service.d/hadb.conf
    - source: salt://hadb/files/corosync-qdevice.service.conf
    - makedirs: True
    - mode: '0644'
    - user: root
    - group: root

hadb systemd knows that corosync-qdevice ends with Corosync:
  module.run:
    - service.systemctl_reload: []
    - onchanges:
      - file: hadb corosync-qdevice ends with Corosync
{% endif %}
{% set drop_in = "/etc/systemd/system/corosync.service.d/hadb.conf" %}
{% set is_lowered = hadb.corosync.quorum_device is defined and grains.get("num_cpus") == 1 %}
{% set has_drop_in = salt["file.file_exists"](drop_in) %}
{# Before the file, so that an interrupted run does it again. #}
{% set pid = salt["service.show"]("corosync").get("MainPID") | int if is_lowered and not has_drop_in else 0 %}
{% if pid %}

hadb the running Corosync has ordinary priority:
  cmd.run:
    - name: chrt --all-tasks --other --pid 0 {{ pid }}
    - require_in:
      - file: hadb the priority of Corosync suits the CPUs
{% endif %}
{% if is_lowered or has_drop_in %}

hadb the priority of Corosync suits the CPUs:
{% if is_lowered %}
  file.managed:
    - source: salt://hadb/files/corosync.service.conf
    - makedirs: True
    - mode: '0644'
    - user: root
    - group: root
{% else %}
  file.absent:
{% endif %}
    - name: {{ drop_in }}

hadb systemd knows the priority of Corosync:
  module.run:
    - service.systemctl_reload: []
    - onchanges:
      - file: hadb the priority of Corosync suits the CPUs
{% endif %}
{% endcall %}
