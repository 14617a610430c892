"""The scenarios of bench.py with containers. Each daemon is driven by its own command line, and both by LXD's lxd-benchmark."""
import collections, concurrent.futures, contextlib, datetime, re, time
from cluster import clock, sh, timed


def must(cmd, timeout=180):
    _, rc, out = sh(cmd, timeout=timeout)
    if rc:
        raise RuntimeError(f"rc={rc} {out}")


def in_parallel(work, items):
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(work, items))


@contextlib.contextmanager
def with_image(cl, o):
    """The first member, which has the image. No container is left afterwards: they outlive their daemons."""
    first = cl.nodes[0]
    if not first.conn().req("GET", "/1.0/images")[1]:
        cl.rec.cli("launch.import_s", first.fmt("import_cmd", image=o.image))
    try:
        yield first
    finally:
        names = [url.rsplit("/", 1)[1] for url in first.conn().req("GET", "/1.0/instances")[1]]
        in_parallel(lambda name: sh(first.fmt("delete_cmd", c=name)), names)


def launch(cl, o):
    """One container at a time, on each member in turn. The first of a member and pool also unpacks the image."""
    with with_image(cl, o) as first:
        for driver, pool in (("dir", "default"), ("btrfs", "cow")):
            if pool != "default":
                for query, config in [(f"?target={n.name}", {"size": "1GiB"}) for n in cl.nodes] + [("", {})]:
                    timed(lambda: first.conn().req("POST", "/1.0/storage-pools" + query, {"name": pool, "driver": driver, "config": config}))
            for turn in range(6):
                for node in cl.nodes:
                    cmd = lambda key: first.fmt(key, c=f"{driver}-{node.name}-{turn}", target=node.name, pool=pool)
                    cl.rec.cli(f"launch.{driver}_s" if turn else f"launch.first_{driver}_s", cmd("launch_cmd"))
                    cl.rec.cli("launch.exec_s", cmd("exec_cmd"))
                    cl.rec.cli("launch.delete_s", cmd("delete_cmd"))


def memory(cl, o, count=20):
    """The resident memory of the daemon that has all containers."""
    with with_image(cl, o) as first:
        in_parallel(lambda k: must(first.fmt("launch_cmd", c=f"m{k}", target=first.name, pool="default")), range(count))
        time.sleep(5)
        with open(f"/proc/{first.proc.pid}/smaps_rollup") as rollup:
            cl.rec.add("memory.rss_MiB", int(re.search(r"^Rss: +(\d+)", rollup.read(), re.M)[1]) / 1024)


def rate(cl, o, count=100):
    """Launches a second in the first and in the last tenth, by the times at which the instances were created."""
    with with_image(cl, o) as first:
        must(f"LXD_DIR={first.dir} lxd-benchmark launch bb --count {count} --parallel 2", timeout=900)
        running = [it for it in first.conn().req("GET", "/1.0/instances?recursion=1")[1] if it["status"] == "Running"]
        if len(running) != count:
            raise RuntimeError(f"only {len(running)} of {count} containers run")
        at, tenth = sorted(datetime.datetime.fromisoformat(it["created_at"]).timestamp() for it in running), count // 10
        cl.rec.add("rate.first_per_s", tenth / (at[tenth] - at[0]))
        cl.rec.add("rate.last_per_s", tenth / (at[-1] - at[-1 - tenth]))


def listing(cl, o, count=1000):
    """The list of many stopped instances with empty roots. They stay: this is the last scenario of its cluster."""
    def create(k):
        node = cl.nodes[k % len(cl.nodes)]
        conn, root = node.conn(), {"type": "disk", "path": "/", "pool": "default"}
        body = {"name": f"l{k}", "source": {"type": "none"}, "profiles": [], "devices": {"root": root}}
        code, operation = conn.req("POST", f"/1.0/instances?target={node.name}", body)
        if code != 202:
            raise RuntimeError(f"HTTP {code}: {operation}")
        code, ended = conn.req("GET", f"/1.0/operations/{operation['id']}/wait")
        if code != 200 or ended["err"]:
            raise RuntimeError(f"l{k}: {ended if code != 200 else ended['err']}")

    in_parallel(create, range(count))
    cl.settle()
    conn, url = cl.nodes[0].conn(), "/1.0/instances?recursion=1"
    conn.req("GET", url)
    for _ in range(15):
        begun = clock()
        code, instances = conn.req("GET", url)
        took = clock() - begun
        # A daemon that takes its members for offline answers soon, and without their instances' state.
        found = collections.Counter(it["status"] for it in instances) if code == 200 else {f"HTTP {code}": 1}
        if found == {"Stopped": count}:
            cl.rec.add("listing.all_ms", 1e3 * took)
        else:
            cl.rec.note(f"listing: not {count} stopped instances, but {dict(found)}")
