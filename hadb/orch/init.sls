# hadb.orch: from two blank nodes to a fenced, verified database. Runs on the master:
#   salt-run state.orchestrate hadb.orch [test=True]
# Every phase ends in its proof; a failed one stops the run. Run again, it goes on where it stopped.
{% from "hadb/node.jinja" import on_a_node with context %}
{% call on_a_node() %}
{% from "hadb/orch/steps.jinja" import step, check, turn, look, told, master_lacks with context %}
{% if master_lacks %}
{{ told(master_lacks) }}
{% else %}
{{ check("pillar is valid", "hadb.pillar_valid") }}
{# With a faulty pillar nothing else is even rendered: the first state names all faults. #}
{% if not salt["hadb.faults"]() %}
{% from "hadb/map.jinja" import hadb with context %}
{% set nodes = dict() %}
{% for name, node in hadb.nodes.items() %}{% do nodes.update({name: node.get("minion_id", name)}) %}{% endfor %}
{% set both = nodes.values() | list %}

{{ turn("no other run is under way") }}
{{ look("there is something to do", nodes) }}
{{ check("modules are on both nodes", "hadb.modules_synced", nodes=nodes) }}
{{ check("preflight has passed", "hadb.preflight_passed", topics=["system", "luns", "sbd", "configuration", "ports"]) }}
{{ step("BMCs can be asked", both, "hadb.package.bmc") }}
{% if hadb.fencing.get("protocol") == "redfish" %}
{{ check("no node has lost the key of a BMC", "ipmitool.keys_shared", nodes=nodes) }}
{% endif %}
{# Here and below: also after a step that changed nothing. It may have waited for what a killed run left under way on the nodes,
    and what was asked before it is out of date then. #}
{{ check("preflight of fencing has passed", "hadb.preflight_passed", topics=["bmc", "cipher_zero"]) }}
{{ step("nodes are prepared", both, "hadb") }}
{% if hadb.fencing.get("protocol") == "redfish" %}
{{ check("both nodes know the keys of the BMCs", "ipmitool.keys_shared", always=True, nodes=nodes) }}
{% endif %}
{{ check("Corosync key is the same on both nodes", "corosync.authkey_agreed", always=True, nodes=nodes, bootstrap=hadb.bootstrap_node) }}
{{ check("LUNs are the same on both nodes and free, and the ports open", "hadb.preflight_passed", topics=["luns", "ports"], links_within=60) }}
{{ step("volume and database exist", both, "hadb.cluster") }}
{{ step("partitions are known to both nodes", both, "hadb.storage.partitions", follows_up=True) }}
{{ check("volume is seen by both and open on none but its owner", "hadb.proven", proof="volume") }}
{% if hadb.fencing.sbd is defined %}
{{ check("SBD is on both nodes", "sbd.agreed", nodes=nodes) }}
{% endif %}
{{ step("Corosync and Pacemaker run", both, "hadb.cluster.start") }}
{{ check("membership holds over every link", "hadb.proven", proof="membership", within=60) }}
{% if hadb.corosync.quorum_device is defined %}
{{ check("quorum device knows the nodes", "corosync.device_ready", always=True, nodes=nodes, cluster_name=hadb.cluster_name, device=hadb.corosync.quorum_device) }}
{% endif %}
{{ check("Corosync does what its file says", "corosync.loaded", always=True, nodes=nodes) }}
{{ check("both nodes are online", "hadb.proven", proof="cluster", within=180) }}
{% if hadb.fencing.reservations %}
{{ check("LUNs can be reserved", "hadb.preflight_passed", topics=["reservations"]) }}
{% endif %}
{% if hadb.fencing.sbd is defined %}
{{ check("sbd watches both nodes", "hadb.proven", proof="sbd", within=30) }}
{% endif %}
{{ step("cluster is configured", [nodes[hadb.bootstrap_node]], "hadb.cluster.cib") }}
{{ check("fencing answers for the right node", "hadb.proven", proof="fencing", within=240) }}
{{ check("database runs on one node", "hadb.proven", proof="placement", within=300) }}
{# After the two that wait: while Pacemaker starts the database, a slow node's minion may be too late for a step that asks once.
    And sbd goes only when the other fencing devices are proven. #}
{% if hadb.fencing.sbd is not defined %}
{{ check("SBD is on no node", "sbd.agreed", nodes=nodes) }}
{% endif %}
{% if hadb.fencing.reservations %}
{{ check("LUNs are reserved for that node", "hadb.proven", proof="reservations", within=30) }}
{% endif %}
{% if hadb.other_site is defined %}
{{ step("a standby has the data of its source", both, "hadb.cluster.seed") }}
{% endif %}
{{ check("clients reach the database through every VIP", "hadb.proven", always=True, proof="clients", within=30) }}
{% endif %}
{% endif %}
{% endcall %}
