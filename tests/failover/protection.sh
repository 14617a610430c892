#!/usr/bin/env bash
# The list says when a failover would not work, protection returns by itself, and webhooks tell of both.
# shellcheck source=tests/failover/lib.sh
. "$(dirname "$0")/lib.sh"
db=law920-db
keys='replication.members: "node2,node3,node4", replication.interval: 2s, failover.mode: auto'

snapshot_piece() { btrfs subvolume list -u disks/node3 | grep -oP "uuid \K\S+(?=.*/\.$1\.replica/[^-]*-s-)"; }

site node1 node2 node3 node4 node5
subscribe failover,protection,health

section "the plan and the list name what would keep the instance down"
service $db node2 1 "$keys" >site.yaml
printf '  after: [law920-cache]\n- {name: law920-cache, image: box, state: running, members: {node2: {}}}\n' | cat site.yaml - >after.yaml
expect 2 "could not fail over: it starts after instance/law920-cache" seedbed plan after.yaml
apply after.yaml
eventually '^Ready .*it starts after' replica $db state problem
await_event protection instance/$db unprotected
expect 0 '' seedbed stop law920-cache
await_replica $db node2 node3 Armed
await_event protection instance/$db protected
apply site.yaml

section "the standby reports that it cannot run containers"
kill_member node3
printf '#!/bin/sh\n[ "$%d" != daemon ] || mount --bind /dev/null /usr/bin/lxc-start\nexec "%s" "$@"\n' 1 "$PROGRAM" >unfit && chmod +x unfit
PROGRAM=$LAB/unfit start_member node3
eventually '^Ready .*node3 cannot run containers' replica $db state problem
expect 0 "^seedbed_failover_armed.* 0" curl -s --unix-socket node1/unix.socket localhost/1.0/metrics
expect 1 'it stays on node2' seedbed failover $db --yes
same "$(boots $db)" 1
in_mounts_of node3 umount /usr/bin/lxc-start
await_replica $db node2 node3 Armed

section "a promoted instance that does not start can be switched back"
in_mounts_of node3 mount --bind /bin/false /usr/bin/lxc-start
says 'is not ready' seedbed failover $db --yes
eventually '^node2 Armed .*does not start' replica $db standby state problem
says 'was switched over with all its writes' seedbed status
expect 0 '' seedbed failover $db --yes
await_reports $db node2
has_lost_nothing $db
await_event failover instance/$db True
in_mounts_of node3 umount /usr/bin/lxc-start

section "a rename sends nothing again"
expect 0 '' seedbed snapshot $db early
within "$PATIENCE" snapshot_piece $db >piece
expect 0 '' seedbed stop $db
for names in "$db $db-new" "$db-new $db"; do
    expect 0 '' seedbed rename "${names% *}" "${names#* }"
    await_replica "${names#* }" node2 node3 Armed
    same "$(snapshot_piece "${names#* }")" "$(cat piece)"
done
expect 0 '' seedbed start $db

section "a member that answers is left by force"
inside $db 'busybox killall httpd'
await_event health instance/$db unhealthy
expect 0 '' seedbed failover pause
expect 0 'node2 keeps its data aside' seedbed failover $db --force --yes
await_reports $db node3
await_event failover instance/$db False
await_event health instance/$db healthy
await_replica $db node3 node2 Armed

section "a member that answers and cannot store its lease is left"
in_mounts_of node3 mount --bind /bin/false /usr/sbin/nft
await_reports $db node2
in_mounts_of node3 umount --lazy /usr/sbin/nft
await_replica $db node2 node3 Armed
expect 0 '' seedbed failover $db --yes
await_replica $db node3 node2 Armed

section "a lost standby is replaced, and the new one takes over with a volume that was declared too late"
await_reports $db node3
power_off node2
await_replica $db node3 node4 Armed
power_off node3
service $db node3 1 "$keys" | sed '1s/]$/, {name: wal, pool: three, members: {node3: {}}}]/; $a\    wal: {type: disk, path: /wal, pool: three, source: wal}' >site.yaml
await_silence node3
says '' seedbed apply site.yaml --timeout 1s
await_reports $db node4
inside $db ': >/wal/file'
same "$(senders $db)" "node2 node3 node2 node3 node4"
passed
