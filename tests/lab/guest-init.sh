#!/bin/sh
# The init of the real containers, and the script of their DHCP client. It notes each start in /boots.
# With FAULT=crash it ends after a second, and with FAULT=offline it asks for no address.
if [ $$ != 1 ]; then
    [ "$1" != bound ] || ip address add "${ip:?}/${mask:?}" dev eth0
    exit 0
fi
trap 'exit 0' USR2 PWR
echo "${FAULT:-none}" >>/boots
[ "${FAULT:-}" = offline ] || udhcpc -f -i eth0 -s /sbin/init -T 1 -A 1 >/dev/null 2>&1 &
ip link set lo up && httpd -h /etc
[ "${FAULT:-}" != crash ] || { sleep 1; exit 1; }
while :; do
    sleep 999 &
    wait $!
done
