"""An existing LXD under systemd as the target: pools on ZFS and LVM, and the unit of the controller."""

from lab import GuestTest, until

LXC = "LXD_DIR=/var/lib/lxd lxc"
SEEDBED = "env -u LXD_DIR seedbed --remote lxd"

SITE = """
storage_pools:
- {name: whole, driver: zfs, config: {source: /dev/vdb, volume.size: 64MiB}}
- {name: part, driver: zfs, config: {source: theirs/lxd}}
- {name: file, driver: zfs, config: {size: 1GiB}}
- {name: thin, driver: lvm, config: {source: /dev/vdd, volume.size: 128MiB}}
storage_volumes:
- {name: home, pool: whole}
- {name: logs, pool: thin}
instances:
- name: kept
  image: busybox
  state: running
  devices:
    root: {type: disk, path: /, pool: whole, size: 100MiB}
    logs: {type: disk, path: /mnt, pool: thin, source: logs}
"""

CLEAN_UP = f"""
set +e
{SEEDBED} remote release
{LXC} delete --force kept; {LXC} image delete busybox
{LXC} storage volume delete whole home; {LXC} storage volume delete thin logs
for pool in whole part file thin; do {LXC} storage delete $pool; done
zpool destroy theirs; wipefs -qa /dev/vdb1 /dev/vdb /dev/vdc1 /dev/vdc /dev/vdd; udevadm settle
"""


class ExistingLxd(GuestTest):
    def setUp(self):
        self.guest.run("systemctl start lxd")
        self.addCleanup(self.guest.attempt, "systemctl stop lxd.socket lxd")

    def test_pools_on_zfs_and_lvm_converge_although_the_server_rewrites_their_sources(self):
        self.addCleanup(self.guest.attempt, CLEAN_UP)
        self.guest.run(f"zpool create -m none theirs /dev/vdc; {LXC} image import /kit/busybox.tar.gz --alias busybox")
        self.guest.run(f"cat >site.yaml; {SEEDBED} apply site.yaml", SITE)
        self.assertEqual(self.guest.run(f"{LXC} storage get whole source"), "whole")
        self.assertIn("nothing to change", self.guest.run(f"{SEEDBED} plan site.yaml"))
        self.guest.run(f"{SEEDBED} drift")

        exported = self.guest.run(f"{SEEDBED} export | tee all.yaml; {SEEDBED} plan all.yaml")
        self.assertIn("source: /dev/vdb", exported)
        self.assertNotIn("file.img", exported)

        grown = SITE.replace("{name: home, pool: whole}", "{name: home, pool: whole, config: {size: 96MiB}}")
        self.guest.run(f"{SEEDBED} apply -", grown)
        self.assertEqual(self.guest.run("zfs get -Hpo value quota whole/custom/default_home"), str(96 << 20))
        self.assertIn("SB061", self.guest.refusal(f"{SEEDBED} apply -", SITE.replace("/dev/vdb", "/dev/vde")))

    def test_the_unit_of_the_controller_follows_its_directory(self):
        unit, site = "seedbed-watch@lxd", "/etc/seedbed/sites/lxd"
        self.addCleanup(self.guest.attempt, f"rm -r {site}; {LXC} profile delete web; {SEEDBED} remote release")
        self.addCleanup(self.guest.attempt, f"systemctl stop {unit}")
        manifest = "profiles: [{name: web, config: {limits.cpu: 2}}]"
        self.guest.run(f"mkdir -p {site}; cat >{site}/web.yaml; systemctl start {unit}", manifest)

        def is_as_declared():
            return self.guest.attempt(f"{LXC} profile get web limits.cpu").stdout.strip() == "2"

        until("the first apply", is_as_declared)
        self.guest.run(f"{LXC} profile set web limits.cpu=8")
        until("the repair", is_as_declared)
        self.guest.run(f"systemctl stop {unit}")
        self.assertEqual(self.guest.run(f"systemctl show --value --property Result {unit}"), "success")
