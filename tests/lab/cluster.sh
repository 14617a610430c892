# shellcheck shell=bash
# Starts members on the machines of the lab, and forms a cluster of them.

seedbed() { "$PROGRAM" "$@" </dev/null; }
on() { SEEDBED_DIR=$LAB/$1 nsenter --net="/run/netns/$1" "$PROGRAM" "${@:2}" </dev/null; }
create_bridge() { seedbed network create "$@"; }
settle() { within "${1:-90}" is_at_rest; }

# Whether all has converged, except what waits for a person, such as a restart.
is_at_rest() {
    seedbed status >/dev/null || seedbed status -f json 2>/dev/null | python3 -c '
import json, sys
rows = [row for row in json.loads(sys.stdin.read() or "{}").get("objects", []) if not row["converged"]]
sys.exit(not rows or not all("shortfall" in row for row in rows))'
}

start_member() {
    mkdir -p "$1"
    setsid --fork "${here:?}/serve" "$HOST" "$LAB/$1" "$PROGRAM" >>"$1.log" 2>&1 </dev/null
    on "$1" waitready --timeout 120
}

# start_lxd MEMBER: starts a real LXD beside members of Seedbed.
start_lxd() { HOST=lxd bash -c '. "$0"; start_member "$1"' "$here/lab.sh" "$1"; }

kill_member() { kill -9 "$(cat "$1.pid")" && within 60 test ! -e "/proc/$(cat "$1.pid")"; }
is_silent() { seedbed status -f json | tr -d ' \n' | grep -q "\"name\":\"$1\",\"reachable\":false"; }
is_offline() { seedbed cluster list | grep -q "$1.*OFFLINE"; }
await_silence() { within 120 is_silent "$1"; }

# join_member MEMBER: lets a member join again. The password of the list admits it only once, so it is the trust password meanwhile.
join_member() {
    local other code=0
    for other in node[0-9]; do
        [ "$other" != "$1" ] && on "$other" config set core.trust_password=hush-cluster-password >/dev/null 2>&1 && break
    done
    { start_member "$1" && on "$1" init --preseed cluster.yaml; } || code=$?
    on "$other" config unset core.trust_password >/dev/null 2>&1
    return "$code"
}

# cluster MEMBER…: forms a cluster with three pools and three images.
cluster() {
    local member
    for member; do if [ -d "$member" ]; then wipe "$member"; else machine "$member"; fi; done
    for member; do start_member "$member" || return; done
    form "$@" && image box && image crate && image hollow
}

form() {
    local member
    {
        printf 'cluster:\n  enabled: true\n  cluster_password: hush-cluster-password\n  members:\n'
        for member; do echo "    $member: {address: '10.87.0.${member#node}:8443'}"; done
        storage "$@"
    } >cluster.yaml
    for member; do on "$member" init --preseed cluster.yaml || return; done
}

# storage MEMBER…: prints the manifest of the pools, and of the profile with a root disk.
storage() {
    local member pool parent
    echo 'profiles: [{name: default, devices: {root: {type: disk, path: /, pool: one}}}]'
    echo 'storage_pools:'
    for pool in "one:$DRIVER" two:dir "three:$DRIVER"; do
        printf -- '- name: %s\n  driver: %s\n  members:\n' "${pool%:*}" "${pool#*:}"
        if [ "${pool#*:}" = zfs ]; then parent=$ZFS_PARENT; else parent=$LAB/disks; fi
        for member; do echo "    $member: {source: $parent/$member/${pool%:*}}"; done
    done
}

# image ALIAS: imports busybox with guest-init.sh as its init. The image `hollow` has no init.
image() {
    local root=images/$1/rootfs
    if [ ! -d "$root" ]; then
        mkdir -p "$root"/{bin,sbin,etc,dev,proc,sys,srv}
        echo "$1" >"$root/etc/image"
        if [ "$HOST" != fake ] && [ "$1" != hollow ]; then
            cp "$(command -v busybox)" "$root/bin/"
            for applet in sh sleep ip udhcpc httpd nc true wget; do ln -s busybox "$root/bin/$applet"; done
            install "$here/guest-init.sh" "$root/sbin/init"
        fi
        printf 'architecture: %s\ncreation_date: 1\n' "$(uname -m)" >"images/$1/metadata.yaml"
        tar -C "images/$1" -cf "images/$1.tar" metadata.yaml rootfs
    fi
    import_image "images/$1.tar" "$1"
}

# On a slow machine the member can fall behind its leader during the upload. The command then exits with 4.
import_image() { seedbed image import "$1" --alias "$2" --public || { [ $? = 4 ] && within 90 seedbed image show "$2"; }; }

# witness DIRECTORY NAME: puts a file into a root or a volume, and one into its directory `inner`. On btrfs that is a subvolume.
witness() {
    btrfs -q subvolume create "$1/inner" 2>/dev/null || mkdir -p "$1/inner"
    echo "$2" >"$1/$2" && echo "$2-inner" >"$1/inner/$2-inner"
}
