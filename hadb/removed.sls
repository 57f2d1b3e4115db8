# Takes hadb off a node whose cluster is given up: docs/howto/remove.md. Scope: node. Safe to run again; refused
# while the cluster or the database runs here. The LUNs stay as they are, and so does what it takes to use them: packages, the
# database's account, LVM, multipath, AppArmor.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/map.jinja" import hadb with context %}
{% set mount_point = hadb.storage.filesystem.mount_point %}
{# In a dry run Salt puts words of its own in the place of the comment; the name stays. #}
{% macro refused(why) %}
  test.fail_without_changes:
    - name: {{ why | json }}
    - comment: {{ why | json }}
{% endmacro %}
{% if salt["corosync.running"]() or salt["pacemaker.status"]().running %}
hadb stays on a node whose cluster runs:
{{ refused("first stop the database (`crm resource stop db`), then on both nodes the cluster (`systemctl stop pacemaker corosync`)") }}
{# Who stops Pacemaker in maintenance mode leaves the database running. #}
{% elif salt["halvm.occupant"](mount_point) %}
hadb stays on a node that uses the volume:
{{ refused(mount_point ~ " is mounted although the cluster is stopped, so the database may run: start Pacemaker, end the maintenance "
    ~ "(`crm maintenance off`), then stop first the database (`crm resource stop db`) and after it the cluster") }}
{% else %}
{% for unit in ("pacemaker", "corosync") + (("corosync-qdevice",) if hadb.corosync.quorum_device is defined else ()) %}
hadb {{ unit }} does not start at boot any more:
  service.disabled:
    - name: {{ unit }}
{% endfor %}
{% if salt["file.file_exists"]("/etc/systemd/system/sbd.service.d/hadb.conf") %}
hadb sbd does not start at boot any more:
  service.disabled:
    - name: sbd
{% endif %}
{% if salt["sbd.lun"]() %}
hadb leaves no configuration of sbd:
  file.absent:
    - name: /etc/default/sbd
{% endif %}
{% for unit in ("hadb-fitness.service", "hadb-monitor.service", "hadb-backup.timer", "hadb-log.path", "hadb-log.service", "hadb-offsite.timer", "hadb-offsite.service") if salt["file.file_exists"]("/etc/systemd/system/" ~ unit) %}
hadb leaves no running {{ unit }}:
  service.dead:
    - name: {{ unit }}
    - enable: False
{% endfor %}
{% if salt["file.directory_exists"]("/run/hadb/copy") or salt["file.is_link"]("/var/lib/hadb/copy") %}
hadb leaves no copy of the database:
  module.run:
    - dbbackup.copy:
      - directory: {{ hadb.backup.get("directory", "/backup") | json }}
      - remove: True
{% endif %}
{% for unit in salt["dbnode.units"]() %}
hadb leaves {{ unit }} to its package:
  service.unmasked:
    - name: {{ unit }}
{% endfor %}
hadb leaves the site its policy-rc.d:
  hadb.policy_in_force:
    - guard: False
{% for path in (
    "/etc/apt/apt.conf.d/99zz-hadb", "/etc/needrestart/conf.d/hadb.conf", "/usr/sbin/hadb-status", "/usr/sbin/fence_hadb", "/usr/sbin/fence_hadb_reservation",
    "/usr/sbin/fence_hadb_sbd", "/etc/systemd/system/user.slice.d/hadb.conf", "/usr/lib/hadb", "/usr/lib/ocf/resource.d/hadb",
    "/etc/corosync/corosync.conf", "/etc/corosync/authkey", "/var/lib/corosync/ringid_1", "/var/lib/corosync/ringid_2", "/run/corosync-ringid", "/etc/corosync/qdevice/net/nssdb",
    "/etc/network/interfaces.d/hadb-heartbeat", "/etc/netplan/90-hadb-heartbeat.yaml", "/etc/systemd/system/sbd.service.d/hadb.conf", "/etc/udev/rules.d/90-hadb-softdog.rules",
    "/etc/systemd/system/sbd.service.d/hadb-watchdog.conf", "/etc/modprobe.d/hadb.conf", "/etc/udev/rules.d/90-hadb.rules", "/etc/tmpfiles.d/hadb-database.conf", "/etc/systemd/system/pacemaker.service.d/hadb.conf",
    "/etc/systemd/system/resource-agents-deps.target.d/hadb.conf", "/etc/systemd/system/hadb-fitness.service",
    "/etc/systemd/system/hadb-backup.service", "/etc/systemd/system/hadb-backup.timer", "/etc/systemd/system/hadb-log.path",
    "/etc/systemd/system/corosync-qdevice.service.d/hadb.conf", "/etc/systemd/system/corosync.service.d/hadb.conf",
    "/etc/systemd/system/hadb-offsite.service", "/etc/systemd/system/hadb-offsite.timer",
    "/etc/systemd/system/hadb-log.service", "/etc/systemd/system/hadb-monitor.service", "/etc/systemd/logind.conf.d/hadb.conf", "/var/lib/hadb", "/run/hadb",
    "/var/lib/prometheus/node-exporter/hadb.prom", "/var/lib/prometheus/node-exporter/hadb-monitor.prom",
    "/var/lib/prometheus/node-exporter/hadb-backup.prom") %}
hadb leaves no {{ path }}:
  file.absent:
    - name: {{ path }}
{% endfor %}
{% for path in salt["file.find"]("/etc/systemd/network", name="05-hadb-heartbeat-*") %}
hadb leaves no {{ path }}:
  file.absent:
    - name: {{ path }}
{% endfor %}
{% if salt["file.directory_exists"]("/var/lib/pacemaker/cib") %}
hadb leaves no configuration of the cluster:
  file.directory:
    - name: /var/lib/pacemaker/cib
    - clean: True
{% endif %}
{% for path in salt["file.find"]("/var/lib/pacemaker/lrm/secrets", name="fence-*", type="d") %}
hadb leaves no {{ path }}:
  file.absent:
    - name: {{ path }}
{% endfor %}
{# Last: until then a run that was interrupted finds a node here, also without a pillar. #}
hadb leaves no /etc/hadb:
  file.absent:
    - name: /etc/hadb
{% endif %}
{% endcall %}
