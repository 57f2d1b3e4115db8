# Both nodes: Corosync as its own example has it, with two links, and the key of the first node.
set -eu
echo $KEY | base64 -d >/etc/corosync/authkey
chmod 400 /etc/corosync/authkey
cat >/etc/corosync/corosync.conf <<EOF
totem {
    version: 2
    cluster_name: cloud
    crypto_cipher: aes256
    crypto_hash: sha1
    token: $TOKEN
}
nodelist {
    node {
        name: db1
        nodeid: 1
        ring0_addr: 172.16.1.1
        ring1_addr: $FIRST
    }
    node {
        name: db2
        nodeid: 2
        ring0_addr: 172.16.1.2
        ring1_addr: $SECOND
    }
}
quorum {
    provider: corosync_votequorum
    two_node: 1
}
logging {
    to_syslog: yes
    debug: off
    logger_subsys {
        subsys: QUORUM
        debug: off
    }
}
EOF
systemctl enable --now corosync pacemaker 2>/dev/null
