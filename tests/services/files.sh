#!/usr/bin/env bash
# What only real containers show of declared files and probes: mounts, the programs that read the files, and their processes.
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
app=law930-app

# manifest FILES: the instance, with a volume at /srv. Its probe hangs while /hangs exists.
manifest() {
    cat >site.yaml <<END
storage_volumes: [{name: data, pool: one}]
instances:
- name: $app
  image: late
  state: running
  devices: {data: {type: disk, path: /srv, pool: one, source: data}}
  health: {exec: [sh, -c, 'test ! -e /hangs || { echo >>/hangs; busybox sleep 777 | busybox cat; }'], interval: 1s, timeout: 3s}
  files: {/srv/key: {secret: hush-volume}, /run/key: {secret: hush-run}, $1}
END
}

expect 0 '' cluster node1
# Like OpenRC, this init mounts /run a moment after its start.
cp -r images/box images/late
mkdir -p images/late/rootfs/run
: >images/late/rootfs/sbin/openrc
sed -i '/^trap/a sleep 2; busybox mount -t tmpfs none /run; busybox mkdir /run/openrc; : >/run/openrc/softlevel' images/late/rootfs/sbin/init
tar -C images/late -cf images/late.tar metadata.yaml rootfs
expect 0 '' import_image images/late.tar late

section "no secret is written below a mount"
manifest ''
expect 0 '' seedbed apply site.yaml --timeout "${PATIENCE}s"
same "$(inside $app 'busybox cat /run/openrc/softlevel /srv/key /run/key')" hush-volumehush-run
expect 1 '' grep -r hush- "disks/node1/one/containers/$app/"

section "a rollback restores a link and a binary file, and their program reads them again"
inside $app 'busybox ln -s boots /link; printf "\377" >/srv/own; busybox chown 7:8 /srv/own'
describe() { inside $app 'busybox stat -c "%N %u %g %a" /link /srv/own; busybox md5sum /srv/own'; }
before=$(describe)
manifest '/link: {content: a}, /srv/own: {content: a, on_change: [busybox, cp, /srv/own, /loaded]}'
expect 0 '' seedbed apply site.yaml --timeout "${PATIENCE}s"
same "$(inside $app 'busybox cat /loaded')" a
expect 0 '' seedbed rollback --timeout "${PATIENCE}s"
same "$(describe)" "$before"
inside $app 'busybox cmp /srv/own /loaded'

section "a probe that times out leaves no process"
inside $app ': >/hangs'
within "$PATIENCE" inside $app 'test -s /hangs && busybox rm /hangs'
eventually '^0$' inside $app 'busybox ps | busybox grep -c "sleep 77[7]" || true'
echo "passed in $SECONDS s"
