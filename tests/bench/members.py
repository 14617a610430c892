#!/usr/bin/env python3
"""members.py HOST COUNT...: takes clusters of these sizes through joins, an apply, a stall and the loss of the leader.

HOST is `linux` or `fake`. Each daemon has a network namespace, and all share the processors of this machine. Needs root.
`make bench-members` runs it; PROGRAM names another program than the release build.
"""

import signal
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path

from cluster import SEEDBED, Cluster, Node, Rec, sh
from lab.servers import enter
from one_member import cpu_s

IDLE_S = 5
STALL_S = 15
WAIT_S = 60
POOLS = "".join(f"- {{name: p{n}, driver: dir}}\n" for n in range(5))
BRIDGES = "".join(
    f"- {{name: b{n}, type: bridge, config: {{ipv4.address: 10.9.{n}.1/24, ipv6.address: none}}}}\n" for n in range(5)
)


def used_s(nodes: list[Node]) -> float:
    return sum(cpu_s(node.proc.pid) for node in nodes)


def until(what: str, condition: Callable[[], object]) -> float:
    """The time until the condition holds."""
    start = time.monotonic()
    while not condition():
        if time.monotonic() - start > WAIT_S:
            raise RuntimeError(f"not within {WAIT_S} s: {what}")
        time.sleep(0.05)
    return time.monotonic() - start


def voters(cluster: Cluster) -> list[Node]:
    """The voters once all members are online, with the leader first."""
    members = {}

    def is_whole() -> bool:
        members.update(answer := cluster.members())
        return cluster.all_online(answer) and any("database-leader" in it["roles"] for it in answer.values())

    until("all members are online under one leader", is_whole)
    voting = [node for node in cluster.nodes if "database" in members[node.name]["roles"]]
    return sorted(voting, key=lambda node: "database-leader" not in members[node.name]["roles"])


def until_written(cluster: Cluster, voting: list[Node]) -> float:
    """The time until a member without a vote accepts a write; in a cluster of voters, a follower."""
    via = next((node for node in reversed(cluster.nodes) if node not in voting), voting[-1])
    return until(f"{via.name} accepts a write", lambda: cluster.profile(via.conn())[0] in (200, 201))


def apply(cluster: Cluster) -> str:
    file = Path(cluster.work) / "site.yaml"
    file.write_text(f"storage_pools:\n{POOLS}networks:\n{BRIDGES}")
    leader, before = voters(cluster)[0], used_s(cluster.nodes)
    took, status, said = sh(leader.fmt("apply_cmd", file=file))
    used = used_s(cluster.nodes) - before
    if status != 0:
        raise RuntimeError(f"the apply ended with exit {status}: {said}")
    return f"{took:.1f} s, {used:.1f} s of CPU" + ("" if voters(cluster)[0] is leader else ", under a new leader")


def stall(cluster: Cluster) -> str:
    """Freezes all voters. Returns the load of the other members meanwhile, and the time until the cluster is whole."""
    voting, before = voters(cluster), used_s(cluster.nodes)
    for node in voting:
        node.proc.send_signal(signal.SIGSTOP)
    time.sleep(STALL_S)
    load, start = (used_s(cluster.nodes) - before) / STALL_S * 100, time.monotonic()
    for node in voting:
        node.proc.send_signal(signal.SIGCONT)
    until_written(cluster, voting)
    voters(cluster)
    return f"{load:.0f} %, {time.monotonic() - start:.1f} s"


def failover(cluster: Cluster) -> str:
    voting = voters(cluster)
    voting[0].kill9()
    return f"{until_written(cluster, voting):.1f} s"


def measure(host: str, count: int) -> str:
    figures = Rec(SEEDBED | {"name": "members", "host": host})
    cluster = Cluster(figures.impl, count, figures)
    try:
        cluster.form()
        joins = figures.vals["form.join_s"]
        first, last = statistics.median(joins[:3]), statistics.median(joins[-3:])
        leader = voters(cluster)[:1]
        time.sleep(2)
        before = used_s(leader)
        time.sleep(IDLE_S)
        idle = (used_s(leader) - before) / IDLE_S * 100
        cells = [str(count), f"{first:.2f} s, {last:.2f} s", f"{idle:.1f} %"]
        for step in (apply, stall, failover):
            cells.append(step(cluster))
            time.sleep(2)
        return f"| {' | '.join(cells)} |"
    finally:
        cluster.destroy()


if __name__ == "__main__":
    enter()
    columns = "first joins, last joins | idle leader | 5 pools and 5 bridges | stall: load, recovery | failover"
    print(f"| members on `{sys.argv[1]}` | {columns} |\n|---|---|---|---|---|---|")
    for size in sys.argv[2:]:
        print(measure(sys.argv[1], int(size)), flush=True)
