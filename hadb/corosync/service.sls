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
    - onchanges_in:
      - module: hadb systemd knows the settings of Corosync
{% endif %}
{% set drop_in = "/etc/systemd/system/corosync.service.d/hadb.conf" %}
{% set is_lowered = hadb.corosync.quorum_device is defined and grains.get("num_cpus") == 1 %}
{# The file stays when the device goes: Corosync needs the weight until its next start brings the priority back. #}
{% set has_weight = is_lowered or salt["file.file_exists"](drop_in) %}
{% if has_weight %}

hadb the priority of Corosync suits the CPUs:
  file.managed:
    - name: {{ drop_in }}
    - source: salt://hadb/files/corosync.service.conf
    - template: jinja
    - context: {{ {"is_lowered": is_lowered} | json }}
    - makedirs: True
    - mode: '0644'
    - user: root
    - group: root
    - onchanges_in:
      - module: hadb systemd knows the settings of Corosync
{% endif %}
{% if hadb.corosync.quorum_device is defined or has_weight %}

hadb systemd knows the settings of Corosync:
  module.run:
    - service.systemctl_reload: []
{% endif %}
{% set pid = salt["service.show"]("corosync").get("MainPID") | int if is_lowered else 0 %}
{% if pid and "SCHED_RR" in salt["cmd.run"](["chrt", "--pid", pid | string], python_shell=False) %}

# After the reload, so that it is never without both the priority and the weight.
hadb the running Corosync has ordinary priority:
  cmd.run:
    - name: chrt --all-tasks --other --pid 0 {{ pid }}
    - require:
      - file: hadb the priority of Corosync suits the CPUs
      - module: hadb systemd knows the settings of Corosync
{% endif %}
{% endcall %}
