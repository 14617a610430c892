#!/usr/bin/env python3
"""kept.py PROGRAM: prunes, restores and rebuilds an instance of 1 GiB on a real Incus, beside the client of Incus.

`make bench-kept` runs it as root. The two take turns in each round. Prints the medians and their ratios.
"""

import json
import os
import statistics
import subprocess
import sys
import time
from collections import defaultdict
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from lab.servers import LAB, SHELL, enter

ROUNDS = int(os.environ.get("ROUNDS", "5"))
NAME = "law0-kept"
BALLAST = LAB / f"disks/node1/one/containers/{NAME}/rootfs/ballast"
ROWS = {
    "pruning, against `incus stop`": ("stop", "prune"),
    "getting it back, against `incus start`": ("start", "return"),
    "a rebuild, against `incus stop`, `rebuild` and `start`": ("incus rebuild", "rebuild"),
}


def seconds(*commands: list[str]) -> float:
    begun = time.perf_counter()
    for command in commands:
        subprocess.run(command, check=True, capture_output=True, stdin=subprocess.DEVNULL)
    return time.perf_counter() - begun


def apply(image: str | None) -> float:
    instance = {"name": NAME, "image": image, "state": "running", "delete": "allow", "rebuild": "allow"}
    Path("site.yaml").write_text(json.dumps({"profiles": [{"name": "app"}], "instances": [instance] if image else []}))
    return seconds([os.environ["PROGRAM"], "apply", "site.yaml", "--remote", "incus", "--source", "site", "--prune"])


def fill() -> None:
    """Also gives init the time to listen for its signal."""
    with BALLAST.open("wb") as ballast:
        for _ in range(1024):
            ballast.write(bytes(1 << 20))
    os.sync()
    time.sleep(1)


def delete_kept() -> None:
    command = [os.environ["PROGRAM"], "--remote", "incus", "kept"]
    for kept in json.loads(subprocess.check_output([*command, "list", "--format", "json"])):
        seconds([*command, "delete", kept["id"], "--yes"])


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    enter(os.environ["PROGRAM"] if "SEEDBED_LAB" in os.environ else sys.argv[1])
    os.chdir(LAB)
    os.environ |= {"HOST": "incus", "DRIVER": "dir", "INCUS_CONF": os.environ["LXD_CONF"]}
    subprocess.run([*SHELL, "eval", "prepare_clients; cluster node1"], check=True, capture_output=True)
    stop, start = ["incus", "stop", NAME], ["incus", "start", NAME]
    times = defaultdict(list)
    for _ in range(ROUNDS):
        apply("box")
        fill()
        times["stop"].append(seconds(stop))
        times["start"].append(seconds(start))
        time.sleep(1)
        times["prune"].append(apply(None))
        times["return"].append(apply("box"))
        if BALLAST.stat().st_size != 1 << 30:
            raise RuntimeError("the instance has returned without its files")
        time.sleep(1)
        times["incus rebuild"].append(seconds(stop, ["incus", "rebuild", "box", NAME], start))
        fill()
        times["rebuild"].append(apply("crate"))
        time.sleep(1)
        apply(None)
        delete_kept()
    print("| an instance of 1 GiB | the client of Incus | Seedbed | ratio |\n|---|---|---|---|")
    for row, names in ROWS.items():
        floor, ours = (statistics.median(times[name]) for name in names)
        print(f"| {row} | {floor:.3f} s | {ours:.3f} s | {ours / floor:.2f} |")


if __name__ == "__main__":
    main()
