# Refuses to go on with a pillar that cannot be right; names all faults at once. Scope: node. Changes nothing.
{% from "hadb/modules.jinja" import require_modules %}
{% do require_modules() %}
hadb pillar is valid:
  hadb.pillar_valid:
    - failhard: True
