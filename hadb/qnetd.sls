# The quorum device's daemon, on a third machine; its package makes the CA. hadb.orch applies it to hadb:corosync:quorum_device:minion.
# Needs no pillar. Safe to run again; one daemon serves any number of clusters.
# That machine need not have hadb's modules, so the wait for apt's lock is Salt's own, of about half an hour.
hadb quorum device is installed:
  pkg.installed:
    - name: corosync-qnetd
    - install_recommends: False

hadb quorum device runs:
  service.running:
    - name: corosync-qnetd
    - enable: True
    - require:
      - pkg: hadb quorum device is installed
