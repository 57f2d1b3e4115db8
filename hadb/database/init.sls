# What a node needs to run the database; the server itself is started by Pacemaker only. Scope: node.
# Safe to run again, at any time: nothing here starts, stops or restarts it.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/map.jinja" import hadb with context %}
include:
  - hadb.database.user
  - hadb.database.service
  - hadb.database.runtime
  - hadb.database.apparmor
  - hadb.database.config
  - hadb.database.backup
  - hadb.database.offsite
{% if hadb.other_site is defined or salt["file.file_exists"]("/etc/hadb/other-site.json") %}
  - hadb.database.other_site
{% endif %}
{% endcall %}
