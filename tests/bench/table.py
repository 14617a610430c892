#!/usr/bin/env python3
"""table.py CLUSTER.json CONTAINERS.json ETCD.json: the figures of one run of `make bench` as tables; docs/performance.md quotes the main rows."""
import datetime, json, os, platform, statistics, sys

ROWS = [  # what, LXD's metrics (added up), Seedbed's metrics, unit
    ("from nothing to 3 ONLINE with pool, bridge and profile", ["form.total_online_s"], ["form.total_online_s"], "s"),
    ("the same preseed applied again", ["noop.bootstrap_again_s"], ["noop.bootstrap_again_s"], "s"),
    ("a pool: 3 definitions + global create; ours in one call, p50",
     ["two_pool.leader_defines.p50_ms", "two_pool.leader_global.p50_ms"], ["one_pool.p50_ms"], "ms"),
    ("a pool, LXD's four calls on both, p50", ["two_pool.leader_defines.p50_ms", "two_pool.leader_global.p50_ms"],
     ["two_pool.leader_defines.p50_ms", "two_pool.leader_global.p50_ms"], "ms"),
    ("a bridge: 3 definitions + global create; ours in one call, p50",
     ["two_net.leader_defines.p50_ms", "two_net.leader_global.p50_ms"], ["one_net.p50_ms"], "ms"),
    ("a bridge, LXD's four calls on both, p50", ["two_net.leader_defines.p50_ms", "two_net.leader_global.p50_ms"],
     ["two_net.leader_defines.p50_ms", "two_net.leader_global.p50_ms"], "ms"),
    ("profile create through the leader, p50", ["profile.create_leader.p50_ms"], ["profile.create_leader.p50_ms"], "ms"),
    ("profile create through a follower, p50", ["profile.create_follower.p50_ms"], ["profile.create_follower.p50_ms"], "ms"),
    ("profile creates a second, 8 clients", ["load.create_8c_per_s"], ["load.create_8c_per_s"], "/s"),
    ("profile creates a second, 64 clients", ["load.create_64c_per_s"], ["load.create_64c_per_s"], "/s"),
    ("profile read through the leader, p50", ["profile.read_leader.p50_ms"], ["profile.read_leader.p50_ms"], "ms"),
    ("profile read through a follower, p50", ["profile.read_follower.p50_ms"], ["profile.read_follower.p50_ms"], "ms"),
    ("members list, p50", ["members.leader.p50_ms"], ["members.leader.p50_ms"], "ms"),
    ("a manifest of 1,000 objects, first (LXD: a loop of calls)", ["manifest.first_1000_s"], ["manifest.first_1000_s"], "s"),
    ("the same manifest again", ["manifest.again_1000_s"], ["manifest.again_1000_s"], "s"),
    ("leader killed: next write accepted", ["failover.killed_s"], ["failover.killed_s"], "s"),
    ("leader cut off: next write accepted", ["failover.cut_s"], ["failover.cut_s"], "s"),
    ("a call on an offline member is refused", ["refusal.on_member_ms"], ["refusal.on_member_ms"], "ms"),
    ("a call that needs all members is refused", ["refusal.needs_all_ms"], ["refusal.needs_all_ms"], "ms"),
    ("daemon start to ready, alone", ["start.alone_s"], ["start.alone_s"], "s"),
    ("daemon start to ready, three at once", ["form.ready_s"], ["form.ready_s"], "s"),
    ("resident memory of an idle leader", ["res.idle_rss_leader_MiB"], ["res.idle_rss_leader_MiB"], "MiB"),
    ("of that, not mapped from files", ["res.idle_anonymous_leader_MiB"], ["res.idle_anonymous_leader_MiB"], "MiB"),
    ("resident memory of an idle follower", ["res.idle_rss_follower_MiB"], ["res.idle_rss_follower_MiB"], "MiB"),
    ("idle CPU of the leader", ["res.idle_cpu_leader_pct"], ["res.idle_cpu_leader_pct"], "%"),
    ("idle CPU of a follower", ["res.idle_cpu_follower_pct"], ["res.idle_cpu_follower_pct"], "%"),
    ("written per commit, leader", ["res.write_leader_KiB_per_commit"], ["res.write_leader_KiB_per_commit"], "KiB"),
    ("written per commit, follower", ["res.write_follower_KiB_per_commit"], ["res.write_follower_KiB_per_commit"], "KiB"),
    ("launch of busybox, btrfs pool", ["launch.btrfs_s"], ["launch.btrfs_s"], "s"),
    ("launch of busybox, dir pool", ["launch.dir_s"], ["launch.dir_s"], "s"),
    ("exec `true`", ["launch.exec_s"], ["launch.exec_s"], "s"),
    ("delete of a running container", ["launch.delete_s"], ["launch.delete_s"], "s"),
    ("list of 1,000 instances", ["listing.all_ms"], ["listing.all_ms"], "ms"),
    ("100 launches by `lxd-benchmark`, first tenth", ["rate.first_per_s"], ["rate.first_per_s"], "/s"),
    ("the same, last tenth", ["rate.last_per_s"], ["rate.last_per_s"], "/s"),
    ("resident memory of a member with 20 containers", ["memory.rss_MiB"], ["memory.rss_MiB"], "MiB"),
]
ETCD_ROWS = [  # what, etcd's metric, Seedbed's metric, unit
    ("writes a second, 64 clients", "grpc_put_leader_64c.rate_per_s", "load.create_64c_per_s", "/s"),
    ("writes a second, 8 clients", "grpc_put_leader_8c.rate_per_s", "load.create_8c_per_s", "/s"),
    ("one write, p50", "grpc_put_leader_1c.p50_ms", "profile.create_leader.p50_ms", "ms"),
    ("written per commit, leader", "write_KiB_leader_per_write", "res.write_leader_KiB_per_commit", "KiB"),
]


