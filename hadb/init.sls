# What every node gets. Scope: node. Safe on any node at any time, also in the middle of a failover:
# it never starts, stops or moves the database, never touches a LUN or a VIP, never undoes an operator's hold.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/modules.jinja" import minion_lacks %}
{% if minion_lacks %}
{# A state, because Salt logs a traceback for every exception in a template, and salt-call prints that log.
    The message is the name too, because in a dry run Salt replaces the comment. #}
hadb modules are synced:
  test.fail_without_changes:
    - name: {{ minion_lacks | json }}
    - comment: {{ minion_lacks | json }}
    - order: first
    - failhard: True
{% else %}
include:
  - hadb.pillar
{# With a faulty pillar nothing else is even rendered: the first state names all faults. #}
{% if not salt["hadb.faults"]() %}
{# First, because it stops the run on a node whose database is not hadb's. #}
  - hadb.database.service
  - hadb.package
  - hadb.storage
  - hadb.database
  - hadb.heartbeat
  - hadb.corosync
  - hadb.pacemaker
  - hadb.migrate
  - hadb.fencing
  - hadb.verify.node
{% endif %}
{% endif %}
{% endcall %}
