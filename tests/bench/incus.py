#!/usr/bin/env python3
"""incus.py PROGRAM: applies 1,000 profiles to a real Incus with Seedbed and with the bare API calls, and then again.

`make bench-incus` runs it as root. Each round has a new Incus for each of the two. Prints the medians and their ratios.
"""

import json
import os
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from lab.servers import LAB, Server, enter
from remote import profiles

WANTED = profiles(1000)
ROUNDS = int(os.environ.get("ROUNDS", "5"))
LISTING = "/1.0/profiles?recursion=1"


def seconds(work: Callable[[], object]) -> float:
    begun = time.perf_counter()
    work()
    return time.perf_counter() - begun


def bare(server: Server) -> tuple[float, float]:
    api = server.conn()
    first = seconds(lambda: [api.ask("POST", "/1.0/profiles", profile) for profile in WANTED])
    return first, statistics.median(seconds(lambda: api.ask("GET", LISTING)) for _ in range(5))


def seedbed(server: Server) -> tuple[float, float]:
    site = server.dir / "site.yaml"
    site.write_text(json.dumps({"profiles": WANTED}))
    command = [os.environ["PROGRAM"], "apply", str(site), "--remote", server.sock]

    def apply() -> None:
        subprocess.run(command, check=True, capture_output=True)

    first = seconds(apply)
    stored = {profile["name"]: profile["config"] for profile in server.conn().ask("GET", LISTING)}
    if any(stored.get(profile["name"]) != profile["config"] for profile in WANTED):
        raise RuntimeError("a profile was not applied")
    return first, statistics.median(seconds(apply) for _ in range(5))


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    enter(os.environ["PROGRAM"] if "SEEDBED_LAB" in os.environ else sys.argv[1])
    runs: dict[Callable, list[tuple[float, float]]] = {bare: [], seedbed: []}
    for _ in range(ROUNDS):
        for tool, results in runs.items():
            with Server(LAB / "node1", "incus") as server:
                results.append(tool(server))
    print("| 1,000 profiles | the bare API | Seedbed | ratio |\n|---|---|---|---|")
    for position, stage in enumerate(["the first apply, against 1,000 POSTs", "again, against one listing"]):
        floor, ours = (statistics.median(result[position] for result in results) for results in runs.values())
        print(f"| {stage} | {floor:.3f} s | {ours:.3f} s | {ours / floor:.2f} |")


if __name__ == "__main__":
    main()
