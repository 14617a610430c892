#!/usr/bin/env python3
"""remote.py PROGRAM: applies 200 profiles to a real LXD with Seedbed, the bare API calls, a loop of `lxc` and Ansible.

`make bench-remote` runs it as root. Each round has a new LXD for each tool. Prints a table of medians.
With ONLY=watch, it only compares `watch` with `apply`.
"""

import json
import os
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from lab.api import Conn
from lab.servers import LAB, Server, enter

PROFILES = 200
ROUNDS = int(os.environ.get("ROUNDS", "3"))
STAGES = ("first", "again", "one changed")

Profile = dict[str, Any]
Tool = Callable[[Path, list[Profile]], None]


def run(home: Path, *command: str, text: str = "", check: bool = True) -> None:
    done = subprocess.run(command, input=text, text=True, cwd=home, capture_output=True, check=False)
    if check and done.returncode:
        raise RuntimeError(f"{command}: {done.stdout}{done.stderr}")


def profiles(count: int, first_cpu: str = "1") -> list[Profile]:
    def one(number: int) -> Profile:
        config = {"limits.cpu": "1" if number else first_cpu, "user.number": str(number)}
        devices = {"data": {"type": "disk", "path": "/data", "source": "/srv"}}
        return {"name": f"p{number}", "description": "", "config": config, "devices": devices}

    return [one(number) for number in range(count)]


def floor(home: Path, wanted: list[Profile]) -> None:
    api = Conn(str(home / "unix.socket"))
    found = {profile["name"]: profile for profile in api.ask("GET", "/1.0/profiles?recursion=1")}
    for profile in wanted:
        if profile["name"] not in found:
            api.ask("POST", "/1.0/profiles", profile)
        elif found[profile["name"]]["config"] != profile["config"]:
            api.ask("PUT", f"/1.0/profiles/{profile['name']}", profile)


def seedbed(home: Path, wanted: list[Profile]) -> None:
    (home / "site.yaml").write_text(json.dumps({"profiles": wanted}))
    program = str(Path(sys.argv[1]).resolve())
    run(home, "/usr/bin/time", "-f", "%M", "-a", "-o", "memory", program, "apply", "site.yaml", "--remote", "lxd")


def loop(home: Path, wanted: list[Profile]) -> None:
    for profile in wanted:
        run(home, "lxc", "profile", "create", profile["name"], check=False)
        run(home, "lxc", "profile", "edit", profile["name"], text=json.dumps(profile))


def ansible(home: Path, wanted: list[Profile]) -> None:
    module = {field: f"{{{{ item.{field} }}}}" for field in ("name", "config", "devices")}
    task = {"community.general.lxd_profile": {**module, "url": f"unix:{home}/unix.socket"}, "loop": wanted}
    (home / "play.yml").write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "tasks": [task]}]))
    run(
        home,
        "ansible-playbook",
        "-e",
        "ansible_python_interpreter=/usr/bin/python3",
        "-e",
        "ansible_pipelining=1",
        "play.yml",
    )


def stages(tool: Tool, count: int) -> tuple[list[float], int]:
    """The seconds of each stage, and the most memory of Seedbed in MiB."""
    with Server(LAB / "node1", "lxd") as server:
        home = server.dir
        seconds = []
        for wanted in (profiles(count), profiles(count), profiles(count, "2")):
            begun = time.monotonic()
            tool(home, wanted)
            seconds.append(time.monotonic() - begun)
        for profile in (wanted[0], wanted[-1]):
            if server.conn().ask("GET", f"/1.0/profiles/{profile['name']}")["config"] != profile["config"]:
                raise RuntimeError(f"{tool.__name__} has not applied {profile['name']}")
        memory = home / "memory"
        return seconds, max(map(int, memory.read_text().split())) // 1024 if memory.exists() else 0


def row(name: str, tool: Tool, count: int, rounds: int) -> None:
    runs = [stages(tool, count) for _ in range(rounds)]
    cells = [f"{statistics.median(seconds[stage] for seconds, _ in runs):.2f} s" for stage in range(len(STAGES))]
    memory = max(memory for _, memory in runs)
    print("|", " | ".join([name, *cells, f"{memory} MiB" if memory else ""]), "|", flush=True)


def watched(count: int) -> None:
    """Prints the seconds from saving one of `count` files until it has converged, by `apply` and by `watch`."""
    with Server(LAB / "node1", "lxd") as server:
        home = server.dir
        (home / "site").mkdir()

        def save(profile: Profile) -> None:
            (home / f"site/{profile['name']}.yaml").write_text(json.dumps({"profiles": [profile]}))

        for profile in profiles(count):
            save(profile)
        program, options = str(Path(sys.argv[1]).resolve()), ["site", "--source", "site", "--remote", "lxd"]
        run(home, program, "apply", *options)

        def change(number: int, wait: Callable[[], None]) -> float:
            begun = time.monotonic()
            save(profiles(1, str(number))[0])
            wait()
            seconds = time.monotonic() - begun
            if server.conn().ask("GET", "/1.0/profiles/p0")["config"]["limits.cpu"] != str(number):
                raise RuntimeError("p0 was not applied")
            # A controller reads its own change back.
            time.sleep(3)
            return seconds

        applies = [change(2 + n, lambda: run(home, program, "apply", *options)) for n in range(ROUNDS)]
        command = [program, "watch", *options, "--interval", "1h"]
        pipes: dict[str, Any] = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        with subprocess.Popen(command, cwd=home, **pipes) as watch:

            def wait_for(text: str) -> None:
                if not any(text in line for line in watch.stdout or []):
                    raise RuntimeError(f"watch has ended before `{text}`")

            try:
                wait_for("nothing to change")
                rounds = [change(100 + n, lambda: wait_for("converged in")) for n in range(ROUNDS)]
            finally:
                watch.terminate()
        by_apply, by_watch = statistics.median(applies), statistics.median(rounds)
        print(f"| one changed file of {count:,} | `apply` | `watch` | ratio |\n|---|---|---|---|")
        print(f"| until converged | {by_apply:.2f} s | {by_watch:.2f} s | {by_watch / by_apply:.2f} |", flush=True)


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    enter()
    watched(1000)
    if os.environ.get("ONLY") == "watch":
        return
    print(f"\n| {PROFILES} profiles |", " | ".join(STAGES), "| memory |\n|---|---|---|---|---|")
    row("the bare API calls", floor, PROFILES, ROUNDS)
    row("Seedbed", seedbed, PROFILES, ROUNDS)
    row("Seedbed, 1,000 profiles", seedbed, 1000, 1)
    row("a loop of `lxc`", loop, PROFILES, 1)
    row("Ansible", ansible, PROFILES, 1)


if __name__ == "__main__":
    main()
