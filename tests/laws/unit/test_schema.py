"""Every section and field of `seedbed schema` is drawn, or exempt for a reason."""

import json
import os
import subprocess
import unittest
from fnmatch import fnmatchcase

from ..draw.history import history
from ..site import OWNERS, Site

ONLY_LXD = "only LXD and Incus have it"
IN_COMMITS = "only LXD and Incus have it, and laws.commits draws it"
PRINTED = "LXD prints it, and it has no effect"
EXEMPT = {
    "certificates": "the last step of a history declares one, with `init --preseed`",
    "backup_targets.read_only": "the new cluster of law 12 has it",
    "network_address_sets": IN_COMMITS,
    "storage_bucket_keys": IN_COMMITS,
    "*.ownership": "laws.commits draws it",
    "instances.rebuild_on": "laws.commits draws it",
    "images.file": IN_COMMITS,
    "images.metadata_file": ONLY_LXD,
    "network_integrations": ONLY_LXD,
    "network_peers": ONLY_LXD,
    "network_load_balancers": ONLY_LXD,
    "network_zones": ONLY_LXD,
    "network_zone_records": ONLY_LXD,
    "storage_buckets": ONLY_LXD,
    "storage_volumes.source": ONLY_LXD,
    "network_forwards.ports.snat": ONLY_LXD,
    "*.used_by": PRINTED,
    "*.locations": PRINTED,
    "*.status": PRINTED,
    "networks.managed": PRINTED,
    "cluster": "tests/lab forms the cluster, and each export declares it",
    "instances.stop": "clients set it, as `stop --force` does in a history",
    "images.members": "an image has no keys of single members",
    "images.type": "it chooses an image for virtual machines, which the lab cannot run",
    "sources.verify": "the lab does not sign its commits",
}
# The entries of these maps are keys, devices and names, and not fields.
MAPS = ("config", "devices", "members", "variables")


def schema_fields(schema, prefix=""):
    for name, child in schema.get("items", schema).get("properties", {}).items():
        yield prefix + name
        if name not in MAPS and prefix + name not in EXEMPT:
            yield from schema_fields(child, f"{prefix}{name}.")


def document_fields(value, prefix=""):
    for item in value if isinstance(value, list) else [value]:
        for name, child in item.items() if isinstance(item, dict) else []:
            yield prefix + name
            yield from document_fields(child, f"{prefix}{name}.")


def drawn_fields(seed):
    site = Site()
    for step in history(seed, "linux")["steps"]:
        earlier, site = site, site.edited(step.get("edits", []))
        for owner in OWNERS:
            yield from document_fields(list(site.manifests(owner, site.origins(earlier)).values()))


class Schema(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        program = os.environ.get("PROGRAM", "target/debug/seedbed")
        cls.fields = set(schema_fields(json.loads(subprocess.check_output([program, "schema"]))))

    def test_every_field_is_drawn(self):
        missing = {it for it in self.fields if not any(fnmatchcase(it, pattern) for pattern in EXEMPT)}
        self.assertIn("network_acls.ingress.action", missing)
        for seed in range(1000):
            missing -= set(drawn_fields(seed)) if missing else set()
        self.assertEqual(sorted(missing), [], "give them values in draw/fields.py")

    def test_every_exemption_is_needed(self):
        for pattern in EXEMPT:
            self.assertTrue(any(fnmatchcase(it, pattern) for it in self.fields), pattern)
