# The name by which Salt formulas are undone; it is hadb.removed. Scope: node. It removes no data and no package, and is
# refused while the cluster or the database runs here: docs/howto/remove.md.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
include:
  - hadb.removed
{% endcall %}
