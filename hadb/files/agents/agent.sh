# Managed by Salt (hadb). Common part of hadb's resource agents (ocf:hadb:*), read by each of them, and by fence.sh; POSIX sh for dash.
#
# An agent sets $required (names of parameters), defines start, stop, monitor, validate and meta_data, and ends in
# `dispatch "$@"`. A fork costs milliseconds during a failover, so what can be read with the shell's own `read` and
# `test` is read that way: /proc, /sys, never a helper program. Nothing is logged when all is well.
set -u
OCF_SUCCESS=0
OCF_ERR_GENERIC=1
OCF_ERR_ARGS=2
OCF_ERR_UNIMPLEMENTED=3
OCF_ERR_INSTALLED=5
# For what is wrong on every node: Pacemaker then starts the resource on none. ARGS and INSTALLED speak of one node.
OCF_ERR_CONFIGURED=6
OCF_NOT_RUNNING=7

export LC_ALL=C
agent=${0##*/}
instance=${OCF_RESOURCE_INSTANCE:-$agent}
level=${OCF_CHECK_LEVEL:-0}
# What agents must remember between two actions; gone after a boot, as what it speaks of.
state=${HADB_AGENT_STATE:-/run/hadb/agents}
# There when hadb-monitor has found that only this node has lost its LUNs: nobody is to wait for them any more.
given_up=$state/storage-given-up
# There when the volume has refused the last write. The port's holder reads it: a write of its own could hang, or hold the mount.
volume_failed=$state/volume-failed

# log LEVEL MESSAGE...: to the system log, without waiting for it.
log() {
    log_level=$1
    shift
    logger -p "daemon.$log_level" -t "$agent${OCF_RESOURCE_INSTANCE:+($instance)}" -- "$*" </dev/null >/dev/null 2>&1 &
}

# fail CODE MESSAGE...: ends the action; the message is shown by crm_mon.
fail() {
    fail_code=$1
    shift
    # A node that is fenced next would lose the last half minute of its journal. journald's own sync after a message of the level
    # crit does not come for one from logger.
    (
        log err "$*"
        wait
        exec timeout 10 journalctl --sync
    ) </dev/null >/dev/null 2>&1 &
    echo "ocf-exit-reason:$*" >&2
    exit "$fail_code"
}

# Sets $now in hundredths of a second since boot.
clock() {
    read -r now _ </proc/uptime
    now=${now%.*}${now#*.}
}

# Sets $left: how many hundredths of a second this action still has.
time_left() {
    clock
    left=$((began + limit - now))
}

# wait_for HUNDREDTHS COMMAND...: asks until COMMAND is true; false when the time is up.
wait_for() {
    clock
    wait_end=$((now + $1))
    shift
    until "$@"; do
        clock
        [ "$now" -lt "$wait_end" ] || return 1
        sleep 0.05
    done
}

# lives PID: whether any thread of the process is left. Its first thread can be a zombie while another still waits
# for a dead disk and holds its files; only then the others are listed.
lives() {
    { read -r lives_stat <"/proc/$1/stat"; } 2>/dev/null || return 1
    lives_stat=${lives_stat##*) }
    case $lives_stat in
        [ZX]*)
            set -- /proc/"$1"/task/*
            [ $# -gt 1 ]
            ;;
    esac
}

gone() {
    ! lives "$1"
}

# The database's port, see hadb_core/port: it is held while no server runs, and drained before a planned stop.
port_code=${HADB_CODE:-/usr/lib/hadb/${hadb_release-}}
PORT_TAKEN=3

# port SECONDS VERB...: false where that has failed, and clients are refused instead of waiting. Only $PORT_TAKEN is a
# reason for an action to fail; $port_said then explains it.
port() {
    [ -d "$port_code/hadb_core/port" ] || return 1
    port_limit=$1
    shift
    port_said=$(cd "$port_code" && exec timeout --foreground -k 1 "$port_limit" python3 -ES -m hadb_core.port "$@" 2>&1 </dev/null)
    port_status=$?
    if [ "$port_status" != 0 ]; then
        log warning "port $1: ${port_said:-no end within $port_limit s}"
    elif [ "$port_said" ]; then
        log warning "$port_said"
    fi
    return "$port_status"
}

# names_process FILE NAME: whether FILE has the number of a running process of this name. Sets $named_pid to its content.
names_process() {
    named_pid=
    { read -r named_pid <"$1" && read -r named_comm <"/proc/$named_pid/comm"; } 2>/dev/null &&
        [ "$named_comm" = "$2" ] && lives "$named_pid"
}

# Whether a process holds the port. $named_pid is "none" where the server cannot take a held port.
port_held() {
    names_process "$state/port.holder" hadb-port
}

# The agents of all VIPs come here at once, and only the first has to start Python.
hold_port() {
    port_held || {
        flock --timeout 12 9
        port_held || { port 10 hold 9<&- && port_held; }
    } 9<"$0"
}

# bounded SECONDS COMMAND...: 124 when the command did not end in time. timeout(1) waits for a command that it cannot
# kill, such as one that writes to a dead disk; this does not. What the command says is in $state/$instance.said.
bounded() {
    bounded_for=$1
    shift
    "$@" </dev/null >"$state/$instance.said" 2>&1 &
    bounded_pid=$!
    # A healthy disk has answered long before the first regular look.
    sleep 0.003
    clock
    bounded_began=$now
    until gone "$bounded_pid"; do
        clock
        bounded_waited=$((now - bounded_began))
        if [ "$bounded_waited" -ge "${bounded_for}00" ] || { [ "$bounded_waited" -ge 200 ] && [ -e "$given_up" ]; }; then
            kill -KILL "$bounded_pid" 2>/dev/null
            return 124
        fi
        # A disk can hang for minutes. On one processor, a fork for each of so many looks would delay hadb-monitor's decision.
        if [ "$bounded_waited" -lt 200 ]; then sleep 0.05; else sleep 0.25; fi
    done
    wait "$bounded_pid"
}

# write_block FILE [sync]: for `bounded`. Only a write shows that the kernel has given a filesystem up: Linux 6.1 and 6.12 go on
# listing it as rw. With sync it ends when the disk has it: the same block each time, so that it needs no free space. Without, dd
# first empties the file, which needs the journal: Linux 6.1 still takes a mere overwrite into its cache.
# Where the server's account can write, a link or a FIFO may have taken the file's name. Not oflag=direct, with which Rust's dd
# fails on a healthy disk.
write_block() {
    if [ -L "$1" ] || { [ -e "$1" ] && [ ! -f "$1" ]; }; then rm -rf -- "$1"; fi
    [ "${2-}" ] || exec dd if=/dev/zero of="$1" bs=4096 count=1 oflag=nofollow,nonblock
    exec dd if=/dev/zero of="$1" bs=4096 count=1 oflag=sync,nofollow,nonblock conv=notrunc
}

# volume_refused STATUS: whether a write_block on the volume that has ended so shows it to have failed. One that is full has not.
# Sets $refusal to the words of dd.
volume_refused() {
    refusal=
    [ "$1" = 0 ] || read -r refusal <"$state/$instance.said"
    case $1/$refusal in
        0/* | *'No space left'* | *'quota exceeded'*)
            [ ! -e "$volume_failed" ] || rm -f "$volume_failed"
            return 1
            ;;
    esac
    : >"$volume_failed"
}

# Tells Pacemaker that this resource has failed, in the way that it believes whatever it was told before.
report() {
    read -r node </proc/sys/kernel/hostname
    node=${OCF_RESKEY_CRM_meta_on_node:-$node}
    timeout 60 crm_resource --fail --resource "$instance" --node "$node" >/dev/null 2>&1
}

# insist STATUS: what a recurring monitor ended with. Pacemaker orders a monitor's results by the clock. Once that was put
# back, it takes a failure for older than the success before it, and leaves the resource as it is. So where a second failure in
# a row finds it like that, the failure is reported.
insist() {
    failing=$state/$instance.failing
    if [ "$1" = "$OCF_SUCCESS" ]; then
        [ ! -e "$failing" ] || rm -f "$failing"
    elif [ ! -e "$failing" ]; then
        : >"$failing"
    elif out_of_order; then
        log warning "the clock was put back, so that Pacemaker takes this failure for an old one: reporting it"
        report </dev/null >/dev/null 2>&1 &
    fi
}

# Whether Pacemaker's record has the monitor's last success after its last failure, though they are in one series.
out_of_order() {
    succeeded='' failed=''
    while read -r line; do
        case $line in *" on_node=\"${OCF_RESKEY_CRM_meta_on_node-}\""*) ;; *) continue ;; esac
        series=${line#* call-id=\"}
        moment=${line#* last-rc-change=\"}
        case $line in
            *" id=\"${instance}_last_failure_0\""*) failed=${series%%\"*} failed_at=${moment%%\"*} ;;
            *" id=\"${instance}_monitor_$OCF_RESKEY_CRM_meta_interval\""*) succeeded=${series%%\"*} succeeded_at=${moment%%\"*} ;;
        esac
    done <<END
$(timeout 10 cibadmin --query --xpath "//lrm_resource[@id='$instance']" 2>/dev/null)
END
    [ "$failed" ] && [ "$failed" = "$succeeded" ] && [ "$failed_at" -le "$succeeded_at" ]
}

# mapped VG [LV]: whether the kernel has this volume, or without LV any volume of the group, as a device.
# LVM doubles hyphens in names, so that the single one parts them: group a-b, volume c is a--b-c.
mapped() {
    doubled "$1"
    mapped_vg=$doubled
    mapped_lv=
    [ $# -lt 2 ] || { doubled "$2" && mapped_lv=$doubled; }
    for mapped_device in "${HADB_SYS_BLOCK:-/sys/block}"/dm-*/dm; do
        { read -r mapped_name <"$mapped_device/name" && read -r mapped_uuid <"$mapped_device/uuid"; } 2>/dev/null || continue
        case $mapped_uuid/$mapped_name in
            LVM-*/"$mapped_vg-$mapped_lv") return 0 ;;
            LVM-*/"$mapped_vg--"*) ;;
            LVM-*/"$mapped_vg-"*) [ "$mapped_lv" ] || return 0 ;;
        esac
    done
    return 1
}

