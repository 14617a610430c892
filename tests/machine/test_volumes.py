"""One suite for the volumes of every form of pool. What a test expects does not depend on the form."""

import json

from lab import GuestTest, until

POOLS = "/var/lib/seedbed/storage-pools"


class Volumes:
    """The tests. A subclass names the pool and says how it is made."""

    pool: str
    create: str
    before = "true"
    after = "true"
    # Prints what the pool's own tool knows of volumes, one a line.
    listing: str
    has_quotas = True

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.guest.run(f"{cls.before}; seedbed storage create {cls.pool} {cls.create}")
        cls.addClassCleanup(cls.guest.run, f"seedbed storage delete {cls.pool}; {cls.after}")

    def setUp(self):
        self.addCleanup(self.assert_nothing_is_left)
        self.addCleanup(self.delete_all)

    def delete_all(self):
        volumes = json.loads(self.guest.run(f"lxc query '/1.0/storage-pools/{self.pool}/volumes?recursion=1'"))
        for volume in sorted(volumes, key=lambda volume: volume["type"]):
            name = volume["name"]
            if "/" not in name and volume["type"] == "container":
                self.guest.run(f"seedbed delete --force {name}")
            elif "/" not in name and volume["type"] == "custom":
                self.guest.run(f"seedbed storage volume delete {self.pool} '{name}'")

    def assert_nothing_is_left(self):
        """Only unpacked images stay, in the pool and among the mounts."""
        mounts = f"findmnt -rno TARGET | grep {POOLS}/{self.pool}/ || true"
        directories = f"find {POOLS}/{self.pool} -mindepth 2 -maxdepth 2"
        left = self.guest.run(f"{self.listing}; {mounts}; {directories}").splitlines()
        self.assertEqual([line for line in left if "images" not in line], [])

    def start(self, name, options=""):
        self.guest.run(f"seedbed launch busybox {name} --storage {self.pool} {options}")

    def write(self, name, text, path="/root/file"):
        self.guest.run(f"lxc exec {name} -- sh -c 'echo {text} >{path}'")

    def read(self, name, path="/root/file"):
        return self.guest.run(f"lxc file pull {name}{path} -")

    def fits(self, name, path, mebibytes):
        """Whether so many bytes that cannot be compressed can be written. They are removed again."""
        write = f"for i in $(seq {mebibytes}); do cat /root/noise; done >{path} && sync {path}"
        self.guest.run(f"lxc exec {name} -- dd if=/dev/urandom of=/root/noise bs=1M count=1")
        return self.guest.succeeds(f"lxc exec {name} -- sh -c '{write}; code=$?; rm {path}; sync; exit $code'")

    def test_snapshots_are_restored_in_any_order_and_survive_a_rebuild_and_a_rename(self):
        self.start("c1")
        for text in ["one", "two"]:
            self.write("c1", text)
            self.guest.run(f"lxc snapshot c1 {text}")
        self.write("c1", "three")
        for text in ["one", "two"]:
            self.guest.run(f"lxc restore c1 {text}")
            self.assertEqual(self.read("c1"), text)
        self.guest.run("lxc stop --force c1; seedbed rebuild busybox c1; lxc rename c1 c2")
        self.assertIn("no such file", self.guest.refusal("lxc file pull c2/root/file -"))
        self.guest.run("lxc delete c2/one; lxc restore c2 two; lxc start c2")
        self.assertEqual(self.guest.run("lxc exec c2 -- stat -c %u:%g /root/file"), "0:0")
        self.assertEqual(self.read("c2"), "two")

    def test_copies_of_a_running_container_outlive_it(self):
        self.start("c1")
        self.write("c1", "early")
        self.guest.run("lxc snapshot c1 early")
        self.write("c1", "late")
        self.guest.run("lxc copy c1 c2; lxc copy c1/early c3")
        self.addCleanup(self.guest.attempt, "seedbed delete c4")
        self.guest.run("seedbed copy c1 c4 --storage local --instance-only")
        self.assertEqual(self.guest.run("lxc exec c1 -- echo runs"), "runs")
        self.guest.run("lxc delete c1/early; lxc delete --force c1")
        self.assertEqual([self.read(name) for name in ["c2", "c3", "c4"]], ["late", "early", "late"])
        self.guest.run("lxc restore c2 early; lxc start c2")
        self.assertEqual(self.read("c2"), "early")

    def test_a_backup_comes_back_with_its_snapshot_and_a_snapshot_becomes_an_image(self):
        self.start("c1")
        self.write("c1", "early")
        self.guest.run("lxc exec c1 -- chown 33:34 /root/file; lxc snapshot c1 early")
        self.write("c1", "late")
        self.guest.run("seedbed backup export c1 /tmp/c1.tar --compression none")
        self.addCleanup(self.guest.attempt, "seedbed image delete early")
        self.guest.run("seedbed publish c1/early --alias early --compression none; lxc delete --force c1")
        self.guest.run(f"seedbed backup import /tmp/c1.tar c2 --storage {self.pool}; rm /tmp/c1.tar")
        self.assertEqual(self.read("c2"), "late")
        self.guest.run("lxc restore c2 early")
        self.assertEqual(self.read("c2"), "early")
        self.guest.run(f"seedbed launch early c3 --storage {self.pool}; seedbed image delete early")
        self.assertEqual(self.guest.run("lxc exec c3 -- stat -c %u:%g /root/file"), "33:34")

    def test_a_custom_volume_keeps_its_files_through_a_restore_a_rename_and_a_copy(self):
        volume, odd = f"seedbed storage volume {{}} {self.pool}", "'tmeta-ä'"
        self.start("c1")
        self.guest.run(f"{volume.format('create')} home; {volume.format('attach')} home c1 /srv")
        self.write("c1", "early", "/srv/file")
        self.guest.run(f"{volume.format('snapshot')} home early")
        self.write("c1", "late", "/srv/file")
        self.guest.run(f"seedbed storage volume copy {self.pool}/home {self.pool}/copy")
        self.guest.run(f"{volume.format('detach')} home c1; {volume.format('restore')} home early")
        self.guest.run(f"{volume.format('rename')} home {odd}; lxc stop --force c1")
        self.guest.run(f"lxc config device add c1 odd disk pool={self.pool} source={odd} path=/srv")
        self.guest.run(f"{volume.format('attach')} copy c1 /mnt; lxc start c1")
        self.assertEqual([self.read("c1", "/srv/file"), self.read("c1", "/mnt/file")], ["early", "late"])

    def test_a_push_reaches_a_mounted_volume_and_is_refused_without_it(self):
        push = "echo {0} >/tmp/pushed; seedbed file push /tmp/pushed c1/srv/{0}"
        self.start("c1")
        volume = f"seedbed storage volume {{}} {self.pool}"
        self.guest.run(f"{volume.format('create')} home; {volume.format('attach')} home c1 /srv")
        self.guest.run(f"{push.format('attached')}; lxc stop --force c1")
        self.assertIn("disk that is not mounted", self.guest.refusal(push.format("stopped")))
        self.guest.run(f"lxc start c1; {push.format('started')}")
        self.assertEqual(self.guest.run("lxc exec c1 -- sh -c 'cat /srv/*'").split(), ["attached", "started"])

    def test_copies_of_a_volume_in_use_have_the_files_of_one_moment(self):
        volume = "seedbed storage volume"
        self.start("c1")
        self.guest.run("seedbed storage create spare btrfs source=/dev/vdc")
        self.addCleanup(self.guest.run, "seedbed storage delete spare")
        self.guest.run(f"{volume} create {self.pool} home; {volume} attach {self.pool} home c1 /srv")
        writer = "while :; do i=$((i+1)); for n in $(seq 100); do echo $i >>/srv/$n; done; done"
        self.guest.run(f"lxc exec c1 -- sh -c '({writer}) >/dev/null 2>&1 </dev/null &'")
        until("the first round", lambda: "100" in self.guest.run("lxc exec c1 -- ls /srv"))
        self.guest.run(f"{volume} snapshot {self.pool} home then")
        for name, source in [("now", "home"), ("then", "home/then")]:
            self.addCleanup(self.guest.attempt, f"{volume} delete spare {name}")
            self.guest.run(f"{volume} copy {self.pool}/{source} spare/{name} --volume-only")
            self.guest.run(f"{volume} attach spare {name} c1 /{name}")
            lines = self.guest.run(f"lxc exec c1 -- sh -c 'for n in $(seq 100); do wc -l </{name}/$n; done'")
            self.guest.run(f"{volume} detach spare {name} c1")
            rounds = [int(count) for count in lines.split()]
            self.assertEqual(rounds, sorted(rounds, reverse=True))
            self.assertLessEqual(rounds[0] - rounds[99], 1)

    def test_a_volume_moves_only_when_its_former_user_cannot_write_to_it(self):
        volume = f"seedbed storage volume {{}} {self.pool}"
        move = f"seedbed storage volume move {self.pool}/home spare/home"
        self.start("c1")
        self.guest.run("seedbed storage create spare btrfs source=/dev/vdc")
        self.addCleanup(self.guest.run, "seedbed storage delete spare")
        self.addCleanup(self.guest.attempt, "seedbed storage volume delete spare home")
        self.guest.run(f"{volume.format('create')} home; {volume.format('attach')} home c1 /srv")
        self.guest.run("lxc exec c1 -- sh -c 'mkdir -p /mnt; mount --bind /srv /mnt'")
        self.guest.run(f"{volume.format('detach')} home c1")
        self.assertIn('is mounted at "/mnt"', self.guest.refusal(move))
        writer = "exec 3>/mnt/file; umount -l /mnt; until [ -e /end ]; do sleep 1; done; echo last >&3; exec 3>&-"
        self.guest.run(f"lxc exec c1 -- sh -c '({writer}; rm /end) >/dev/null 2>&1 </dev/null &'")
        until("the unmount", lambda: "/mnt" not in self.guest.run("lxc exec c1 -- cat /proc/mounts"))
        self.assertIn("uses its files", self.guest.refusal(move))
        self.guest.run("lxc exec c1 -- sh -c ': >/end; while [ -e /end ]; do sleep 1; done'")
        self.guest.run(move)
        self.assertEqual(self.guest.run(f"cat {POOLS}/spare/custom/default_home/files/file"), "last")

    def test_a_size_limits_a_volume_and_can_be_changed(self):
        create = f"seedbed storage volume create {self.pool} small size=24MiB"
        if not self.has_quotas:
            self.assertIn("cannot limit a volume to 24MiB", self.guest.refusal(create))
            return
        self.guest.run(f"{create}; lxc init busybox c1 --storage {self.pool}")
        self.guest.run("lxc config device set c1 root size=32MiB; lxc start c1")
        self.guest.run(f"seedbed storage volume attach {self.pool} small c1 /srv")
        self.write("c1", "kept", "/srv/file")
        self.assertEqual([self.fits("c1", "/srv/big", 8), self.fits("c1", "/srv/big", 40)], [True, False])
        self.assertFalse(self.fits("c1", "/root/big", 40))
        self.guest.run(f"seedbed storage volume set {self.pool} small size=96MiB")
        self.assertTrue(self.fits("c1", "/srv/big", 40))
        self.guest.run(f"lxc stop --force c1; seedbed storage volume set {self.pool} small size=24MiB; lxc start c1")
        self.assertEqual((self.read("c1", "/srv/file"), self.fits("c1", "/srv/big", 40)), ("kept", False))


