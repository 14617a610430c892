"""Times launch, snapshot and delete on `zfs`, beside LXD 5.0.2 in the same guest. ROUNDS is the knob.

Each daemon has a disk and a bridge of its own, and is used through its own command line. They take turns, and the
first round, which unpacks the image, is not counted.
"""

from __future__ import annotations

import os
import statistics

from lab import Guest, shared_guest

LXD = "LXD_DIR=/var/lib/lxd"
COMMANDS = {
    "launch": {"LXD": f"{LXD} lxc launch busybox b1", "Seedbed": "seedbed launch busybox b1 --storage bench"},
    "snapshot": {"LXD": f"{LXD} lxc snapshot b1 s1", "Seedbed": "seedbed snapshot b1 s1"},
    "delete": {"LXD": f"{LXD} lxc delete --force b1", "Seedbed": "seedbed delete --force b1"},
}
PRESEED = """
storage_pools: [{name: rival, driver: zfs, config: {source: /dev/vdc}}]
networks: [{name: lxdbr0, type: bridge, config: {ipv4.address: 10.78.0.1/24, ipv6.address: none}}]
profiles:
- name: default
  devices: {root: {type: disk, path: /, pool: rival}, eth0: {type: nic, name: eth0, network: lxdbr0}}
"""


def seconds(guest: Guest, command: str) -> float:
    """The time of a command by the guest's clock, without that of ssh."""
    begun, ended = guest.run(f"date +%s.%N; {command} >/dev/null; date +%s.%N").split()
    return float(ended) - float(begun)


def main() -> None:
    guest = shared_guest()
    guest.run("seedbed storage create bench zfs source=/dev/vdb; systemctl start lxd")
    guest.run(f"{LXD} lxd init --preseed; {LXD} lxc image import /kit/busybox.tar.gz --alias busybox", PRESEED)
    times: dict[tuple[str, str], list[float]] = {}
    for _ in range(1 + int(os.environ.get("ROUNDS", "7"))):
        for daemon in ["LXD", "Seedbed"]:
            for name, commands in COMMANDS.items():
                times.setdefault((name, daemon), []).append(seconds(guest, commands[daemon]))
    print("| on zfs | LXD | Seedbed | ratio |\n|---|---|---|---|")
    for name in COMMANDS:
        rival, own = (times[name, daemon][1:] for daemon in ["LXD", "Seedbed"])
        cells = [f"{statistics.median(runs):.2f} s ({min(runs):.2f} to {max(runs):.2f})" for runs in [rival, own]]
        print(f"| {name} | {cells[0]} | {cells[1]} | {statistics.median(own) / statistics.median(rival):.2f} |")


if __name__ == "__main__":
    main()
