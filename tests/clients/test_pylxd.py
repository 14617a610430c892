"""pylxd, LXD's library for Python, with real containers on three members."""
import pathlib, unittest, urllib.parse

import pylxd

import common


class Pylxd(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(common.formed(common.SEEDBED))
        cls.client = pylxd.Client(endpoint="http+unix://" + urllib.parse.quote(cls.lab.nodes[0].sock, safe=""))
        cls.image = cls.client.images.create(pathlib.Path(cls.lab.image).read_bytes())
        cls.image.add_alias("busybox", "small")

    def test_an_image_is_found_and_exported(self):
        image = self.client.images.get_by_alias("busybox")
        self.assertEqual(image.properties["os"], "Busybox")
        self.assertTrue(image.export().read() == pathlib.Path(self.lab.image).read_bytes())

    def test_an_instance_lives_on_another_member(self):
        source = {"type": "image", "alias": "busybox"}
        web = self.client.instances.create({"name": "web", "source": source}, wait=True, target="node2")
        web.start(wait=True)
        self.assertEqual((web.status, web.location), ("Running", "node2"))
        self.assertIn("eth0", web.state().network)
        self.assertEqual(tuple(web.execute(["sh", "-c", "echo $A; echo b >&2; exit 3"], {"A": "a"})), (3, "a\n", "b\n"))
        self.assertEqual(web.execute(["cat"], stdin_payload="fed").stdout, "fed")
        web.files.put("/root/notes", b"first", mode=0o600)
        snapshot = web.snapshots.create("before", wait=True)
        web.files.delete("/root/notes")
        self.assertRaises(pylxd.exceptions.NotFound, web.files.get, "/root/notes")
        snapshot.restore(wait=True)
        self.assertEqual(web.files.get("/root/notes"), b"first")
        web.config = {**web.config, "limits.memory": "128MiB"}
        web.save(wait=True)
        web.freeze(wait=True)
        self.assertEqual(web.status, "Frozen")
        web.unfreeze(wait=True)
        web.stop(wait=True)
        web.rename("www", wait=True)
        self.assertEqual([(it.name, it.config["limits.memory"]) for it in self.client.instances.all()], [("www", "128MiB")])
        web.delete(wait=True)
        self.assertFalse(self.client.instances.exists("www"))

    def test_profiles_and_projects_are_made_changed_and_deleted(self):
        for collection in (self.client.profiles, self.client.projects):
            made = collection.create("shop")
            made.description = "for sale"
            made.save()
            self.assertEqual(collection.get("shop").description, "for sale")
            made.delete()
            self.assertFalse(collection.exists("shop"))

    def test_members_networks_pools_and_volumes_are_read(self):
        self.assertEqual([it.status for it in self.client.cluster.get().members.all()], ["Online"] * 3)
        self.assertEqual(self.client.networks.get("lxdbr0").state().type, "broadcast")
        pool = self.client.storage_pools.get("default")
        self.assertGreater(pool.resources.get().space["total"], 0)
        volume = pool.volumes.create({"name": "home", "type": "custom", "config": {"user.a": "b"}})
        self.assertEqual(pool.volumes.get("custom", "home").config["user.a"], "b")
        volume.delete()
        self.assertRaises(pylxd.exceptions.NotFound, pool.volumes.get, "custom", "home")