class Directory(Volumes, GuestTest):
    pool, create, listing, has_quotas = "plain", "dir source=/srv/plain", "true", False
    before = "mkfs.ext4 -qF /dev/vdb; mkdir -p /srv/plain; mount /dev/vdb /srv/plain"
    after = "umount /srv/plain; wipefs -qa /dev/vdb"


class Btrfs(Volumes, GuestTest):
    pool, create, listing = "butter", "btrfs source=/dev/vdb", f"btrfs subvolume list {POOLS}/butter"


class Zfs(Volumes, GuestTest):
    pool, create = "tank", "zfs source=/dev/vdb"
    listing = "zfs list -H -t all -o name -r tank | grep -E 'containers/|custom/|deleted/.*/' || true"

    def fits(self, name, path, mebibytes):
        """ZFS counts a removed file until it has committed a transaction group, which `sync` does not wait for."""
        fitted = super().fits(name, path, mebibytes)
        self.guest.run("zpool sync tank; zpool sync tank")
        return fitted

    def test_a_container_is_a_clone_of_its_image(self):
        self.guest.run("lxc init busybox c1 --storage tank")
        self.assertRegex(
            self.guest.run("zfs get -Ho value origin tank/containers/c1"), r"^tank/images/\w{64}@readonly$"
        )

    def test_a_restore_that_a_crash_has_interrupted_loses_nothing(self):
        self.start("c1")
        self.write("c1", "kept")
        self.guest.run("lxc stop --force c1; systemctl stop seedbed")
        self.guest.run(f"umount {POOLS}/tank/containers/c1; zfs rename tank/containers/c1 tank/containers/c1:old")
        self.guest.run("systemctl start seedbed; lxc start c1")
        self.assertEqual(self.read("c1"), "kept")


