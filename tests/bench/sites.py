#!/usr/bin/env python3
"""sites.py PROGRAM: measures `watch` on a real Incus. `make bench-sites` runs it as root.

It compares the memory of one process for ten sites with that of ten processes. Then it changes one object among 1,000,
and compares the time from the push hook to converged with that of `apply --site`.
"""

import json
import os
import statistics
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from lab.servers import LAB, Server, enter

SITES = [f"site{number}" for number in range(10)]
ROUNDS = int(os.environ.get("ROUNDS", "5"))
SECRET = "0123456789abcdef0123456789abcdef"
LISTENER = "127.0.0.1:9100"
MEMORY = {"Rss": "resident", "Pss_Anon": "private", "Pss": "proportional, with the program counted once"}
GIT = ["git", "-c", "user.name=ops", "-c", "user.email=ops@example.org"]


class Repository:
    """Sites with one profile in each file, all for one Incus."""

    def __init__(self, server: Server, sites: list[str], profiles: int) -> None:
        self.server, self.top = server, server.dir / "repository"
        self.program = str(Path(sys.argv[1]).resolve())
        for site in sites:
            (self.top / site).mkdir(parents=True)
            for number in range(profiles):
                self.save(site, number, cpus=1)
        declared = [{"name": site, "layers": [site], "product": "incus", "remote": "incus"} for site in sites]
        (self.top / ".seedbed.yaml").write_text(json.dumps({"sites": declared}))
        self.run(*GIT, "init")
        self.commit()
        for site in sites:
            self.run(self.program, "apply", "--site", site)

    def run(self, *command: str) -> None:
        subprocess.run(command, cwd=self.top, env=self.server.env, check=True, capture_output=True)

    def save(self, site: str, number: int, cpus: int) -> None:
        profile = {"name": f"{site}-{number}", "config": {"limits.cpu": str(cpus)}}
        (self.top / site / f"{number}.yaml").write_text(json.dumps({"profiles": [profile]}))

    def commit(self) -> None:
        self.run(*GIT, "add", "--all")
        self.run(*GIT, "commit", "--message", "change")

    @contextmanager
    def watch(self, *options: str) -> Iterator[subprocess.Popen[str]]:
        command = [self.program, "watch", "--git", f"file://{self.top}", *options]
        with subprocess.Popen(
            command, env=self.server.env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        ) as process:
            try:
                yield process
            finally:
                process.terminate()


def wait_for(process: subprocess.Popen[str], text: str) -> None:
    if not any(text in line for line in process.stdout or []):
        raise RuntimeError(f"watch has ended before `{text}`")


def mebibytes(processes: list[subprocess.Popen[str]], field: str) -> float:
    rollups = [Path(f"/proc/{process.pid}/smaps_rollup").read_text() for process in processes]
    return sum(int(text.partition(f"\n{field}:")[2].split()[0]) for text in rollups) / 1024


def memory(repository: Repository, choices: list[list[str]]) -> list[float]:
    """The kinds of memory of one process for each choice of sites, after ten rounds."""
    with ExitStack() as stack:
        processes = [stack.enter_context(repository.watch(*choice, "--interval", "2s")) for choice in choices]
        for process in processes:
            for _ in range(len(SITES) // len(choices)):
                wait_for(process, "nothing to change")
        time.sleep(20)
        return [mebibytes(processes, field) for field in MEMORY]


def compare_memory() -> None:
    with Server(LAB / "node1", "incus") as server:
        repository = Repository(server, SITES, profiles=20)
        one = memory(repository, [["--all-sites"]])
        ten = memory(repository, [["--site", site] for site in SITES])
    print("| memory for ten sites of 20 profiles | ten processes | one process | ratio |\n|---|---|---|---|")
    for name, of_ten, of_one in zip(MEMORY.values(), ten, one, strict=True):
        print(f"| {name} | {of_ten:.0f} MiB | {of_one:.0f} MiB | {of_one / of_ten:.2f} |", flush=True)


def seconds_of_changes(repository: Repository, first_cpus: int, converge: Callable[[], None]) -> list[float]:
    seconds = []
    for cpus in range(first_cpus, first_cpus + ROUNDS):
        repository.save(SITES[0], 0, cpus)
        repository.commit()
        begun = time.monotonic()
        converge()
        seconds.append(time.monotonic() - begun)
        if repository.server.conn().ask("GET", f"/1.0/profiles/{SITES[0]}-0")["config"]["limits.cpu"] != str(cpus):
            raise RuntimeError("the change was not applied")
        # A controller reads its own change back.
        time.sleep(3)
    return seconds


def compare_latency() -> None:
    with Server(LAB / "node1", "incus") as server:
        repository = Repository(server, SITES[:1], profiles=1000)
        by_apply = seconds_of_changes(
            repository, 2, lambda: repository.run(repository.program, "apply", "--site", SITES[0])
        )
        secret = server.dir / "secret"
        secret.write_text(SECRET)
        hook = urllib.request.Request(f"http://{LISTENER}/hook", data=b"{}", headers={"X-Gitlab-Token": SECRET})
        options = ["--site", SITES[0], "--interval", "1h", "--listen", LISTENER, "--hook-secret-file", str(secret)]
        with repository.watch(*options) as process:

            def push() -> None:
                urllib.request.build_opener(urllib.request.ProxyHandler({})).open(hook).close()
                wait_for(process, "converged in")

            wait_for(process, "nothing to change")
            time.sleep(3)
            by_hook = seconds_of_changes(repository, 100, push)
    cells = [f"{statistics.median(it):.2f} s ({min(it):.2f}-{max(it):.2f})" for it in (by_apply, by_hook)]
    ratio = statistics.median(by_hook) / statistics.median(by_apply)
    print("\n| one changed file of 1,000 | `apply --site` | from the push hook | ratio |\n|---|---|---|---|")
    print(f"| until converged | {cells[0]} | {cells[1]} | {ratio:.2f} |", flush=True)


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    enter()
    if os.environ.get("ONLY") != "latency":
        compare_memory()
    compare_latency()


if __name__ == "__main__":
    main()
