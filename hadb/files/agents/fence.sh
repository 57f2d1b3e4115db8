# Managed by Salt (hadb). Common part of hadb's fence agents, read by each of them; POSIX sh for dash.
#
# An agent defines usage, metadata and assign, then calls `read_options "$@"`. Before it reads this it sets `code=1` and a trap on
# EXIT that ends it with $code: an error of the shell, such as this file missing, has status 2, which means "is off" here.
# It also sets $hadb_release, which names the folder of the common parts.
. "${HADB_LIB:-/usr/lib/hadb/$hadb_release}/agent.sh"
export PATH="${PATH:-/usr/bin}:/usr/sbin:/usr/bin:/sbin:/bin"

action='' target=''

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
