#!/usr/bin/env bash
# Replicas, their test, a switchover, a manual failover, and the data that the earlier member keeps.
# shellcheck source=tests/failover/lib.sh
. "$(dirname "$0")/lib.sh"
db=law910-db

revision() { seedbed status -f json | json 'it["revision"]'; }
is_fresh() { [ "$(replica $db age_ms)" -lt "$((($(date +%s) - $1) * 1000))" ]; }
await_round() { within "$PATIENCE" is_fresh "$(($(date +%s) + 1))"; }
leftovers() { find disks node? -maxdepth 4 \( -name '.*.replica' -o -path 'node?/replicas/*' \) | grep . || echo none; }

site node1 node2 node3

section "other drivers are refused in the plan"
service $db node2 1 'replication.members: "node2,node3", replication.interval: 2s' >site.yaml
sed 's/pool: three/pool: two/' site.yaml >dir.yaml
expect 1 'driver.* .two. has the driver dir' seedbed plan dir.yaml

section "a round writes nothing to the log"
apply site.yaml
await_replica $db node2 node3 Ready
await_address $db 1 node2
expect 0 'replicas of 1 instance' seedbed status
before=$(revision)
await_round
await_round
same "$(revision)" "$before"
for metric in age interval; do
    expect 0 "^seedbed_replica_${metric}_seconds.*instance/$db" curl -s --unix-socket node3/unix.socket localhost/1.0/metrics
done

section "a misspelled standby does not cost the replica"
expect 0 '' seedbed config set $db replication.members=node2,nod3
eventually '^node3 Ready .*nod3 is not a member' replica $db standby state problem
apply site.yaml
eventually '^node3 Ready $' replica $db standby state problem

section "snapshots and inner subvolumes are replicated, and a lost base is seeded again"
expect 0 '' seedbed snapshot $db early
if [ "$DRIVER" = btrfs ]; then
    witness disks/node2/one/containers/$db/rootfs seen
    await_round
    find disks/node2/one/containers/.$db.replica -maxdepth 1 -name '*.complete' -delete
    await_round
    for piece in disks/node3/three/custom/.default_"$db".replica/*/; do btrfs -q subvolume delete "$piece"; done
fi
await_round

section "the clone of a test has the data and no network"
expect 0 'boots, and passes its health check' seedbed failover test $db --keep
[ "$(inside $db-failover-test 'busybox wc -l </srv/count')" -gt 1 ]
same "$(inside $db-failover-test 'ip -o link' | wc -l)" 1
expect 1 'left from an earlier test.*delete --force .*storage volume delete three' seedbed failover test instance/$db
expect 0 '' seedbed delete --force $db-failover-test
expect 0 '' seedbed storage volume delete three $db-failover-test --target node3
expect 0 'boots' seedbed failover test $db
same "$(seedbed status | grep -c failover-test || true)" 0

section "a switchover is refused while an instance on the standby has the same address"
expect 0 '' seedbed launch box $db-twin --target node3
expect 0 '' seedbed stop --force $db-twin
expect 0 '' seedbed config device add $db-twin eth0 nic network=lan ipv4.address=10.88.0.101
expect 5 "cannot fail over to node3: instance/$db-twin on node3 has 10.88.0.101" seedbed failover $db --yes
eventually "$db-twin on node3 has 10.88.0.101" replica $db problem
expect 0 '' seedbed config device set $db-twin eth0 ipv4.address=10.88.0.102
eventually '^Ready $' replica $db state problem
expect 0 '' seedbed delete $db-twin

section "a switchover is refused while a former user of the volume can write to it"
# Without idmapped mounts, as on ZFS 2.1, a volume belongs to one running container.
expect 0 '' seedbed stop $db
expect 0 '' seedbed launch box $db-former --target node2
expect 0 '' seedbed config device add $db-former data disk pool=three source=$db path=/srv
inside $db-former 'busybox mkdir /mnt; busybox mount --bind /srv /mnt; : >/mnt/log; busybox chmod 777 /mnt /mnt/log'
expect 0 '' seedbed config device remove $db-former data
expect 0 '' seedbed start $db
eventually '^Ready $' replica $db state problem
expect 1 "$db-former. may still write to the volume.*unmount it" seedbed failover $db --yes
same "$(boots $db)" 2
inside $db-former 'echo last >/mnt/log; busybox umount /mnt'

section "a switchover loses nothing, and the manifest does not move the instance back"
hwaddr=$(inside $db 'busybox cat /sys/class/net/eth0/address')
expect 5 'not confirmed' seedbed failover $db
[ "$DRIVER" != btrfs ] || expect 5 'attributes of chattr' seedbed failover $db
expect 0 'is on node3; no data was lost' seedbed failover $db --yes
await_reports $db node3
await_address $db 1 node3
same "$(awk '{ print $4 }' reports | uniq -d)" ""
same "$(inside $db 'busybox cat /sys/class/net/eth0/address')" "$hwaddr"
[ "$DRIVER" != btrfs ] || same "$(inside $db 'busybox cat /inner/seen-inner')" seen-inner
same "$(inside $db 'busybox cat /srv/log')" last
expect 0 '' seedbed delete --force $db-former
await_replica $db node3 node2 Ready
expect 0 "stays on node3" seedbed plan site.yaml
eventually '^$' kept_state $db
seedbed export >export.yaml
expect 0 '' seedbed plan export.yaml

section "a manual failover shows the age first"
await_round
power_off node3
within "$PATIENCE" is_offline node3
expect 5 "first: seedbed failover $db" seedbed cluster remove node3 --force --yes
expect 5 "first: seedbed failover $db" seedbed cluster replace node3 --yes
expect 4 "If node3 is switched off: seedbed failover $db" seedbed status
expect 4 'Some of its instances have replicas' seedbed status
expect 5 "replica of instance/$db on node2 is [0-9]+ (s|min) old" seedbed failover $db
expect 0 'node3 keeps its data aside' seedbed failover $db --yes
await_reports $db node2
await_address $db 1 node2
expect 5 "first: seedbed kept delete $db-" seedbed cluster remove node3 --force
eventually "Before a removal of node3: seedbed kept delete $db-" seedbed status
eventually "any staged backups of it or of three/$db" seedbed status

section "the member that returns keeps its data aside, and becomes the standby"
start_member node3
eventually '^Kept$' kept_state $db
await_replica $db node2 node3 Ready
same "$(senders $db)" "node2 node3 node2"
check_data $db node3
await_convergence
expect 0 "volume reads three/$db" seedbed status
expect 0 'nothing to change' seedbed plan site.yaml
expect 0 '' seedbed restore $db early
await_round

section "only a person deletes kept data"
expect 0 '' seedbed delete --force $db
same "$(kept_state $db)" Kept
expect 5 'only copy' seedbed kept delete "$(kept_id $db node3)"
expect 0 '' seedbed kept delete "$(kept_id $db node3)" --yes
same "$(find disks -maxdepth 4 -name 'kept.*')" ""
eventually '^none$' leftovers
passed
