#!/usr/bin/env bash
# Planned work loses no write: an evacuation, a rolling restart, and the halt of one machine and of all.
# shellcheck source=tests/failover/lib.sh
. "$(dirname "$0")/lib.sh"
db=law915-db manual=law915-manual

# halt_machines MEMBER…: what their init would do.
halt_machines() {
    local member
    for member; do kill -PWR "$(cat "$member.pid")"; done
    for member; do
        within "$PATIENCE" test ! -e "/proc/$(cat "$member.pid")"
        expect 0 '' on "$member" daemon --stop-containers
        power_off "$member"
    done
}
runs_on() { await_reports $db "$1" && has_lost_nothing $db; }
# switch_while_pushing MEMBER STATE: the instance arrives there in this state, with every file whose push has succeeded.
switch_while_pushing() {
    local pusher name path
    eventually "^$1 (Ready|Armed)" replica $db standby state
    rm -f pushed arrived
    until [ -e arrived ]; do
        name=$(date +%s%N)
        for path in "/pushed-$name" "/srv/pushed-$name"; do
            if seedbed file push lan.yaml "$db$path" 2>>refusals; then echo "$path" >>pushed; fi
        done
    done &
    pusher=$!
    within "$PATIENCE" test -s pushed
    expect 0 'no data was lost' seedbed failover $db --yes
    touch arrived
    wait $pusher
    # A round of replication freezes a running instance for its snapshots, and the first one follows at once.
    if [ "$2" = RUNNING ]; then eventually RUNNING seedbed list $db; else expect 0 "$2" seedbed list $db; fi
    [ "$2" = RUNNING ] || expect 0 '' seedbed start $db
    runs_on "$1"
    inside $db 'ls /pushed-* /srv/pushed-*' >found
    same "$(grep -vxFf found pushed || true)" ""
}

site node1 node2 node3
service $db node2 1 'replication.members: "node2,node3", replication.interval: 1m, failover.mode: auto' >site.yaml
apply site.yaml
await_replica $db node2 node3 Armed

section "an evacuation switches over, and its restore switches back"
expect 0 '' seedbed cluster evacuate node2
runs_on node3
eventually 'node2 is evacuated' replica $db problem
expect 0 '' seedbed cluster restore node2
runs_on node2

section "an explicit stop holds"
expect 0 'its mode is stop' seedbed cluster evacuate node2 --action stop
expect 0 '' seedbed cluster restore node2

section "a rolling restart"
expect 0 '' seedbed cluster upgrade node2 node3
await_replica $db node2 node3 Armed
runs_on node2
same "$(senders $db)" "node2 node3 node2 node3 node2"

section "other writes to the record of the replica do not fail a switchover"
until [ -e switched ]; do
    for verb in pause resume; do seedbed failover $verb $db >/dev/null 2>&1 || true; done
done &
writer=$!
for member in node3 node2 node3 node2; do
    eventually "^$member (Ready|Armed)" replica $db standby state
    expect 0 '' seedbed failover $db --yes
    runs_on $member
done
touch switched
wait $writer
await_replica $db node2 node3 Armed

section "a pushed file is switched over or refused, also that of a stopped instance"
switch_while_pushing node3 RUNNING
expect 0 '' seedbed stop $db
switch_while_pushing node2 STOPPED
expect 0 'is being switched over to node2' cat refusals
await_replica $db node2 node3 Armed

section "a halt switches over, and ends with a round for an instance that stays"
service $manual node2 2 'replication.members: "node2,node3", replication.interval: 1h' >manual.yaml
echo 'network_forwards: [{network: lan, name: 10.87.0.112, members: {node2: {}}, config: {target_address: 10.88.0.102}}]' >fixed.yaml
apply manual.yaml
apply fixed.yaml
await_replica $manual node2 node3 Ready
await_reports $manual node2
halt_machines node2
runs_on node3
expect 0 "stays on node2, and no longer reaches instance/$manual" seedbed failover $manual --yes
await_reports $manual node3
has_lost_nothing $manual
start_member node2
await_replica $db node3 node2 Armed

sed "s/^- name: $db/&-new\n  renamed_from: $db\n  restart: allow/" site.yaml >renamed.yaml
expect 2 'stays on node3' seedbed plan renamed.yaml

section "a standby that dies during a switchover leaves the instance running"
init=$(init_of node3 $db)
kill -STOP "$init"
seedbed failover $db --yes >/dev/null 2>&1 &
eventually switchover seedbed hold list
kill_member node2
kill -CONT "$init"
within "$PATIENCE" test ! -e "/proc/$init"
runs_on node3
start_member node2
await_replica $db node3 node2 Armed

section "an instance that does not shut down is killed"
expect 0 '' seedbed config set $db boot.host_shutdown_timeout=2
kill -STOP "$(init_of node3 $db)"
expect 0 '' seedbed cluster evacuate node3
runs_on node2
expect 0 '' seedbed config unset $db boot.host_shutdown_timeout
expect 0 '' seedbed cluster restore node3
await_replica $db node3 node2 Armed

section "the whole cluster halts, and comes back"
halt_machines node1 node2 node3
same "$(cat all-said node?.log | grep -c killing || true)" 0
for member in node1 node2 node3; do start_member $member >/dev/null 2>&1 || true & done
eventually '^Armed$' replica $db state
runs_on "$(replica $db active)"
passed
