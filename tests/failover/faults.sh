#!/usr/bin/env bash
# faults.sh [COUNT [SEED]]: random faults hit the members of an instance that fails over by itself. Two copies never report in
# turns, and each reported number is in the data of its tenure.
# shellcheck source=tests/failover/lib.sh
. "$(dirname "$0")/lib.sh"
count=${1:-10} RANDOM=${2:-1}
db=law915${2:-1}-db
durations=(1 4 8 12 14 17 20 29 31 36)

# inflict KIND MEMBER OTHER SECONDS
inflict() {
    local stopped=()
    case $1 in
    crash) power_off "$2" ;;
    partition) cut_off "$2" ;;
    link) cut_off "$2" "$3" ;;
    kill-daemon) kill_member "$2" ;;
    kill-guard) kill -9 "$(guard_of "$2")" ;;
    stop-daemon) stopped=("$(cat "$2.pid")") ;;
    stop-guard) stopped=("$(guard_of "$2")") ;;
    stop-both) stopped=("$(guard_of "$2")" "$(cat "$2.pid")") ;;
    esac
    [ ${#stopped[@]} = 0 ] || kill -STOP "${stopped[@]}"
    sleep "$4"
    [ ${#stopped[@]} = 0 ] || kill -CONT "${stopped[@]}"
    reconnect "$2"
    case $1 in crash | kill-daemon) start_member "$2" ;; esac
}
is_calm() { [ "$(replica "$db" state problem)" = "Armed " ] && seedbed status >/dev/null 2>&1; }

site node1 node2 node3
service "$db" node2 1 'replication.members: "node2,node3", replication.interval: 10s, failover.mode: auto' >site.yaml
apply site.yaml
kinds=(crash partition link kill-daemon stop-daemon kill-guard stop-guard stop-both)
for number in $(seq 0 "$count"); do
    within "$PATIENCE" is_calm || fail "it does not recover: $(seedbed status 2>&1)"
    read -r active standby < <(replica "$db" active standby)
    await_reports "$db" "$active"
    [ "$number" -lt "$count" ] || break
    kind=${kinds[RANDOM % ${#kinds[@]}]} members=("$active" "$active" "$standby" node1)
    member=${members[RANDOM % 4]} other=${members[RANDOM % 2 + 2]} duration=${durations[RANDOM % ${#durations[@]}]}
    case $kind in *-guard | *-both) member=$active ;; esac
    section "$kind of $member for $duration s"
    inflict "$kind" "$member" "$other" "$duration"
done

read -ra tenures < <(seedbed kept list -f json | json "*sorted((row['id'] for row in it), key=lambda id: int(id.split('-')[-1]))")
same "$(senders "$db" | wc -w)" $((${#tenures[@]} + 1))
awk '$2 != last { tenure++; last = $2 } { print $4 >("reported-" tenure) }' reports
for index in "${!tenures[@]}"; do
    seedbed kept export "${tenures[index]}" --volume "three/$db" | tar -xO kept/count >"stored-$((index + 1))"
done
inside "$db" 'busybox cat /srv/count' >"stored-$((${#tenures[@]} + 1))"
for reported in reported-*; do same "$(grep -vxFf "${reported/reported/stored}" "$reported" || true)" ""; done
echo "$count faults, ${#tenures[@]} failovers, $(wc -l <reports) reports: passed in $SECONDS s"
