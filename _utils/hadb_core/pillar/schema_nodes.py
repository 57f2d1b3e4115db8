"""The part of the pillar's schema that is about a node and what switches its power."""

from __future__ import annotations

from hadb_core.pillar.schema_kinds import address, interface, listing, mapping, name, record, secret, text

_PARAMETER = {"names": r"^[a-z][a-z0-9_]{0,63}$", "called": "lower-case letters, digits and _"}

DEVICE = record(
    "A fence device: a PDU, a chassis, a hypervisor.",
    {
        "agent": text(
            "Its fence agent.",
            r"^fence_[a-z0-9_]{1,50}$",
            "the name of a fence agent such as fence_apc_snmp",
            "fence_apc_snmp",
        ),
        "options": {
            "type": "object",
            "description": "The agent's parameters, as `fence_apc_snmp -o metadata` lists them; none that is secret.",
            "open": True,
            **_PARAMETER,
            "example": {"ip": "10.20.0.210", "plug": 3},
            "additionalProperties": {
                "type": ["string", "integer", "boolean"],
                "description": "Value.",
                "pattern": r"^[\x20-\x7e]{0,255}$",
                "meaning": "one line of ASCII",
                "example": 3,
            },
        },
        "secrets": {
            "type": "object",
            "description": "The agent's secret parameters, such as `password` or `community`.",
            **_PARAMETER,
            "example": {"password": "..."},
            "additionalProperties": secret("Value.", 128, 1),
        },
    },
    ("agent",),
)

NODE = record(
    "One of the two database nodes; its key is the node's host name (`uname -n`), which is its name in the cluster.",
    {
        "minion_id": name("Salt minion id, where it differs from the node's name.", "db1.example.org"),
        "address": address("Address on the management network.", "10.20.0.11"),
        "links": listing(
            "Addresses of the Corosync links, one per heartbeat interface and in their order.",
            address("Address of one link.", "172.16.1.1"),
            minItems=1,
            maxItems=8,
        ),
        "interfaces": mapping(
            "This node's own name for an interface, if it differs from the name in the rest of the pillar.",
            interface("Its name on this node."),
        )
        | {"example": {"eth2": "ens2f0"}},
        "bmc": record(
            "The node's BMC.",
            {
                "address": address("Address of the BMC.", "10.20.0.101"),
                "username": text(
                    "Account on the BMC; needs the privilege `fencing:privlvl`.",
                    r"^[A-Za-z0-9][A-Za-z0-9._@-]{0,15}$",
                    "at most 16 letters, digits and . _ @ -",
                    "hadb",
                ),
                # IPMI 2.0, 22.30 Set User Password: 16 or 20 bytes.
                "password": secret("Its password.", 20),
                "system": text(
                    "The machine's own path in its BMC, for Redfish.",
                    r"^/redfish/v1/Systems/[A-Za-z0-9][A-Za-z0-9._-]*$",
                    "a path such as /redfish/v1/Systems/System.Embedded.1",
                    "/redfish/v1/Systems/1",
                ),
                "ca": text(
                    "For Redfish: the CA of the BMC's certificate, which must name `address`. Left out: hadb pins its key.",
                    r"^(/[^\n]+|[\s\S]*-----BEGIN [\s\S]+)$",
                    "PEM text, or the path of a file on the nodes",
                    "/etc/ssl/bmc-ca.pem",
                ),
                "new_password": secret(
                    "The next password. Set it with `salt-run hadb.rotate apply=True`; then make it `password`.",
                    20,
                ),
            },
            ("address", "username", "password"),
        ),
        "fencing": mapping(
            "Other fence devices, under names that you choose. They are used if the BMC fails or there is none. All of them must succeed.",
            DEVICE,
            minProperties=1,
        )
        | {"example": {"strip": {"agent": "fence_apc_snmp"}}},
    },
    ("address", "links"),
) | {"either": ["bmc", "fencing"]}

EXAMPLE = {
    f"db{number}": {
        "address": f"10.20.0.1{number}",
        "links": [f"172.16.1.{number}"],
        "bmc": {"address": f"10.20.0.10{number}", "username": "hadb", "password": "..."},
    }
    for number in (1, 2)
}
