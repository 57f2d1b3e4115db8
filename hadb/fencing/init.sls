# What: everything that a fence agent needs on a node. The fencing devices themselves are part of the CIB.
# Scope: node. Safe to re-run at any time.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/map.jinja" import hadb with context %}
include:
  - hadb.fencing.agent
  - hadb.fencing.wrapper
  - hadb.fencing.passwords
{% if hadb.fencing.get("protocol") == "redfish" %}
  - hadb.fencing.keys
{% endif %}
  - hadb.fencing.power_key
{% if hadb.fencing.sbd is defined %}
  - hadb.fencing.sbd
{% endif %}
{% endcall %}
