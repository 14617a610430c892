#!/usr/bin/env bash
# No fault loses a good backup, or leaves a copy, a mount or a frozen container behind. Each one shows in the status.
DRIVER=dir
# shellcheck source=tests/backups/lib.sh
. "$(dirname "$0")/lib.sh"
db=law903-db

# Stops the restic that has reached the gate, so that the test decides when it goes on.
hold() {
    reached
    held=$(restic_ids '.*(backup|prune)')
    kill -STOP "$held"
    open_gate
}
begin_backup() {
    await_clean
    arm_index
    seedbed backup create $db >client.out 2>&1 &
    client=$!
    hold
}
fails() { ! wait "$client" && expect 0 "$1" cat client.out; }
is_unharmed() { await_clean && same "$(count $db)" "$1"; }

mkdir repository && mount -t tmpfs -o size=96m none repository
site node1
target "repository: $LAB/repository, database_schedule: '@never'"
service $db node1 "backups.before: 'test ! -e /refuse && echo before >>/log', backups.after: 'echo after >>/log'" >site.yaml
apply site.yaml
await_backup instance/$db

section "a wrong password, a missing file, a vanished repository"
echo hush-wrong >restic.key
expect 1 'wrong password.*restic.key' seedbed backup create $db
expect 4 "backup of instance/$db to offsite has been failing .*last good backup: .* old" seedbed backup status
expect 0 "seedbed_backup_failing.object=\"instance/$db\",target=\"offsite\",activity=\"backup\". 1" \
    curl -s --unix-socket node1/unix.socket lxd/1.0/metrics
expect 1 'has been failing' seedbed doctor
rm restic.key
expect 1 'restic.key.*every member needs this file' seedbed backup create $db
echo hush-restic-password >restic.key
mv repository/config config
expect 1 'check that every member reaches the repository' seedbed backup create $db
[ ! -e repository/config ]
mv config repository/

section "a command that fails, and a full target"
inside $db ': >/refuse; : >/log'
expect 1 'backups.before. has failed' seedbed backup create $db
same "$(inside $db 'busybox rm /refuse; busybox cat /log')" after
cat /dev/zero >repository/ballast 2>/dev/null || true
expect 1 'no space left' seedbed backup create $db
rm repository/ballast
is_unharmed 1

section "restic is killed; a backup is cancelled; a snapshot does not wait, and a restore interrupts"
begin_backup
kill -9 "$held"
fails 'killed by a signal'
begin_backup
expect 0 '' seedbed snapshot $db meanwhile
expect 0 '' seedbed operation cancel "$(seedbed operation list -f json | json '[op["id"] for op in it if op["may_cancel"]][-1]')"
fails cancelled
begin_backup
expect 0 '' seedbed restore $db meanwhile
fails 'needed one of its volumes'
is_unharmed 1

section "an incomplete backup counts as failed, and is not kept"
begin_backup
# restic cannot open a path that is longer than the kernel's limit.
(cd disks/node1/one/custom/.default_data.new/files && for _ in $(seq 25); do mkdir "$(printf %0200d 0)" && cd "$_"; done)
kill -CONT "$held"
fails 'restic has skipped'
is_unharmed 1

section "the stale lock of a killed prune"
arm_index
# Seedbed judges only the locks that have the host name of its own calls.
own="seedbed-$(cat /proc/sys/kernel/random/boot_id)-$(stat -Lc %i /proc/self/ns/pid)"
unshare --uts sh -c "hostname $own; exec restic -r repository -p restic.key --no-cache prune" >/dev/null 2>&1 &
hold
kill -9 "$held"
wait
[ -n "$(ls repository/locks)" ]
expect 0 '' seedbed backup create $db

section "the daemon is killed while the container is frozen"
arm disks/node1/one/containers/$db/rootfs/etc/image
inside $db ': >/log'
seedbed backup create $db >/dev/null 2>&1 &
reached
kill_member node1
open_gate
expect 0 FROZEN nsenter --net=/run/netns/node1 lxc-info -P "$LAB/node1/containers" -n $db -s
start_member node1
await_clean
same "$(inside $db 'busybox cat /log' | xargs)" "before after"

section "the daemon is killed after each step of a backup and of a restore"
inside $db 'echo good >/srv/witness'
kill_member node1
printf '#!/bin/sh\nexec "%s" "$@" --crash-at new-step\n' "$PROGRAM" >mortal && chmod +x mortal
revive() { [ -e "/proc/$(cat node1.pid)" ] || PROGRAM=$LAB/mortal start_mortal; }
start_mortal() {
    rm node1.pid
    # It may die before it is ready.
    # shellcheck disable=SC2317
    (on() { :; } && start_member node1)
    within "$PATIENCE" test -s node1.pid
}
is_backed_up() { revive && is_clean && seedbed backup create $db; } >/dev/null 2>&1
within "$PATIENCE" is_backed_up
same "$(grep -c '^backup: ' node1/crashed-steps)" 3
same "$(inside $db 'busybox tail -n 1 /log; echo bad >/srv/witness')" after
says '' seedbed backup restore $db --overwrite
is_restored() { revive && seedbed status; } >/dev/null 2>&1
within "$PATIENCE" is_restored
same "$(grep -c 'restore the backup' node1/crashed-steps)" 1
same "$(inside $db 'busybox cat /srv/witness')" good

section "the daemon is killed during an upload and a download"
kill_member node1 && start_member node1
good=$(count $db)
begin_backup
kill_member node1 && start_member node1
is_unharmed "$good"
inside $db 'echo bad >/srv/witness'
arm_index
seedbed backup restore $db --overwrite >/dev/null 2>&1 &
reached
kill_member node1
open_gate
same "$(cat disks/node1/one/custom/default_data/files/witness)" bad
start_member node1
settle "$PATIENCE"
await_clean
same "$(inside $db 'busybox cat /srv/witness')" good
plain_restic check --read-data >/dev/null
passed
