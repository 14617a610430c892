#!/usr/bin/env bash
# A rollback restores the files on a volume, also if it changes the root or the disks of the instance.
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
app=law939-app
files='/srv/own: {content: declared}, /srv/new: {content: declared}'

# manifest IMAGE PATH FILES: the instance, with its volume at PATH.
manifest() {
    cat >site.yaml <<END
storage_volumes: [{name: ${volume:-data}, pool: one, ${volume:+renamed_from: data}}]
instances:
- {name: $app, image: $1, state: running, rebuild: allow, restart: allow, files: {$3},
   devices: {data: {type: disk, path: $2, pool: one, source: ${volume:-data}}}}
END
}

# deploy IMAGE PATH FILES [OPTION...]
deploy() {
    manifest "$@"
    expect 0 '' seedbed apply site.yaml --timeout "${PATIENCE}s" "${@:4}"
}

is_restored() { eventually '^mine$' inside $app "test ! -e $1/new && busybox cat $1/own"; }

expect 0 '' cluster node1
for image in first second; do
    echo $image >images/box/rootfs/name
    tar -C images/box -cf images/$image.tar metadata.yaml rootfs
    expect 0 '' import_image images/$image.tar $image
done
deploy first /srv ''
inside $app 'echo mine >/srv/own'

section "the root is rebuilt"
deploy second /srv "$files"
same "$(inside $app 'busybox cat /srv/own')" declared
expect 0 '' seedbed rollback --timeout "${PATIENCE}s"
is_restored /srv

section "a reverted apply ends when the instance runs again"
deploy second /srv "$files" --confirm 10m
expect 0 '' seedbed confirm --revert
same "$(inside $app 'busybox cat /name')" first
is_restored /srv

section "the earlier root returns to a stopped instance"
deploy second /srv "$files" --confirm 10m
expect 0 '' seedbed stop $app
expect 0 '' seedbed confirm --revert
deploy first /srv ''
is_restored /srv

section "the volume is renamed"
volume=renamed deploy first /srv "$files"
expect 0 '' seedbed rollback --timeout "${PATIENCE}s"
is_restored /srv

section "the volume leaves the path"
deploy first /mnt ''
deploy first /srv "$files"
expect 0 '' seedbed rollback --timeout "${PATIENCE}s"
is_restored /mnt

section "it leaves a stopped instance, and is restored when it returns"
deploy first /srv "$files"
expect 0 '' seedbed stop $app
expect 0 'until it is attached there again' seedbed rollback --timeout "${PATIENCE}s"
deploy first /srv ''
is_restored /srv

section "a trial does not replace the file of a new disk at a declared path"
deploy first /mnt '/srv/own: {content: declared}'
manifest first /srv '/srv/own: {content: declared}'
expect 2 'no rollback restores it' seedbed plan site.yaml
expect 1 'the same apply attaches its disk' seedbed apply site.yaml --rollback --timeout "${PATIENCE}s"
is_restored /mnt
echo "passed in $SECONDS s"
