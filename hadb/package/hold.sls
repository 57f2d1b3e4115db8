# Keeps packages from starting, stopping or restarting the cluster and the database, at installation and at every
# later upgrade: that is Pacemaker's business. Scope: node. Safe to run again.
# invoke-rc.d and deb-systemd-invoke ask policy-rc.d, needrestart its own configuration; everything that is not named there
# goes on as the site has it.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
include:
  - hadb.pillar

hadb keeps packages from starting cluster and database:
  hadb.policy_in_force:
    - require:
      - hadb: hadb pillar is valid

hadb keeps needrestart from restarting cluster and database:
  file.managed:
    - name: /etc/needrestart/conf.d/hadb.conf
    - source: salt://hadb/files/needrestart.conf
    - mode: '0644'
    - user: root
    - group: root
    - makedirs: True
    - dir_mode: '0755'
    - require:
      - hadb: hadb pillar is valid

hadb keeps unattended upgrades from cluster and database:
  file.managed:
    - name: /etc/apt/apt.conf.d/99zz-hadb
    - source: salt://hadb/files/unattended-upgrades.conf
    - mode: '0644'
    - user: root
    - group: root
    - require:
      - hadb: hadb pillar is valid
{% endcall %}
