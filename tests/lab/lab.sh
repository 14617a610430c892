# shellcheck shell=bash
# Opens and closes the lab in which scripts run their daemons. Sourcing this file provides all commands of the lab.
# PROGRAM names the program, HOST is fake, linux, lxd or incus, and DRIVER is dir, btrfs or zfs.
# LAB_INCUS names the directory below `target` with another Incus: incus7 or incus-newest.
# With zfs, the pools are made below the data set ZFS_PARENT, and the caller destroys them.

# enter COMMAND…: runs the command in network, mount and process namespaces of its own, which have no route out.
# It does nothing inside them, so a script can name itself.
enter() {
    [ -z "${SEEDBED_LAB:-}" ] || { cd "$LAB" || exit 2; return; }
    PROGRAM=$(realpath --canonicalize-missing "$PROGRAM")
    export PROGRAM HOST DRIVER SEEDBED_LAB=1
    # shellcheck disable=SC2016
    exec unshare --net --mount --pid --fork --kill-child --mount-proc \
        bash -c '. "$0"; set -e; open_lab; "$@"' "${BASH_SOURCE[0]}" "$@"
}

open_lab() {
    local target=${here%/tests/lab}/target
    trap close_lab EXIT
    mount -t tmpfs -o mode=755 none /run
    export LAB=/run/lab NO_COLOR=1 GIT_CONFIG_GLOBAL=/dev/null
    local incus=$target/${LAB_INCUS:-incus}/usr
    export PATH=$target/sops/bin:$target/lxd/usr/bin:$incus/bin:$incus/libexec/incus:$PATH:/usr/sbin:/sbin
    export SEEDBED_DIR=$LAB/node1 LXD_DIR=$LAB/node1 INCUS_DIR=$LAB/node1 LXD_CONF=$LAB/lxc HOME=$LAB
    export LAB_SECRET=hush-environment
    unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
    scratch=$(mktemp -d -t seedbed-lab.XXXXXX)
    chmod 755 "$scratch"
    mkdir "$LAB" "$scratch/secrets"
    mount --bind "$scratch" "$LAB"
    for name in first second; do echo "hush-$name" >"$LAB/secrets/$name"; done
    echo root:1000000:1000000000 >"$LAB/subids"
    mkdir "$LXD_CONF" && echo '{}' >"$LXD_CONF/config.yml"
    ip link set lo up
    ip link add hub up type bridge
    ip address add 10.87.0.254/24 dev hub
    prepare_clients
}

prepare_clients() { :; }

close_lab() {
    set +e
    [ $$ = 1 ] || return # Only then does /proc hold nothing but the processes of the lab.
    local process
    for process in /proc/[0-9]*; do [ "$process" = /proc/1 ] || echo "${process#/proc/}"; done | end_processes
    # A failed start leaves an empty control group behind.
    grep -ohE 'law[0-9]+-' "$LAB"/*.log "$LAB"/*.out 2>/dev/null | sort -u | while read -r prefix; do
        [ "$HOST" = fake ] || find /sys/fs/cgroup -depth -type d -name "lxc.*[._]$prefix*" -delete 2>/dev/null
    done
    umount --lazy "$LAB"
    rm -rf "$scratch"
}

# Kills the processes whose ids it reads, and removes the control groups of the containers among them.
end_processes() {
    local self=$BASHPID ids id groups group
    ids=$(grep -vx "$self")
    groups=$(for id in $ids; do grep -oE '/.*lxc\.(payload|monitor)\.law[^/]*' "/proc/$id/cgroup"; done | sort -u)
    for id in $ids; do kill -9 "$id"; done
    for group in $groups; do echo THAWED >"/sys/fs/cgroup/freezer$group/freezer.state"; done
    for group in $groups; do within 5 remove_group "$group"; done
    true
} 2>/dev/null

remove_group() {
    local path
    for path in /sys/fs/cgroup/*"$1" "/sys/fs/cgroup$1"; do
        [ ! -d "$path" ] || find "$path" -depth -type d -delete || return
    done
}

# within SECONDS COMMAND…: repeats the command until it succeeds.
within() {
    local end=$((SECONDS + $1))
    until "${@:2}"; do
        [ $SECONDS -lt $end ] || return 1
        sleep 0.5
    done
}

here=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
# shellcheck source=tests/lab/machines.sh
. "$here/machines.sh"
# shellcheck source=tests/lab/cluster.sh
. "$here/cluster.sh"
# shellcheck source=tests/lab/server.sh
case ${HOST:-} in lxd | incus) . "$here/server.sh" ;; esac
