#!/usr/bin/env bash
# A snapshot or copy has the files of one moment, also where they are copied one by one.
# shellcheck source=tests/backups/lib.sh
. "$(dirname "$0")/../backups/lib.sh"
writer=law942-writer second=law942-second reader=law942-reader late=law942-late

disk() { echo "devices: {data: {type: disk, path: /srv, pool: two, source: data, $1}}"; }
frozen() {
    local name
    for name in $writer $second $reader $late; do
        if [ -e "node1/containers/$name/run" ] && is_frozen node1 "$name" 2>/dev/null; then echo "${name#*-}"; fi
    done | xargs
}

# hold FILE COMMAND…: the command waits when its copy opens the file.
hold() {
    arm "$1"
    (trap - ERR && seedbed "${@:2}") >client.out 2>&1 &
    client=$!
    reached
}
hold_snapshot() { hold $gated storage volume snapshot two data "$1"; }
hold_copy() { hold $gated storage volume copy two/data "one/$1" --volume-only; }
succeeds() { open_gate && { wait "$client" || fail "$(cat client.out)"; } && same "$(frozen)" ''; }
fails() { open_gate && ! wait "$client" && expect 0 "$1" cat client.out && settle "$PATIENCE" 2>/dev/null; }

expect 0 '' cluster node1
cat >site.yaml <<END
storage_volumes: [{name: data, pool: two}, {name: fast, pool: one}]
instances:
- name: $writer
  image: box
  state: running
  health: {http: {path: /image}, interval: 1s, timeout: 2s, failures: 2, on_failure: restart}
  devices:
    root: {type: disk, path: /, pool: two}
    data: {type: disk, path: /srv, pool: two, source: data}
    fast: {type: disk, path: /opt, pool: one, source: fast}
- {name: $second, image: box, state: running, $(disk '')}
- {name: $reader, image: box, state: running, $(disk 'readonly: true')}
- {name: $late, image: box, state: stopped, $(disk '')}
END
expect 0 '' seedbed apply site.yaml --timeout "${PATIENCE}s"
inside $writer ': >/srv/gate; echo before >/opt/gate'
gated=disks/node1/two/custom/default_data/files/gate

section "the writers are frozen, and their health checks do not count"
hold_snapshot first
same "$(frozen)" 'writer second'
succeeds
hold disks/node1/two/containers/$writer/rootfs/boots snapshot $writer
sleep 8
succeeds
hold_copy copy
same "$(frozen)" 'writer second'
sleep 8
succeeds
settle "$PATIENCE" 2>/dev/null
same "$(inside $writer 'busybox wc -l </boots')" 1

section "a clone goes to the other pool, and nothing is frozen"
arm disks/node1/one/custom/default_fast/files/gate
expect 0 '' seedbed storage volume copy one/fast two/clone
[ ! -e reached ]
open_gate
same "$(cat disks/node1/two/custom/default_clone/files/gate)" before

section "a writer that comes or goes meanwhile fails the copy, which is repeated"
hold_copy started
expect 0 '' seedbed start $late
fails "$late. has begun to use it"
expect 0 '' seedbed stop $late --force
hold_copy visited
expect 0 '' seedbed start $late
expect 0 '' seedbed stop $late --force
fails "$late. has begun to use it"
hold_copy stopped
expect 0 '' seedbed stop $second --force
fails "$second. frozen.*its member tries again"

section "a reader may restart"
hold_copy third
expect 0 '' seedbed restart $reader --force
succeeds

section "a former user is frozen only while it can write"
expect 0 '' seedbed start $second $late
inside $second '(exec 3>/srv/log; sleep 999) >/dev/null 2>&1 </dev/null &'
within "$PATIENCE" test -e "${gated%/*}/log"
for name in $second $late; do expect 0 '' seedbed config device remove "$name" data; done
hold_snapshot fourth
same "$(frozen)" 'writer second'
succeeds
hold_copy returned
expect 0 '' seedbed storage volume attach two data $late data /srv
expect 0 '' seedbed storage volume detach two data $late
expect 0 '' seedbed restart $late --force
fails "$late. has begun to use it"

