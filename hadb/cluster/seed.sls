# A standby's first data, from a backup of the source; nothing where no standby runs. Scope: once. Safe to run again.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
hadb standby is seeded:
  dbsite.seeded: []
{% endcall %}
