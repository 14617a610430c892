#!/usr/bin/env bash
# What is backed up comes back: over the original, beside it, on another member and driver, file by file, and with restic alone.
# shellcheck source=tests/backups/lib.sh
. "$(dirname "$0")/lib.sh"
db=law901-db

# Writes files with all that a tar stream or a plain copy would lose.
plant() {
    echo one >"$1/file" && ln "$1/file" "$1/link" && ln -s file "$1/symlink" && mkfifo "$1/fifo"
    chown 33:44 "$1/file" && setfacl -m u:55:rw "$1/file" && setfattr -n user.note -v text "$1/file"
    truncate --size 16M "$1/sparse" && echo end >>"$1/sparse"
    head -c 200K /dev/zero >"$1/program" && chmod 4755 "$1/program" && setcap cap_net_raw+ep "$1/program"
    echo odd >"$1/"$'odd \xff[*]name'
    witness "$1" witness
}

describe() (
    cd "$1"
    find . -mindepth 1 ! -type d -printf '%p %y %m %U:%G %n %s %Ts %l\n' | sort
    find . -type f -exec md5sum {} + | sort
    getfattr -m - -d file program
    echo "has holes: $(($(stat -c %b sparse) < 4096))"
)

section "the first backup is made at once"
site node1 node2
service $db node2 "backups.before: 'echo before >>/log', backups.after: 'echo after >>/log', user.pin: hush-pin" >site.yaml
echo '  secrets: [user.pin]' >>site.yaml
apply site.yaml
await_backup instance/$db
await_backup cluster/database
expect 0 'backups of 3 objects; the oldest is that of .*: [0-9]+ m?s old' seedbed status
expect 0 "seedbed_backup_last_success_timestamp_seconds.object=\"instance/$db\"" curl -s --unix-socket node1/unix.socket lxd/1.0/metrics

section "an instance and its volume are backed up together, between the commands"
root=disks/node2/one/containers/$db/rootfs volume=disks/node2/one/custom/default_data/files
mkdir $root/planted && plant $root/planted && plant $volume
describe $root/planted >root.txt && describe $volume >volume.txt
expect 0 '"added_bytes"' seedbed backup create $db -f json
first=$(json 'it["id"]' <said)
same "$(inside $db 'busybox cat /log' | xargs)" "before after before after"
same "$(seedbed backup pull $db --path /log | xargs)" "before after before"
same "$(seedbed backup pull $db --path /srv/inner/witness-inner)" witness-inner
expect 0 'planted/symlink' bash -c "'$PROGRAM' backup pull $db --path /planted | tar -t"
expect 1 'not found' seedbed backup pull $db --path /absent --file absent
[ ! -e absent ]
expect 0 "$first .*instance/$db .*storage-volume/one/custom/data@node2" seedbed backup list --volume one/data

section "a copy on another member and driver"
expect 5 "--overwrite" seedbed backup restore $db
expect 0 'Restored' seedbed backup restore $db --as law901-copy --target node1 --storage two
diff root.txt <(describe disks/node1/two/containers/law901-copy/rootfs/planted)
diff volume.txt <(describe disks/node1/two/custom/default_law901-copy-data/files)
expect 0 '' seedbed start law901-copy
same "$(inside law901-copy 'busybox cat /srv/file')" one
expect 0 'user.pin' seedbed export
expect 0 '' seedbed delete --force law901-copy

section "over the original, whose snapshots stay"
expect 0 '' seedbed snapshot $db kept
inside $db 'busybox rm -r /planted /srv/file; echo late >/srv/late'
expect 0 '' seedbed backup create $db
expect 0 "Restored from the backup $first" seedbed backup restore $db --overwrite --backup "$first"
diff root.txt <(describe $root/planted)
diff volume.txt <(describe $volume)
expect 0 "$db.*RUNNING" seedbed list
expect 0 kept seedbed info $db
expect 0 'nothing to change' seedbed plan target.yaml site.yaml
expect 5 "$db is running with" seedbed backup restore --volume one/data --overwrite

section "a restore is done once, and the backups follow a rename"
inside $db 'echo newer >/newer'
data=$(getfattr --only-values -n trusted.seedbed.data disks/node2/one/containers/$db)
sed -i "s/- name: $db/- name: law901-main\n  renamed_from: $db/" site.yaml
apply site.yaml
same "$(inside law901-main 'busybox cat /newer')" newer
# The status follows the rename at once, and a backup under the new name a little later.
within "$PATIENCE" counts 4 law901-main
await_backup instance/law901-main
same "$(getfattr --only-values -n trusted.seedbed.data disks/node2/one/containers/law901-main)" "$data"
same "$(plain_restic snapshots --no-lock --json --tag "data=$data" | json 'len(it)')" 4

section "verification, retention and the database"
expect 0 'is intact' seedbed backup verify law901-main
expect 0 '' seedbed config set law901-main backups.keep=last=2
expect 0 '' seedbed backup create law901-main
# The last backup before the restore stays too.
within "$PATIENCE" counts 3 law901-main
expect 0 '' seedbed backup pull --database --file database.tar
expect 0 'is intact: revision' seedbed backup verify database.tar
expect 5 'used' seedbed backup target remove offsite
await_clean

section "protection and the restrictions of projects hold"
expect 0 '' seedbed config set law901-main security.protection.delete=true
says 'is protected' seedbed backup restore law901-main --overwrite
follow 'to allow it'
expect 0 '' seedbed project create tenant restricted=true
says 'see restricted.backups' seedbed storage volume create one own backups.target=offsite --target node1 --project tenant

section "restic alone restores the files"
last=$(seedbed backup list law901-main -f json | json 'it[-1]["id"]')
plain_restic restore --no-lock "$last" --target plain >/dev/null
same "$(cat plain/root/rootfs/newer plain/volumes/one/data/files/file | xargs)" "newer one"

section "the backups follow a move to another pool"
expect 0 '' seedbed stop --force law901-main
expect 0 '' seedbed move law901-main --storage two
expect 0 '' seedbed backup create law901-main
series='{tag for backup in it for tag in backup["tags"] if tag.startswith("series=")}'
same "$(plain_restic snapshots --no-lock --json --tag "data=$data" | json "len($series)")" 1
await_clean

section "a damaged repository fails the verification"
find repository/data -type f -exec chmod u+w {} + -exec shred -n 1 --exact {} +
drop_caches
expect 1 'verification of instance/law901-main has failed on node2' seedbed backup verify law901-main
expect 0 'verification of instance/law901-main has been failing' seedbed status
await_clean
passed