# Sets $doubled.
doubled() {
    doubled=
    doubled_rest=$1
    while :; do
        case $doubled_rest in
            *-*)
                doubled=$doubled${doubled_rest%%-*}--
                doubled_rest=${doubled_rest#*-}
                ;;
            *)
                doubled=$doubled$doubled_rest
                return
                ;;
        esac
    done
}

# evict DIRECTORY DEVICE...: frees devices that are still in use, see hadb_core/effects/eviction.py. DIRECTORY is their mount point,
# or empty. False if one is still held shortly before the action's time is up; $evict_said then names the holder.
evict() {
    time_left
    evict_for=$((left > 300 ? left / 100 - 2 : 1))
    evict_said=$({ cd "$port_code" && exec timeout --foreground -s KILL $((evict_for + 1)) \
        python3 -ES -m hadb_core.effects.eviction "$evict_for" "$@"; } 2>&1 </dev/null)
    evict_status=$?
    while read -r evict_line; do
        [ -z "$evict_line" ] || log warning "$evict_line"
        evict_said=${evict_line:-the search for its holders did not end}
    done <<END
$evict_said
END
    return "$evict_status"
}

# meta_begin SHORT LONG; then meta_parameter NAME REQUIRED TYPE DEFAULT TEXT for each; then meta_end and the actions,
# as NAME:TIMEOUT or NAME:TIMEOUT:INTERVAL:DEPTH (seconds). Texts hold no < and no &.
meta_begin() {
    echo '<?xml version="1.0"?>'
    echo '<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">'
    echo "<resource-agent name=\"$agent\" version=\"1.0\">"
    echo "<version>1.0</version>"
    echo "<longdesc lang=\"en\">$2</longdesc>"
    echo "<shortdesc lang=\"en\">$1</shortdesc>"
    echo "<parameters>"
}

