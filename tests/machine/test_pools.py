"""Pools on real disks: nothing of others is written to, and nothing acknowledged is lost."""

from lab import GuestTest, until

# The disks get each other's names, as they may at any boot.
SWAP = """
one=$(basename "$(readlink -f /sys/block/vdc/device)") other=$(basename "$(readlink -f /sys/block/vdd/device)")
cd /sys/bus/virtio/drivers/virtio_blk
echo "$one" >unbind; echo "$other" >unbind; udevadm settle
echo "$other" >bind; echo "$one" >bind; udevadm settle
"""

RELEASE = {
    "zfs": "zpool export moved",
    "lvm": "vgchange -an moved",
    "btrfs": "umount /var/lib/seedbed/storage-pools/moved",
}

# Nothing reaches a disk by the passing of time, until the next boot.
NO_WRITEBACK = "sysctl -qw vm.dirty_writeback_centisecs=0; echo 600 >/sys/module/zfs/parameters/zfs_txg_timeout; "

FORMS = {
    "cut-dir": "dir source=/srv/cut",
    "cut-btrfs": "btrfs source=/dev/vdf",
    "cut-zfs": "zfs source=/dev/vdg",
    "cut-thin": "lvm source=/dev/vdh",
    "cut-thick": "lvm source=/dev/vdi lvm.use_thinpool=false volume.size=64MiB",
}


class Disks(GuestTest):
    def content(self, device):
        return self.guest.attempt(f"blkid -p -o export {device}").stdout

    def test_removing_a_pool_wipes_its_own_disk_under_whichever_name_and_no_other(self):
        for driver, release in RELEASE.items():
            with self.subTest(driver):
                self.guest.run(f"seedbed storage create moved {driver} source=/dev/vdc")
                self.guest.run(f"mkfs.ext4 -qF -L precious /dev/vdd; systemctl stop seedbed; {release}")
                self.guest.run(SWAP)
                self.guest.run("systemctl start seedbed; seedbed storage delete moved; udevadm settle")
                self.assertIn("LABEL=precious", self.content("/dev/vdc"))
                self.assertEqual(self.content("/dev/vdd"), "")
                self.guest.run(f"e2fsck -fn /dev/vdc; wipefs -qa /dev/vdc; {SWAP}")

    def test_a_zpool_that_another_machine_has_imported_is_not_taken_by_force(self):
        self.addCleanup(self.guest.run, "zpool destroy users; wipefs -qa /dev/vdc1 /dev/vdc")
        self.guest.run("zpool create -m none users /dev/vdc; seedbed storage create shared zfs source=users/seedbed")
        # The disk as it is while a machine with another host ID has the zpool.
        self.guest.run(
            """systemctl stop seedbed; zpool export users
            echo 1234 >/sys/module/spl/parameters/spl_hostid; zpool import users; zpool sync
            zpool export -F users; echo 0 >/sys/module/spl/parameters/spl_hostid
            systemctl start seedbed"""
        )
        hint = "zpool import -f users"
        until("the refusal", lambda: hint in " ".join(self.guest.attempt("seedbed status").stdout.split()))
        self.assertFalse(self.guest.succeeds("zpool list users"))
        # The disk is busy while the daemon tries again.
        until("the forced import", lambda: self.guest.succeeds(hint))
        self.guest.run("seedbed storage delete shared")
        self.assertEqual(self.guest.run("zfs list -Ho name -r users"), "users")

    def test_another_zpool_of_the_same_name_is_not_written_to(self):
        self.guest.run("seedbed storage create twin zfs source=/dev/vdc; systemctl stop seedbed; zpool export twin")
        self.guest.run("sfdisk -qd /dev/vdc >/tmp/table; sfdisk -q --delete /dev/vdc")
        self.guest.run("zpool create -m none twin /dev/vdd; zpool export twin")
        labels = "zdb -lu /dev/vdd1 | sha256sum"
        before = self.guest.run(labels)
        self.guest.run("systemctl start seedbed")
        until("the refusal", lambda: "SourceNotEmpty" in self.guest.attempt("seedbed status").stdout)
        self.guest.run("systemctl stop seedbed; ! zpool list twin || zpool export twin")
        self.assertEqual(self.guest.run(labels), before)
        self.guest.run("wipefs -qa /dev/vdd1 /dev/vdd; sfdisk -q /dev/vdc </tmp/table; udevadm settle")
        self.guest.run("systemctl start seedbed; seedbed storage delete twin")


class PowerCut(GuestTest):
    def test_what_was_acknowledged_is_on_the_disk_of_every_pool(self):
        guest = self.guest
        guest.run("mkfs.ext4 -qF -L cut /dev/vde; mkdir -p /srv/cut")
        guest.run("echo 'LABEL=cut /srv/cut ext4 commit=600 0 0' >>/etc/fstab; mount /srv/cut; sync")
        self.addCleanup(guest.run, "umount /srv/cut; sed -i /LABEL=cut/d /etc/fstab; wipefs -qa /dev/vde")
        for pool, form in FORMS.items():
            guest.run(f"seedbed storage create {pool} {form}")
            self.addCleanup(guest.run, f"seedbed storage delete {pool}")
            guest.run(f"lxc init busybox {pool}-a -s {pool}; lxc init busybox {pool}-b -s {pool}")
        # The last step in a pool is the one under test: a later one that syncs would hide an earlier one that does not.
        for steps in [
            "lxc delete {pool}-b; seedbed storage volume create {pool} home; lxc init busybox {pool}-c -s {pool}",
            "lxc snapshot {pool}-c kept; lxc rename {pool}-a {pool}-d",
        ]:
            guest.run(NO_WRITEBACK + "; ".join(steps.format(pool=pool) for pool in FORMS))
            guest.reset()
            until("a cluster without problems", lambda: guest.succeeds("seedbed status && seedbed drift"))
        whole = guest.run("tar -xOf /kit/busybox.tar.gz rootfs/bin/busybox | sha256sum")
        for pool in FORMS:
            with self.subTest(pool):
                for name in [f"{pool}-c", f"{pool}-d"]:
                    self.assertEqual(guest.run(f"lxc file pull {name}/bin/busybox - | sha256sum"), whole)
                guest.run(f"lxc restore {pool}-c kept; lxc init busybox {pool}-b -s {pool}")
                guest.run(f"lxc delete {pool}-b {pool}-c {pool}-d; seedbed storage volume delete {pool} home")
