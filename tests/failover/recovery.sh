#!/usr/bin/env bash
# After a failover, neither an earlier database nor an edit of the manifest costs data, and the kept data can be started as a copy.
# shellcheck source=tests/failover/lib.sh
. "$(dirname "$0")/lib.sh"
db=law917-db copy=law917-copy
replicated='replication.members: "node2,node3", replication.interval: 2s'

write() { inside $db "echo $1 >/srv/witness && busybox sync /srv/witness"; }
has() { same "$(inside "$1" 'busybox cat /srv/witness')" "$2"; }
is_fresh() { [ "$(replica $db age_ms)" -lt "$((($(date +%s) - $1) * 1000))" ]; }

site node1 node2 node3
service $db node2 1 "$replicated, failover.mode: auto" >site.yaml
apply site.yaml
await_replica $db node2 node3 Armed
await_reports $db node2
write earlier

section "a database from before the failover starts no second copy"
expect 0 '' seedbed backup database cluster.tar
power_off node2
await_reports $db node3
write newer
expect 0 '' seedbed restore --database cluster.tar --yes
start_member node2
eventually '^Kept$' kept_state $db
await_replica $db node3 node2 Armed
await_convergence
await_reports $db node3
same "$(senders $db)" "node2 node3"
has $db newer
check_data $db node2

section "the data of the member that has returned comes back only as a copy"
expect 5 'has failed over.*--as NAME' seedbed kept restore "$(kept_id $db node2)"
expect 0 "$copy-$db@node2, instance/$copy" seedbed kept restore "$(kept_id $db node2)" --as $copy
expect 0 "$copy .*STOPPED.*node2" seedbed list
expect 0 '' seedbed config set $copy environment.IDLE=1
expect 0 '' seedbed start $copy
inside $copy 'busybox cat /count' | cmp - kept-root
inside $copy 'busybox cat /srv/count' | cmp - kept-volume
eventually '^Kept$' kept_state $db
expect 0 '' seedbed kept delete "$(kept_id $db node2)" --yes
has $copy earlier
has $db newer
await_address $db 1 node3
expect 0 '' seedbed delete --force $copy

section "a new volume goes where the instance is, although the manifest names the earlier member"
service $db node2 1 "$replicated" | sed '1s/}]$/, protect: true}, {name: wal, pool: three, members: {node2: {}}}]/' >site.yaml
echo '    wal: {type: disk, path: /wal, pool: three, source: wal}' >>site.yaml
apply site.yaml
has $db newer
inside $db 'echo journal >/wal/witness'
expect 0 "/instances/$db" seedbed storage volume show three wal --target node3
expect 0 'nothing to change' seedbed plan site.yaml

section "a volume that is detached while its member is down keeps its replica"
write last
await_replica $db node3 node2 Ready
within "$PATIENCE" is_fresh "$(($(date +%s) + 1))"
power_off node3
await_silence node3
grep -v 'path: /srv' site.yaml >detached.yaml
expect 4 '' seedbed apply detached.yaml --timeout 1s
# Nothing shows that the standby has decided to keep a replica. It decides again every 10 s.
sleep 15
expect 4 '' seedbed apply site.yaml --timeout 1s
within "$PATIENCE" is_offline node3
expect 0 'node3 keeps its data aside' seedbed failover $db --yes
await_reports $db node2
same "$(inside $db 'busybox cat /srv/witness /wal/witness' | xargs)" "last journal"
passed
