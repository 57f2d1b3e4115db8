# `hadb` as an adoption applies it, and as its dry runs predict it. Scope: node. Safe to run again: outside
# a dry run it is the same as `hadb`.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/modules.jinja" import minion_lacks %}
include:
  - hadb
{% if not minion_lacks and not salt["hadb.faults"]() %}

extend:
  hadb database is started by Pacemaker only:
    dbnode.units_masked:
      - before_adoption: True
{% endif %}
{% endcall %}
