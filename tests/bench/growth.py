#!/usr/bin/env python3
"""growth.py [PART...]: how the cost of one member follows the size of a job. `make bench-growth` runs all parts.

The host is simulated, so only Seedbed's own work counts. PROGRAM names another program than the release build.
"""

import platform
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from one_member import Daemon

POOL = "storage_pools: [{name: data, driver: dir}]\n"
ROOT = "devices: {root: {type: disk, path: /, pool: data}}"


@contextmanager
def member() -> Iterator[tuple[Daemon, Path]]:
    with tempfile.TemporaryDirectory(prefix="seedbed-growth") as top, Daemon(Path(top)) as daemon:
        daemon.ask("POST", "/1.0/seedbed/apply?wait=1", {"yaml": POOL + f"profiles: [{{name: default, {ROOT}}}]"})
        yield daemon, Path(top)


def row(what: str, figure: str) -> None:
    print(f"| {what} | {figure} |", flush=True)


def until(condition: Callable[[], bool]) -> None:
    end = time.monotonic() + 300
    while not condition():
        if time.monotonic() > end:
            raise RuntimeError("no result within 300 s")
        time.sleep(0.1)


def profiles() -> None:
    with member() as (daemon, top):
        file, revisions = top / "site.yaml", []
        for cpus in (1, 2):
            config = f"limits.cpu: {cpus}, user.n: n"
            lines = (f"- {{name: p{n}, config: {{{config}{n}}}, {ROOT}}}\n" for n in range(10_000))
            file.write_text("profiles:\n" + "".join(lines))
            changed = daemon.run("apply", file)
            revisions.append(max(entry["revision"] for entry in daemon.ask("GET", "/1.0/seedbed/history")))
            time.sleep(3)
        undone = daemon.run("apply", "--revision", revisions[0])
        assert daemon.ask("GET", "/1.0/profiles/p9999")["config"]["limits.cpu"] == "1"
    row("changing 10,000 profiles", f"{changed.cpu_s:.1f} s of CPU, {changed.peak_mib:.0f} MiB")
    row("rolling that back", f"{undone.cpu_s:.1f} s of CPU, {undone.peak_mib:.0f} MiB")


def instances() -> None:
    def applied(count: int) -> float:
        with member() as (daemon, top):
            # The simulated host reads the whole image for each instance, so it has no files.
            (top / "image/rootfs").mkdir(parents=True)
            (top / "image/metadata.yaml").write_text(f"architecture: {platform.machine()}\ncreation_date: 1\n")
            subprocess.run(
                ["tar", "-C", top / "image", "-cf", top / "image.tar", "metadata.yaml", "rootfs"], check=True
            )
            daemon.run("image", "import", top / "image.tar", "--alias", "empty")
            lines = (f"- {{name: c{n}, image: empty, state: stopped}}\n" for n in range(count))
            (top / "site.yaml").write_text("instances:\n" + "".join(lines))
            return daemon.run("apply", top / "site.yaml", "--timeout", "300s").cpu_s

    few, many = sorted(applied(100) for _ in range(3))[1], applied(1000)
    row("applying 100 and 1,000 instances", f"{few:.2f} and {many:.2f} s of CPU: {many / few:.0f} times")


def watched() -> None:
    def one_change(count: int) -> float:
        with member() as (daemon, top):

            def save(number: int, value: str) -> None:
                file = top / f"site/{number // 100}/{number}.yaml"
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_text(f"profiles:\n- {{name: p{number}, config: {{user.n: {value}}}}}\n")

            for number in range(count):
                save(number, "first")
            daemon.run("source", "add", "site", "--path", top / "site")
            until(lambda: len(daemon.ask("GET", "/1.0/profiles")) > count)
            time.sleep(6)
            before = daemon.cpu_s()
            save(0, "second")
            until(lambda: daemon.ask("GET", "/1.0/profiles/p0")["config"]["user.n"] == "second")
            # The check for drift that follows an apply is part of its cost.
            time.sleep(6)
            return daemon.cpu_s() - before

    few, many = one_change(1000), one_change(10_000)
    row("one changed file among 1,000 and 10,000", f"{few:.2f} and {many:.2f} s of CPU: {many / few:.0f} times")


def status() -> None:
    with member() as (daemon, _):
        bridge = "type: bridge, config: {ipv4.address: none, ipv6.address: none}"
        for first in range(0, 100_000, 1000):
            networks = "".join(f"- {{name: n{n}, {bridge}}}\n" for n in range(first, first + 10))
            others = "".join(f"- {{name: p{n}, config: {{user.n: n{n}}}}}\n" for n in range(first + 10, first + 1000))
            daemon.ask("POST", "/1.0/seedbed/apply?wait=1", {"yaml": f"networks:\n{networks}profiles:\n{others}"})
        time.sleep(3)
        for options in ([], ["--problems"]):
            median = sorted(daemon.run("status", *options).wall_s for _ in range(3))[1]
            row(f"`{' '.join(['status', *options])}` of 100,000 objects", f"{median:.2f} s")


def history() -> None:
    # The last two are beyond the 32,768 entries of the audit log.
    counts = (2000, 36_000, 48_000)
    with member() as (daemon, _):
        for number in range(1, counts[-1] + 1):
            lines = (f"- {{name: p{n}, config: {{user.n: n{number}, user.data: {'x' * 1000}}}}}\n" for n in range(10))
            daemon.ask("POST", "/1.0/seedbed/apply", {"yaml": "profiles:\n" + "".join(lines)})
            if number in counts:
                files = [file for file in daemon.state.rglob("*") if file.is_file() and file.name != "reserve"]
                size = sum(file.stat().st_size for file in files)
                row(f"state directory after {number:,} applies of 10 kB", f"{size >> 20} MiB")


PARTS = {part.__name__: part for part in (profiles, instances, watched, status, history)}

if __name__ == "__main__":
    print("| one member | |\n|---|---|")
    for name in sys.argv[1:] or PARTS:
        PARTS[name]()