def series(vals, metrics):
    """The figures of each round, added up over the metrics; NaN rounds left out."""
    columns = [[x for x in vals.get(m, []) if x == x] for m in metrics]
    return [sum(xs) for xs in zip(*columns)] if all(columns) else []


def figure(x):
    return f"{x:,.0f}" if x >= 100 else f"{x:.3g}"


def cell(xs):
    return f"{figure(min(xs))} / **{figure(statistics.median(xs))}** / {figure(max(xs))} ({len(xs)})" if xs else "not measured"


def main():
    cluster, containers, etcd = (json.load(open(path)) for path in sys.argv[1:4])
    of = lambda run, name: next(r["vals"] for r in run if r["impl"]["name"].startswith(name))
    lxd, ours = (of(containers, name) | of(cluster, name) for name in ("lxd", "seedbed"))
    print(f"Measured on {datetime.date.today()}: {os.cpu_count()} cores, Linux {platform.release()}, "
          "LXD 5.0.2 and etcd from Debian 12. Cells: min / **median** / max (rounds).\n")
    print("| 3 members, dir pools | LXD | Seedbed | ratio |\n|---|---|---|---|")
    for what, theirs, mine, unit in ROWS:
        a, b = series(lxd, theirs), series(ours, mine)
        ratio = f"{statistics.median(b) / statistics.median(a):.3g}" if a and b and statistics.median(a) else ""
        print(f"| {what}, {unit} | {cell(a)} | {cell(b)} | {ratio} |")
    print("\n| 3 members | etcd: put | Seedbed: create a profile | ratio |\n|---|---|---|---|")
    for what, theirs, mine, unit in ETCD_ROWS:
        a, b = series(etcd, [theirs]), series(ours, [mine])
        if a and b:
            ratio = statistics.median(b) / statistics.median(a)
            print(f"| {what}, {unit} | {cell(a)} | {cell(b)} | {ratio:.2f} |")


if __name__ == "__main__":
    main()
