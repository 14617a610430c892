# shellcheck shell=bash
# What the tests of backups share. They use the real restic.
# shellcheck source=tests/lab/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lab/checks.sh"

count() { seedbed backup list "$@" -f json | json 'len(it)'; }
counts() { [ "$(count "${@:2}")" = "$1" ]; }
state_of() { seedbed backup status -f json | json "*[row['state'] for row in it if row['object'] == '$1']"; }
await_backup() { eventually '^Ready$' state_of "$1"; }
plain_restic() { restic --repo "$LAB/repository" --password-file "$LAB/restic.key" --no-cache "$@"; }

# site MEMBER…: a cluster, and the manifest of the target `offsite`.
site() {
    cluster "$@" >cluster.out 2>&1 || fail "no cluster: $(cat cluster.out)"
    [ -f restic.key ] || echo hush-restic-password >restic.key
    target "repository: $LAB/repository"
}

target() { echo "backup_targets: [{name: offsite, password_file: $LAB/restic.key, $1}]" >target.yaml; }
apply() { expect 0 '' seedbed apply target.yaml "$@" --timeout "${PATIENCE}s"; }

# service NAME MEMBER [KEYS]: the manifest of an instance with the volume `data` at /srv, backed up together.
service() {
    cat <<END
storage_volumes: [{name: data, pool: ${POOL:-one}, members: {$2: {}}}]
instances:
- name: $1
  image: box
  state: running
  members: {$2: {}}
  config: {backups.target: offsite, backups.schedule: '@yearly', ${3:-}}
  devices:
    root: {type: disk, path: /, pool: ${POOL:-one}}
    data: {type: disk, path: /srv, pool: ${POOL:-one}, source: data}
END
}

# No copy, mount, journal, process or frozen container is left of a backup.
is_clean() {
    local member
    [ -z "$(find disks/*/*/{containers,custom} -maxdepth 1 -name '.*.new' 2>/dev/null)" ] || return
    [ -z "$(find node?/backup-jobs -mindepth 1 2>/dev/null)" ] || return
    for member in node?.pid; do ! grep -qs backup-jobs "/proc/$(cat "$member")/mountinfo" || return; done
    [ -z "$(restic_ids .)" ] && ! seedbed list | grep -q FROZEN
}
await_clean() { within "$PATIENCE" is_clean || fail "something is left: $(ls -A disks/*/*/{containers,custom} node?/backup-jobs)"; }

# restic_ids PATTERN: the processes of restic in this laboratory.
restic_ids() {
    local process
    for process in /proc/[0-9]*; do
        if tr '\0' ' ' <"$process/cmdline" | grep -qE "^[^ ]*restic $1"; then echo "${process#/proc/}"; fi
    done 2>/dev/null
}

# arm FILE…: the next process that opens one of these files waits there. `reached` returns once it does.
arm() {
    rm -f armed reached
    python3 "$here/../backups/gate.py" "$@" &
    gate=$!
    disown
    within "$PATIENCE" test -e armed
}
reached() { within "$PATIENCE" test -e reached; }
open_gate() { kill "$gate"; }
# A job of the leader can start restic at any time, and that writes to the cache.
drop_caches() { within "$PATIENCE" rm -rf node?/backup-cache; }
# restic reads the index after it has taken its lock, and before it reads or writes any data.
arm_index() { drop_caches && arm repository/index/*; }

passed() {
    ! grep -r hush- all-said node*.log || fail "a secret was shown"
    echo "passed in $SECONDS s"
}
