#!/bin/sh
# The init of the containers in these tests, and the script of their DHCP client. It appends each number to its root and then
# to its volume, syncs both, and only then reports it to the observer. It serves its name on port 80.
if [ $$ != 1 ]; then
    [ "$1" != bound ] || { ip address add "${ip:?}/${mask:?}" dev eth0 && ip route add default via "${router:?}"; }
    exit 0
fi
trap 'exit 0' USR2 PWR
echo started >>/boots
busybox hostname >/etc/index.html
ip link set lo up && httpd -h /etc
udhcpc -f -i eth0 -s /sbin/init -T 1 -A 1 >/dev/null 2>&1 &
read -r name </etc/index.html
number=$(busybox tail -n 1 /count 2>/dev/null)
echo "$number" >/resumed
while [ -z "${IDLE:-}" ]; do
    number=$((${number:-0} + 1))
    echo $number >>/count && echo $number >>/srv/count && busybox sync /count /srv/count &&
        echo "$name $number" | busybox timeout 1 nc 10.87.0.254 9000 2>/dev/null
    sleep 0.25 &
    wait $!
done
while :; do
    sleep 999 &
    wait $!
done
