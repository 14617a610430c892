#!/usr/bin/env python3
"""Measures a watched directory of 1,000 objects: from the save to committed, what a touch writes, idle CPU.

Run by hand: `tests/bench/watch.py [PROGRAM]`, with a daemon on an imagined machine, so that only the path from the file
to the commit counts. PROGRAM is target/release/seedbed unless named.
"""

import os
import statistics
import sys
import tempfile
import time
from pathlib import Path

from one_member import Daemon

OBJECTS = 1000
ROUNDS = 5
IDLE_S = int(os.environ.get("IDLE", "60"))


def manifest(value):
    lines = [f"- {{name: p{number}, config: {{user.round: '{value}'}}}}" for number in range(OBJECTS)]
    return "profiles:\n" + "\n".join(lines) + "\n"


def save(path, text):
    """As an editor does: a new file takes the old one's place."""
    fresh = path.with_suffix(".new")
    fresh.write_text(text)
    fresh.rename(path)


def committed(daemon, value, limit_s=60):
    end = time.monotonic() + limit_s
    while time.monotonic() < end:
        if daemon.ask("GET", f"/1.0/profiles/p{OBJECTS - 1}")["config"].get("user.round") == value:
            return time.monotonic()
        time.sleep(0.005)
    raise RuntimeError(f"{value} was not committed in {limit_s} s")


def measure(program, top):
    site = top / "site"
    site.mkdir()
    save(site / "all.yaml", manifest("0"))
    with Daemon(top, str(program)) as daemon:
        before = daemon.cpu_s()
        time.sleep(IDLE_S)
        without = (daemon.cpu_s() - before) / IDLE_S * 100
        daemon.run("source", "add", "site", "--path", site, "--quiet")
        end = time.monotonic() + 60
        while not any(name.endswith(f"/p{OBJECTS - 1}") for name in daemon.ask("GET", "/1.0/profiles")):
            assert time.monotonic() < end, "the first set was not applied"
            time.sleep(0.05)
        times = []
        for number in range(1, ROUNDS + 1):
            time.sleep(2)
            start = time.monotonic()
            save(site / "all.yaml", manifest(str(number)))
            times.append(committed(daemon, str(number)) - start)
        time.sleep(2)
        index = daemon.ask("GET", "/1.0/seedbed/objects?key=config/server")["last_log_index"]
        for _ in range(3):
            save(site / "all.yaml", manifest(str(ROUNDS)))
            time.sleep(1.5)
        touched = daemon.ask("GET", "/1.0/seedbed/objects?key=config/server")["last_log_index"] - index
        before = daemon.cpu_s()
        time.sleep(IDLE_S)
        watching = (daemon.cpu_s() - before) / IDLE_S * 100
        print(f"save to committed, {OBJECTS} objects, s: min {min(times):.2f} median {statistics.median(times):.2f} max {max(times):.2f}")
        print(f"log entries of three touches: {touched}")
        print(f"idle CPU over {IDLE_S} s, %: {without:.2f} before, {watching:.2f} while watching")


def main():
    program = Path(sys.argv[1] if len(sys.argv) > 1 else "target/release/seedbed").resolve()
    with tempfile.TemporaryDirectory(prefix="seedbed-watch") as top:
        measure(program, Path(top))


if __name__ == "__main__":
    main()
