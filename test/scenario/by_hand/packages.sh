# Both nodes: what both kinds of pairs have. The server comes with an instance of its own, which nobody needs.
set -eu
export DEBIAN_FRONTEND=noninteractive
apt-get install -qq -y --no-install-recommends lvm2 multipath-tools pacemaker corosync crmsh pacemaker-cli-utils resource-agents \
    $FENCING ipmitool xfsprogs >/dev/null
apt-get install -qq -y $RECOMMENDED mariadb-server mariadb-client >/dev/null
systemctl disable --now mariadb pacemaker corosync 2>/dev/null
cat >/etc/multipath.conf <<EOF
defaults {
    user_friendly_names yes
    find_multipaths no
}
EOF
cat >/etc/lvm/lvmlocal.conf <<EOF
global {
    system_id_source = "uname"
}
EOF
cat >/etc/mysql/mariadb.conf.d/60-site.cnf <<EOF
[mysqld]
datadir = $DATADIR
bind-address = 0.0.0.0
EOF
systemctl restart multipathd
for _ in $(seq 60); do
    map=$(multipath -l $WWID | awk 'NR == 1 {print $1}')
    [ -z "$map" ] || [ ! -b /dev/mapper/$map ] || break
    sleep 1
done
udevadm settle
mkdir -p $MOUNT
