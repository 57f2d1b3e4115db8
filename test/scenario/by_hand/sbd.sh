# Both nodes, before the cluster starts: SBD with Debian's own settings. The first node makes the header.
# shellcheck shell=sh disable=SC2086
set -eu
DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends sbd $FENCING >/dev/null
echo softdog >/etc/modules-load.d/softdog.conf
echo 'options softdog nowayout=0' >/etc/modprobe.d/softdog.conf
modprobe softdog
sed -i "s|^#*SBD_DEVICE=.*|SBD_DEVICE=\"$DEVICE\"|; s|^SBD_WATCHDOG_DEV=.*|SBD_WATCHDOG_DEV=/dev/watchdog1|" /etc/default/sbd
sbd -d "$DEVICE" dump >/dev/null 2>&1 || sbd -d "$DEVICE" -1 10 -4 20 create
systemctl daemon-reload
