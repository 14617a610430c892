"""A throw-away cluster in the lab, formed by the seed's preseed files, and what drives it."""
import collections, os, shutil, statistics, subprocess, sys, time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from lab.servers import LAB, PROGRAM, Server, call

clock = time.perf_counter
LXD = {
    "host": "lxd",
    "ready_cmd": "LXD_DIR={dir} lxd waitready --timeout 60",
    "preseed_cmd": "LXD_DIR={dir} nsenter --net=/run/netns/{name} lxd init --preseed",
    "list_cmd": "LXD_DIR={dir} lxc cluster list",
    "import_cmd": "LXD_DIR={dir} lxc image import {image} --alias bb",
    "launch_cmd": "LXD_DIR={dir} lxc launch bb {c} --target {target} --storage {pool}",
    "exec_cmd": "LXD_DIR={dir} lxc exec {c} -- true",
    "delete_cmd": "LXD_DIR={dir} lxc delete -f {c}",
    "leader_role": "database-leader", "voter_role": "database", "join": "full",
}
SEEDBED = {
    "host": "linux",
    "ready_cmd": "SEEDBED_DIR={dir} {bin} waitready --timeout 60",
    "preseed_cmd": "SEEDBED_DIR={dir} {bin} init --preseed",
    "list_cmd": "SEEDBED_DIR={dir} {bin} cluster list",
    "import_cmd": "SEEDBED_DIR={dir} {bin} image import {image} --alias bb",
    "launch_cmd": "SEEDBED_DIR={dir} {bin} launch bb {c} --target {target} --storage {pool}",
    "exec_cmd": "SEEDBED_DIR={dir} {bin} exec {c} -- true",
    "delete_cmd": "SEEDBED_DIR={dir} {bin} delete --force {c}",
    "apply_cmd": "SEEDBED_DIR={dir} {bin} apply --yes --timeout 120s {file}",
    "leader_role": "database-leader", "voter_role": "database", "join": "seed",
}
CONFIG = "config:\n  core.https_address: {addr}:8443\n  images.auto_update_interval: 15\n"
BOOT = CONFIG + "  core.trust_password: sekret\n"
BODY = """storage_pools:
- name: default
  driver: dir
networks:
- name: lxdbr0
  type: bridge
  config:
    ipv4.address: 192.168.100.14/24
    ipv6.address: none
profiles:
- name: default
  devices:
    root:
      path: /
      pool: default
      type: disk
    eth0:
      name: eth0
      nictype: bridged
      parent: lxdbr0
      type: nic
cluster:
  server_name: {name}
  enabled: true
"""


