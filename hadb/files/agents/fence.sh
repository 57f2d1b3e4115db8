# Managed by Salt (hadb). Common part of hadb's fence agents, read by each of them; POSIX sh for dash.
#
# An agent defines usage, metadata and assign, then calls `read_options "$@"`. Before it reads this it sets `code=1` and a trap on
# EXIT that ends it with $code: an error of the shell, such as this file missing, has status 2, which means "is off" here.
# It also sets $hadb_release, which names the folder of the common parts.
# shellcheck source=hadb/files/agents/agent.sh
. "${HADB_LIB:-/usr/lib/hadb/$hadb_release}/agent.sh"
export PATH="${PATH:-/usr/bin}:/usr/sbin:/usr/bin:/sbin:/bin"

action='' target='' database_mount='' target_address='' head_start=0 tie_break=0

# finish CODE [MESSAGE...]
finish() {
    code=$1
    shift
    [ $# = 0 ] || echo "$agent: $*" >&2
    exit "$code"
}

# metadata_begin SHORT LONG; then parameter NAME REQUIRED TYPE DEFAULT TEXT for each; then metadata_end and the actions.
metadata_begin() {
    echo '<?xml version="1.0" ?>'
    echo "<resource-agent name=\"$agent\" shortdesc=\"$1\">"
    echo "<longdesc>$2</longdesc>"
    echo "<vendor-url>https://clusterlabs.org</vendor-url>"
    echo "<parameters>"
}

parameter() {
    echo "<parameter name=\"$1\" unique=\"0\" required=\"$2\">"
    echo "<getopt mixed=\"--$1=[value]\"/>"
    if [ "$4" ]; then echo "<content type=\"$3\" default=\"$4\"/>"; else echo "<content type=\"$3\"/>"; fi
    echo "<shortdesc lang=\"en\">$5</shortdesc>"
    echo "</parameter>"
}

metadata_end() {
    echo "</parameters>"
    echo "<actions>"
    for metadata_action in "$@" metadata validate-all; do
        echo "<action name=\"$metadata_action\"/>"
    done
    echo "</actions>"
    echo "</resource-agent>"
}

# read_options [WORD...]: each is given to `assign KEY VALUE`, which is false when there is no such key.
read_options() {
    if [ $# -gt 0 ]; then read_arguments "$@"; else read_input; fi
    exec </dev/null
    # The API of fence agents knows no letter case here.
    case $action in *[A-Z]*) action=$(echo "$action" | tr '[:upper:]' '[:lower:]') ;; esac
    case $action in
        '') finish 1 "no action is given; see --help" ;;
        metadata)
            metadata
            finish 0
            ;;
    esac
}

# Pacemaker adds keys of its own, and may add more: what is unknown is nobody's mistake.
read_input() {
    while read -r line || [ "$line" ]; do
        case $line in
            '#'*) ;;
            *=?*) assign "${line%%=*}" "${line#*=}" || : ;;
        esac
    done
}

read_arguments() {
    while [ $# -gt 0 ]; do
        case $1 in
            -h | --help)
                usage
                finish 0
                ;;
            -o)
                action=${2-}
                shift
                ;;
            # The one switch is fence_ipmilan's; everything else has a value.
            --lanplus | --*=*)
                word=${1#--}
                assign "${word%%=*}" "${word#*=}" || finish 1 "unknown option --${word%%=*}; see --help"
                ;;
            *) finish 1 "unknown option $1; see --help" ;;
        esac
        [ $# = 0 ] || shift
    done
}

check_number() {
    case $2 in
        '' | *[!0-9]* | 0?* | ??????*) finish 1 "$1 must be a whole number, not '$2'" ;;
    esac
}

# The fence race: nodes that have lost each other both fence, and the one that serves is to win (docs/decisions/0023).

race_parameters() {
    parameter head_start 0 second 0 "Seconds to wait before a node is switched off that is alive but has left the membership, unless the database is mounted here"
    parameter tie_break 0 second 0 "Seconds more than head_start, for one of both nodes: neither may have the database"
    parameter database_mount 0 string "" "Mount point of the database; head_start counts only with it"
    parameter target_address 0 string "" "IP address at which a living node answers a ping; without it every node counts as alive"
}

assign_race() {
    case $1 in
        head[-_]start) head_start=$2 ;;
        tie[-_]break) tie_break=$2 ;;
        database[-_]mount) database_mount=$2 ;;
        target[-_]address) target_address=$2 ;;
        *) return 1 ;;
    esac
}

check_race() {
    case $target_address in
        *[!0-9A-Fa-f.:]*) finish 1 "target_address must be an IP address, not '$target_address'" ;;
    esac
    check_number head_start "$head_start"
    check_number tie_break "$tie_break"
}

mounted_here() {
    while read -r _ directory _; do
        [ "$directory" != "$database_mount" ] || return 0
    done </proc/self/mounts
    return 1
}

# entry KEY [VALUE]: sets $key and $value to the first entry of Corosync's map that matches; KEY is a pattern.
entry() {
    while read -r key _ _ value; do
        case $key in
            $1) [ "$value" != "${2-$value}" ] || return 0 ;;
        esac
    done <<END
$map
END
    return 1
}

# Whether the target is in this node's membership. A Corosync that does not answer has no members.
member() {
    map=$(timeout --foreground 2 corosync-cmapctl nodelist.node. runtime.members. 2>/dev/null) || return 1
    entry 'nodelist.node.*.name' "$target" && entry "${key%.name}.nodeid" &&
        entry "runtime.members.$value.status" && [ "$value" = joined ]
}

# look_out [--peer]: sets $network and $peer, see hadb_core/monitor/lookout.py. Where that fails both are unknown, which
# stops no fencing.
look_out() {
    seen=$({ cd "$port_code" && exec timeout --foreground -k 1 10 python3 -ES -m hadb_core.monitor.lookout "$@"; } 2>/dev/null) ||
        seen='unknown unknown'
    network=${seen% *} peer=${seen#* }
}

# refuse_without_network [--peer]
refuse_without_network() {
    look_out "$@"
    [ "$network" != lost ] || finish 1 "this node has lost the client network, so it does not fence $target, which may have it"
}

# still_serves: whether a server keeps greeting at a VIP that this node does not hold. Silence, a port that is only held,
# and unknown all count as no. A BMC may report "off" a moment before the power is gone, so a greeting must last for 5 s.
still_serves() {
    for look_pause in 1 1 1 1 1 ''; do
        look_out --peer
        [ "$peer" = serves ] || return 1
        # The pause also keeps the ARP requests below a switch's limit.
        [ -z "$look_pause" ] || sleep "$look_pause"
    done
}

# not_fenced CAUSE_AND_REMEDY...: ends the action after still_serves was true.
not_fenced() {
    set -- "$target is not fenced, because a server still answers at a VIP: $*." \
        "If $target is off, another host has that VIP: remove it there"
    log err "$@"
    finish 1 "$@"
}

give_head_start() {
    delay=$((head_start + tie_break))
    log notice "$target has left the membership but may be alive: the node with the database has $delay s to switch this one off"
    sleep "$delay"
}
