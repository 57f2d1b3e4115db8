# This node tells the cluster whether it could run the database: pacemaker.takeover and pacemaker.move ask for it.
# Scope: node. Safe to run again; touches neither the cluster's configuration nor the database.
{% from "hadb/release.jinja" import release with context %}
{% from "hadb/map.jinja" import hadb with context %}
{% set called = salt["hadb.interfaces"]() %}
{% set cards = [] %}
{% for vip in hadb.vips.values() %}{% do cards.append(called[vip.interface]) %}{% endfor %}
include:
  - hadb.pacemaker.agents

hadb check of this node knows what to look at:
  file.managed:
    - name: /etc/hadb/fitness.conf
    - contents:
      - "# Managed by Salt (hadb). Read by /usr/lib/hadb/fitness."
{% for name, value in {
    "luns": hadb.storage.luns | rejectattr("retire", "true") | map(attribute="wwid") | join(" "),
    "volume": hadb.storage.vg ~ "/" ~ hadb.storage.lv,
    "mount_point": hadb.storage.filesystem.mount_point,
    "binary": hadb.database.binary,
    "config": hadb.database.config_file,
    "question": "--validate-config" if hadb.database.flavour == "mysql" else "--help --verbose",
    "user": hadb.database.user.name,
    "uid": hadb.database.user.uid,
    "port": hadb.database.port,
    "interfaces": cards | unique | sort | join(" "),
  }.items() %}
      - {{ (name ~ "=" ~ (value | string | quote)) | json }}
{% endfor %}
    - user: root
    - group: root
    - mode: '0644'
    - makedirs: True
    - dir_mode: '0755'

hadb check of this node is installed:
  file.managed:
    - name: /usr/lib/hadb/fitness
    - source: salt://hadb/files/fitness
    - template: jinja
    - context:
        release: {{ release | json }}
    - user: root
    - group: root
    - mode: '0755'
    - require:
      - sls: hadb.pacemaker.agents

hadb check of this node has its unit:
  file.managed:
    - name: /etc/systemd/system/hadb-fitness.service
    - source: salt://hadb/files/hadb-fitness.service
    - user: root
    - group: root
    - mode: '0644'

hadb check of this node runs:
  hadb_unit.running:
    - name: hadb-fitness
    - watch:
      - file: hadb check of this node is installed
      - file: hadb check of this node has its unit
    - require:
      - file: hadb check of this node knows what to look at
