#!/usr/bin/env bash
# No write of a running program is lost when its volume is moved or replaced.
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
app=law941-app

# manifest VOLUMES [DISK]: the instance, with that volume at /srv.
manifest() {
    cat >site.yaml <<END
storage_volumes: [$1]
instances:
- {name: $app, image: box, state: running, members: {node1: {}}, devices: {${2:+data: {type: disk, path: /srv, $2\}}}}
END
}

deploy() {
    manifest "$@"
    expect 0 '' seedbed apply site.yaml --timeout "${PATIENCE}s"
}

# start_writer PREPARATION WRITE: a program that writes once more when /end appears.
start_writer() {
    inside $app "busybox rm -f /end /begun
        ($1; : >/begun; until [ -e /end ]; do sleep 0.2; done; $2) >/dev/null 2>&1 </dev/null &"
    eventually begun inside $app 'echo /begu*'
}

end_writer() { inside $app ': >/end'; }

attempts() { grep -c 'default_c.*in one piece\|in one piece.*default_c' node2.log || true; }
has_tried() { [ "$(attempts)" -ge "$1" ]; }

# Only an attempt that began before the disk was removed leaves pieces.
leaves_no_more_pieces() {
    local pieces=(disks/node1/one/custom/.default_c.replica/*) later
    within "$PATIENCE" has_tried $(($(attempts) + 3))
    later=(disks/node1/one/custom/.default_c.replica/*)
    [ ${#later[@]} -le ${#pieces[@]} ] || fail "the attempts have left more pieces: ${later[*]}"
}

# move_while_open NAME POOL MEMBER PREPARATION WRITE [CHECK]
move_while_open() {
    deploy "{name: $1, pool: one, members: {node1: {}}}" "pool: one, source: $1"
    start_writer "$4" "$5"
    manifest "{name: $1, pool: $2, members: {$3: {}}}"
    seedbed apply site.yaml --timeout 1s >/dev/null 2>&1 && fail "the apply has converged"
    eventually "container .$app. may still write to the volume" seedbed status
    [ -z "${6:-}" ] || "$6"
    end_writer
    eventually '^last$' cat "disks/$3/$2/custom/default_$1/files/log"
    settle "$PATIENCE" 2>/dev/null
}

expect 0 '' cluster node1 node2

section "a file is open"
move_while_open a three node1 'exec 3>/srv/log' 'echo last >&3'
move_while_open b two node2 'exec 3>/srv/log' 'echo last >&3'
move_while_open n two node1 ': >/srv/log; exec 3</srv/log' 'echo last >/proc/self/fd/3'

section "the working directory is in the volume"
move_while_open c one node2 'cd /srv' 'echo last >log' leaves_no_more_pieces
same "$(inside $app 'busybox wc -l </boots')" 1

section "a directory is open, or the volume is mounted a second time"
move_while_open g two node1 'exec 3</srv' 'echo last >/proc/self/fd/3/log'
move_while_open h two node1 'busybox mkdir /mnt; busybox mount --bind /srv /mnt' 'echo last >/mnt/log; busybox umount /mnt'

section "an overlay has its upper layer in the volume"
overlay='busybox mkdir /srv/work /srv/upper /srv/merged; busybox ln -s upper/log /srv/log
    busybox mount -t overlay none -o lowerdir=/etc,upperdir=/srv/upper,workdir=/srv/work'
move_while_open i two node1 "$overlay /srv/merged; exec 3>/srv/merged/log" 'echo last >&3'
move_while_open j two node1 "busybox ln -s /srv /link; ${overlay//=\/srv/=/link} /mnt" 'echo last >/mnt/log; busybox umount /mnt'
move_while_open k two node1 "$overlay /mnt; cd /mnt; busybox umount -l /mnt" 'echo last >log'

section "a directory passes from each process to its child"
inside $app "echo 'if [ -e /end ]; then echo last >log; else sh /relay & fi' >/relay"
move_while_open l two node1 '(cd /srv; sh /relay)' :

section "a move waits for no read-only disk, and a rename for nothing"
deploy '{name: d, pool: one, members: {node1: {}}}' 'pool: one, source: d'
inside $app ': >/srv/log'
deploy '' 'pool: one, source: d, readonly: true'
start_writer 'cd /srv; exec 3<log' :
deploy '{name: d, pool: three, members: {node1: {}}}'
deploy '{name: d, pool: three, members: {node1: {}}}' 'pool: three, source: d'
start_writer 'exec 3>/srv/log' 'echo last >&3'
deploy '{name: e, pool: three, members: {node1: {}}, renamed_from: d}'
end_writer
eventually '^last$' cat disks/node1/three/custom/default_e/files/log

section "a move by hand is refused"
deploy '' 'pool: three, source: e'
start_writer 'exec 3>/srv/log' :
deploy ''
expect 1 'may still write to the volume: the program .[a-z]+. \(PID [0-9]+\) uses its files' seedbed storage volume move three/e two/e
end_writer

section "an unrelated overlay holds a move only if the instance has had the volume since its start"
unrelated='busybox mkdir -p /upper /work; busybox mount -t overlay none -o lowerdir=/etc,upperdir=/upper,workdir=/work /mnt'
deploy '{name: m, pool: one, members: {node1: {}}}' 'pool: one, source: m'
deploy '' 'pool: three, source: e'
inside $app "$unrelated"
expect 1 'overlay at ./mnt.; unmount it, or restart' seedbed storage volume move one/m two/m
expect 0 '' seedbed restart --force $app
inside $app "$unrelated"
deploy '' 'pool: one, source: m, readonly: true'
deploy ''
expect 0 '' seedbed storage volume move one/m two/m
inside $app 'busybox umount /mnt'

section "a disk stays until the volume that replaces it is there"
deploy '{name: f, pool: two, members: {node1: {}}}' 'pool: three, source: e'
mv disks/node1/two/custom/default_f/files disks/node1/two/aside
manifest '' 'pool: two, source: f'
seedbed apply site.yaml --timeout 1s >/dev/null 2>&1 && fail "the apply has converged"
eventually 'it is not there' seedbed status
inside $app 'echo kept >/srv/meanwhile'
same "$(cat disks/node1/three/custom/default_e/files/meanwhile)" kept
mv disks/node1/two/aside disks/node1/two/custom/default_f/files
settle "$PATIENCE" 2>/dev/null
expect 1 '' inside $app 'test -e /srv/meanwhile'

section "the same for a host path, and for a source that cannot be mounted there"
echo text | tee a-file >disks/node1/two/custom/default_f/files/mark
mkdir in-memory && nsenter --mount --target "$(cat node1.pid)" mount -t ramfs none "$PWD/in-memory"
for source in nowhere:'No such file' a-file:'mount a file on ./srv.. it is a directory' 'in-memory, shift: true:unset .shift.'; do
    manifest '' "source: $PWD/${source%:*}"
    seedbed apply site.yaml --timeout 1s >/dev/null 2>&1 && fail "the apply has converged"
    eventually "${source##*:}" seedbed status
    same "$(inside $app 'busybox cat /srv/mark')" text
done

section "a disk returns if its successor fails after the check"
expect 0 '' seedbed storage volume create three locked --target node1
chattr +i disks/node1/three/custom/default_locked
manifest '' 'pool: three, source: locked'
seedbed apply site.yaml --timeout 1s >/dev/null 2>&1 && fail "the apply has converged"
eventually NotPermitted seedbed status
eventually '^text$' inside $app 'busybox cat /srv/mark'
deploy '' 'pool: two, source: f'
chattr -i disks/node1/three/custom/default_locked

section "the same when the disks swap their names"
manifest '' 'pool: two, source: f}, other: {type: disk, path: /opt, pool: three, source: e'
expect 0 '' seedbed apply site.yaml --timeout "${PATIENCE}s"
manifest '' 'pool: two, source: f}, other: {type: disk, path: /opt, source: /nowhere'
sed -i 's/data:/swapped:/; s/other:/data:/; s/swapped:/other:/' site.yaml
seedbed apply site.yaml --timeout 1s >/dev/null 2>&1 && fail "the apply has converged"
eventually '/nowhere.*No such file' seedbed status
same "$(inside $app 'busybox cat /srv/mark /opt/meanwhile | busybox xargs')" 'text kept'

section "an optional disk is mounted when its volume is created"
deploy '' 'pool: one, source: later, required: false'
expect 1 '' inside $app 'busybox grep /srv /proc/mounts'
deploy '{name: later, pool: one, members: {node1: {}}}' 'pool: one, source: later, required: false'
expect 0 default_later inside $app 'busybox grep /srv /proc/mounts'

section "an optional disk waits for the move of its volume"
start_writer 'exec 3>/srv/log' 'echo last >&3'
deploy ''
cat >user.yaml <<END
storage_volumes: [{name: later, pool: two, members: {node1: {}}, renamed_from: one/later@node1}]
instances:
- name: law941-user
  image: box
  state: running
  members: {node1: {}}
  devices: {data: {type: disk, path: /srv, pool: two, source: later, required: false}}
END
seedbed apply user.yaml --timeout 1s >/dev/null 2>&1 && fail "the apply has converged"
eventually 'does not have its files yet' seedbed status
expect 0 STOPPED seedbed list law941-user
end_writer
eventually '^last$' inside law941-user 'busybox cat /srv/log'
echo "passed in $SECONDS s"
