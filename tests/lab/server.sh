# shellcheck shell=bash
# The commands of the lab that differ when HOST is lxd or incus. Seedbed then has no daemon, and manages the real one that
# `make test` has unpacked. One member is a standalone server.

if [ "$HOST" = lxd ]; then daemon=lxd; else daemon=incusd; fi

# Makes PROGRAM one that names the server, unless its arguments do.
prepare_clients() {
    # shellcheck disable=SC2016
    printf '#!/bin/sh\ncase " $* " in *" --remote "*) ;; *) set -- --remote %s "$@" ;; esac\nexec %q "$@"\n' \
        "$HOST" "$PROGRAM" >"$LAB/seedbed"
    chmod +x "$LAB/seedbed"
    PROGRAM=$LAB/seedbed
}

# The client of the product, in the words of LXD's.
lxc() {
    if [ "$HOST" = lxd ]; then
        command lxc "$@"
        return
    fi
    case "$1 ${2:-} ${3:-}" in
    "snapshot "*) set -- snapshot create "${@:2}" ;;
    "restore "*) set -- snapshot "$@" ;;
    "storage volume snapshot") set -- storage volume snapshot create "${@:4}" ;;
    "storage volume restore") set -- storage volume snapshot "${@:3}" ;;
    esac
    INCUS_CONF=$LXD_CONF incus "$@"
}

at() { LXD_DIR=$LAB/$1 INCUS_DIR=$LAB/$1 "${@:2}"; }
import_image() { lxc image import "$1" --alias "$2"; }

create_bridge() {
    local member
    [ ! -d node2 ] || for member in node?; do lxc network create "$1" --target "$member" || return; done
    lxc network create "$@"
}

start_member() {
    # Running containers get new disks through this mount, so it has to outlast the namespace of one daemon.
    mountpoint -q "$1/shmounts" || mount --mkdir --make-shared -t tmpfs -o size=100k,mode=711 none "$1/shmounts"
    setsid --fork "${here:?}/serve" "$HOST" "$LAB/$1" "$daemon" >>"$1.out" 2>&1 </dev/null
    at "$1" "$daemon" waitready --timeout 120
}

form() {
    local member
    if [ $# != 1 ]; then
        {
            printf 'cluster:\n  enabled: true\n  members:\n'
            for member; do echo "    $member: {address: '10.87.0.${member#node}:8443', remote: $LAB/$member/unix.socket}"; done
        } >members.yaml
        seedbed apply members.yaml --timeout 300s || return
    fi
    # The server creates the subvolume of a pool itself, and refuses a directory in its place.
    if [ "$DRIVER" = btrfs ]; then for member; do rmdir "disks/$member/"{one,three}; done; fi
    storage "$@" >cluster.yaml && seedbed apply cluster.yaml
}
