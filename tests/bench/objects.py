#!/usr/bin/env python3
"""Measures what one member does with many objects: a write, a read of one object with its users, the status, web pages, an idle minute.

`make bench-objects` runs it, and so does `tests/bench/objects.py [PROGRAM]`. Nothing needs root: the machine is imagined, so
that only the store and the loops count. COUNTS (10000,100000), IDLE (60) and LABEL are the knobs; one line of JSON for each
count, and a table at the end. PROGRAM is target/release/seedbed unless named.
"""

import json
import os
import statistics
import sys
import tempfile
import time
from pathlib import Path

from one_member import Daemon

COUNTS = [int(count) for count in os.environ.get("COUNTS", "10000,100000").split(",")]
IDLE_S = int(os.environ.get("IDLE", "60"))
BATCH = 1000
# Of all objects, so many are networks, which the member makes and looks after; the others are records.
NETWORK_EVERY = 100
# So many profiles have their root disk on the pool that is asked for.
USERS = 10
PAGES = {"overview_ms": "/ui", "object_page_ms": "/ui/objects/storage-pool/data", "drift_page_ms": "/ui/drift", "history_page_ms": "/ui/history"}


def manifest(first, last):
    networks = [number for number in range(first, last) if number % NETWORK_EVERY == 0]
    profiles = [number for number in range(first, last) if number % NETWORK_EVERY]
    lines = ["storage_pools:", "- {name: data, driver: dir}", "networks:"]
    lines += [f"- {{name: n{number}, type: bridge, config: {{ipv4.address: none, ipv6.address: none}}}}" for number in networks]
    lines.append("profiles:")
    root = "devices: {root: {type: disk, path: /, pool: data}}"
    for number in profiles:
        rest = f", {root}" if number <= USERS else ""
        lines.append(f"- {{name: p{number}, description: number {number}, config: {{user.n: '{number}'}}{rest}}}")
    return "\n".join(lines) + "\n"


def apply(daemon, text):
    """A busy disk may leave the outcome open: the same manifest again changes nothing that is there."""
    for last in (False, False, True):
        try:
            return daemon.ask("POST", "/1.0/seedbed/apply?wait=1", {"yaml": text})
        except ConnectionError as error:
            if last or "the outcome is unknown" not in str(error):
                raise


def times_ms(rounds, action):
    """The median, in milliseconds, of what `action` takes."""
    times = []
    for number in range(rounds):
        start = time.monotonic()
        action(number)
        times.append((time.monotonic() - start) * 1e3)
    return statistics.median(times)


def news(daemon, number):
    """One change, and what a watcher of the status is told of it."""
    before = daemon.ask("GET", "/1.0/seedbed/objects?key=config/server")["revision"]
    daemon.ask("PATCH", "/1.0/profiles/p1", {"description": f"changed {number}"})
    start = time.monotonic()
    daemon.ask("GET", f"/1.0/seedbed/objects?after={before}&timeout_ms=1000")
    return (time.monotonic() - start) * 1e3


def measure(program, count, top):
    with Daemon(top, str(program)) as member:
        daemon = member.conn(600)
        start = time.monotonic()
        for first in range(0, count, BATCH):
            apply(daemon, manifest(first, min(first + BATCH, count)))
        figures = {"objects": count, "filled_s": time.monotonic() - start}
        create = lambda number: daemon.ask("POST", "/1.0/profiles", {"name": f"new{number}"})
        figures["write_ms"] = times_ms(200, create)
        figures["used_by_ms"] = times_ms(50, lambda _: daemon.ask("GET", "/1.0/storage-pools/data"))
        assert len(daemon.ask("GET", "/1.0/storage-pools/data")["used_by"]) == USERS
        figures["status_ms"] = statistics.median(member.run("status", "--format", "csv").wall_s for _ in range(3)) * 1e3
        for name, path in PAGES.items():
            figures[name] = times_ms(3, lambda _: daemon.ask("GET", path))
        figures["news_ms"] = statistics.median(news(daemon, number) for number in range(5))
        time.sleep(5)
        before = member.cpu_s()
        time.sleep(IDLE_S)
        figures["idle_cpu_percent"] = (member.cpu_s() - before) / IDLE_S * 100
        return figures


ROWS = {
    "write_ms": "a profile is created, p50, ms",
    "used_by_ms": "one storage pool with its 10 users, p50, ms",
    "status_ms": "`seedbed status` of everything, ms",
    "overview_ms": "the web page: overview, ms",
    "object_page_ms": "the web page: one object, ms",
    "drift_page_ms": "the web page: drift of everything, ms",
    "history_page_ms": "the web page: history, ms",
    "news_ms": "what `status --watch` is told of one change, p50, ms",
    "idle_cpu_percent": f"processor in {IDLE_S} s without a request, %",
}


def main():
    program = Path(sys.argv[1] if len(sys.argv) > 1 else "target/release/seedbed").resolve()
    found = []
    for count in COUNTS:
        with tempfile.TemporaryDirectory(prefix="seedbed-objects") as top:
            found.append(measure(program, count, Path(top)))
        print(json.dumps({"label": os.environ.get("LABEL", program.name), **found[-1]}), flush=True)
    print("\n| one member | " + " | ".join(f"{figures['objects']:,} objects" for figures in found) + " |")
    print("|---|" + "---|" * len(found))
    for name, text in ROWS.items():
        print(f"| {text} | " + " | ".join(f"{figures[name]:,.1f}" for figures in found) + " |")


if __name__ == "__main__":
    main()
