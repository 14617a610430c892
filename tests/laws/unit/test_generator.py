"""Histories, sites, shrinking and the list of known violations."""

import inspect
import json
import re
import unittest

from ..draw.history import history
from ..drive.__main__ import STEPS
from ..shrink import shrink
from ..site import Site
from ..violation import LAWS, Violation, known

SITE = Site().edited(
    [
        ["add", "lan", "networks", "app", {"name": "br0"}],
        ["add", "web", "instances", "app", {"name": "web"}],
        ["set", "web", "devices/eth0", {"type": "nic", "network": "<lan.name>"}],
    ]
)


class Generator(unittest.TestCase):
    def test_a_seed_gives_one_history_that_can_be_saved(self):
        self.assertEqual(json.loads(json.dumps(history(7, "linux"))), history(7, "linux"))

    def test_every_step_is_drawn_with_the_arguments_that_it_takes(self):
        steps = [step for seed in range(100) for step in history(seed, "linux")["steps"]]
        self.assertEqual({it["do"] for it in steps}, set(STEPS))
        for step in steps:
            inspect.signature(STEPS[step.pop("do")]).bind("world", **step)

    def test_references_follow_a_rename(self):
        site = SITE.edited([["set", "lan", "name", "br1"]])
        self.assertEqual(site.body("web")["devices"]["eth0"]["network"], "br1")
        self.assertEqual(site.origins(SITE), {"lan": "br0"})

    def test_references_to_a_missing_object_are_left_out(self):
        self.assertEqual(SITE.edited([["remove", "lan"]]).body("web")["devices"], {})

    def test_shrinking_keeps_only_what_the_failure_needs(self):
        steps = [{"edits": [number, number + 1, number + 2]} for number in range(0, 30, 3)]

        def still_fails(candidate):
            return {4, 20} <= {edit for step in candidate["steps"] for edit in step["edits"]}

        small = shrink({"members": ["node1", "node2"], "steps": steps}, still_fails)
        self.assertEqual(small, {"members": ["node1"], "steps": [{"edits": [4]}, {"edits": [20]}]})

    def test_a_signature_has_codes_and_no_names(self):
        violation = Violation("hints", "SB182 instance/law7-03 on node2 (a.yaml:1:2)")
        self.assertEqual(violation.signature, "SB182 instance/NAME on MEMBER")

    def test_known_violations_are_described_and_narrow(self):
        for entry in known():
            self.assertIn(entry["law"], LAWS)
            self.assertTrue(entry["description"])
            self.assertIsNone(re.fullmatch(entry["signature"], "instance/NAME does something else"))
