"""Kept data on a real LXD with a ZFS pool, where each rename is that of a data set."""

from lab import GuestTest

LXC = "LXD_DIR=/var/lib/lxd lxc"
SEEDBED = "seedbed --remote /var/lib/lxd/unix.socket"
POOL = "storage_pools: [{name: aside, driver: zfs, config: {source: /dev/vdc}}]"
DATA = """
storage_volumes: [{{name: home, pool: aside, delete: allow}}]
instances:
- name: c1
  image: {image}
  state: running
  delete: allow
  rebuild: allow
  devices:
    root: {{type: disk, path: /, pool: aside}}
    home: {{type: disk, path: /srv, pool: aside, source: home}}
"""


class KeptOnLxdZfs(GuestTest):
    def apply(self, image: str | None) -> None:
        site = POOL + (DATA.format(image=image) if image else "")
        self.guest.run(f"cat >/tmp/site.yaml; {SEEDBED} apply /tmp/site.yaml --source site --prune", site)

    def roll_back(self) -> None:
        self.guest.run(f"HOME=$(mktemp -d) {SEEDBED} rollback")

    def witnesses(self) -> list[str]:
        return self.guest.run(f"{LXC} exec c1 -- sh -c 'cat /root/file || echo none; cat /srv/file'").split()

    def test_pruned_and_rebuilt_data_returns_and_leaves_no_data_set(self) -> None:
        self.addCleanup(self.guest.attempt, "systemctl stop lxd.socket lxd.service")
        self.addCleanup(self.guest.attempt, f"{SEEDBED} remote release; {LXC} storage delete aside")
        self.addCleanup(self.guest.attempt, f"{LXC} image delete one two; rm /tmp/two.tar")
        self.guest.run(f"""
            systemctl start lxd.socket
            zcat /kit/busybox.tar.gz >/tmp/two.tar
            {LXC} image import /kit/busybox.tar.gz --alias one
            {LXC} image import /tmp/two.tar --alias two
        """)
        self.apply("one")
        self.guest.run(f"{LXC} exec c1 -- sh -c 'echo root >/root/file; echo volume >/srv/file'; {LXC} snapshot c1 s1")

        self.apply(None)
        self.assertRegex(self.guest.run(f"{SEEDBED} status"), r"kept data: 2 items with \d")
        self.roll_back()
        self.assertEqual(self.witnesses(), ["root", "volume"])

        self.apply("two")
        self.assertEqual(self.witnesses(), ["none", "volume"])
        self.roll_back()
        self.assertEqual(self.witnesses(), ["root", "volume"])
        self.guest.run(f"{LXC} query /1.0/instances/c1/snapshots/s1")

        self.apply(None)
        self.guest.run(f"""
            for id in $({SEEDBED} kept list -f csv | cut -d, -f1 | grep -v ID); do {SEEDBED} kept delete "$id" --yes; done
        """)
        self.assertNotRegex(self.guest.run("zfs list -H -o name -r aside"), "seedbed-kept|c1|home")
