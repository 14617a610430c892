#!/usr/bin/env bash
# Lost data is never replaced by empty files in silence, and a site comes back from its manifests and its target.
DRIVER=dir
# shellcheck source=tests/backups/lib.sh
. "$(dirname "$0")/lib.sh"
db=law902-db

has_data() { same "$(inside $db 'busybox cat /witness /srv/witness' | xargs)" "root volume"; }
lose() { wipe "$1" && within "$PATIENCE" is_offline "$1" && within "$PATIENCE" seedbed cluster "${@:2}" "$1" --yes >/dev/null 2>&1; }

site node1 node2 node3
service $db node3 >site.yaml
apply site.yaml
await_backup instance/$db
inside $db 'echo root >/witness; echo volume >/srv/witness'
expect 0 '' seedbed backup create $db

section "a replaced member waits for the restore"
lose node3 replace
expect 4 'to restore it' join_member node3
eventually "instance/$db on node3: .*lost with a member" seedbed status
[ ! -e disks/node3/one/containers/$db ]
[ ! -e disks/node3/one/custom/default_data ]
says '' seedbed status instance/$db
follow 'to restore it'
settle "$PATIENCE"
has_data
same "$(count $db)" 2

section "after a removal, it waits on another member"
lose node3 remove --force
expect 4 "instance/$db was lost with its member" seedbed backup status
expect 5 'give it another one in its manifest' seedbed backup restore $db
service $db node2 >site.yaml
expect 2 '' seedbed plan target.yaml site.yaml
same "$(grep -c 'waits for .seedbed backup restore' said)" 2
says '' seedbed apply target.yaml site.yaml
eventually 'custom/data@node2 on node2: .*lost with a member' seedbed status
expect 5 'start-empty' seedbed backup cancel $db
expect 0 '' seedbed backup restore $db
# An apply without `--prune` leaves the record of the volume that was lost.
expect 0 '' seedbed storage volume delete one data --target node3
settle "$PATIENCE"
has_data
expect 0 '' seedbed backup create $db
expect 0 '' seedbed backup status

section "a new cluster with a plain apply does not bury the backups"
wipe node2
site node1
service $db node1 >site.yaml
apply site.yaml
eventually 'has backups of an earlier' seedbed status
same "$(count $db)" 3
follow 'to restore them'
has_data
await_backup instance/$db

section "one command brings the site back"
site node1
: >node1.log
apply site.yaml --from-backups
grep -q "instance/$db is restored from the backup" said
has_data
# The instance has not booted from its image first.
same "$(grep -c "instance/$db .*step=start it" node1.log)" 1
expect 0 'nothing to change' seedbed plan target.yaml site.yaml
await_backup instance/$db

section "without its manifest, an instance comes back with its volume"
expect 0 '' seedbed delete --force $db
expect 0 '' seedbed storage volume delete one data
expect 0 '' seedbed backup restore $db
expect 0 '' seedbed start $db
has_data
await_clean
passed
