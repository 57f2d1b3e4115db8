# What: the key or the CA by which this node recognises its peer's Redfish BMC.
# Scope: node. Safe to re-run at any time; a known key is never replaced.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
include:
  - hadb.fencing.redfish

hadb Redfish BMCs are recognised:
  ipmitool.recognised:
    - require:
      - file: hadb Redfish client is installed
{% endcall %}
