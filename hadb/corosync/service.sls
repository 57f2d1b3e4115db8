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

hadb Corosync shares a single CPU with corosync-qdevice:
  file.managed:
    - name: /etc/systemd/system/hadb-one-cpu.service
    - source: salt://hadb/files/hadb-one-cpu.service
    - mode: '0644'
    - user: root
    - group: root

hadb the units for corosync-qdevice are in force:
  module.run:
    - service.systemctl_reload: []
    - service.start:
      - name: hadb-one-cpu
    - onchanges:
      - file: hadb corosync-qdevice ends with Corosync
      - file: hadb Corosync shares a single CPU with corosync-qdevice
{% endif %}
{% endcall %}
