"""Law 17. A trial has the same verdict on Seedbed's members, on LXD and on Incus, and a failed one loses nothing."""

import json
import os
from collections import Counter
from collections.abc import Callable
from copy import deepcopy
from dataclasses import dataclass

from .owner import APPLY, OwnedSite
from .relay import KillingRelay
from .server import await_true
from .session import report, require

TRIAL = [*APPLY, "--rollback=60s"]
# The database counts on the shared volume. The check of the web server fails once that has stood still for two probes.
COUNTER = "#!/bin/sh\ntrap 'sleep 1; exit 0' PWR USR2\nwhile :; do echo 0 >/srv/idle; sleep 0.2; done\n"
CHECK = (
    "read -r idle </srv/idle; echo $((idle + 1)) >/srv/idle; read -r image </etc/image;"
    '[ "0$idle" -lt 2 ] && [ "$image" = box ] && [ "$MODE" != bad ]'
)


@dataclass
class Scenario:
    name: str
    change: Callable[[dict], object]
    passes: bool
    min_healthy: str | None = None
    is_killed: bool = False


def web(site: dict) -> dict:
    return site["instances"][0]


def prune(name: str) -> Callable[[dict], object]:
    return lambda site: site.update(instances=[it for it in site["instances"] if not it["name"].endswith(name)])


SCENARIOS = [
    Scenario("a harmless key", lambda site: web(site)["config"].update({"user.note": "new"}), passes=True),
    Scenario("a check that fails", lambda site: web(site)["health"].update(exec=["sh", "-c", "exit 1"]), passes=False),
    Scenario(
        "a key that breaks it", lambda site: web(site)["config"].update({"environment.MODE": "bad"}), passes=False
    ),
    Scenario("an image that breaks it", lambda site: web(site).update(image="crate"), passes=False),
    Scenario("a harmless prune", prune("-spare"), passes=True),
    Scenario("a prune that harms a witness late", prune("-db"), passes=False),
    Scenario("the same with min_healthy", prune("-db"), passes=False, min_healthy="1s"),
    Scenario("a harmless prune of a killed client", prune("-spare"), passes=True, is_killed=True),
    Scenario("a harmful prune of a killed client", prune("-db"), passes=False, is_killed=True),
]


def is_judging(_: int, request: bytes) -> bool:
    """The write after which only the verdict is missing."""
    return request.startswith(b"POST /1.0/seedbed/apply") or b'is_written\\":true' in request


class Session:
    def __init__(self, seed: int, members: int) -> None:
        self.prefix = f"law{seed}-"
        self.lab = OwnedSite(members)
        self.server = self.lab.server
        self.counts: Counter[str] = Counter()

    def site(self, min_healthy: str | None) -> dict:
        place = {"members": {"node1": {}}} if len(self.lab.members) > 1 else {}
        disk = {"srv": {"type": "disk", "path": "/srv", "pool": "one", "source": "shared"}}
        common = place | {"image": "box", "state": "running", "delete": "allow", "devices": disk}
        health = {"exec": ["sh", "-c", CHECK], "interval": "1s", "timeout": "3s", "failures": 2, "grace": "5s"}
        health |= {"min_healthy": min_healthy} if min_healthy else {}
        checked = {"health": health, "rebuild": "allow", "restart": "allow", "config": {}}
        instances = [
            {"name": f"{self.prefix}web"} | common | checked,
            {"name": f"{self.prefix}db", "files": {"/sbin/init": {"content": COUNTER, "mode": "0755"}}} | common,
            {"name": f"{self.prefix}spare"} | common,
        ]
        return {"instances": instances, "storage_volumes": [{"name": "shared", "pool": "one"} | place]}

    def has_passed(self, scenario: Scenario) -> bool:
        if not scenario.is_killed:
            tried = self.server.seedbed(*TRIAL)
            require(tried.code == 0 or "rolled back" in tried.text, "a trial has no verdict", tried.text)
            return tried.code == 0
        require(
            KillingRelay(is_judging).run(self.server, os.environ["OFFLINE_PROGRAM"], TRIAL), "no kill", scenario.name
        )
        if self.server.product == "linux":
            await_true(lambda: not any(it["held"] for it in self.answer("kept", "list")))
            return max(self.answer("history"), key=lambda it: it["revision"])["by"] != "cluster"
        require(self.server.seedbed("status").code == 4, "an open trial is called converged", self.server.log[-1])
        self.server.write("other.yaml", {"profiles": [{"name": "other"}]})
        ended = self.lab.as_colleague("apply", "other.yaml")
        require(ended.code == 0, "the successor fails", ended.text)
        return "rolled back" not in ended.text

    def play_scenario(self, scenario: Scenario) -> None:
        self.server.log.append(f"# {scenario.name}")
        site = self.site(scenario.min_healthy)
        self.lab.converge(site)
        await_true(self.is_serving)
        witnesses, powers = self.lab.add_witnesses(), self.lab.powers()
        changed = deepcopy(site)
        scenario.change(changed)
        self.server.write("site.yaml", changed)
        require(
            self.has_passed(scenario) == scenario.passes, f"{scenario.name} has the wrong verdict", self.server.log[-1]
        )
        if not scenario.passes:
            await_true(lambda: self.lab.powers() == powers and self.is_serving())
            self.lab.require_witnesses(witnesses)
        self.counts["trials"] += 1

    def answer(self, *arguments: str) -> list[dict]:
        return json.loads(self.server.seedbed(*arguments, "--format", "json").out)

    def is_serving(self) -> bool:
        is_up = self.server.attempt(f"lxc exec {self.prefix}web -- sh -c '{CHECK}'").code == 0
        return is_up and (
            self.server.product != "linux" or self.server.seedbed("status", f"instance/{self.prefix}web").code == 0
        )

    def play(self, _: int) -> None:
        for scenario in SCENARIOS:
            self.play_scenario(scenario)


if __name__ == "__main__":
    report(Session)
