#!/usr/bin/env bash
# A move interrupts neither the rounds of a replica nor its failover, and nothing is sent to the standby again.
# shellcheck source=tests/failover/lib.sh
. "$(dirname "$0")/lib.sh"
db=law921-db
keys='replication.members: "node2,node3,node4", replication.interval: 2s, failover.mode: auto'

received_mib() { ip -n "$1" -s -j link | json "sum(link['stats64']['rx']['bytes'] for link in it) >> 20"; }
is_newer_than() { [ "$(replica $db age_ms)" -lt "$((($(date +%s) - $1) * 1000))" ]; }
# hold MEMBER PATTERN: its commands of btrfs that match wait until `release MEMBER`.
hold() {
    : >gate
    echo "$2" >held
    in_mounts_of "$1" mount --bind "$LAB/gated" "$(command -v btrfs)"
}
# begin_move MEMBER: the move stands at its first pass.
begin_move() {
    hold "$1" '^-q receive'
    service $db "$1" 1 "$keys" >site.yaml
    says '' seedbed apply site.yaml --timeout 1s
    within "$PATIENCE" test -s gate
}
release() {
    rm gate
    in_mounts_of "$1" umount --lazy "$(command -v btrfs)"
}
# crash MEMBER NEXT STANDBY
crash() {
    begin_move "$2"
    power_off "$1"
    release "$2"
    await_reports $db "$3"
    start_member "$1"
    apply site.yaml
    await_reports $db "$2"
    check_live_data $db
}

site node1 node2 node3 node4
cp "$(command -v btrfs)" btrfs
cat >gated <<END
#!/bin/sh
! echo "\$*" | grep -qf $LAB/held || { truncate --no-create --size 1 $LAB/gate; while [ -e $LAB/gate ]; do sleep 0.1; done; }
exec $LAB/btrfs "\$@"
END
chmod +x gated
service $db node2 1 "$keys" >site.yaml
apply site.yaml
inside $db 'busybox dd if=/dev/urandom of=/ballast bs=1M count=20 2>/dev/null; busybox cp /ballast /srv/'
await_replica $db node2 node3 Armed
within "$PATIENCE" is_newer_than "$(($(date +%s) + 1))"

section "rounds go on while it moves to a third member"
before=$(received_mib node3)
begin_move node4
within 20 is_newer_than "$(($(date +%s) + 4))"
same "$(replica $db active standby state problem)" "node2 node3 Armed "
serves $db 1
release node4
await_replica $db node4 node3 Armed
within "$PATIENCE" is_newer_than "$(($(date +%s) + 1))"
same "$(($(received_mib node3) - before < 15)) $(($(received_mib node4) < 60))" "1 1"

section "a move to its standby, whose former member is slow to delete the volume"
hold node4 "^subvolume delete .*/custom/[^/]*\$"
service $db node3 1 "$keys" >site.yaml
says '' seedbed apply site.yaml --timeout 1s
within "$PATIENCE" test -s gate
eventually '^node3 .*(exists already|node2)' replica $db active standby problem
same "$(replica $db standby)" node4
release node4
apply site.yaml
await_replica $db node3 node4 Armed
await_reports $db node3
has_lost_nothing $db
same "$(($(received_mib node4) < 60)) $(cat node?.log | grep -c 'moves in one piece' || true)" "1 0"

section "its member crashes during a move to a third member"
crash node3 node2 node4
# Whether node3 is chosen depends on how soon it has returned.
eventually '^node2 node[34] Armed$' replica $db active standby state
standby=$(replica $db standby)

section "its member crashes during a move to its standby"
crash node2 "$standby" "$standby"
same "$(senders $db)" "node2 node4 node3 node4 node2 $standby"
passed
