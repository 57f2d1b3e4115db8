# Pacemaker on this node. Scope: node. Safe to run again; never starts or stops it.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
include:
  - hadb.pacemaker.agents
  - hadb.pacemaker.boot_order
  - hadb.pacemaker.service
  - hadb.pacemaker.monitor
  - hadb.pacemaker.status
{% endcall %}
