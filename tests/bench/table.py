#!/usr/bin/env python3
"""table.py CLUSTER.json CONTAINERS.json ETCD.json: the table of docs/performance.md from the raw figures of one run of `make bench`."""
import datetime, json, os, platform, statistics, sys

ROWS = [  # what, LXD's metrics (added up), Seedbed's metrics, target, unit
    ("from nothing to 3 ONLINE with pool, bridge and profile", ["form.total_online_s"], ["form.total_online_s"], 0.9, "s"),
    ("the same preseed applied again", ["noop.bootstrap_again_s"], ["noop.bootstrap_again_s"], 0.02, "s"),
    ("a pool: 3 definitions + global create; ours in one call, p50",
     ["two_pool.leader_defines.p50_ms", "two_pool.leader_global.p50_ms"], ["one_pool.p50_ms"], 15, "ms"),
    ("a pool, LXD's four calls on both, p50", ["two_pool.leader_defines.p50_ms", "two_pool.leader_global.p50_ms"],
     ["two_pool.leader_defines.p50_ms", "two_pool.leader_global.p50_ms"], None, "ms"),
    ("a bridge: 3 definitions + global create; ours in one call, p50",
     ["two_net.leader_defines.p50_ms", "two_net.leader_global.p50_ms"], ["one_net.p50_ms"], 40, "ms"),
    ("a bridge, LXD's four calls on both, p50", ["two_net.leader_defines.p50_ms", "two_net.leader_global.p50_ms"],
     ["two_net.leader_defines.p50_ms", "two_net.leader_global.p50_ms"], None, "ms"),
    ("profile create through the leader, p50", ["profile.create_leader.p50_ms"], ["profile.create_leader.p50_ms"], 1.5, "ms"),
    ("profile create through a follower, p50", ["profile.create_follower.p50_ms"], ["profile.create_follower.p50_ms"], 2, "ms"),
    ("profile creates a second, 8 clients", ["load.create_8c_per_s"], ["load.create_8c_per_s"], 2500, "/s"),
    ("profile creates a second, 64 clients", ["load.create_64c_per_s"], ["load.create_64c_per_s"], "etcd in this run", "/s"),
    ("profile read through the leader, p50", ["profile.read_leader.p50_ms"], ["profile.read_leader.p50_ms"], 0.3, "ms"),
    ("profile read through a follower, p50", ["profile.read_follower.p50_ms"], ["profile.read_follower.p50_ms"], 0.3, "ms"),
    ("members list, p50", ["members.leader.p50_ms"], ["members.leader.p50_ms"], 0.3, "ms"),
    ("a manifest of 1,000 objects, first (LXD: a loop of calls)", ["manifest.first_1000_s"], ["manifest.first_1000_s"], 0.5, "s"),
    ("the same manifest again", ["manifest.again_1000_s"], ["manifest.again_1000_s"], 0.1, "s"),
    ("leader killed: next write accepted", ["failover.killed_s"], ["failover.killed_s"], 1.2, "s"),
    ("leader cut off: next write accepted", ["failover.cut_s"], ["failover.cut_s"], 1.5, "s"),
    ("a call on an offline member is refused", ["refusal.on_member_ms"], ["refusal.on_member_ms"], 100, "ms"),
    ("a call that needs all members is refused", ["refusal.needs_all_ms"], ["refusal.needs_all_ms"], 100, "ms"),
    ("daemon start to ready, alone", ["start.alone_s"], ["start.alone_s"], 0.05, "s"),
    ("daemon start to ready, three at once", ["form.ready_s"], ["form.ready_s"], 0.05, "s"),
    ("resident memory of an idle leader", ["res.idle_rss_leader_MiB"], ["res.idle_rss_leader_MiB"], 25, "MiB"),
    ("of that, not mapped from files", ["res.idle_anonymous_leader_MiB"], ["res.idle_anonymous_leader_MiB"], None, "MiB"),
    ("resident memory of an idle follower", ["res.idle_rss_follower_MiB"], ["res.idle_rss_follower_MiB"], 25, "MiB"),
    ("idle CPU of the leader", ["res.idle_cpu_leader_pct"], ["res.idle_cpu_leader_pct"], 0.1, "%"),
    ("idle CPU of a follower", ["res.idle_cpu_follower_pct"], ["res.idle_cpu_follower_pct"], 0.1, "%"),
    ("written per commit, leader", ["res.write_leader_KiB_per_commit"], ["res.write_leader_KiB_per_commit"], 8, "KiB"),
    ("written per commit, follower", ["res.write_follower_KiB_per_commit"], ["res.write_follower_KiB_per_commit"], 8, "KiB"),
    ("launch of busybox, btrfs pool", ["launch.btrfs_s"], ["launch.btrfs_s"], 0.12, "s"),
    ("launch of busybox, dir pool", ["launch.dir_s"], ["launch.dir_s"], 0.15, "s"),
    ("exec `true`", ["launch.exec_s"], ["launch.exec_s"], 0.02, "s"),
    ("delete of a running container", ["launch.delete_s"], ["launch.delete_s"], 0.1, "s"),
    ("list of 1,000 instances", ["listing.all_ms"], ["listing.all_ms"], 30, "ms"),
    ("100 launches by `lxd-benchmark`, first tenth", ["rate.first_per_s"], ["rate.first_per_s"], None, "/s"),
    ("the same, last tenth", ["rate.last_per_s"], ["rate.last_per_s"], "first tenth less 15 % noise", "/s"),
    ("resident memory of a member with 20 containers", ["memory.rss_MiB"], ["memory.rss_MiB"], "half of LXD", "MiB"),
]
ETCD_ROWS = [  # what, etcd's metric, Seedbed's metric, the target of their ratio, unit
    ("writes a second, 64 clients", "grpc_put_leader_64c.rate_per_s", "load.create_64c_per_s", 1.0, "/s"),
    ("writes a second, 8 clients", "grpc_put_leader_8c.rate_per_s", "load.create_8c_per_s", 1.2, "/s"),
    ("one write, p50", "grpc_put_leader_1c.p50_ms", "profile.create_leader.p50_ms", 1.0, "ms"),
    ("written per commit, leader", "write_KiB_leader_per_write", "res.write_leader_KiB_per_commit", 1.0, "KiB"),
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
    share = lambda vals, metric, part: part * statistics.median(vals[metric]) if vals.get(metric) else None
    measured = {"etcd in this run": share(etcd, "grpc_put_leader_64c.rate_per_s", 1),
                "first tenth less 15 % noise": share(ours, "rate.first_per_s", 0.85),
                "half of LXD": share(lxd, "memory.rss_MiB", 0.5)}
    print(f"Measured on {datetime.date.today()}: {os.cpu_count()} cores, Linux {platform.release()}, "
          "LXD 5.0.2 and etcd from Debian 12. Cells: min / **median** / max (rounds).\n")
    print("| 3 members, dir pools | LXD | Seedbed | ratio | target | |\n|---|---|---|---|---|---|")
    for what, theirs, mine, target, unit in ROWS:
        a, b = series(lxd, theirs), series(ours, mine)
        goal = measured.get(target, target)
        shown = "" if goal is None else f"{target}: {figure(goal)}" if target in measured else f"{goal:g} {unit}"
        verdict = ""
        if goal is not None and b:
            m = statistics.median(b)
            verdict = "reached" if (m >= goal if unit == "/s" else m <= goal) else "**short**"
        ratio = f"{statistics.median(b) / statistics.median(a):.3g}" if a and b and statistics.median(a) else ""
        print(f"| {what}, {unit} | {cell(a)} | {cell(b)} | {ratio} | {shown} | {verdict} |")
    print("\n| 3 members | etcd: put | Seedbed: create a profile | ratio | target | |\n|---|---|---|---|---|---|")
    for what, theirs, mine, target, unit in ETCD_ROWS:
        a, b = series(etcd, [theirs]), series(ours, [mine])
        if a and b:
            ratio = statistics.median(b) / statistics.median(a)
            verdict = "reached" if (ratio >= target if unit == "/s" else ratio <= target) else "**short**"
            print(f"| {what}, {unit} | {cell(a)} | {cell(b)} | {ratio:.2f} | {target} | {verdict} |")


if __name__ == "__main__":
    main()
