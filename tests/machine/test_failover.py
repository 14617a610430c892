"""Replication, failover and moves on ZFS. The scripts of tests/failover form three members within one guest."""

import shutil
import unittest

from lab import REPOSITORY, Guest, Lan

SECONDS_MAX = 3600

# Each member has a sysfs of its own, which lacks the interface of AppArmor.
# The other two settings keep an emulated member responsive while it sends files: see test_main_job.py.
PROGRAM = """#!/bin/sh
if [ "$1" = daemon ]; then
    mount -t securityfs none /sys/kernel/security
    echo 4096 16384 16384 >/proc/sys/net/ipv4/tcp_wmem
    export TOKIO_WORKER_THREADS=4
fi
# A member that has just started can fall behind its leader again, and `waitready` then exits with 4.
if [ "$1" = waitready ]; then
    for _ in 1 2 3 4 5; do seedbed "$@" && exit; sleep 2; done
fi
# It can also be silent for some seconds while it catches up, and a request for its kept data is then refused.
if [ "$1" = kept ]; then
    for _ in 1 2 3 4 5; do
        seedbed "$@" 2>kept.errors
        code=$?
        grep -q 'silent for [0-9] s' kept.errors || break
        sleep 2
    done
    cat kept.errors >&2
    exit $code
fi
exec seedbed "$@"
"""

# Only the data sets of empty pools and of unpacked images stay.
NOTHING_IS_LEFT = r"""
leftovers() { zfs list -H -r -t all -o name "$ZFS_PARENT" | grep -E '/(containers|custom|deleted/images)/' || echo none; }
eventually '^none$' leftovers
"""

INCREMENTS = r"""
. "$(dirname "$0")/lib.sh"
db=law919-db

# Logs the streams, and breaks off those of the pool `three` on request.
mkdir tools
cat >tools/zfs <<END
#!/bin/sh
[ "\$1" != send ] || echo "\$*" >>$LAB/sent
case "\$*" in send*/three/*)
    # A short stream must lose its end too, or the standby has the whole snapshot.
    [ ! -e $LAB/break ] || { $(command -v zfs) "\$@" | head -c -100 | head -c 100000; exit 1; } ;;
esac
exec $(command -v zfs) "\$@"
END
chmod +x tools/zfs
mount --bind tools /usr/local/sbin

is_fresh() { [ "$(replica $db age_ms)" -lt "$((($(date +%s) - $1) * 1000))" ]; }
await_round() { within "$PATIENCE" is_fresh "$(($(date +%s) + 1))"; }
names() { zfs list -H -r -t "$1" -o name "$ZFS_PARENT/$2"; }
pieces() { names snapshot node3/one/containers | wc -l; }
full_streams() { grep -vc ' -i' sent || true; }
write_both() { inside $db "echo $1 >/note; echo $1 >/srv/note"; }
notes() { inside "$1" 'busybox cat /note /srv/note' | xargs; }
quota() { zfs get -Hp -o value refquota "$ZFS_PARENT/node3/three/custom/default_$1"; }

site node1 node2 node3
cat >site.yaml <<END
storage_volumes: [{name: $db, pool: three, config: {size: 8MiB}, members: {node2: {}}}]
instances:
- name: $db
  image: counter
  state: running
  members: {node2: {}}
  config: {environment.IDLE: '1', replication.members: "node2,node3", replication.interval: 2s}
  devices: {data: {type: disk, path: /srv, pool: three, source: $db}}
END
apply site.yaml
await_replica $db node2 node3 Ready

section "snapshots come as increments, and a round without changes sends nothing"
: >sent
for name in first second third; do
    write_both $name
    expect 0 '' seedbed snapshot $db $name
done
await_round
await_round
same "$(full_streams) $(pieces)" "0 4"
: >sent
await_round
same "$(cat sent)" ""

section "a deleted snapshot goes, and a restore sends an increment"
expect 0 '' seedbed snapshot $db second --delete
eventually '^3$' pieces
expect 0 '' seedbed restore $db first
await_round
same "$(full_streams)" 0

section "a rebuild and a lost base are seeded again"
expect 0 '' seedbed stop --force $db
expect 0 '' seedbed rebuild counter $db
expect 0 '' seedbed start $db
await_round
same "$(full_streams)" 1
within "$PATIENCE" zfs destroy -r "$(names filesystem node3/three | grep :replica-)"
write_both complete
await_round
eventually '^3$' pieces

section "the last complete set stays while streams break off"
touch break
inside $db 'busybox dd if=/dev/urandom of=/srv/ballast bs=1M count=1 2>/dev/null'
write_both half
eventually '^4$' pieces
expect 0 'boots' seedbed failover test $db --keep
same "$(notes $db-failover-test) $(quota $db-failover-test)" "complete complete 8388608"

section "rounds go on beside a clone, with a volume that is full"
rm break
inside $db 'busybox dd if=/dev/urandom of=/srv/ballast bs=1M count=20 2>/dev/null; busybox sync' || true
await_round
expect 0 '' seedbed delete --force $db-failover-test
expect 0 '' seedbed storage volume delete three $db-failover-test --target node3

section "a failover takes the last complete set, with its snapshots"
touch break
inside $db 'busybox rm /srv/ballast'
write_both lost
eventually '^4$' pieces
power_off node2
within "$PATIENCE" is_offline node2
expect 0 '' seedbed failover $db --yes
same "$(notes $db)" "half half"
[ "$(quota $db)" -ge 8388608 ] && [ "$(quota $db)" -lt 16777216 ] || fail "its quota is $(quota $db)"
rm break
start_member node2
await_replica $db node3 node2 Ready
for name in third first; do
    expect 0 '' seedbed restore $db $name
    same "$(inside $db 'busybox cat /note')" $name
done
await_round
expect 0 '' seedbed delete --force $db
expect 0 '' seedbed storage volume delete three $db --target node3
expect 0 '' seedbed kept delete "$(kept_id $db node2)" --yes
"""


