"""Laws 20 to 22. A success means that the commit works, skipping commits changes no result, and `plan --base` is the server's plan.

Two sites get the same files on one server. `all` sees each commit and reports to a real Gitea, and `some` is suspended at times.
"""

import json
import os
import random
import subprocess
import time
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from lab.servers import LAB

from .gitea import ACCESS, STATUSES, Gitea
from .server import LabServer, await_true
from .services import Services
from .session import report, require

NETS = {"all": "10.71", "some": "10.72"}
COMMITS_IN_SERIES = 3
# How long a commit that does not work is watched for a success.
WATCH_S = 5
# How long a guest may take for its address and its web server, which no health check covers.
BOOT_S = 20


def name_of(key: dict) -> str:
    return f"{key['kind']}/{key['name']}"


@dataclass
class PlanEffects:
    restarted: set[str]
    restart_needed: set[str]
    deleted: set[str]
    consequences: set[str]

    @classmethod
    def of(cls, plan: dict) -> "PlanEffects":
        changes = plan["changes"]
        return cls(
            restarted={name_of(change["key"]) for change in changes if change.get("restarts")},
            restart_needed={name_of(key) for change in changes for key in change.get("restart_needed", [])},
            deleted={name_of(change["key"]) for change in changes if change["action"] == "delete"},
            consequences={f"{name_of(it['key'])} {it['kind']}" for it in plan.get("consequences", [])},
        )


