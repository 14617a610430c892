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
- {name: $app${suffix:+$suffix, renamed_from: $app}, ${count:+count: $count,} image: $1,
   state: ${state:-running}, rebuild: allow, restart: allow, files: {$3},
   devices: {root: {type: disk, path: /, pool: ${root:-one}}, data: {type: disk, path: $2, pool: one, source: ${volume:-data}}}}
END
}

# deploy IMAGE PATH FILES [OPTION...]
deploy() {
    manifest "$@"
    expect 0 '' seedbed apply site.yaml --timeout "${PATIENCE}s" "${@:4}"
}

last_revision() { seedbed history -f csv | cut -d, -f1 | sort -n | tail -n 1; }
is_restored() { eventually '^mine$' inside $app "test ! -e $1/new && busybox cat $1/own"; }

expect 0 '' cluster node1
for image in first second; do
    echo $image >images/box/rootfs/name
    tar -C images/box -cf images/$image.tar metadata.yaml rootfs
    expect 0 '' import_image images/$image.tar $image
done
deploy first /srv ''
inside $app 'echo mine >/srv/own'

section "the first files come with another name and another path of the volume"
deploy first /mnt ''
suffix=-new deploy first /srv "$files"
expect 0 '' seedbed rollback --timeout "${PATIENCE}s"
deploy first /srv ''
is_restored /srv

section "an export does not have the saved files"
deploy first /srv "$files"
expect 0 '' seedbed snapshot $app saved
expect 0 '' seedbed backup export $app export.tar.gz
saved=$(echo mine | base64)
same "$(grep -c "$saved" "disks/node1/one/containers/$app/files.json")" 1
same "$(stat -c %a "disks/node1/one/containers/$app/files.json")" 600
expect 1 '' zgrep -q "$saved" export.tar.gz
expect 0 '' seedbed snapshot $app saved --delete
expect 0 '' seedbed rollback --timeout "${PATIENCE}s"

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

section "it leaves with files that were edited by hand"
deploy first /srv "$files"
inside $app 'echo edited >/srv/new; busybox rm /srv/own'
expect 0 '' seedbed rollback --timeout "${PATIENCE}s"
is_restored /mnt

section "it has left a frozen instance, whose root has a file at the same path"
inside $app 'busybox mkdir -p /srv; echo below >/srv/own'
revision=$(last_revision)
deploy first /srv "$files"
state=frozen deploy first /opt ''
expect 0 '' seedbed rollback "$revision" --timeout "${PATIENCE}s"
same "$(inside $app 'busybox cat /srv/own; busybox rm /srv/own')" below
deploy first /srv ''
is_restored /srv
deploy first /mnt ''

section "it stays until its files are restored"
deploy first /srv "$files"
own=$(find disks/node1/one/custom -name own)
chattr +i "$own"
expect 4 'its volume stays attached' seedbed rollback --timeout "${PATIENCE}s"
chattr -i "$own"
is_restored /mnt

section "it leaves after an attempt that has written only some files"
inside $app 'busybox mkdir -p /mnt/taken/below'
manifest first /srv "$files, /srv/taken: {content: declared}"
expect 1 'was rolled back' seedbed apply site.yaml --rollback --timeout "${PATIENCE}s"
is_restored /mnt

section "it leaves a stopped instance, and is restored when it returns"
deploy first /srv "$files"
expect 0 '' seedbed stop $app
expect 0 'until it is attached there again' seedbed rollback --timeout "${PATIENCE}s"
deploy first /srv ''
is_restored /srv

section "a file that was changed while its volume was away from a stopped instance stays"
revision=$(last_revision)
deploy first /srv "$files"
for path in /srv /mnt; do state=stopped deploy first $path "$files"; done
echo newer >"$own"
expect 0 '' seedbed rollback "$revision" --timeout "${PATIENCE}s"
same "$(inside $app 'busybox cat /srv/own; echo mine >/srv/own')" newer
is_restored /srv

section "it also stays if its declaration allowed the deletion"
revision=$(last_revision)
for path in /srv /mnt; do deploy first $path '/srv/own: {content: declared, delete: allow}'; done
echo newer >"$own"
expect 0 '' seedbed rollback "$revision" --timeout "${PATIENCE}s"
same "$(inside $app 'busybox cat /srv/own; echo mine >/srv/own')" newer

section "a trial does not replace the file of a new disk at a declared path"
deploy first /mnt '/srv/own: {content: declared}'
manifest first /srv '/srv/own: {content: declared}'
expect 2 'is kept as /srv/.own.replaced-' seedbed plan site.yaml
expect 1 'the same apply attaches its disk' seedbed apply site.yaml --rollback --timeout "${PATIENCE}s"
is_restored /mnt

section "a plain apply keeps that file beside the declared one"
before=$(cat "$own")
deploy first /srv '/srv/own: {content: declared}'
same "$(inside $app 'busybox cat /srv/own /srv/.own.replaced-*')" "declared$before"
inside $app 'busybox mv /srv/.own.replaced-* /srv/own'

section "the member dies while it discards the replaced root"
expect 0 '' seedbed delete $app --force
root=two
deploy first /srv ''
revision=$(last_revision)
deploy first /srv "$files"
inside $app 'busybox mkdir /many; cd /many; busybox seq 20000 | busybox xargs busybox touch'
manifest second /srv "$files"
seedbed apply site.yaml >interrupted 2>&1 &
deadline=$((SECONDS + PATIENCE))
until grep -sq second "disks/node1/two/containers/$app/rootfs/name"; do [ $SECONDS -lt $deadline ]; done
kill_member node1
expect 0 '' start_member node1
deploy second /srv "$files"
expect 0 '' seedbed rollback "$revision" --timeout "${PATIENCE}s"
is_restored /srv

section "all instances that share the volume read its files again"
count=2 deploy first /srv ''
revision=$(last_revision)
for text in one two; do
    count=2 deploy first /srv "/srv/own: {content: $text, on_change: [sh, -c, 'busybox cat /srv/own >>/loaded']}"
done
expect 0 '' seedbed rollback "$revision" --timeout "${PATIENCE}s"
for number in 1 2; do same "$(inside $app-$number 'busybox cat /loaded')" onetwomine; done
echo "passed in $SECONDS s"
