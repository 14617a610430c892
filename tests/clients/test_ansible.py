"""Ansible's modules and its connection for LXD, with a real container on three members."""
import pathlib, unittest

import common


class Ansible(unittest.TestCase):
    def test_a_playbook_does_its_job_and_then_changes_nothing(self):
        with common.formed(common.SEEDBED) as cluster:
            node = cluster.nodes[0]
            play = lambda options: common.ok(node, f"ansible-playbook -i web, {common.HERE}/playbook.yaml {options}")
            common.ok(node, f"lxc image import {cluster.image} --alias busybox")
            pathlib.Path(cluster.work, "greet.sh").write_text("#!/bin/sh\necho hello $(cat /root/name) > /root/greeting\n")
            self.assertIn("changed=3", play("-e state=started"))
            self.assertEqual(common.ok(node, "lxc file pull web/root/greeting -"), "hello web\n")
            for state, changed, listed in [
                ("started", 0, "RUNNING,node2,128MiB\n"), ("stopped", 1, "STOPPED,node2,128MiB\n"), ("absent", 1, ""),
            ]:
                self.assertIn(f"changed={changed}", play(f"-e state={state} --skip-tags inside"))
                self.assertEqual(common.ok(node, "lxc list -f csv -c sL,limits.memory"), listed)

    def test_a_playbook_changes_what_it_has_made(self):
        with common.formed(common.SEEDBED) as cluster:
            node = cluster.nodes[0]
            play = f"ansible-playbook -i web, {common.HERE}/playbook.yaml -e state=started --skip-tags inside"
            common.ok(node, f"lxc image import {cluster.image} --alias busybox")
            common.ok(node, play)
            for changed in [3, 0]:
                self.assertIn(f"changed={changed}", common.ok(node, f"{play} -e memory=96MiB -e owner=shop"))
            self.assertEqual(common.ok(node, "lxc list -f csv -c s,limits.memory,user.owner"), "RUNNING,96MiB,shop\n")
            self.assertIn("description: shop sells", common.ok(node, "lxc project show shop"))