section "a file is pushed after the snapshot"
hold_snapshot pushed
seedbed file push site.yaml $writer/srv/own &
pushes=($!)
lxc file push -q site.yaml $writer/srv/of-lxc &
pushes+=($!)
expect 0 '' seedbed file push site.yaml $reader/free
sleep 2
same "$(find "${gated%/*}" -name own -o -name of-lxc)" ''
succeeds
for push in "${pushes[@]}"; do wait "$push"; done
cmp site.yaml "${gated%/*}/of-lxc"

section "an export warns, or fails if a writer comes"
expect 0 'is in use, so its exported files may be inconsistent' seedbed storage volume export two data data.tar.gz
expect 0 '' seedbed storage volume export two clone clone.tar.gz
same "$(grep -c inconsistent said || true)" 0

hold disks/node1/two/custom/default_clone/files/gate storage volume export two clone torn.tar.gz
expect 0 '' seedbed storage volume attach two clone $late clone /opt
open_gate
wait "$client" && fail "the export has succeeded"
[ ! -e torn.tar.gz ]
expect 0 'has begun to use it' cat client.out

section "a push that began earlier waits too"
mkfifo upload
curl -fs --unix-socket node1/unix.socket -X POST -T - "lxd/1.0/instances/$writer/files?path=/srv/slow" <upload >/dev/null &
push=$!
exec 4>upload
echo text >&4
within "$PATIENCE" eval "ls -l /proc/$(cat node1.pid)/fd | grep -q '/srv/#'"
hold_snapshot slow 4>&-
exec 4>&-
sleep 2
[ ! -e "${gated%/*}/slow" ]
succeeds
wait "$push"
same "$(cat "${gated%/*}/slow")" text

section "a push is refused where a disk would hide it"
expect 0 '' lxc launch box law942-bare
inside law942-bare 'busybox mkdir /var; ln -s /srv /link; ln -s ../srv/new /etc/dangling'
expect 0 '' lxc config device add law942-bare data disk path=/srv source=/usr/share
expect 0 '' lxc config device add law942-bare optional disk path=/var source=/law942-missing required=false
inside law942-bare 'busybox umount /srv'
expect 5 'disk that is not mounted' seedbed file push site.yaml law942-bare/srv/new
expect 0 '' lxc config device add law942-bare outer disk path=/mnt pool=two source=data
expect 0 '' lxc config device add law942-bare inner disk path=/mnt/inner pool=two source=absent required=false
expect 0 '' seedbed file push site.yaml law942-bare/mnt/new
expect 1 'disk that is not mounted' lxc file push --create-dirs site.yaml law942-bare/mnt/inner/new
expect 1 'create it' lxc config device add law942-bare failed disk path=/opt source=/law942-missing
expect 1 'disk that is not mounted' lxc file push --create-dirs site.yaml law942-bare/opt/new
expect 0 '' lxc config device remove law942-bare failed
expect 0 '' lxc stop --force law942-bare
for path in srv/new srv/only/there/new link/new etc/dangling etc/../srv/new; do
    expect 5 'disk that is not mounted' seedbed file push site.yaml law942-bare/$path
done
expect 1 'disk that is not mounted' lxc file push --create-dirs site.yaml law942-bare/srv/made/new
for path in srv-other var/new; do expect 0 '' seedbed file push site.yaml law942-bare/$path; done
expect 0 '' lxc config device remove law942-bare data
expect 0 '' seedbed file push site.yaml law942-bare/srv/new

section "a push during a move is refused"
expect 0 '' lxc init box law942-moved --storage two
hold disks/node1/two/containers/law942-moved/rootfs/etc/image move law942-moved --storage one
expect 5 'being replaced' seedbed file push site.yaml law942-moved/lost
expect 1 'being replaced' lxc file push site.yaml law942-moved/lost
expect 1 'being replaced' lxc file delete law942-moved/etc/image
succeeds
expect 0 '' lxc file push site.yaml law942-moved/kept

section "a push that began before a move fails"
curl -s --unix-socket node1/unix.socket -X POST -T - 'lxd/1.0/instances/law942-moved/files?path=/slow' <upload >reply &
push=$!
exec 4>upload
echo text >&4
within "$PATIENCE" eval "ls -l /proc/$(cat node1.pid)/fd | grep -q 'rootfs/#'"
expect 0 '' seedbed move law942-moved --storage two 4>&-
exec 4>&-
wait "$push" || true
expect 0 'being replaced' cat reply

section "the daemon is killed during a snapshot"
hold_snapshot fifth
kill_member node1
open_gate
same "$(frozen)" 'writer second'
start_member node1
settle "$PATIENCE" 2>/dev/null
same "$(frozen)" ''
await_clean
echo "passed in $SECONDS s"
