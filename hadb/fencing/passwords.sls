# What: the password of every node's BMC and the secrets of its other fence devices, on every node, for root only. No password is in this SLS or in its result.
# Scope: node. Safe to re-run at any time; the next fencing uses a new password.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/map.jinja" import hadb with context %}
{% set bmcs = {} %}
{% for name, node in hadb.nodes.items() %}
{% if node.bmc is defined %}{% do bmcs.update({node.bmc.address: "hadb:nodes:" ~ name ~ ":bmc:password"}) %}{% endif %}
{% for device, its in node.get("fencing", {}).items() %}{% for secret in its.get("secrets", {}) %}
{% do bmcs.update({name ~ "-" ~ device ~ "-" ~ secret: "hadb:nodes:" ~ name ~ ":fencing:" ~ device ~ ":secrets:" ~ secret}) %}
{% endfor %}{% endfor %}
{% endfor %}

hadb fencing secrets are where Pacemaker reads them:
  pacemaker.secrets_present:
    - name: /var/lib/pacemaker/lrm/secrets
    - document: {{ {"nodes": hadb.nodes} | json }}

hadb fencing passwords are in place:
  ipmitool.passwords_present:
    - name: /etc/hadb/bmc
    - bmcs: {{ bmcs | json }}
{% endcall %}
