#!/usr/bin/env python3
"""members.py HOST COUNT...: takes clusters of these sizes through joins, an apply and the loss of the leader.

HOST is `linux` or `fake`. Each daemon has a network namespace, and all share the processors of this machine. Needs root.
`make bench-members` runs it; PROGRAM names another program than the release build.
"""

import statistics
import sys
import tempfile
import time
from pathlib import Path

from cluster import SEEDBED, Cluster, Node, Rec, sh
from one_member import cpu_s

IDLE_S = 5
POOLS = "".join(f"- {{name: p{n}, driver: dir}}\n" for n in range(5))
BRIDGES = "".join(
    f"- {{name: b{n}, type: bridge, config: {{ipv4.address: 10.9.{n}.1/24, ipv6.address: none}}}}\n" for n in range(5)
)


def used_s(nodes: list[Node]) -> float:
    return sum(cpu_s(node.proc.pid) for node in nodes)


def apply(cluster: Cluster) -> str:
    file = Path(cluster.work) / "site.yaml"
    file.write_text(f"storage_pools:\n{POOLS}networks:\n{BRIDGES}")
    leader, before = cluster.leader(), used_s(cluster.nodes)
    took, status, said = sh(leader.fmt("apply_cmd", file=file))
    used = used_s(cluster.nodes) - before
    if status != 0:
        return f"exit {status}: {said}"
    return f"{took:.1f} s, {used:.1f} s of CPU" + ("" if cluster.leader() is leader else ", under a new leader")


def failover(cluster: Cluster) -> float:
    """The time until the last member, which has no vote, accepts a write."""
    leader = cluster.leader()
    via = next(node for node in reversed(cluster.nodes) if node is not leader)
    start = time.monotonic()
    leader.kill9()
    while cluster.profile(via.conn())[0] not in (200, 201):
        if time.monotonic() - start > 60:
            raise RuntimeError("no write was accepted within 60 s")
    return time.monotonic() - start


def measure(host: str, count: int, work: str) -> str:
    start = SEEDBED["start_cmd"].replace(" daemon ", f" daemon --host {host} ")
    figures = Rec(SEEDBED | {"name": "members", "prefix": "bm", "start_cmd": start})
    cluster = Cluster(figures.impl, work, count, figures)
    try:
        cluster.form()
        joins = figures.vals["form.join_s"]
        first, last = statistics.median(joins[:3]), statistics.median(joins[-3:])
        cluster.settle()
        leader = [cluster.leader()]
        before = used_s(leader)
        time.sleep(IDLE_S)
        idle = (used_s(leader) - before) / IDLE_S * 100
        return (
            f"| {count} | {first:.2f} s, {last:.2f} s | {idle:.1f} % | {apply(cluster)} | {failover(cluster):.1f} s |"
        )
    finally:
        cluster.destroy()


if __name__ == "__main__":
    print(f"| members on `{sys.argv[1]}` | first joins, last joins | idle leader | 5 pools and 5 bridges | failover |")
    print("|---|---|---|---|---|")
    for size in sys.argv[2:]:
        with tempfile.TemporaryDirectory(prefix="seedbed-members") as top:
            print(measure(sys.argv[1], int(size), top), flush=True)
