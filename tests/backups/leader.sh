#!/usr/bin/env bash
# The leader dies while it prunes. The next one finishes, and no good backup is lost.
DRIVER=dir
# shellcheck source=tests/backups/lib.sh
. "$(dirname "$0")/lib.sh"

leader() { seedbed cluster list -f json | json '*[m["server_name"] for m in it if "database-leader" in m["roles"]]'; }
has_pruned() { curl -s --unix-socket "$SEEDBED_DIR/unix.socket" lxd/1.0/seedbed/objects | grep -q pruned_at; }

site node1 node2 node3
first=$(leader)
member=$(printf 'node%s\n' 1 2 3 | grep -vx "$first" | head -n 1)
export SEEDBED_DIR=$LAB/$member
target "repository: $LAB/repository, database_schedule: '@never'"
echo "storage_volumes: [{name: data, pool: one, members: {$member: {}}, config: {backups.target: offsite}}]" >site.yaml
apply site.yaml
await_backup "storage-volume/one/custom/data@$member"
echo old >"disks/$member/one/custom/default_data/files/witness"
expect 0 '' seedbed backup create --volume one/data
echo new >"disks/$member/one/custom/default_data/files/witness"
arm_index
expect 0 '' seedbed storage volume set one data backups.keep=1 --target "$member"
reached
[ -n "$(restic_ids prune)" ]
# On a busy machine, another member may lead by now. The prune then follows the lead as well.
kill_member "$first"
open_gate
within "$PATIENCE" has_pruned
same "$(count --volume one/data)" 1
same "$(seedbed backup pull --volume one/data --path /witness)" old
expect 0 '' seedbed backup create --volume one/data
within "$PATIENCE" counts 1 --volume one/data
same "$(seedbed backup pull --volume one/data --path /witness)" new
await_clean
plain_restic check --read-data >/dev/null
passed
