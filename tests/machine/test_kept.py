"""Kept data on ZFS and LVM: it comes back with its snapshots, and leaves nothing behind."""

import json

import test_volumes
from lab import GuestTest, until

VOLUME = "storage_volumes: [{{name: home, pool: {pool}, delete: allow, config: {{size: 24MiB}}}}]"
INSTANCE = """
instances:
- name: c1
  image: {image}
  state: running
  delete: allow
  rebuild: allow
  devices:
    root: {{type: disk, path: /, pool: {pool}}}
    home: {{type: disk, path: /srv, pool: {pool}, source: home}}
"""


class KeptData:
    """The tests. A subclass names the form of the pool."""

    form: type[test_volumes.Volumes]

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.pool, cls.listing = cls.form.pool, cls.form.listing
        cls.guest.run(f"seedbed storage create {cls.pool} {cls.form.create}")
        cls.addClassCleanup(cls.guest.run, f"seedbed storage delete {cls.pool}")
        cls.guest.run("seedbed config set storage.keep_deleted=1d")
        cls.addClassCleanup(cls.guest.run, "seedbed config unset storage.keep_deleted")
        cls.guest.run("zcat /kit/busybox.tar.gz >/tmp/other.tar; seedbed image import /tmp/other.tar --alias other")
        cls.addClassCleanup(cls.guest.run, "seedbed image delete other; rm /tmp/other.tar")

    def setUp(self):
        self.addCleanup(test_volumes.Volumes.assert_nothing_is_left, self)
        self.addCleanup(self.delete_kept)
        self.addCleanup(test_volumes.Volumes.delete_all, self)
        self.guest.run("mkdir /opt/kept; seedbed source add kept --path /opt/kept --prune --interval 1h")
        self.addCleanup(self.guest.run, "seedbed source remove kept; rm -r /opt/kept; seedbed profile delete kept")

    def declare(self, image=None):
        """Declares the volume, and with an image also the instance."""
        self.sync((VOLUME + INSTANCE if image else VOLUME).format(pool=self.pool, image=image))

    def sync(self, manifest):
        # An empty file would stall the source.
        site = f"profiles: [{{name: kept}}]\n{manifest}"
        self.guest.run("cat >/opt/next; mv /opt/next /opt/kept/site.yaml; seedbed source sync kept --timeout 5m", site)

    def volume(self, verb, arguments):
        self.guest.run(f"seedbed storage volume {verb} {self.pool} home {arguments}")

    def write(self, text):
        self.guest.run(f"seedbed exec c1 -- sh -c 'echo {text} >/root/file; echo {text} >/srv/file'")

    def read(self):
        """The witnesses of the root and of the volume."""
        return self.guest.run("seedbed exec c1 -- sh -c 'cat /root/file || echo none; cat /srv/file'").split()

    def kept(self, field):
        """A field of all kept data, the oldest first, once the member has nothing more to do with it."""
        rows = []

        def is_settled():
            rows[:] = json.loads(self.guest.run("seedbed kept list -f json"))
            return all(row["state"] == "Kept" for row in rows)

        until("the kept data to settle", is_settled)
        return [row[field] for row in rows]

    def delete_kept(self):
        for name in self.kept("id"):
            self.guest.run(f"seedbed kept delete {name} --yes")

    def test_a_prune_a_rebuild_and_a_restore_are_undone_and_snapshots_outlive_the_kept_data(self):
        self.declare("busybox")
        self.write("early")
        self.guest.run("seedbed snapshot c1 early")
        self.volume("snapshot", "early")
        self.write("late")

        self.sync("")
        self.assertEqual(self.kept("cause"), ["pruned", "pruned"])
        self.assertNotRegex(self.guest.run(self.listing), r"[/_](c1|home)\b")
        self.declare("busybox")
        self.assertEqual((self.read(), self.kept("cause")), (["late", "late"], []))

        self.declare("other")
        self.assertEqual((self.read(), self.kept("cause")), (["none", "late"], ["rebuilt"]))
        self.guest.run("seedbed rollback --timeout 5m")
        self.assertEqual(self.read(), ["late", "late"])

        self.guest.run("seedbed stop --force c1")
        self.volume("restore", "early")
        self.guest.run("seedbed start c1")
        self.assertEqual(self.read(), ["late", "early"])
        self.guest.run(f"seedbed stop --force c1; seedbed kept restore {self.kept('id')[-1]}; seedbed start c1")
        self.assertEqual(len(self.kept("id")), 2)

        self.delete_kept()
        self.assertNotIn("kept.", self.guest.run(self.listing))
        self.assertEqual(self.read(), ["late", "late"])
        self.guest.run("seedbed stop --force c1; seedbed restore c1 early")
        self.volume("restore", "early")
        self.guest.run("seedbed start c1")
        self.assertEqual(self.read(), ["early", "early"])


