# How this node reaches the other site; without hadb:other_site nothing is installed. No secret is in this SLS or in its result.
# Scope: node. Safe to run again. A standby stays one when the section leaves the pillar.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/map.jinja" import hadb with context %}
{% if hadb.other_site is defined %}
hadb knows the other site:
  dbsite.linked: []
{% else %}
hadb knows no other site:
  file.absent:
    - name: /etc/hadb/other-site.json
{% endif %}
{% endcall %}
