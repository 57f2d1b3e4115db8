# What the preflight needs on a blank node, to ask the other node's BMC and its other fence devices. Scope: node. Starts nothing.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/map.jinja" import hadb with context %}
{% set others = hadb.nodes.values() | selectattr("fencing", "defined") | list %}
{% set over_redfish = hadb.fencing.get("protocol") == "redfish" %}
{% set wanted = hadb.packages.base + (hadb.packages.fencing if others else []) %}
{% if over_redfish %}
{% set wanted = wanted + hadb.packages.fencing_curl %}
include:
  - hadb.fencing.redfish
{% endif %}

hadb apt is free for what asks BMCs:
  hadb.apt_idle: []

hadb can ask BMCs:
  pkg.installed:
    - pkgs: {{ wanted | json }}
    - install_recommends: False
    - require:
      - hadb: hadb apt is free for what asks BMCs
{% endcall %}
