#!/usr/bin/env bash
# Automatic failover: each member crashes in turn, the leader among them. The times are those of production.
# shellcheck source=tests/failover/lib.sh
. "$(dirname "$0")/lib.sh"

site node1 node2 node3
for number in 1 2 3; do
    service law911-$number node$number $number \
        "replication.members: 'node$number,node$((number % 3 + 1))', replication.interval: 2s, failover.mode: auto" >site$number.yaml
done
apply site?.yaml
for number in 1 2 3; do await_replica law911-$number node$number node$((number % 3 + 1)) Armed; done

# crash_and_return MEMBER SURVIVOR NUMBER:STANDBY…
crash_and_return() {
    local moved
    section "$1 crashes"
    export SEEDBED_DIR=$LAB/$2
    power_off "$1"
    for moved in "${@:3}"; do
        await_reports "law911-${moved%:*}" "${moved#*:}"
        await_address "law911-${moved%:*}" "${moved%:*}" "${moved#*:}"
    done
    start_member "$1"
    for moved in "${@:3}"; do
        await_replica "law911-${moved%:*}" "${moved#*:}" "$1" Armed
        within "$PATIENCE" seedbed kept export "$(kept_id "law911-${moved%:*}" "$1")" >/dev/null 2>&1
        check_data "law911-${moved%:*}" "$1"
    done
}

crash_and_return node1 node3 1:node2
crash_and_return node2 node3 1:node1 2:node3
crash_and_return node3 node1 2:node2 3:node1
same "$(senders law911-1), $(senders law911-2), $(senders law911-3)" "node1 node2 node1, node2 node3 node2, node3 node1"
await_convergence
expect 0 'nothing to change' seedbed plan site?.yaml
passed
