# shellcheck shell=bash
# More commands of a history. They need those of lab.sh.

# power_off MEMBER: ends all its processes, and leaves its disks. `start_member` boots it again.
power_off() {
    local id address
    ip link set "$1" nomaster
    for id in $(ip netns pids "$1"); do
        echo "$id"
        grep -slx "PPid:.$id" /proc/[0-9]*/status | cut -d/ -f3
    done | end_processes || true
    for address in $(ip -n "$1" -o address show dev eth0 scope global | awk '{ print $4 }'); do
        [ "$address" = "10.87.0.${1#node}/24" ] || ip -n "$1" address delete "$address" dev eth0
    done
    nsenter --net="/run/netns/$1" nft flush ruleset
    rm -f "$1/guard/leases.json" "$1"/containers/*/{run,ended}
    ip link set "$1" master hub
}
