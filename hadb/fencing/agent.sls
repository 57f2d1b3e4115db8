# What: hadb's own fence agents, where Pacemaker looks for agents (hadb:fencing:agent: fence_hadb, hadb:fencing:reservations).
# Scope: node. Safe to re-run at any time; the next fencing uses a new one.
{% from "hadb/release.jinja" import release with context %}
include:
  - hadb.pacemaker.agents

hadb fence agent is installed:
  file.managed:
    - name: /usr/sbin/fence_hadb
    - source: salt://hadb/files/fence_hadb
    - template: jinja
    - context:
        release: {{ release | json }}
    - user: root
    - group: root
    - mode: '0755'
    - require:
      - file: hadb common part of the agents is installed, agent
      - file: hadb common part of the agents is installed, fence

hadb fence agent for reservations is installed:
  file.managed:
    - name: /usr/sbin/fence_hadb_reservation
    - source: salt://hadb/files/fence_hadb_reservation
    - template: jinja
    - context:
        release: {{ release | json }}
    - user: root
    - group: root
    - mode: '0755'
    - require:
      - file: hadb common part of the agents is installed, agent
      - file: hadb common part of the agents is installed, fence
      - file: hadb common part of the agents is installed, reservation

hadb registry that makes ipmitool quick is installed:
  file.managed:
    - name: /usr/lib/hadb/home/.local/usr/share/misc/enterprise-numbers.txt
    - source: salt://hadb/files/enterprise-numbers.txt
    - user: root
    - group: root
    - mode: '0644'
    - makedirs: True
    - dir_mode: '0755'