class ThinLvm(Volumes, GuestTest):
    pool, create = "thin", "lvm source=/dev/vdb"
    listing = "lvs --noheadings -o lv_name thin | grep -v LXDThinPool || true"

    def test_a_container_is_a_thin_snapshot_of_its_image_also_when_it_is_smaller(self):
        self.addCleanup(self.guest.attempt, "lxc delete c1; lxc profile delete small")
        self.guest.run("lxc profile create small; lxc profile device add small root disk path=/ pool=thin size=2GiB")
        self.guest.run("lxc init busybox c1 --profile small")
        shown = self.guest.run("lvs --noheadings -o origin,lv_size thin/containers_c1")
        self.assertRegex(shown, r"^images_\w{64} +2.00g$")

    def test_a_restore_that_a_crash_has_interrupted_loses_nothing(self):
        self.start("c1")
        self.write("c1", "kept")
        self.guest.run("lxc stop --force c1; systemctl stop seedbed")
        self.guest.run(f"umount {POOLS}/thin/containers/c1; lvrename thin containers_c1 containers_c1+old")
        self.guest.run("systemctl start seedbed; lxc start c1")
        self.assertEqual(self.read("c1"), "kept")


class ThickLvm(Volumes, GuestTest):
    pool, create = "thick", "lvm source=/dev/vdb lvm.use_thinpool=false volume.size=128MiB"
    listing = "lvs --noheadings -o lv_name thick"

    def test_a_container_that_cannot_shrink_while_it_runs_can_be_stopped(self):
        self.start("c1")
        self.assertIn("shrinks only while", self.guest.refusal("seedbed config device set c1 root size=64MiB"))
        self.guest.run("lxc stop --force c1")
        size = "lvs --noheadings -o lv_size thick/containers_c1"
        until("the smaller volume", lambda: self.guest.run(size) == "64.00m")

    def test_a_volume_shrinks_only_when_its_former_user_cannot_write_to_it(self):
        volume = "seedbed storage volume {} thick home"
        self.start("c1")
        self.guest.run(f"{volume.format('create')}; {volume.format('attach')} c1 /srv")
        self.guest.run(f"lxc exec c1 -- sh -c 'mkdir -p /mnt; mount --bind /srv /mnt'; {volume.format('detach')} c1")
        self.assertIn("may still write", self.guest.refusal(f"{volume.format('set')} size=64MiB"))
        self.guest.run("lxc exec c1 -- sh -c 'echo last >/mnt/file; umount /mnt'")
        self.guest.run(f"{volume.format('set')} size=72MiB")
        self.assertEqual(self.guest.run("lvs --noheadings -o lv_size thick/custom_default_home"), "72.00m")
        self.assertEqual(self.guest.run(f"cat {POOLS}/thick/custom/default_home/files/file"), "last")


class ExistingThinPool(Volumes, GuestTest):
    pool, create = "given", "lvm source=users lvm.thinpool_name=fast"
    before = "vgcreate -q users /dev/vdb; lvcreate -q --thin --size 2G users/fast"
    after = "lvs users/fast; vgremove -qf users; wipefs -qa /dev/vdb"
    listing = "lvs --noheadings -o lv_name users | grep -v fast || true"