meta_parameter() {
    echo "<parameter name=\"$1\" unique=\"0\" required=\"$2\">"
    echo "<longdesc lang=\"en\">$5</longdesc>"
    echo "<shortdesc lang=\"en\">${5%%[.;:,]*}</shortdesc>"
    if [ "$4" ]; then echo "<content type=\"$3\" default=\"$4\"/>"; else echo "<content type=\"$3\"/>"; fi
    echo "</parameter>"
}

meta_end() {
    echo "</parameters>"
    echo "<actions>"
    for meta_action in "$@" validate-all:20 meta-data:20; do
        meta_times=${meta_action#*:}
        case $meta_times in
            *:*:*) meta_more=" interval=\"${meta_times#*:}\"" && meta_more="${meta_more%%:*}\" depth=\"${meta_times##*:}\"" ;;
            *) meta_more= ;;
        esac
        echo "<action name=\"${meta_action%%:*}\" timeout=\"${meta_times%%:*}\"$meta_more/>"
    done
    echo "</actions>"
    echo "</resource-agent>"
}

dispatch() {
    action=${1-}
    case $action in
        meta-data)
            meta_data
            exit "$OCF_SUCCESS"
            ;;
        status) action=monitor ;;
        start | stop | monitor | validate-all) ;;
        *)
            echo "usage: $0 {start|stop|monitor|status|validate-all|meta-data}" >&2
            exit "$OCF_ERR_UNIMPLEMENTED"
            ;;
    esac
    clock
    began=$now
    limit=$((${OCF_RESKEY_CRM_meta_timeout:-60000} / 10))
    for parameter in $required; do
        eval "value=\${OCF_RESKEY_$parameter-}"
        [ "$value" ] || fail "$OCF_ERR_CONFIGURED" "parameter $parameter is not set"
    done
    [ -d "$state" ] || mkdir -p -m 0755 "$state"
    case $action in
        validate-all) validate ;;
        start) validate && start ;;
        monitor)
            [ "${OCF_RESKEY_CRM_meta_interval:-0}" = 0 ] || trap 'insist $?' EXIT
            monitor
            ;;
        *) "$action" ;;
    esac
    exit
}
