"""Draws commits that change related objects, and checks that a real LXD or Incus takes each, and its revert."""

import argparse
import json
import os
import subprocess
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.servers import HERE

SERVERS = ["lxd", "incus", "incus7", "incus-newest", "members"]
SESSIONS = {"commits": "session", "rollbacks": "rollbacks", "trials": "trials"}
SESSIONS |= {"secrets": "secrets", "last-files": "last_files", "promotion": "promotion"}


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/laws/run-commits", description=__doc__)
    add = parser.add_argument
    add("--program", type=Path, default="target/debug/seedbed", metavar="FILE", help="default: %(default)s")
    add("--server", choices=SERVERS, action="append", required=True, help="one or several, which take turns")
    add("--law", choices=SESSIONS, default="commits", help="only `commits` needs LXD or Incus; default: %(default)s")
    add("--members", type=int, choices=[1, 3], default=1)
    add("--seed", type=int, default=int(time.time()), metavar="N", help="the first seed; default: the time")
    add("--seeds", type=int, default=1, metavar="COUNT", help="each gets a new server")
    add(
        "--commits",
        type=int,
        default=12,
        metavar="COUNT",
        help="for each seed, or 0 for only an export; default: %(default)s",
    )
    add("--jobs", type=int, default=2, metavar="N", help="play this many seeds at once; default: %(default)s")
    add("--out", type=Path, default="target/laws", metavar="DIR", help="where the logs go; default: %(default)s")
    options = parser.parse_args()
    if not os.access(options.program, os.X_OK):
        parser.error(f"{options.program} is no program")
    if os.geteuid() != 0:
        parser.error("the namespaces of the lab need root")
    return options


def play(seed: int, options: argparse.Namespace) -> Counter[str]:
    server, began = options.server[seed % len(options.server)], time.monotonic()
    program = str(options.program.resolve())
    settings = {"PROGRAM": program, "OFFLINE_PROGRAM": program, "DRIVER": "dir", "HOST": "lxd"}
    if server == "members":
        settings["HOST"] = "linux"
    elif server != "lxd":
        settings |= {"HOST": "incus", "LAB_INCUS": server}
    session = [
        sys.executable,
        "-P",
        "-m",
        f"laws.commits.{SESSIONS[options.law]}",
        str(seed),
        str(options.members),
        str(options.commits),
    ]
    command = ["bash", "-c", '. "$0"; enter "$@"', str(HERE / "lab.sh"), *session]
    done = subprocess.run(command, env=os.environ | settings, capture_output=True, text=True)
    result = json.loads(done.stdout or "null") or {
        "violation": f"the lab has failed: {done.stderr}",
        "counts": {},
        "log": [],
    }
    log = options.out / f"{options.law}-{server}-{options.members}-{seed}.log"
    log.write_text("\n".join(result["log"]) + "\n")
    verdict = f"FAILED, see {log}\n  {result['violation']}" if result["violation"] else "ok"
    print(f"seed {seed} on {server}, {time.monotonic() - began:.0f} s: {verdict}", flush=True)
    return Counter(result["counts"]) + Counter({"failed seeds": int(bool(result["violation"]))})


def main() -> int:
    options = parse_options()
    options.out.mkdir(parents=True, exist_ok=True)
    seeds = range(options.seed, options.seed + options.seeds)
    with ThreadPoolExecutor(options.jobs) as pool:
        counts = sum(pool.map(lambda seed: play(seed, options), seeds), Counter())
    print(", ".join(f"{count} {name}" for name, count in sorted(counts.items())))
    return 1 if counts["failed seeds"] else 0


if __name__ == "__main__":
    sys.exit(main())