def sh(cmd, stdin=None, timeout=180):
    """Run a shell command; (seconds, exit status, last line of output)."""
    t = clock()
    try:
        p = subprocess.run(cmd, shell=True, input=stdin or "", text=True, timeout=timeout,
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        rc, out = p.returncode, p.stdout
    except subprocess.TimeoutExpired:
        rc, out = -1, "timeout"
    return clock() - t, rc, (out.strip().splitlines() or [""])[-1][:200]


class Node(Server):
    def __init__(self, cl, i):
        super().__init__(LAB / f"node{i}", cl.impl["host"], cl.impl.get("bin", PROGRAM))
        self.cl, self.i, self.addr = cl, i, f"10.87.0.{i}"
        call("connect", self.name)

    def fmt(self, key, **kw):
        t = self.cl.impl.get(key)
        return t and t.format(dir=self.dir, name=self.name, addr=self.addr, bin=self.program, sock=self.sock, **kw)

    def preseed(self, text):
        return sh(self.fmt("preseed_cmd"), stdin=text)


class Cluster:
    def __init__(self, impl, size, rec):
        self.impl, self.work, self.rec = impl, f"{LAB}/work-{impl['name']}", rec
        os.mkdir(self.work)
        self.nodes = [Node(self, i) for i in range(1, size + 1)]
        self.seq = 0

    def link(self, node, state):
        subprocess.run(["ip", "link", "set", node.name, state], check=True)
        return clock()

    def boot_yaml(self):
        n = self.nodes[0]
        return (BOOT + BODY).format(addr=n.addr, name=n.name)

    def join_yaml(self, n):
        first = self.nodes[0]
        with open(first.dir / "cluster.crt") as f:
            pem = f.read().replace("\n", "\n\n")        # the quoting that the LXD guide asks for
        style = self.impl["join"]                       # seed: as in the guide; full: + server_address
        text = (CONFIG + BODY).format(addr=n.addr, name=n.name)
        if style == "minimal":
            text = f"cluster:\n  server_name: {n.name}\n  enabled: true\n"
        if style != "seed":
            text += f"  server_address: {n.addr}:8443\n"
        return text + (f"  cluster_address: {first.addr}:8443\n  cluster_password: sekret\n"
                       f"  cluster_certificate: \"{pem}\"\n")

    def form(self):
        """From nothing to every member Online with pool, bridge and profile."""
        add = self.rec.add
        for n in self.nodes:
            n.prepare()
        t0 = clock()
        starts = [n.start() for n in self.nodes]
        for n, t in zip(self.nodes, starts):
            add("form.ready_s", n.wait_ready(t))
        if self.impl.get("ready_cmd"):
            for n in self.nodes:
                sh(n.fmt("ready_cmd"))
            add("form.all_ready_cmd_s", clock() - t0)
        steps = [(self.nodes[0], self.boot_yaml, "form.bootstrap_s")]
        steps += [(n, lambda n=n: self.join_yaml(n), "form.join_s") for n in self.nodes[1:]]
        for n, text, metric in steps:
            secs, rc, out = n.preseed(text())
            add(metric, secs)
            if rc:
                raise RuntimeError(f"preseed on {n.name} failed: {out}")
        self.until(self.all_online)
        add("form.total_online_s", clock() - t0)
        voters = min(3, len(self.nodes))
        if self.until(lambda m: sum(self.impl["voter_role"] in x["roles"] for x in m.values()) >= voters, limit=30):
            add("form.total_3voters_s", clock() - t0)
        c = self.nodes[-1].conn()
        for url in ("/1.0/storage-pools/default", "/1.0/networks/lxdbr0"):
            meta = c.req("GET", url)[1]
            if not isinstance(meta, dict) or meta.get("status") != "Created":
                self.rec.note(f"form: {url} is {meta}")

    def members(self, node=None, timeout=5):
        code, m = (node or self.nodes[0]).conn(timeout).req("GET", "/1.0/cluster/members?recursion=1")
        return {x["server_name"]: x for x in m} if code == 200 else {}

    def leader(self):
        for _ in range(100):
            for n in self.nodes:
                for name, m in self.members(n).items():
                    if self.impl["leader_role"] in m["roles"]:
                        return next(x for x in self.nodes if x.name == name)
            time.sleep(0.1)
        raise RuntimeError("no leader")

    def until(self, test, limit=120):
        """Whether test(members) came to hold."""
        t = clock()
        while clock() - t < limit:
            m = self.members()
            if m and test(m):
                return True
            time.sleep(0.05)
        return False

    def settle(self):
        self.until(self.all_online)
        time.sleep(2)

    def all_online(self, m):
        return len(m) == len(self.nodes) and all(x["status"] == "Online" for x in m.values())

    def profile(self, conn, prefix="w"):
        self.seq += 1
        return conn.req("POST", "/1.0/profiles", {"name": f"{prefix}{self.seq}", "config": {"user.n": str(self.seq)}})

    def destroy(self):
        for n in self.nodes:
            n.kill9()
        for n in self.nodes:
            n.remove()
        shutil.rmtree(self.work)


class Rec:
    def __init__(self, impl):
        self.impl, self.vals, self.notes = impl, collections.OrderedDict(), collections.Counter()

    def add(self, metric, value):
        self.vals.setdefault(metric, []).append(round(value, 6))

    def lat(self, metric, samples):
        """One round's latencies (seconds) as p50 and p99 in ms."""
        s = sorted(samples)
        if s:
            self.add(metric + ".p50_ms", 1e3 * statistics.median(s))
            self.add(metric + ".p99_ms", 1e3 * s[min(len(s) - 1, int(len(s) * 0.99))])

    def cli(self, metric, cmd):
        """Times a command; one that fails gives a note, never a figure."""
        secs, rc, out = sh(cmd)
        if rc:
            self.note(f"{metric}: rc={rc} {out}")
        else:
            self.add(metric, secs)

    def note(self, text):
        self.notes[text] += 1


def timed(fn, expect=(200, 201)):
    t = clock()
    code, meta = fn()
    if code not in expect:
        raise RuntimeError(f"HTTP {code}: {meta}")
    return clock() - t
