#!/usr/bin/env bash
# Every way to move an instance copies it while it runs, and stops it only for the last increment.
# shellcheck source=tests/failover/lib.sh
. "$(dirname "$0")/lib.sh"
db=law913-db web=law913-web

member_of() { seedbed list -f json | json "*[it['location'] + ' ' + it['status'] for it in it if it['name'] == '$1']"; }
has_no_pieces() { [ -z "$(find disks -maxdepth 4 -name '.*.replica')" ]; }
# moved_in_increments MEMBER: no transfer of this member has fallen back to an archive.
moved_in_increments() { ! grep 'moves in one piece' "$1.log"; }
# At the shutdown of a container on node1, notes which replicas node2 has.
watch_shutdown() {
    local init
    init=$(init_of node1 "$1")
    while [ -e "/proc/$init" ]; do sleep 0.02; done
    find disks/node2 -maxdepth 4 -name '*.complete' | grep -oE '[^/]*\.replica' | sort -u | xargs >at-shutdown
}

site node1 node2 node3
service $db node1 1 >site.yaml
echo "instances: [{name: $web, image: counter, state: running, members: {node1: {}}, config: {environment.IDLE: '1'}}]" >web.yaml
apply site.yaml web.yaml
await_address $db 1 node1
expect 0 '' seedbed snapshot $db early
expect 0 '' seedbed storage volume snapshot three $db early --target node1
inside $db 'busybox dd if=/dev/urandom of=/ballast bs=1M count=20 2>/dev/null'
sum=$(inside $db 'busybox md5sum /ballast')

section "a manifest moves an instance with its volume, and its forward follows"
watch_shutdown $db &
service $db node2 1 >site.yaml
apply site.yaml
wait $!
[ "$DRIVER" != btrfs ] || same "$(cat at-shutdown)" ".default_$db.replica .$db.replica"
await_reports $db node2
await_address $db 1 node2
same "$(senders $db) $(awk '{ print $4 }' reports | uniq -d)" "node1 node2 "
same "$(inside $db 'busybox md5sum /ballast')" "$sum"
check_live_data $db
await_convergence
expect 0 'nothing to change' seedbed plan site.yaml
expect 0 '' seedbed restore $db early
expect 1 '' inside $db 'busybox ls /ballast'

section "the command moves a running instance only when it is told to"
expect 1 'stop it first' seedbed move $web --target node3
expect 0 "$web is on node3\$" seedbed move $web --target node3 --restart
same "$(member_of $web) $(boots $web)" "node3 Running 2"

section "a copy to another member has the snapshots, and on ZFS it is an increment from nothing"
expect 0 '' seedbed snapshot $web early
expect 0 '' seedbed copy $web $web-copy --target node1
snapshot_ids() { zfs list -Hr -t snapshot -o name,guid "$ZFS_PARENT/$1" | awk "/$web.*@snapshot/ { print \$2 }"; }
[ "$DRIVER" != zfs ] || expect 0 "^$(snapshot_ids node3)\$" snapshot_ids node1
expect 0 '' seedbed restore $web-copy early
expect 0 '' seedbed start $web-copy
eventually '^3$' boots $web-copy
expect 0 '' seedbed delete --force $web-copy

section "an evacuation and its restore"
backups() { curl -s --unix-socket node3/unix.socket localhost/1.0/instances/$web/backups "$@"; }
expect 0 operation backups -d '{"name": "staged"}'
eventually staged backups
expect 0 'staged. stay on node3' seedbed cluster evacuate node3 --force
eventually '^node[12] Running$' member_of $web
expect 0 '' seedbed cluster restore node3
same "$(member_of $web) $(boots $web)" "node3 Running 4"
for member in node1 node2 node3; do moved_in_increments $member; done
within "$PATIENCE" has_no_pieces
passed