AUTOMATIC = r"""
. "$(dirname "$0")/lib.sh"
db=law918-db

site node1 node2 node3
service $db node2 1 'environment.IDLE: "1", replication.members: "node2,node3", replication.interval: 10s' >site.yaml
sed -i '/^network_forwards/,+1d; /health:/d; 1s/pool: three/&, config: {size: 8MiB}/' site.yaml
apply site.yaml
await_replica $db node2 node3 Ready

section "a backup and its restore, with a file that is larger than its volume"
echo hush >restic.key
expect 0 '' seedbed backup target add offsite "$LAB/repository" --password-file "$LAB/restic.key" --database-schedule @never
expect 0 '' seedbed config set $db backups.target=offsite backups.schedule=@never
inside $db 'echo good >/note; echo good | busybox dd of=/srv/note bs=1M seek=20 2>/dev/null'
expect 0 '' seedbed backup create $db
inside $db 'echo bad >/note; echo bad >/srv/note'
expect 0 '' seedbed backup restore $db --overwrite
same "$(zfs get -Hpo value refquota "$ZFS_PARENT/node2/three/custom/default_$db")" 8388608

section "a rename keeps the replica, and the standby takes over by itself"
received() { zfs list -Hpr -o name,guid "$ZFS_PARENT/node3/one/containers" | awk "/$1:replica-/ { print \$2 }"; }
is_fresh() { [ "$(replica $db age_ms)" -lt "$((($(date +%s) - $1) * 1000))" ]; }
expect 0 '' seedbed stop $db
within "$PATIENCE" is_fresh "$(date +%s)"
before=$(received $db)
expect 0 '' seedbed rename $db law918-new
await_replica law918-new node2 node3 Ready
same "$(received law918-new)" "${before:?}"
expect 0 '' seedbed start law918-new
expect 0 '' seedbed config set law918-new failover.mode=auto
await_replica law918-new node2 node3 Armed
power_off node2
eventually '^good good$' inside law918-new 'echo $(busybox tail -qc 5 /note /srv/note)'
start_member node2
await_replica law918-new node3 node2 Armed
expect 0 '' seedbed delete --force law918-new
expect 0 '' seedbed storage volume delete three $db --target node3
expect 0 '' seedbed kept delete "$(kept_id law918-new node2)" --yes
"""


class Failover(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        lan = Lan()
        cls.addClassCleanup(lan.remove)
        cls.guest, kit = Guest(lan, "node1"), lan.kit
        # In real time, the heartbeats of three members take most of an emulated processor.
        cls.guest.counts_instructions = True
        cls.guest.power_on()
        cls.guest.wait()
        cls.guest.install()
        for folder in ("lab", "failover"):
            shutil.copytree(REPOSITORY / "tests" / folder, kit / "tests" / folder, dirs_exist_ok=True)
        (kit / "member").write_text(PROGRAM)
        (kit / "member").chmod(0o755)
        for tool in filter(None, map(shutil.which, ("busybox", "arping"))):
            shutil.copy(tool, kit)
        cls.guest.run("for tool in busybox arping; do [ ! -e /kit/$tool ] || cp /kit/$tool /usr/local/bin/; done")

    def passes(self, script):
        (self.guest.lan.kit / "tests/failover/on-zfs.sh").write_text(script + NOTHING_IS_LEFT)
        self.guest.run("modprobe zfs; zpool create -m none members /dev/vdc")
        self.addCleanup(self.guest.run, "zpool destroy members; wipefs -qa /dev/vdc1 /dev/vdc")
        settings = "PROGRAM=/kit/member DRIVER=zfs ZFS_PARENT=members PATIENCE=600"
        self.guest.run(f"{settings} bash /kit/tests/failover/on-zfs.sh", seconds=SECONDS_MAX)

    def test_increments_survive_restores_rebuilds_broken_streams_and_full_volumes(self):
        self.passes(INCREMENTS)

    def test_switchover_and_manual_failover(self):
        self.passes('. "$(dirname "$0")/manual.sh"\nseedbed storage volume delete three $db --target node2')

    def test_a_backup_a_rename_and_an_automatic_failover(self):
        self.passes(AUTOMATIC)

    def test_moves_in_increments(self):
        self.passes(
            """. "$(dirname "$0")/moves.sh"
            seedbed delete --force $db $web
            seedbed storage volume delete three $db --target node2"""
        )
