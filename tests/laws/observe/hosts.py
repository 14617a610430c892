"""What is on the machines, read from their files and processes."""

import json
import re
import subprocess
from dataclasses import dataclass, field
from itertools import takewhile
from pathlib import Path

from ..site import volume_key

KEPT = re.compile(r"^kept\.([0-9a-f]+)\.?")
KEPT_ON_SERVER = re.compile(r"seedbed-kept-.*-([0-9a-f]+)$")


@dataclass
class Container:
    """A container that runs or is frozen. `run` differs after each start."""

    key: str
    member: str
    run: object
    environment: dict = field(default_factory=dict)
    macs: dict = field(default_factory=dict)
    mounts: set = field(default_factory=set)
    is_frozen: bool = False


@dataclass
class Store:
    """A root or a volume. A witness is `file NAME`, `snapshot NUMBER …` or `backup NAME`."""

    key: str
    member: str
    witnesses: set
    path: Path | None = None
    crashes: int = 0
    starts: int = 0
    kept_tag: str | None = None  # For kept data, the end of its id.

    @property
    def is_staged(self):
        """Whether it is a temporary copy, such as that of a backup in progress."""
        return bool(self.path) and self.path.parent.name.startswith(".")


@dataclass
class Hosts:
    containers: list[Container] = field(default_factory=list)
    stores: list[Store] = field(default_factory=list)
    bridges: dict[str, set] = field(default_factory=dict)
    kept: list[Store] = field(default_factory=list)  # What members have set aside.

    def container(self, key):
        return next((it for it in self.containers if it.key == key), None)

    def witnesses(self, key=None):
        return {witness for store in self.stores if key in (None, store.key) for witness in store.witnesses}


def read(host, members):
    reader = {"fake": FakeMachine, "linux": RealMachine}.get(host, ServerMachine)
    hosts = Hosts()
    for member in members:
        machine = reader(member)
        hosts.containers += machine.containers()
        for store in machine.stores():
            (hosts.kept if store.kept_tag else hosts.stores).append(store)
        hosts.bridges[member] = machine.bridges()
    return hosts


def staged_backups(member):
    """The names of the backups whose archives are on a member."""
    records = [json.loads(it.read_text()) for it in Path(member, "backups").glob("*.json")]
    return {it["name"] for it in records if Path(member, "backups", it["file"]).exists()}


def without_project(name):
    return name.rpartition("_")[2]


def kept_tag(name):
    return found[1] if (found := KEPT.match(name) or KEPT_ON_SERVER.search(name)) else None


def store_key(member, pool, directory, name):
    name = without_project(name)
    return volume_key(pool, name, member) if directory == "custom" else f"instance/{name}"


@dataclass
class FakeMachine:
    """Simulated volumes hold no files, so their snapshots are the witnesses. Starts are counted in the log."""

    member: str

    def containers(self):
        log = Path(f"{self.member}.log").read_text()
        for name, container in self._table("containers").items():
            if started := container["started"]:
                name = without_project(name)
                starts = len(re.findall(rf"object=\S*\b{name}\b.* step=start it", log))
                devices = started.get("devices", {}).values()
                macs = {it["nic"]["name"]: bytes(it["nic"]["hwaddr"]).hex(":") for it in devices if "nic" in it}
                # Release 47866fb4 keeps no settings, so a physical interface cannot be found missing there.
                macs |= dict.fromkeys((container.get("settings") or {"interfaces": ["eth1"]}).get("interfaces", []))
                mounts = {it["disk"]["path"] for it in devices if "disk" in it}
                run = (self.member, name, starts)
                yield Container(f"instance/{name}", self.member, run, started["environment"], macs, mounts)

    def stores(self):
        for place, volume in self._table("volumes").items():
            if volume["id"]["kind"] != "image":
                witnesses = {f"snapshot {it}" for it in volume["snapshots"]}
                key = store_key(self.member, *place.split("/"))
                yield Store(key, self.member, witnesses, kept_tag=kept_tag(volume["id"]["name"]))

    def bridges(self):
        return {name for name, it in self._table("network").get("bridges", {}).items() if it["interface"]}

    def _table(self, name):
        """The file is a sequence of maps, of which the later ones change the first."""
        file = Path(self.member, f"fake-{name}.json")
        text, table = file.read_text() if file.exists() else "{}", {}
        while True:
            entries, end = json.JSONDecoder().raw_decode(text)
            table |= entries
            if not (text := text[end:].strip()):
                return {key: value for key, value in table.items() if value is not None}


@dataclass
class RealMachine:
    member: str
    volume_files = "files"

    def containers(self):
        for process in Path("/proc").glob("[0-9]*"):
            try:
                if (process / "cmdline").read_bytes().startswith(b"/bin/sh\0/sbin/init\0"):
                    yield from self._container_of(process)
            except OSError:
                continue  # The process has ended.

    def _container_of(self, init):
        parent = re.search(r"PPid:\s*(\d+)", (init / "status").read_text())[1]
        title = Path("/proc", parent, "cmdline").read_text()
        if monitor := re.match(rf"\[lxc monitor\] \S*/{self.member}/containers ([\w-]+)", title):
            environment = dict(it.split("=", 1) for it in (init / "environ").read_text().split("\0") if "=" in it)
            macs = {it.parent.name: it.read_text().strip() for it in init.glob("root/sys/class/net/eth*/address")}
            mounts = {line.split()[4] for line in (init / "mountinfo").read_text().splitlines()}
            key = f"instance/{without_project(monitor[1])}"
            yield Container(key, self.member, init.name, environment, macs, mounts, is_frozen(init))

    def stores(self):
        for directory, inner in (("containers", "rootfs"), ("custom", self.volume_files)):
            for volume in sorted(Path("disks", self.member).glob(f"*/{directory}/*")):
                path, pool, name = volume / inner, volume.parents[1], volume.name
                if name.endswith(".replica") or not path.exists():
                    continue
                witnesses = {f"file {it}" for it in intact_witnesses(path)}
                for snapshot in pool.glob(f"{directory}-snapshots/{name}/*"):
                    witnesses |= {f"snapshot {snapshot.name} {it}" for it in intact_witnesses(snapshot / inner)}
                boots = (path / "boots").read_text().split() if (path / "boots").exists() else []
                crashes = len(list(takewhile("crash".__eq__, reversed(boots))))
                key = store_key(self.member, pool.name, directory, KEPT.sub("", name))
                yield Store(key, self.member, witnesses, path, crashes, len(boots), kept_tag(name))

    def bridges(self):
        links = subprocess.check_output(["ip", "-n", self.member, "-json", "link", "show", "type", "bridge"])
        return {it["ifname"] for it in json.loads(links) if it}


class ServerMachine(RealMachine):
    """A member of LXD or Incus."""

    volume_files = ""


def is_frozen(process):
    groups = dict(line.split(":", 2)[1:] for line in (process / "cgroup").read_text().splitlines())
    if "freezer" in groups:
        return "FROZEN" in Path(f"/sys/fs/cgroup/freezer{groups['freezer']}/freezer.state").read_text()
    return "frozen 1" in Path(f"/sys/fs/cgroup{groups['']}/cgroup.events").read_text()


def intact_witnesses(directory):
    files = [*directory.glob("witness-*"), *directory.glob("inner/witness-*")]
    return [it.name for it in files if it.read_text().strip() == it.name]
