# What: everything that a fence agent needs on a node. The fencing devices themselves are part of the CIB.
# Scope: node. Safe to re-run at any time.
{% from "hadb/map.jinja" import hadb with context %}
include:
  - hadb.fencing.agent
  - hadb.fencing.wrapper
  - hadb.fencing.passwords
  - hadb.fencing.power_key
{% if hadb.fencing.sbd is defined %}
  - hadb.fencing.sbd
{% endif %}
