# hadb.orch.adopt: a pair that was built by hand becomes hadb's while its database runs. On the master, with its pillar in place:
#   salt-run state.orchestrate hadb.orch.adopt [test=True]
# From "lets everything run on" to the end nobody would take over. Run again, it goes on where it stopped; then run hadb.orch.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/orch/steps.jinja" import step, check, turn, told, master_lacks with context %}
{% if master_lacks %}
{{ told(master_lacks) }}
{% else %}
{% from "hadb/map.jinja" import hadb with context %}
{{ check("pillar is valid", "hadb.pillar_valid") }}
{% if not salt["hadb.faults"]() %}
{% set nodes = dict() %}
{% for name, node in hadb.nodes.items() %}{% do nodes.update({name: node.get("minion_id", name)}) %}{% endfor %}
{% set both, one = nodes.values() | list, [nodes[hadb.bootstrap_node]] %}

{{ turn("no other run is under way") }}
{{ check("modules are on both nodes", "hadb.modules_synced", nodes=nodes) }}
{{ check("preflight has passed", "hadb.preflight_passed", topics=["system", "luns", "sbd"]) }}
{{ check("nothing would be lost", "hadb.adoptable", nodes=nodes) }}
{{ step("BMCs can be asked", both, "hadb.package.bmc") }}
{{ check("preflight of fencing has passed", "hadb.preflight_passed", topics=["bmc", "cipher_zero"]) }}
{{ step("cluster lets everything run on", one, "hadb.cluster.adoption_begun") }}
{{ step("nodes are prepared", both, "hadb.cluster.adoption_foreseen") }}
{{ check("Corosync key is the same on both nodes", "corosync.authkey_agreed", nodes=nodes, bootstrap=hadb.bootstrap_node) }}
{% if hadb.fencing.sbd is defined %}
{{ check("SBD is on both nodes", "sbd.agreed", nodes=nodes) }}
{% endif %}
{{ step("Corosync stops where its file needs that", both, "hadb.cluster.paused") }}
{{ step("Corosync and Pacemaker run", both, "hadb.cluster.start") }}
{{ check("both nodes are online", "hadb.proven", proof="cluster", within=180) }}
{% if hadb.fencing.sbd is defined %}
{{ check("sbd watches both nodes", "hadb.proven", proof="sbd", within=30) }}
{% endif %}
{{ step("cluster is hadb's", one, "hadb.cluster.adopted") }}
{{ check("fencing answers for the right node", "hadb.proven", proof="fencing", within=240) }}
{{ check("database runs on one node", "hadb.proven", proof="placement", within=60) }}
{% endif %}
{% endif %}
{% endcall %}
