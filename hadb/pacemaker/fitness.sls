# This node tells the cluster whether it could run the database. That is the monitor's job; hadb.migrate takes away the
# separate service that releases up to 1.0.0 have for it. Scope: node. Safe to run again.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
include:
  - hadb.pacemaker.agents
  - hadb.pacemaker.monitor
  - hadb.migrate
{% endcall %}
