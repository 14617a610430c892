"""Law 16. After any apply, a client with an empty home can roll back, and every witness is there again."""

import json
import os
import random
import time
from collections import Counter
from copy import deepcopy

from .owner import APPLY, STALE, OwnedSite
from .relay import KillingRelay
from .session import OWNER, report, require

IMAGES = ["box", "crate"]
USER_DATA = "cloud-init.user-data"
# The writes of the longest commits. A cluster of Seedbed gets a plan and an apply.
WRITES_MAX = {"linux": 2, "lxd": 12, "incus": 12}


class Session:
    def __init__(self, seed: int, members: int) -> None:
        self.rng = random.Random(seed)
        self.prefix = f"law{seed}-"
        self.lab = OwnedSite(members)
        self.server = self.lab.server
        self.counts: Counter[str] = Counter()
        self.site = {
            "instances": [],
            "storage_volumes": [],
            "profiles": [{"name": "app", "config": {USER_DATA: "#!/bin/true"}}],
        }
        for _ in range(2):
            self.add(self.site)
        self.site["instances"].append(self.instance() | {"count": 2})

    def name(self) -> str:
        return f"{self.prefix}n{next(self.lab.numbers)}"

    def place(self) -> dict:
        return {"members": {self.rng.choice(self.lab.members): {}}} if len(self.lab.members) > 1 else {}

    def instance(self) -> dict:
        state = self.rng.choice(["running", "stopped", "stopped"])
        watched = {"rebuild_on": [USER_DATA]} if self.rng.random() < 0.3 else {}
        common = {"image": "box", "delete": "allow", "rebuild": "allow", "profiles": ["default", "app"]}
        return {"name": self.name(), "state": state} | common | watched

    def add(self, site: dict) -> None:
        place = self.place()
        instance = self.instance() | place
        volume = {"name": self.name(), "pool": "one", "delete": "allow"} | place
        if self.rng.random() < 0.6:
            instance["devices"] = {"data": {"type": "disk", "path": "/srv", "pool": "one", "source": volume["name"]}}
        site["instances"].append(instance | {"renamed_from": ""})
        site["storage_volumes"].append(volume | {"renamed_from": ""})

    def change(self, site: dict) -> str:
        instance = self.rng.choice(site["instances"])
        kinds = ["prune", "prune volume", "rebuild", "rebuild", "user data", "rename", "rename volume", "count", "add"]
        match kind := self.rng.choice(kinds):
            case "prune" if len(site["instances"]) > 1 and "renamed_from" not in instance:
                site["instances"].remove(instance)
                attached = instance.get("devices", {}).get("data", {}).get("source")
                site["storage_volumes"] = [it for it in site["storage_volumes"] if it["name"] != attached]
            case "prune volume" if volumes := [it for it in site["storage_volumes"] if "renamed_from" not in it]:
                site["storage_volumes"].remove(volume := self.rng.choice(volumes))
                for user in site["instances"]:
                    if user.get("devices", {}).get("data", {}).get("source") == volume["name"]:
                        del user["devices"]
            case "rebuild":
                instance["image"] = next(it for it in IMAGES if it != instance["image"])
            case "user data":
                site["profiles"][0]["config"][USER_DATA] = f"#!/bin/true {self.name()}"
            case "rename" if "count" not in instance and "renamed_from" not in instance:
                instance |= {"renamed_from": instance["name"], "name": self.name()}
            case "rename volume" if volumes := [it for it in site["storage_volumes"] if is_free(it, site)]:
                volume = self.rng.choice(volumes)
                volume |= {"renamed_from": volume["name"], "name": self.name()}
            case "count" if counted := [it for it in site["instances"] if "count" in it]:
                counted[0]["count"] = 3 - counted[0]["count"]
            case _:
                self.add(site)
                return "add"
        return kind

    def revision(self) -> int:
        return max(it["revision"] for it in json.loads(self.server.seedbed("history", "--format", "json").out))

    def is_refused(self, site: dict) -> bool:
        self.server.write("site.yaml", site)
        return self.server.seedbed("plan", "site.yaml", *OWNER).code not in (0, 2)

    def play_commit(self) -> None:
        witnesses, powers, revision = self.lab.add_witnesses(), self.lab.powers(), self.revision()
        site = deepcopy(self.site)
        kinds = [self.change(site) for _ in range(self.rng.choice([1, 2, 2]))]
        last_write = self.rng.randint(1, WRITES_MAX[self.server.product]) if self.rng.random() < 0.5 else None
        is_repeated = self.rng.random() < 0.5
        self.server.log.append(f"# commit: {kinds}")
        if self.is_refused(site):
            self.counts["refused"] += 1
            return
        if last_write:
            relay = KillingRelay(lambda number, _: number == last_write)
            self.counts["kills"] += relay.run(self.server, os.environ["OFFLINE_PROGRAM"], APPLY)
        else:
            self.lab.converge(site)
        undone = self.lab.as_colleague("rollback", str(revision))
        # A cluster goes on with the apply of a killed client, which can outdate a plan, or be amid a rename.
        for _ in range(10 if self.server.product == "linux" else 0):
            if undone.code == STALE or "plan again" in undone.text or "apply again after that" in undone.text:
                time.sleep(1)
                undone = self.lab.as_colleague("rollback", str(revision))
        require(self.lab.has_converged(undone), "a client with an empty home cannot roll back", undone.text)
        self.lab.require_witnesses(witnesses)
        found = self.lab.powers()
        require(powers.items() <= found.items(), "an instance has another power than before", f"{powers} {found}")
        self.counts.update([*kinds, "rollbacks"])
        if is_repeated:
            self.lab.converge(site)
            self.site = without_origins(site)
        self.lab.converge(self.site)

    def play(self, commits: int) -> None:
        self.lab.converge(without_origins(self.site))
        for _ in range(commits):
            self.play_commit()
        self.counts["histories"] += 1


def is_free(volume: dict, site: dict) -> bool:
    """Incus renames no volume that is an instance's own device."""
    sources = [it.get("devices", {}).get("data", {}).get("source") for it in site["instances"]]
    return volume["name"] not in sources and "renamed_from" not in volume


def without_origins(site: dict) -> dict:
    for declared in site["instances"] + site["storage_volumes"]:
        declared.pop("renamed_from", None)
    return site


if __name__ == "__main__":
    report(Session)
