"""Both tutorials, typed as they are printed, on fresh guests with the package.

The three guests of the first cluster also get partitions for their pools, and the tuning that emulation needs.
"""

import re
import unittest

import test_main_job
from lab import ADDRESSES, REPOSITORY, Guest, Lan


def follow(case, page, guests):
    """Saves each manifest of a page on all guests, types each command, and looks for the lines that the page shows."""
    text = (REPOSITORY / "docs" / page).read_text()
    for number, address in enumerate(ADDRESSES.values(), 1):
        text = text.replace(f"10.93.0.{number}:", f"{address}:")
    typed = 0
    for language, block in re.findall(r"(?s)```(yaml|console)\n(.*?)```", text):
        if language == "yaml":
            for guest in guests:
                guest.run(f"cat >{block.split()[1]}", block)
            continue
        for member, command, shown in re.findall(r"(?m)^(node\d)?# (.*)\n((?:(?!(?:node\d)?# ).*\n)*)", block):
            guest = next((it for it in guests if it.name == member), guests[0])
            done = guest.attempt(f"exec 2>&1; unset LXD_DIR; {command}")
            print(f"{guest.name}# {command}\n{done.stdout}", end="", flush=True)
            code = re.search(r"# exit (\d)", command)
            case.assertEqual(done.returncode, int(code[1]) if code else 0, command)
            for line in shown.splitlines():
                parts = (r"\s+".join(map(re.escape, part.split())) for part in line.split("…"))
                case.assertRegex(done.stdout, ".*".join(parts), command)
            typed += 1
    case.assertEqual(typed, len(re.findall(r"(?m)^(?:node\d)?# (?!\S+\.yaml$)[a-z]", text)))


class FirstCluster(test_main_job.ThreeMachines):
    def test_the_tutorial_works_as_typed(self):
        follow(self, "first-cluster.md", self.guests)


class FirstHour(unittest.TestCase):
    def test_the_tutorial_works_as_typed(self):
        lan = Lan()
        self.addCleanup(lan.remove)
        guest = Guest(lan, "node1")
        guest.power_on()
        guest.wait()
        guest.install()
        guest.run("systemctl disable --now seedbed; systemctl start lxd; unset LXD_DIR; lxd init --auto")
        follow(self, "first-hour.md", [guest])
