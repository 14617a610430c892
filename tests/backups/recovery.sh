#!/usr/bin/env bash
# A restore replaces all parts or none, and can be undone. Backups follow their data through a switchover.
# shellcheck source=tests/backups/lib.sh
. "$(dirname "$0")/lib.sh"
db=law905-db
replicated='replication.members: "node1,node2", replication.interval: 3s'

write() { inside $db "echo $1 >/witness; echo $1 >/srv/witness"; }
has() { same "$(inside $db 'busybox cat /witness /srv/witness' | xargs)" "$1 $1"; }
kept() { seedbed kept list -f json | json "*[row['$1'] for row in it]"; }
count_backups() { seedbed backup list $db -f json | json 'len(it)'; }
await_replica() { eventually "instance/$db,$1,$2,.*Ready" seedbed failover list -f csv; }

site node1 node2
target "repository: $LAB/repository, database_schedule: '@never'"
service $db node1 >site.yaml
apply site.yaml
await_backup instance/$db
# The largest file of the repository gets this file of the root, and nothing that the volume needs.
inside $db 'busybox dd if=/dev/urandom of=/ballast bs=1M count=4 2>/dev/null'
expect 0 '' seedbed backup create $db
pack=$(find repository/data -type f -printf '%s %p\n' | sort -n | tail -n 1 | cut -d ' ' -f 2)
write older
expect 0 '' seedbed backup create $db
write newer

section "a restore that cannot read the root leaves the volume as it is"
mv "$pack" pack
same "$(seedbed backup pull $db --path /srv/witness)" older
expect 1 "cannot restore a backup" seedbed backup restore $db --overwrite
expect 0 '' seedbed backup cancel $db
settle "$PATIENCE"
has newer
await_clean
mv pack "$pack"

section "the files that a restore has replaced come back"
expect 0 '' seedbed config set storage.keep_deleted=1d
expect 0 Restored seedbed backup restore $db --overwrite
has older
eventually '^Kept Kept$' kept state
same "$(kept cause)" "overwritten overwritten"
read -ra ids < <(kept id)
for id in "${ids[@]}"; do expect 5 "$db is running" seedbed kept restore "$id"; done
follow 'stop it first'
for id in "${ids[@]}"; do expect 0 restored seedbed kept restore "$id"; done
expect 0 '' seedbed start $db
has newer
eventually '^Kept Kept$' kept state
for id in $(kept id); do
    same "$(seedbed kept export "$id" | tar -xO --wildcards '*/witness')" older
    expect 0 '' seedbed kept delete "$id" --yes
done
same "$(find disks -maxdepth 4 -name '*kept.*')" ""
expect 0 '' seedbed config unset storage.keep_deleted

section "a switchover makes the next backup due at once"
service $db node1 "$replicated" >site.yaml
apply site.yaml
await_replica node1 node2
expect 0 '' seedbed backup create $db
count=$(count_backups)
expect 0 'is on node2' seedbed failover $db --yes
eventually "^$((count + 1))\$" count_backups
await_replica node2 node1
expect 0 'is on node1' seedbed failover $db --yes
eventually "^$((count + 2))\$" count_backups

section "a switchover while the target is away does not let a replaced member begin empty"
await_replica node1 node2
expect 0 '' seedbed backup create $db
mv repository away
expect 0 'is on node2' seedbed failover $db --yes
service $db node2 >site.yaml
expect 0 '' seedbed apply site.yaml --timeout "${PATIENCE}s"
wipe node2
mv away repository
within "$PATIENCE" is_offline node2
within "$PATIENCE" seedbed cluster replace node2 --yes >/dev/null 2>&1
expect 4 'to restore it' join_member node2
eventually "instance/$db on node2: .*lost with a member" seedbed status
[ ! -e disks/node2/one/containers/$db ]
[ ! -e disks/node2/one/custom/default_data ]
expect 0 '' seedbed backup restore $db
settle "$PATIENCE"
has newer

section "a new site gets the latest backup of a volume, also from a member that the manifest does not name"
# A volume comes from the backup of its instance if there is one, so this instance has none.
db=law905-web
keys="backups.target: offsite, backups.schedule: '@yearly'"
service $db node2 "$replicated" | sed "s/data/files/g; s/$keys, //; 1s/}]\$/, config: {$keys}}]/" >site.yaml
apply site.yaml
await_replica node2 node1
await_backup storage-volume/one/custom/files@node2
expect 0 '' seedbed backup create --volume one/files
expect 0 'is on node1' seedbed failover $db --yes
write latest
await_backup storage-volume/one/custom/files@node1
expect 0 '' seedbed backup create --volume one/files
site node1 node2
apply site.yaml --from-backups
same "$(inside $db 'busybox cat /srv/witness')" latest
passed