class Zfs(KeptData, GuestTest):
    form = test_volumes.Zfs
    files = f"{test_volumes.POOLS}/tank/custom/default_home/files"

    def fill(self):
        """Fills the volume up to its quota, and returns the digest of its files."""
        fill = f"dd if=/dev/urandom of={self.files}/noise bs=1M count=99"
        self.assertIn("quota exceeded", self.guest.refusal(fill))
        return self.guest.run(f"zpool sync tank; cksum {self.files}/*")

    def test_a_full_volume_is_pruned_and_comes_back(self):
        self.declare()
        digest = self.fill()
        self.sync("")
        self.declare()
        self.assertEqual(self.guest.run(f"cksum {self.files}/*"), digest)

    def test_the_files_of_a_full_volume_are_kept_and_their_deletion_frees_their_space(self):
        self.declare()
        self.guest.run(f"for name in one two; do seedbed storage volume snapshot {self.pool} home $name; done")
        self.fill()
        # The later snapshot keeps the replaced data set alive.
        self.volume("restore", "one")
        used = "zpool sync tank; zfs get -Hpo value used tank"
        before = int(self.guest.run(used))
        self.delete_kept()
        until("the free space", lambda: before - int(self.guest.run(used)) > 20 << 20, 30)


class Lvm(KeptData):
    def test_a_backup_whose_holes_exceed_the_volume_is_restored_into_the_same_size(self):
        table = f"{test_volumes.POOLS}/{self.pool}/custom/default_home/files/table"
        self.declare()
        self.guest.run(
            "echo hush >/opt/key; seedbed backup target add offsite /opt/offsite --password-file /opt/key"
            " --database-schedule @never"
        )
        self.addCleanup(self.guest.run, "seedbed backup target remove offsite; rm -r /opt/key /opt/offsite")
        self.volume("set", "backups.target=offsite backups.schedule=@never")
        self.addCleanup(self.volume, "unset", "backups.target")
        self.guest.run(f"for at in 0 10 20 30; do echo $at | dd of={table} bs=1M seek=$at status=none; done")
        facts = f"cksum {table}; lvs --noheadings -o lv_size -S lv_name=custom_default_home"
        before = self.guest.run(facts)
        self.assertIn("24.00m", before)
        self.guest.run(f"seedbed backup create --volume {self.pool}/home; : >{table}")
        self.guest.run(f"seedbed backup restore --volume {self.pool}/home --overwrite")
        self.assertEqual(self.guest.run(facts), before)


class ThinLvm(Lvm, GuestTest):
    form = test_volumes.ThinLvm


class ThickLvm(Lvm, GuestTest):
    form = test_volumes.ThickLvm

    def test_a_root_that_is_larger_than_new_volumes_is_kept(self):
        self.declare("busybox")
        self.guest.run("seedbed exec c1 -- dd if=/dev/urandom of=/root/noise bs=1M count=20")
        size = self.guest.run(f"seedbed storage get {self.pool} volume.size").strip()
        self.guest.run(f"seedbed storage set {self.pool} volume.size=16MiB")
        self.addCleanup(self.guest.run, f"seedbed storage set {self.pool} volume.size={size}")
        self.declare("other")
        self.assertEqual(self.kept("cause"), ["rebuilt"])
