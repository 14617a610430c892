# shellcheck shell=bash
# What the tests of replication share. Their containers count (counter-init.sh), and an observer records each number with the
# member that it came from. DRIVER is btrfs or zfs.
# shellcheck source=tests/lab/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lab/checks.sh"

# site MEMBER…: a cluster with the image `counter` and the bridge `lan`, and the observer.
site() {
    local root=images/counter/rootfs
    cluster "$@" >cluster.out 2>&1 || fail "no cluster: $(cat cluster.out)"
    cp -r images/box images/counter
    install "$here/../failover/counter-init.sh" $root/sbin/init
    tar -C images/counter -cf images/counter.tar metadata.yaml rootfs
    expect 0 '' import_image images/counter.tar counter
    echo 'networks: [{name: lan, type: bridge, config: {ipv4.address: 10.88.0.1/24, ipv4.nat: "true", ipv6.address: none}}]' >lan.yaml
    apply lan.yaml
    : >reports
    python3 "$here/../failover/observer.py" &
    disown
}

await_convergence() { settle "$PATIENCE" 2>/dev/null || fail "it does not converge: $(seedbed status 2>&1)"; }
apply() { expect 0 '' seedbed apply "$@" --timeout "${PATIENCE}s"; }

# service NAME MEMBER NUMBER [KEYS]: the manifest of an instance with its own volume. Clients reach it at 10.87.0.10NUMBER.
service() {
    cat <<END
storage_volumes: [{name: $1, pool: three, members: {$2: {}}}]
network_forwards:
- {network: lan, name: 10.87.0.10$3, config: {target_instance: $1, target_address: 10.88.0.10$3}}
instances:
- name: $1
  image: counter
  state: running
  members: {$2: {}}
  config: {${4:-}}
  health: {tcp: 80, interval: 2s, timeout: 10s}
  devices:
    eth0: {type: nic, name: eth0, network: lan, ipv4.address: 10.88.0.10$3}
    data: {type: disk, path: /srv, pool: three, source: $1}
END
}

# replica NAME FIELD…: these fields of its row in `failover list`.
replica() {
    local fields
    fields=$(printf "row['%s'], " "${@:2}")
    { seedbed failover list -f json 2>/dev/null || true; } | json "*[field for row in it if row['instance'] == 'instance/$1' for field in ($fields)]"
}
# await_replica NAME MEMBER STANDBY STATE
await_replica() { eventually "^$2 $3 $4\$" replica "$1" active standby state; }
kept_id() { seedbed kept list -f json | json "*[row['id'] for row in it if (row['instance'], row['member']) == ('instance/$1', '$2')]"; }
kept_state() { seedbed kept list -f json | json "*[row['state'] for row in it if row['instance'] == 'instance/$1']"; }

last_report() { awk -v name="$1" '$3 == name { last = $2 " " $4 } END { print last }' reports; }
reports_of() { grep -c " $2 $1 " reports || true; }
has_reported_more() { [ "$(reports_of "$1" "$2")" -gt "$3" ]; }
# await_reports NAME MEMBER: it reports a new number from there.
await_reports() { within "$PATIENCE" has_reported_more "$1" "$2" "$(reports_of "$1" "$2")" || fail "$1 is silent on $2"; }
# senders NAME: its members in the order of their reports. Two copies that ran at once would alternate.
senders() { awk -v name="$1" '$3 == name { print $2 }' reports | uniq | xargs; }
# is_silent_for SECONDS NAME
is_silent_for() { awk -v name="$2" -v now="$(date +%s)" -v least="$1" '$3 == name { last = $1 } END { exit now - last < least }' reports; }
serves() { [ "$(curl -s --max-time 2 "http://10.87.0.10$2/")" = "$1" ]; }
# await_address NAME NUMBER MEMBER: clients reach it, and only this member has its address.
await_address() {
    within "$PATIENCE" serves "$1" "$2" || fail "$1 is not reached at 10.87.0.10$2"
    eventually "^$3\$" holders "$2"
}
holders() {
    local member
    for member in /run/netns/node?; do ip -n "${member##*/}" address | grep -q "10.87.0.10$1/" && echo "${member##*/}"; done | xargs
}
boots() { inside "$1" 'busybox wc -l </boots'; }

in_mounts_of() { nsenter --mount --target "$(cat "$1.pid")" "${@:2}"; }
guard_of() { json 'it["pid"]' <"$1/guard/process.json"; }

# cut_off MEMBER [OTHER…]: it reaches none of these members, or none at all. Its containers still reach the observer.
cut_off() {
    local other others=("${@:2}")
    [ $# -gt 1 ] || others=(node?)
    for other in "${others[@]}"; do [ "$other" = "$1" ] || ip -n "$1" route replace blackhole "10.87.0.${other#node}"; done
}
reconnect() { ip -n "$1" route flush type blackhole; }

# check_data NAME EARLIER_MEMBER: the volume is neither ahead of the root nor more than one number behind it, the root did not
# come from the image, and every reported number of that member is in the kept data.
check_data() {
    local id
    id=$(kept_id "$1" "$2")
    seedbed kept export "$id" | tar -xO kept/rootfs/count >kept-root
    seedbed kept export "$id" --volume "three/$1" | tar -xO kept/count >kept-volume
    same "$(awk -v name="$1" -v member="$2" '$3 == name && $2 == member { print $4 }' reports | grep -cvxFf kept-volume || true)" 0
    [ "$(wc -l <kept-root)" -ge "$(wc -l <kept-volume)" ]
    check_live_data "$1"
}
check_live_data() {
    inside "$1" 'busybox cat /srv/count' >volume
    inside "$1" 'busybox cat /count' >root
    same "$(head -n 1 root) $(awk '$1 != NR' root)" "1 "
    [ "$(boots "$1")" -gt 1 ]
    same "$(awk -v gaps="$(boots "$1")" '$1 <= last || $1 - NR >= gaps; { last = $1 }' volume)" ""
}

# has_lost_nothing NAME: no number was reported twice, as it would be after a takeover that lacks writes.
has_lost_nothing() { same "$(awk -v name="$1" '$3 == name && seen[$4]++' reports)" ""; }
# downtime NAME: the seconds between its last report from the earlier member and the first from the present one.
downtime() { awk -v name="$1" '$3 == name { if ($2 != member) gap = $1 - last; member = $2; last = $1 } END { print gap }' reports; }

passed() { echo "passed in $SECONDS s"; }
