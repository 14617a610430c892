#!/usr/bin/env bash
# The repository is the truth, retention is previewed, and a drill harms no backup. RESTIC names another restic.
# shellcheck source=tests/backups/lib.sh
. "$(dirname "$0")/lib.sh"
db=law906-db
[ -z "${RESTIC:-}" ] || mount --bind "$RESTIC" "$(command -v restic)"

offsite() { target "repository: $LAB/repository, database_schedule: '@never', ${1:-}"; }
back_up() { inside $db "echo $1 >/srv/witness" && seedbed backup create $db -f json | json 'it["id"]'; }
verdicts() { seedbed backup retention $db "$@" -f json | json '*["+".join(row["kept_by"]) or "-" for row in it], sep=","'; }
declare_on() {
    service $db "$1" 'backups.exclude: "/scratch, /srv/**/*.tmp"' |
        sed 's/@yearly/@never/; 1s/pool: one/&, config: {size: 16MiB}/; $a\  health: {exec: ["true"]}' >site.yaml
}

site node1
subscribe backup
offsite
declare_on node1
apply site.yaml

section "a restore has the holes and the declaration, and lacks what is excluded"
inside $db 'busybox mkdir /srv/deep; : >/scratch; : >/srv/scratch; : >/srv/deep/a.tmp'
files=disks/node1/one/custom/default_data/files
for block in $(seq 0 16 8000); do echo "$block" | dd of=$files/table bs=4K seek="$block" status=none; done
first=$(back_up first)
expect 0 '' seedbed backup restore $db --as $db-copy
copy=disks/node1/one/custom/default_$db-copy-data/files
cmp $files/table $copy/table
expect 0 ' 16777216 ' btrfs qgroup show --raw -rf $copy
same "$(find $copy disks/node1/one/containers/$db-copy -name scratch -o -name '*.tmp')" $copy/scratch
same "$(seedbed export | grep -c health:)" 2
rm $files/table

section "the preview, and a protected backup"
second=$(back_up second)
same "$(verdicts --keep 1) $(verdicts --keep within=1h)" "-,last within,within"
offsite "protected_backups: ['$first']" && apply
same "$(verdicts --keep 1)" protected,last
expect 5 'is protected' seedbed backup delete "$first"

section "a missing backup is not good, and no restore falls back in silence"
mv repository/snapshots/"$second"* .
expect 5 "$second, the latest backup .* is missing" seedbed backup restore $db --overwrite
same "$(count $db)" 1
expect 4 "$second, the last backup .* is missing" seedbed backup status
await_event backup instance/$db failing
cp "$second"* repository/snapshots/
expect 0 'no errors' seedbed backup target check offsite
await_event backup instance/$db ready

section "neither verify nor check is misled by the cache"
for index in repository/index/*; do
    plain_restic cat index "${index##*/}" | json '*[pack["id"] for pack in it["packs"] if pack["blobs"][0]["type"] == "tree"], sep="\n"'
done >packs
cp -r repository/data whole
while read -r pack; do rm repository/data/*/"$pack"; done <packs
expect 1 'verification of .* has failed' seedbed backup verify $db
expect 1 '' seedbed backup target check offsite
expect 4 'check of offsite has been failing' seedbed backup status
cp -r whole/. repository/data

section "a scheduled check finds that the repository is whole again"
offsite "check_schedule: '* * * * *'" && apply
is_checked() { ! { seedbed backup status 2>&1 || true; } | grep 'check of offsite has been failing' >/dev/null; }
within 180 is_checked
offsite && apply

section "a second cluster refuses a damaged repository, and only reads when it is told so"
export SEEDBED_DIR=$LAB/node2
site node2
offsite 'read_only: true'
declare_on node2
printf damaged | dd of="$(echo repository/snapshots/"$second"*)" bs=1 seek=40 conv=notrunc status=none
expect 5 "$second in offsite cannot be read" seedbed apply target.yaml site.yaml --from-backups
expect 5 read_only seedbed apply target.yaml site.yaml --from-backups --skip-unreadable --take-over-backups
apply site.yaml --from-backups --skip-unreadable
same "$(inside $db 'busybox cat /srv/witness')" first
expect 0 "$second in offsite cannot be read" seedbed backup list --all
cp "$second"* repository/snapshots/
same "$(seedbed backup list --all 2>&1 >/dev/null)" ""
expect 5 read_only seedbed backup create $db
expect 5 read_only seedbed backup delete "$first"

section "a drill that writes neither deletes the backups of the first cluster, nor is taken for it"
offsite && apply
back_up drill >/dev/null
(
    export SEEDBED_DIR=$LAB/node3
    site node3
    offsite
    declare_on node3
    expect 5 'may be from a drill' seedbed apply target.yaml site.yaml --from-backups --take-over-backups
    apply
    expect 0 'may be from a drill' seedbed backup restore $db --as $db-later
)
declare_on node2
SEEDBED_DIR=$LAB/node1 back_up third >/dev/null
back_up drill >/dev/null
same "$(verdicts --keep 1)" "other cluster,other cluster,-,other cluster,last"
same "$(on node1 backup pull $db --path /srv/witness)" third
production=$(seedbed backup list $db -f json | json 'it[0]["cluster"]')
site node2
offsite
expect 5 'choose one with --from-cluster' seedbed apply target.yaml site.yaml --from-backups
apply site.yaml --from-backups --from-cluster "$production" --take-over-backups
same "$(inside $db 'busybox cat /srv/witness')" third
expect 0 '^-,before a break' verdicts --keep 1

section "a restore leaves a volume alone that is excluded as a whole"
expect 0 '' seedbed config set $db backups.exclude=/srv
back_up untouched >/dev/null
expect 0 'lacks the paths' seedbed backup restore $db --overwrite
same "$(inside $db 'busybox cat /srv/witness')" untouched
passed
