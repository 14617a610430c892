"""The client of Incus 6.0 against three members with real containers."""

import json
import unittest

import common


class Incus(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(common.formed(common.SEEDBED))
        cls.incus(f"image import {cls.cluster.image} --alias busybox")

    @classmethod
    def incus(cls, *lines):
        """Runs commands, each through another member. Returns the output of the last one."""
        for number, line in enumerate(lines):
            node = cls.cluster.nodes[number % 3]
            out = common.ok(node, f"export INCUS_CONF={cls.cluster.work}/incus; incus {line}")
        return out.strip()

    def test_the_life_of_a_container(self):
        incus = self.incus
        incus("launch busybox c1 --target node2 -c limits.memory=64MiB")
        self.assertEqual(incus("list c1 -f csv -c nsL"), "c1,RUNNING,node2")
        self.assertEqual(incus("config get c1 limits.memory"), "64MiB")
        incus("exec c1 -- sh -c 'echo early > /notes'", "snapshot create c1 early", "file delete c1/notes")
        self.assertEqual(incus("snapshot restore c1 early", "file pull c1/notes -"), "early")
        incus("stop c1", "move c1 --target node3", "rename c1 c2", "copy c2 c3 --target node1", "start c3")
        self.assertEqual(incus("list -f csv -c nsLS").split(), ["c2,STOPPED,node3,1", "c3,RUNNING,node1,1"])
        self.assertIn("Location: node1", incus("info c3"))
        incus("export c2 c2.tar.gz", "import c2.tar.gz c4", "publish c2 --alias mine", "launch mine c5")
        self.assertEqual([incus(f"file pull {name}/notes -") for name in ("c3", "c4", "c5")], ["early"] * 3)
        self.assertEqual(incus("delete --force c2 c3 c4 c5", "list -f csv"), "")

    def test_pools_networks_and_volumes_in_two_phases(self):
        incus = self.incus
        for create in ("storage create data dir", "network create br7"):
            incus(*(f"{create} --target node{number}" for number in (1, 2, 3)), create)
        self.assertIn("status: Created", incus("storage show data"))
        self.assertEqual(incus("network set br7 dns.domain=site", "network get br7 dns.domain"), "site")
        incus("storage volume create data web --target node2", "storage volume snapshot create data web first")
        self.assertEqual(incus("storage volume list data -f csv -c nL").split()[0], "web,node2")
        incus("storage volume delete data web", "storage delete data", "network delete br7")

    def test_projects_profiles_and_members(self):
        incus = self.incus
        incus("project create shop", "profile create web --project shop", "profile set web limits.cpu=2 --project shop")
        self.assertEqual(incus("profile get web limits.cpu --project shop"), "2")
        members = json.loads(incus("cluster list -f json"))
        self.assertEqual([member["status"] for member in members], ["Online"] * 3)
        self.assertIn(
            "- node2", incus("cluster group create fast", "cluster group add node2 fast", "cluster group show fast")
        )
        incus("profile delete web --project shop", "project delete shop")
