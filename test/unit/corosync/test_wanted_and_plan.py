"""The wanted file, how it differs from another one, and what it takes for that to count."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from inline_snapshot import snapshot

from hadb_core.corosync import corosync_plan
from hadb_core.corosync.corosync_conf import Comment, Entry, Section, flatten, parse, render
from hadb_core.corosync.corosync_plan import differences, impact, plan, plan_reload, unknown_keys
from hadb_core.corosync.corosync_wanted import timing_faults, wanted
from hadb_core.errors import Invalid, Refused
from refusal import refused

NODES = {"db2": ["172.16.1.2", "172.16.2.2"], "db1": ["172.16.1.1", "172.16.2.1"]}
SETTINGS = {"port": 5405, "token": 3000, "crypto_cipher": "aes256", "crypto_hash": "sha256"}
PATH = "/etc/corosync/corosync.conf"


def tree(**settings: Any) -> Any:
    return wanted("nova-db", NODES, {**SETTINGS, **settings})


def test_the_file_says_what_a_two_node_cluster_needs() -> None:
    flat = flatten(tree())
    assert flat["totem.transport"] == "knet"
    assert (flat["quorum.two_node"], flat["quorum.wait_for_all"]) == ("1", "1")
    assert (flat["totem.crypto_cipher"], flat["totem.crypto_hash"]) == ("aes256", "sha256")
    assert flat["nodelist.node[db1].nodeid"] == "1"
    assert flat["nodelist.node[db2].ring1_addr"] == "172.16.2.2"
    assert flat["totem.interface[1].mcastport"] == "5406"


def test_both_nodes_write_the_same_file_whatever_the_order_of_the_pillar() -> None:
    assert render(tree()) == render(wanted("nova-db", dict(sorted(NODES.items())), SETTINGS))


def test_several_links_are_all_used_at_once_and_one_needs_no_mode() -> None:
    assert flatten(tree())["totem.link_mode"] == "active"
    single = wanted("nova-db", {name: links[:1] for name, links in NODES.items()}, SETTINGS)
    assert "totem.link_mode" not in flatten(single)


@pytest.mark.parametrize(
    "settings", [{"consensus": 100}, {"consensus": 250}, {"token_retransmits_before_loss_const": 33}]
)
def test_a_consensus_below_the_token_and_the_densest_retransmits_are_written(
    settings: dict[str, Any],
) -> None:
    ((key, value),) = settings.items()
    assert flatten(tree(token=1000, **settings))[f"totem.{key}"] == str(value)


def test_what_hadb_writes_has_no_unknown_key() -> None:
    assert unknown_keys(tree(consensus=3600, token_retransmits_before_loss_const=10)) == []


@pytest.mark.parametrize(
    ("nodes", "settings", "fault"),
    [
        (
            {"db1": ["10.0.0.1"]},
            SETTINGS,
            snapshot("hadb:nodes: two_node quorum needs exactly two nodes, but there are 1"),
        ),
        (
            {"db1": ["10.0.0.1"], "db2": ["10.0.0.2", "10.0.1.2"]},
            SETTINGS,
            snapshot("hadb:nodes: every node needs the same number of links"),
        ),
        (
            {"db1": ["10.0.0.1"], "db2": ["10.0.0.1"]},
            SETTINGS,
            snapshot("hadb:nodes: 10.0.0.1 is the address of two links"),
        ),
        (
            {"db1": ["10.0.0.1"], "db2": ["db2"]},
            SETTINGS,
            snapshot("hadb:nodes:db2:links: 'db2' is not an IP address"),
        ),
        (
            {"db1": [], "db2": []},
            SETTINGS,
            snapshot("""\
