#!/usr/bin/env python3
"""answers.py PROGRAM: how fast a controller of a real Incus answers. `make bench-answers` runs it as root.

While a bad commit waits for its health check, it times a revert, a repair and a suspension, beside the same at rest.
Then it compares `status` of ten sites on their own servers with that of the slowest one.
"""

import json
import os
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from lab.servers import LAB, SHELL, Server, enter

ROUNDS = int(os.environ.get("ROUNDS", "5"))
SITES = [f"site{number}" for number in range(10)]
GIT = ["git", "-c", "user.name=ops", "-c", "user.email=ops@example.org"]
INSTANCE = "law990-web"
CHECK = {
    "exec": ["sh", "-c", 'read -r it </etc/state; [ "$it" = good ]'],
    "interval": "1s",
    "grace": "2m",
}


def seconds(work: Callable[[], object]) -> float:
    begun = time.monotonic()
    work()
    return time.monotonic() - begun


def cell(values: list[float]) -> str:
    return f"{statistics.median(values):.2f} s ({min(values):.2f}-{max(values):.2f})"


def wait_until(condition: Callable[[], bool]) -> None:
    end = time.monotonic() + 200
    while not condition():
        if time.monotonic() > end:
            raise TimeoutError("the controller has not answered")
        time.sleep(0.02)


class Shop:
    """One instance with a health check, and a profile that it does not use."""

    def __init__(self, program: str) -> None:
        self.program, self.top = program, LAB / "shop"
        settings = os.environ | {
            "HOST": "incus",
            "DRIVER": "dir",
            "PROGRAM": "incus-seedbed",
        }
        (LAB / "bin").mkdir()
        wrapper = LAB / "bin/incus-seedbed"
        wrapper.write_text(f'#!/bin/sh\nexec {program} --remote incus "$@"\n')
        wrapper.chmod(0o755)
        settings["PATH"] += f":{wrapper.parent}"
        subprocess.run(
            [*SHELL, "cluster", "node1"],
            cwd=LAB,
            env=settings,
            check=True,
            capture_output=True,
        )
        (self.top / "base").mkdir(parents=True)
        site = {
            "name": "shop",
            "layers": ["base"],
            "product": "incus",
            "remote": "incus",
        }
        (self.top / ".seedbed.yaml").write_text(json.dumps({"sites": [site]}))
        self.run(*GIT, "init")

    def run(self, *command: str) -> str:
        return subprocess.run(command, cwd=self.top, capture_output=True, text=True).stdout

    def source(self, *words: str) -> str:
        return self.run(self.program, "source", *words, "shop", "--site", "shop")

    def release(self, state: str) -> None:
        files = {"/etc/state": {"content": f"{state}\n"}}
        instance = {
            "name": INSTANCE,
            "image": "box",
            "state": "running",
            "files": files,
            "health": CHECK,
        }
        profile = {"name": "other", "config": {"user.note": "declared"}}
        (self.top / "base/shop.yaml").write_text(json.dumps({"instances": [instance], "profiles": [profile]}))
        self.run(*GIT, "add", "--all")
        self.run(*GIT, "commit", "--message", state)

    def seconds_until(self, state: str, *command: str) -> float:
        """From the start of a command until the instance has this file."""
        file = LAB / f"disks/node1/one/containers/{INSTANCE}/rootfs/etc/state"
        with subprocess.Popen(command, cwd=self.top, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            taken = seconds(lambda: wait_until(lambda: file.exists() and file.read_text() == f"{state}\n"))
            if state == "bad":
                process.terminate()
        return taken

    def sync(self, state: str) -> float:
        self.release(state)
        taken = self.seconds_until(state, self.program, "source", "sync", "shop", "--site", "shop")
        time.sleep(2)
        return taken

    def repair(self) -> float:
        self.run("incus", "profile", "set", "other", "user.note=by-hand")
        return seconds(
            lambda: wait_until(lambda: self.run("incus", "profile", "get", "other", "user.note") == "declared\n")
        )

    def suspend(self) -> float:
        taken = seconds(lambda: self.source("suspend", "--for", "1h"))
        self.source("resume")
        return taken


def compare_answers(program: str) -> None:
    shop = Shop(program)
    times: dict[str, list[float]] = {
        "a revert, until its first write": [],
        "a repair": [],
        "`source suspend`": [],
    }
    shop.release("good")
    watch = [
        program,
        "watch",
        "--site",
        "shop",
        "--git",
        f"file://{shop.top}",
        "--interval",
        "1h",
    ]
    with subprocess.Popen(watch, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as controller:
        wait_until(lambda: "Ready" in shop.source("show"))
        at_rest: dict[str, list[float]] = {name: [] for name in times}
        for _ in range(ROUNDS):
            acts = [lambda: shop.sync("good"), shop.repair, shop.suspend]
            for name, act in zip(times, acts, strict=True):
                first = shop.sync("bad")
                times[name].append(act())
                shop.sync("good")
                at_rest[name].append(first if act is acts[0] else act())
        controller.terminate()
    print("| | while a commit waits for its check | at rest | ratio |\n|---|---|---|---|")
    for name, waiting in times.items():
        ratio = statistics.median(waiting) / statistics.median(at_rest[name])
        print(
            f"| {name} | {cell(waiting)} | {cell(at_rest[name])} | {ratio:.2f} |",
            flush=True,
        )


def compare_status(program: str) -> None:
    top = LAB / "fleet"
    (top / "base").mkdir(parents=True)
    (top / "base/profiles.yaml").write_text(json.dumps({"profiles": [{"name": f"p{it}"} for it in range(20)]}))
    sites = [{"name": site, "layers": ["base"], "product": "incus", "remote": site} for site in SITES]
    (top / ".seedbed.yaml").write_text(json.dumps({"sites": sites}))
    remotes = {site: {"addr": f"unix://{LAB}/{site}/unix.socket"} for site in SITES}
    Path(os.environ["INCUS_CONF"], "config.yml").write_text(json.dumps({"remotes": remotes}))

    def run(*words: str) -> None:
        subprocess.run([program, *words], cwd=top, check=True, capture_output=True)

    with ExitStack() as stack:
        for site in SITES:
            stack.enter_context(Server(LAB / site, "incus"))
            run("apply", "--site", site)
        of_one = [[seconds(lambda site=site: run("status", "--site", site)) for site in SITES] for _ in range(ROUNDS)]
        of_all = [seconds(lambda: run("status")) for _ in range(ROUNDS)]
    print("\n| `status` of ten sites | time | ratio |\n|---|---|---|")
    slowest = [max(one_round) for one_round in of_one]
    rows = {
        "the slowest site": slowest,
        "one command": of_all,
        "ten commands": [sum(it) for it in of_one],
    }
    for name, values in rows.items():
        print(f"| {name} | {cell(values)} | {statistics.median(values) / statistics.median(slowest):.1f} |")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    enter()
    program = str(Path(sys.argv[1]).resolve())
    os.environ["INCUS_CONF"] = os.environ["LXD_CONF"]
    compare_answers(program)
    compare_status(program)


if __name__ == "__main__":
    main()