class Session:
    def __init__(self, seed: int, members: int) -> None:
        os.chdir(LAB)
        self.rng = random.Random(seed)
        self.prefixes = {site: f"law{seed}-{site}-" for site in NETS}
        self.server = LabServer(members)
        self.gitea = Gitea(self.server)
        self.counts: Counter[str] = Counter()
        self.now = Services()
        self.head = ""

    def declare_sites(self) -> None:
        product = {
            "linux": {"product": "seedbed"},
            "lxd": {"product": "lxd", "version": "5.0"},
        }
        common = {"layers": ["base"], "prune": True} | product.get(self.server.product, {"product": "incus"})
        sites = [
            {
                "name": site,
                "variables": {
                    "PREFIX": self.prefixes[site],
                    "NET": net,
                    "BRIDGE": f"br-{site}",
                },
            }
            | common
            for site, net in NETS.items()
        ]
        Path("site/base").mkdir()
        self.server.write("site/.seedbed.yaml", {"sites": sites})

    def follow(self, site: str, *more: str) -> None:
        options = [
            "--site",
            site,
            *ACCESS,
            "--interval",
            "1s",
            "--secrets-dir",
            f"{LAB}/secrets",
            *more,
        ]
        if self.server.product == "linux" and self.rng.random() < 0.7:
            added = self.server.seedbed("source", "add", *options)
            require(added.code == 0, "the source is not added", added.text)
            return
        with open(f"watch-{site}.log", "w") as log:
            subprocess.Popen([os.environ["PROGRAM"], "watch", *options], stdout=log, stderr=log)

    def status(self, site: str) -> dict:
        shown = self.server.seedbed("source", "show", site, "--format", "json")
        self.server.log.pop()
        return json.loads(shown.out)["status"] if shown.out else {}

    def is_in_force(self, site: str) -> bool:
        status = self.status(site)
        return status.get("commit") == self.head and status["state"] == "Ready"

    def has_success(self) -> bool:
        return self.gitea.state(self.head, "seedbed/all") == "success"

    def reviewed(self, services: Services) -> PlanEffects | None:
        """Law 22. Returns `None` for an edit that its pull request refuses."""
        self.server.write("site/base/shop.yaml", services.manifest())
        arguments = ["plan", "site", "--site", "all", "--format", "json"]
        offline = self.server.offline(*arguments, "--base", "HEAD")
        if offline.code not in (0, 2):
            self.counts["refused pull requests"] += 1
            return None
        online = self.server.seedbed(*arguments)
        require(
            online.code in (0, 2),
            "the server refuses what plan --base accepts",
            online.text,
        )
        expected, found = (
            PlanEffects.of(json.loads(offline.out)),
            PlanEffects.of(json.loads(online.out)),
        )
        require(
            expected == found,
            "the server's plan has other restarts or losses",
            f"{expected} != {found}",
        )
        return found

    def faults(self) -> list[str]:
        """What a client misses of the declared services."""
        faults = []
        for name, service in self.now.by_name.items():
            get = f"nsenter --net=/run/netns/node1 curl -fs -m 2 http://{NETS['all']}.{self.now.subnet}.{service.host}"
            init = self.server.get(f"/1.0/instances/{self.prefixes['all']}{name}/state")["pid"]
            environment = f"cat /proc/{init}/environ"
            text = self.server.attempt(f"{get}/state; {get}/key; {environment}").out
            wanted = [
                f"good\nhush-{service.file_secret}",
                f"TOKEN=hush-{service.variable_secret}",
            ]
            faults += [
                f"{name} lacks {part!r}" for part in [*wanted, f"RELEASE=r{self.now.release}\0"] if part not in text
            ]
        return faults

    def check_success(self) -> None:
        """Law 20."""
        end = time.monotonic() + BOOT_S
        while (faults := self.faults()) and time.monotonic() < end:
            time.sleep(0.5)
        require(
            not faults,
            "the forge shows a success for a commit that does not work",
            "; ".join(faults),
        )
        self.counts["successes"] += 1

    def commit(self, services: Services, needs_restart: set[str]) -> None:
        self.now, self.head = services, self.gitea.push()
        self.counts["commits"] += 1
        if services.is_sick() or needs_restart:
            await_true(lambda: self.gitea.state(self.head, "seedbed/all") is not None)
            await_true(lambda: services.is_sick() or self.is_in_force("all"))
            time.sleep(WATCH_S)
            if self.has_success():
                self.check_success()
            self.counts["commits that do not work"] += 1
        if services.is_sick():
            self.server.write("site/base/shop.yaml", services.next().manifest())
            self.commit(services.next(), set())
            return
        for key in needs_restart:
            self.server.shell(f"lxc restart {key.removeprefix('instance/')}")
        await_true(self.has_success)
        self.check_success()

    def play_commit(self) -> None:
        effects = None
        while effects is None:
            services = self.now.edited(self.rng)
            effects = self.reviewed(services)
        self.commit(services, effects.restart_needed)

    def stored(self, site: str) -> dict:
        """Its instances, in words that are the same for both sites."""
        found = {}
        for instance in self.server.get("/1.0/instances?recursion=1"):
            if (name := instance["name"]).startswith(self.prefixes[site]):
                config = {key: value for key, value in instance["expanded_config"].items() if "environment" in key}
                files = self.server.attempt(
                    f"for it in etc/key etc/state witness; do lxc file pull {name}/$it -; done"
                ).out
                address = instance["devices"]["eth0"]["ipv4.address"].removeprefix(NETS[site])
                found[name.removeprefix(self.prefixes[site])] = [
                    instance["status"],
                    config,
                    address,
                    files,
                ]
        return found

    def catch_up(self) -> bool:
        """Law 21. Returns whether the second site has not stalled."""
        self.server.shell("seedbed source resume some")
        self.server.seedbed("source", "sync", "some")
        await_true(lambda: self.is_in_force("some") or self.status("some")["state"] == "Stalled")
        if not self.is_in_force("some"):
            self.server.seedbed("source", "show", "some")
            self.counts["stalls"] += 1
            return False
        end = time.monotonic() + BOOT_S
        while (found := self.stored("some")) != (expected := self.stored("all")) and time.monotonic() < end:
            time.sleep(0.5)
        require(
            found == expected,
            "skipped commits have changed the result",
            f"{found} != {expected}",
        )
        self.counts["series"] += 1
        return True

    def play_series(self) -> bool:
        for name in self.now.by_name:
            for prefix in self.prefixes.values():
                self.server.shell(f"echo {name} >witness && lxc file push witness {prefix}{name}/witness")
        self.server.shell("seedbed source suspend some --for 1h")
        for _ in range(COMMITS_IN_SERIES):
            self.play_commit()
        return self.catch_up()

    def play(self, commits: int) -> None:
        self.declare_sites()
        for _ in range(3):
            self.now.add(self.rng)
        self.server.write("site/base/shop.yaml", self.now.manifest())
        self.head = self.gitea.push()
        self.follow("all", *STATUSES)
        self.follow("some")
        try:
            await_true(lambda: self.has_success() and self.is_in_force("some"))
            await_true(lambda: self.server.seedbed("status").code == 0)
            self.check_success()
            for _ in range(commits // COMMITS_IN_SERIES):
                if not self.play_series():
                    break
        finally:
            self.server.attempt("seedbed status; ps -eo pid,etimes,args | grep -v lxc; tail -n 30 watch-*.log")


if __name__ == "__main__":
    report(Session)