hadb:nodes:db1:links: must have 1 to 8 addresses, but has 0
hadb:nodes:db2:links: must have 1 to 8 addresses, but has 0\
"""),
        ),
        (
            NODES,
            {**SETTINGS, "crypto_cipher": "none"},
            snapshot(
                "hadb:corosync: crypto_cipher and crypto_hash must both be set and not `none`; without them anyone who can send UDP to a link can take the cluster over"
            ),
        ),
        (
            NODES,
            {"port": 5405, "token": 3000},
            snapshot(
                "hadb:corosync: crypto_cipher and crypto_hash must both be set and not `none`; without them anyone who can send UDP to a link can take the cluster over"
            ),
        ),
        (NODES, {**SETTINGS, "port": "5405"}, snapshot("hadb:corosync:port: must be a number")),
        (NODES, {**SETTINGS, "consensus": "250"}, snapshot("hadb:corosync:consensus: must be a number")),
        (
            NODES,
            {**SETTINGS, "consensus": 50},
            snapshot("hadb:corosync:consensus: 50 ms is not more than the join timeout of 50 ms"),
        ),
        (
            NODES,
            {**SETTINGS, "token": 1000, "token_retransmits_before_loss_const": 34},
            snapshot(
                "hadb:corosync:token_retransmits_before_loss_const: 34 within a token of 1000 ms are less than 30 ms apart, which Corosync refuses; at most 33 fit"
            ),
        ),
    ],
)
def test_input_that_cannot_be_right_is_refused(
    nodes: dict[str, list[str]], settings: dict[str, Any], fault: str
) -> None:
    with refused(Invalid, fault):
        wanted("nova-db", nodes, settings)


def test_an_unknown_key_and_an_unknown_section_are_named_with_their_place() -> None:
    assert unknown_keys(parse("totem {\n tokn: 1\n interface {\n prt: 1\n }\n}\nqorum {\n}\nstray: 1\n")) == [
        "totem.tokn", "totem.interface.prt", "qorum", "stray",
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("settings", "needs"),
    [
        ({"token": 5000}, "reload"),
        ({"consensus": 4000}, "reload"),
        ({"crypto_cipher": "aes128", "token": 5000}, "reload"),
        ({"port": 6000}, "restart"),
        ({"port": 6000, "token": 5000}, "restart"),
        ({}, "none"),
    ],
)
def test_the_impact_of_a_change_is_known(settings: dict[str, Any], needs: str) -> None:
    assert impact(differences(tree(), tree(**settings))) == needs


def test_a_wanted_file_leaves_nothing_to_do() -> None:
    assert not plan(render(tree()), tree(), PATH, running=True)


def test_a_missing_file_is_written_whole() -> None:
    (step,) = plan(None, tree(), PATH, running=False).steps
    assert (step.do, step.path, step.old) == ("write_configuration", PATH, None)
    assert step.new["totem.token"] == "3000"
    assert step.args["text"] == render(tree())


def test_a_drifted_value_is_shown_alone() -> None:
    drifted = render(tree()).replace("token: 3000", "token: 1")
    found = plan(drifted, tree(), PATH, running=False)
    assert found.changes() == {PATH: {"old": {"totem.token": "1"}, "new": {"totem.token": "3000"}}}
    assert found.remarks == ()


def test_a_comment_by_hand_is_overwritten_and_said_to_be_that() -> None:
    (step,) = plan(render(tree()) + "# mine\n", tree(), PATH, running=True).steps
    assert step.old == snapshot("other comments or layout")


def test_a_file_that_cannot_be_read_is_replaced() -> None:
    (step,) = plan("totem {\n", tree(), PATH, running=False).steps
    assert "not readable" in step.old


def test_a_running_corosync_gets_a_remark_about_a_reload() -> None:
    (remark,) = plan(render(tree(token=2000)), tree(), PATH, running=True).remarks
    assert "hadb.orch` reloads it" in remark


def test_a_running_corosync_gets_a_remark_about_a_restart() -> None:
    (remark,) = plan(render(tree(port=1)), tree(), PATH, running=True).remarks
    assert "needs a restart of Corosync on both nodes" in remark


def pending(changes: dict[str, Any], needs: str, file: str = "same") -> dict[str, Any]:
    return {"running": True, "file": file, "impact": needs, "changes": changes}


TOKEN = {"totem.token": {"old": "1", "new": "2"}}


def test_one_reload_serves_all_nodes() -> None:
    (step,) = plan_reload({"db2": pending(TOKEN, "reload"), "db1": pending(TOKEN, "reload")}).steps
    assert (step.do, step.args) == ("reload", {"node": "db1"})


def test_nothing_pending_reloads_nothing_even_with_different_files() -> None:
    assert not plan_reload({"db1": pending({}, "none", "a"), "db2": pending({}, "none", "b")})


def test_different_files_are_never_reloaded() -> None:
    with refused(
        Refused,
        "Corosync has to reload its file (totem.token), but corosync.conf differs between the nodes. What to do: `salt '*' state.apply hadb`, then run hadb.orch again",
    ):
        plan_reload({"db1": pending(TOKEN, "reload", "a"), "db2": pending({}, "none", "b")})


def test_a_restart_is_never_done() -> None:
    change = {"totem.transport": {"old": "udpu", "new": "knet"}}
    with refused(
        Refused,
        "Corosync needs a restart on both nodes for totem.transport. What to do: in a maintenance window run `crm cluster stop` on both nodes, then `crm cluster start`; or take the change back",
    ):
        plan_reload({"db1": pending(change, "restart"), "db2": pending({}, "none")})


def test_nothing_is_reloaded_across_versions() -> None:
    nodes = {"db1": pending(TOKEN, "reload"), "db2": pending(TOKEN, "reload")}
    nodes["db1"]["version"], nodes["db2"]["version"] = "3.1.7", "3.1.9"
    with refused(
        Refused,
        "Corosync has to reload its file (totem.token), but the nodes run different versions: 3.1.7 on db1, 3.1.9 on db2. What to do: bring both nodes to one version first and restart Corosync where the old one still runs",
    ):
        plan_reload(nodes)
    nodes["db1"]["version"] = "3.1.9"
    assert plan_reload(nodes)


def test_the_table_of_keys_covers_every_link_of_a_node() -> None:
    assert {f"ring{link}_addr" for link in range(8)} <= corosync_plan._KNOWN_KEYS["nodelist.node"]


@settings(max_examples=50)
@given(st.integers(0, 600), st.text(max_size=40), st.booleans())
def test_whatever_is_in_the_file_one_write_makes_it_right(cut: int, junk: str, running: bool) -> None:
    """Also a file that an interrupted editor left behind, at any length."""
    left = render(tree())[:cut] + junk
    found = plan(left, tree(), PATH, running=running)
    for step in found.steps:
        left = step.args["text"]
    assert not plan(left, tree(), PATH, running=running)


def test_what_other_clusters_have_in_their_files_is_known() -> None:
    text = (
        "quorum {\n device {\n  model: net\n  votes: 1\n  net {\n   host: q\n   algorithm: ffsplit\n  }\n"
        "  heuristics {\n   mode: sync\n   exec_ping: /bin/ping\n   exc_typo: x\n  }\n }\n}\n"
        "uidgid {\n uid: a\n}\nuidgid {\n gid: b\n}\nresources {\n watchdog_device: off\n}\n"
    )
    assert unknown_keys(parse(text)) == ["quorum.device.heuristics.exc_typo"]
    assert {"uidgid[a].uid", "uidgid[b].gid"} <= set(flatten(parse(text)))


def test_the_only_link_is_not_given_up_before_the_token() -> None:
    bonded = wanted("nova-db", {node: links[:1] for node, links in NODES.items()}, SETTINGS)
    assert int(flatten(bonded)["totem.interface[0].knet_ping_timeout"]) > SETTINGS["token"]


def test_the_wanted_file_is_written_whole() -> None:
    timing = {"consensus": 3600, "token_retransmits_before_loss_const": 10}
    assert wanted("nova-db", NODES, SETTINGS | timing) == snapshot(
        Section(
            name="",
            items=(
                Comment(
                    text="# Managed by Salt (hadb, state corosync.configured). Changes made here are overwritten."
                ),
                Section(
                    name="totem",
                    items=(
                        Entry(key="version", value="2"),
                        Entry(key="cluster_name", value="nova-db"),
                        Entry(key="transport", value="knet"),
                        Entry(key="link_mode", value="active"),
                        Entry(key="crypto_cipher", value="aes256"),
                        Entry(key="crypto_hash", value="sha256"),
                        Entry(key="token", value="3000"),
                        Entry(key="consensus", value="3600"),
                        Entry(key="token_retransmits_before_loss_const", value="10"),
                        Entry(key="seqno_unchanged_const", value="3"),
                        Entry(key="miss_count_const", value="2"),
                        Section(
                            name="interface",
                            items=(
                                Entry(key="linknumber", value="0"),
                                Entry(key="mcastport", value="5405"),
                                Entry(key="knet_ping_interval", value="200"),
                                Entry(key="knet_ping_timeout", value="2100"),
                                Entry(key="knet_pong_count", value="1"),
                            ),
                        ),
                        Section(
                            name="interface",
                            items=(
                                Entry(key="linknumber", value="1"),
                                Entry(key="mcastport", value="5406"),
                                Entry(key="knet_ping_interval", value="200"),
                                Entry(key="knet_ping_timeout", value="2100"),
                                Entry(key="knet_pong_count", value="1"),
                            ),
                        ),
                    ),
                ),
                Section(
                    name="nodelist",
                    items=(
                        Section(
                            name="node",
                            items=(
                                Entry(key="name", value="db1"),
                                Entry(key="nodeid", value="1"),
                                Entry(key="ring0_addr", value="172.16.1.1"),
                                Entry(key="ring1_addr", value="172.16.2.1"),
                            ),
                        ),
                        Section(
                            name="node",
                            items=(
                                Entry(key="name", value="db2"),
                                Entry(key="nodeid", value="2"),
                                Entry(key="ring0_addr", value="172.16.1.2"),
                                Entry(key="ring1_addr", value="172.16.2.2"),
                            ),
                        ),
                    ),
                ),
                Section(
                    name="quorum",
                    items=(
                        Entry(key="provider", value="corosync_votequorum"),
                        Entry(key="two_node", value="1"),
                        Entry(key="wait_for_all", value="1"),
                    ),
                ),
                Section(
                    name="logging",
                    items=(
                        Entry(key="to_stderr", value="no"),
                        Entry(key="to_logfile", value="no"),
                        Entry(key="to_syslog", value="yes"),
                        Entry(key="syslog_facility", value="daemon"),
                        Entry(key="debug", value="off"),
                    ),
                ),
            ),
        )
    )


def test_every_fault_of_the_input_is_told() -> None:
    nodes = {"db1": ["10.0.0.1", "10.0.0.1", "x"], "db2": [], "db3": [f"10.0.1.{n}" for n in range(9)]}
    settings = {
        "port": "5405",
        "consensus": "x",
        "token_retransmits_before_loss_const": None,
        "crypto_cipher": "none",
    }
    with pytest.raises(Invalid) as error:
        wanted("nova-db", nodes, settings)
    assert list(error.value.faults) == snapshot([
        "hadb:nodes: two_node quorum needs exactly two nodes, but there are 3",
        "hadb:nodes: every node needs the same number of links",
        "hadb:nodes:db1:links: 'x' is not an IP address",
        "hadb:nodes:db2:links: must have 1 to 8 addresses, but has 0",
        "hadb:nodes:db3:links: must have 1 to 8 addresses, but has 9",
        "hadb:nodes: 10.0.0.1 is the address of two links",
        "hadb:corosync: crypto_cipher and crypto_hash must both be set and not `none`; without them anyone who can send "
        "UDP to a link can take the cluster over",
        "hadb:corosync:port: must be a number", "hadb:corosync:token: must be a number",
        "hadb:corosync:consensus: must be a number",
        "hadb:corosync:token_retransmits_before_loss_const: must be a number",
    ])  # fmt: skip


@pytest.mark.parametrize("unset", ["crypto_cipher", "crypto_hash"])
def test_crypto_that_is_not_set_is_a_fault(unset: str) -> None:
    with pytest.raises(Invalid, match="^hadb:corosync: crypto_cipher and crypto_hash must both be set"):
        wanted("nova-db", NODES, {key: value for key, value in SETTINGS.items() if key != unset})


def test_eight_links_are_taken_and_the_last_port_follows() -> None:
    nodes = {name: [f"10.{n}.0.{link}" for link in range(8)] for n, name in enumerate(("db1", "db2"))}
    totem = wanted("nova-db", nodes, SETTINGS).sections("totem")[0]
    assert [section.get("mcastport") for section in totem.sections("interface")][-1] == "5412"


@pytest.mark.parametrize(
    ("settings", "faults"),
    [
        ({"token": 126}, []),
        ({"token": 125}, snapshot([
            "hadb:corosync:token_retransmits_before_loss_const: 4 within a token of 125 ms are less than 30 ms apart, which "
            "Corosync refuses; at most 3 fit"])),
        ({"token": 1000, "token_retransmits_before_loss_const": 34}, snapshot([
            "hadb:corosync:token_retransmits_before_loss_const: 34 within a token of 1000 ms are less than 30 ms apart, which "
            "Corosync refuses; at most 33 fit"])),
        ({"token": 1000, "consensus": 51}, []),
        ({"token": 1000, "consensus": 50}, snapshot([
            "hadb:corosync:consensus: 50 ms is not more than the join timeout of 50 ms"])),
    ],
)  # fmt: skip
def test_the_bounds_of_the_timing(settings: dict[str, Any], faults: list[str]) -> None:
    assert timing_faults(settings) == faults
