#!/usr/bin/env bash
# Automatic failover: what must stop nothing, and partitions in which the member stays alive.
# shellcheck source=tests/failover/lib.sh
. "$(dirname "$0")/lib.sh"
db=law912-db

# runs_for SECONDS MEMBER: longer than a lease, the instance is never frozen.
runs_for() {
    local end=$((SECONDS + $1))
    while [ $SECONDS -lt $end ]; do
        ! is_lease_over "$2" || fail "its lease has ended"
        sleep 0.5
    done
    await_reports $db "$2"
}
is_lease_over() { [ -e "$1/guard/fenced/$db" ]; }
await_freeze() { within "$PATIENCE" is_lease_over "$1" && within "$PATIENCE" is_frozen "$1" $db; }

site node1 node2 node3 node4 node5
service $db node2 1 'replication.members: "node2,node3", replication.interval: 2s, failover.mode: auto' >site.yaml
sed 's/type: nic, .*/type: nic, nictype: macvlan, parent: eth1}/' site.yaml >macvlan.yaml
expect 1 'only an interface on a bridge' seedbed plan macvlan.yaml
apply site.yaml
await_replica $db node2 node3 Armed
export SEEDBED_DIR=$LAB/node2

section "the loss of the quorum, and a killed daemon and guard in it, stop nothing"
for member in node1 node4 node5; do kill_member $member; done
runs_for 5 node2
kill -9 "$(guard_of node2)"
kill_member node2
start_member node2
runs_for 17 node2

section "without its standby too, it is frozen until an operator lets it run"
kill_member node3
await_freeze node2
expect 4 "is frozen on node2" seedbed failover list
expect 0 '' seedbed failover resume $db --alone --yes
await_reports $db node2
for member in node1 node3 node4 node5; do start_member $member; done
await_replica $db node2 node3 Armed
export SEEDBED_DIR=$LAB/node1

section "a daemon that was stopped cleanly stops nothing"
expect 0 '' on node2 shutdown
await_replica $db node2 node3 Ready
runs_for 17 node2
start_member node2
await_replica $db node2 node3 Armed
expect 0 '' seedbed failover pause
expect 0 'automatic failover is paused for' seedbed status
await_replica $db node2 node3 Ready
expect 0 '' seedbed failover resume
await_replica $db node2 node3 Armed
same "$(boots $db) $(senders $db)" "1 node2"

section "a member that is back during the claim continues, with the same processes"
cut_off node2
await_freeze node2
await_replica $db node2 node3 Claimed
reconnect node2
await_reports $db node2
await_replica $db node2 node3 Armed
same "$(boots $db) $(senders $db)" "1 node2"

section "the guard freezes it for a daemon that hangs, also after the firewall was flushed"
kill -STOP "$(cat node2.pid)"
nsenter --net=/run/netns/node2 nft flush ruleset
await_freeze node2
await_reports $db node3
await_address $db 1 node3
kill -CONT "$(cat node2.pid)"
eventually '^Kept$' kept_state $db
await_replica $db node3 node2 Armed
check_data $db node2

section "the kernel cuts it off when the daemon and the guard hang"
kill -STOP "$(cat node3.pid)" "$(guard_of node3)"
eventually '^node2 ' replica $db active standby
within "$PATIENCE" serves $db 1
kill -CONT "$(guard_of node3)" "$(cat node3.pid)"
await_replica $db node2 node3 Armed
same "$(senders $db | sed 's/ node2$//')" "node2 node3"
passed
