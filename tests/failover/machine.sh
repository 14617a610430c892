#!/usr/bin/env bash
# node1 is a guest with systemd and AppArmor, and has the package. `make test-machine-failover` provides both.
export PATIENCE=${PATIENCE:-600}
# shellcheck source=tests/failover/lib.sh
. "$(dirname "$0")/lib.sh"
db=law917-db
export MACHINE_KEEP=$LAB/guest SEEDBED_DIR=$LAB/node2

# in_guest SCRIPT: boots the guest if it is off.
in_guest() { python3 "$here/../machine/lab.py" run "$1"; }
qemu() { cat guest/node1/pid; }

# The guest joins the hub, and keeps its pools where the other members have theirs.
cluster() {
    in_guest "mkfs.btrfs -q /dev/vdb; echo /dev/vdb /srv btrfs defaults 0 0 >>/etc/fstab; mount /srv; mkdir /srv/one /srv/two /srv/three
        sed -i '/^ExecStart=ip link/a ExecStart=ip address add 10.87.0.1/24 dev eth0' /etc/systemd/system/lan.service
        ip address add 10.87.0.1/24 dev eth0; echo TOKIO_WORKER_THREADS=4 >/etc/default/seedbed" || return
    lan=$(basename /run/netns/sbm-*)
    ip link add guest up master hub type veth peer name hub netns "$lan" && ip -n "$lan" link set hub up master lan
    cp "${MACHINE_DEB:?}" guest/kit/seedbed.deb
    cp "$(command -v arping)" guest/kit/
    for member; do machine "$member" && start_member "$member" || return; done
    (on() { :; } && form "$@" node1)
    sed "s,$LAB/disks/node1,/srv," cluster.yaml >guest/kit/cluster.yaml
    for member; do on "$member" init --preseed guest/kit/cluster.yaml || return; done
    in_guest 'cp /kit/arping /usr/bin; dpkg -i /kit/seedbed.deb; systemctl enable --now seedbed
        seedbed init --preseed /kit/cluster.yaml; sync' && image box
}

# Brings the instance back to the guest, and begins a new list of reports.
return_to_guest() {
    in_guest true
    await_replica $db node2 node1 Armed
    : >reports
    await_reports $db node2
    within "$PATIENCE" switch_to_guest
    stays
    has_lost_nothing $db
    : >reports
    await_reports $db node1
}
# An emulated member is silent for seconds at times, and a request for it is then refused.
switch_to_guest() { [ "$(replica $db active)" = node1 ] || says 'no data was lost' seedbed failover $db --yes; }
stays() { await_replica $db node1 node2 Armed && await_reports $db node1; }
leaves() { await_reports $db node2 && echo "down for $(downtime $db) s"; }

site node2 node3
service $db node1 1 'replication.members: "node1,node2", replication.interval: 10s, failover.mode: auto' >site.yaml
apply site.yaml
stays
in_guest "grep -q enforce /proc/\$(sed -n '3s/ .*//p' /var/lib/seedbed/containers/$db/run)/attr/current"

for event in 'systemctl restart seedbed' 'systemctl stop seedbed; sleep 40; systemctl start seedbed' \
    'systemctl kill --kill-who main --signal KILL seedbed; sleep 20'; do
    section "$event"
    in_guest "$event"
    stays
    eventually '^1$' boots $db
    same "$(senders $db)" node1
done

section "systemctl poweroff"
process=$(qemu)
in_guest 'systemctl poweroff' || true
leaves
has_lost_nothing $db
within "$PATIENCE" test ! -e "/proc/$process"
return_to_guest

section "systemctl reboot"
in_guest 'systemctl reboot' || true
leaves
has_lost_nothing $db
return_to_guest

section "the link is cut"
ip link set guest nomaster
leaves
ip link set guest master hub
await_replica $db node2 node1 Armed
same "$(senders $db)" "node1 node2"
return_to_guest

section "the machine stands still, while its clock goes on"
kill -STOP "$(qemu)"
leaves
kill -CONT "$(qemu)"
return_to_guest

section "the machine is killed"
kill -9 "$(qemu)"
leaves
in_guest true
await_replica $db node2 node1 Armed
same "$(senders $db)" "node1 node2"
check_live_data $db
passed
