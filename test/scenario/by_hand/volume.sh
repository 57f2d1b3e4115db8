# One node: the volume on the whole LUN, the instance on it, Nova's database and account.
set -eu
disk=/dev/mapper/$(multipath -l $WWID | awk 'NR == 1 {print $1}')
pvcreate -q $disk
vgcreate -q db-vg $disk
lvcreate -q -l 100%FREE -n db-vol db-vg
mkfs.$TYPE -q /dev/db-vg/db-vol
mount /dev/db-vg/db-vol $MOUNT
mariadb-install-db --datadir=$DATADIR --user=mysql --skip-test-db >/dev/null
mariadbd --user=mysql --datadir=$DATADIR --bootstrap <<EOF
CREATE DATABASE nova;
FLUSH PRIVILEGES;
CREATE USER nova IDENTIFIED BY '$PASSWORD';
GRANT ALL ON nova.* TO nova;
$ACCOUNTS
EOF
umount $MOUNT
vgchange -q -an db-vg
corosync-keygen -l >/dev/null
base64 -w0 /etc/corosync/authkey
