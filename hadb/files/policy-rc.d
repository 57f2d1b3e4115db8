#!/bin/sh
# Managed by hadb (Salt). Packages may not start, stop or restart what Pacemaker or an operator
# decides about. 101 is "forbidden by policy", see /usr/share/doc/init-system-helpers/README.policy-rc.d.gz.
for word in "$@"; do
    case "${word%.*}" in
        corosync | corosync-qdevice | pacemaker | sbd | mariadb | mysql | mysqld) exit 101 ;;
    esac
done
exit 0
