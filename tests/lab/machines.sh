# shellcheck shell=bash
# The machines of the lab. Each is a network namespace, and nodeN has the address 10.87.0.N on the bridge `hub`.

add_namespace() { ip netns add "$1" && ip -n "$1" link set lo up; }

connect() {
    ip link add "$1" up master hub type veth peer name eth0 netns "$1"
    ip -n "$1" address add "10.87.0.${1#node}/24" dev eth0
    ip -n "$1" link set eth0 up
}

end_processes_of() {
    local id
    for id in $(ip netns pids "$1"); do
        echo "$id"
        grep -slx "PPid:.$id" /proc/[0-9]*/status | cut -d/ -f3
    done | end_processes || true # A process may have ended by itself.
}

remove_namespace() {
    end_processes_of "$1"
    ! ip link show "$1" >/dev/null 2>&1 || ip link delete "$1"
    ip netns delete "$1"
}

# machine MEMBER: a connected namespace with a spare interface, and the disks of three pools.
machine() {
    add_namespace "$1"
    connect "$1"
    plug "$1"
    if [ "$HOST" != fake ] && [ "$DRIVER" = btrfs ]; then
        truncate --size "${DISK_SIZE:-1G}" "$1.img" && mkfs.btrfs -q "$1.img" >/dev/null && mount --mkdir -o loop "$1.img" "disks/$1"
    elif [ "$HOST" != fake ] && [ "$DRIVER" = zfs ]; then
        ! zfs list "${ZFS_PARENT:?}/$1" >/dev/null 2>&1 || zfs destroy -R "$ZFS_PARENT/$1"
        zfs create -o mountpoint=none "$ZFS_PARENT/$1"
    fi
    mkdir -p "disks/$1/"{one,two,three}
    mount -t tmpfs -o size=64m,mode=755 none "disks/$1/two"
}

plug() { ip -n "$1" link add eth1 up type veth peer name far1 && ip -n "$1" link set far1 up; }

# Puts an empty machine in the place of a member.
wipe() { remove_machine "$1" && machine "$1"; }

remove_machine() {
    remove_namespace "$1"
    umount --lazy "disks/$1/two"
    ! mountpoint -q "disks/$1" || umount --lazy "disks/$1"
    ! mountpoint -q "$1/shmounts" || umount --lazy "$1/shmounts"
    within 30 rm -rf "$1" "$1.img" "disks/$1"
}

# power_off MEMBER: ends all its processes, and leaves its disks. `start_member` boots it again.
power_off() {
    local address
    ip link set "$1" nomaster
    end_processes_of "$1"
    for address in $(ip -n "$1" -o address show dev eth0 scope global | awk '{ print $4 }'); do
        [ "$address" = "10.87.0.${1#node}/24" ] || ip -n "$1" address delete "$address" dev eth0
    done
    nsenter --net="/run/netns/$1" nft flush ruleset
    rm -f "$1/guard/leases.json" "$1"/containers/*/{run,ended}
    ip link set "$1" master hub
}
