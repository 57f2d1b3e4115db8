# The first role of a site that has another, and a standby's first data. Scope: once. Safe to run again: neither is ever changed.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
include:
  - hadb.cluster.accounts
  - hadb.cluster.seed

hadb site has a role:
  dbsite.role_stored:
    - require:
      - dbinstance: hadb databases and accounts are complete
    - require_in:
      - dbsite: hadb standby is seeded
      - halvm: hadb filesystem is left to Pacemaker
{% endcall %}
