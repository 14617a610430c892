"""Draws a preseed from the key tables. A real server says which of the drawn keys it takes together."""

import csv
import re
from fnmatch import fnmatch
from random import Random
from typing import Any, NamedTuple

from lab.servers import TOP

from .machine import Machine, Preseed


class Row(NamedTuple):
    entity: str
    key: str
    form: str
    scope: str
    default: str
    dialect: str
    edit: str
    words: str


def table(name: str) -> list[list[str]]:
    lines = (TOP / "src/kinds/tables" / name).read_text().splitlines()[1:]
    return list(csv.reader(lines, delimiter="\t", quoting=csv.QUOTE_NONE))


ROWS = [Row(*cells) for cells in table("keys.tsv")]
REFUSED = [key for _, key, _, support, *_ in table("capabilities.tsv") if support == "refused" and key != "*"]
REFUSED += ["security.acls.default.*.action"]
# Patterns, the daemon's own keys, and one that crashes the request on a standalone LXD 5.0 or Incus 6.0.
NOT_DRAWN = re.compile(r"[A-Z*]|^volatile|^cluster.offline_threshold")

# The spellings of a value.
Value = list[Any]
EMPTY: Value = ["", None]
VALUES: dict[str, list[Value]] = {
    "bool": [[True, "true", "Yes", "on", 1], [False, "FALSE", "no", "off", 0]],
    "size": [["256MiB", "262144KiB", 268435456, "268435456B"], ["300MB", "300000kB"]],
    "memory": [["1GiB", "1024MiB"], ["50%"]],
    "cpus": [[1, "1"]],
    "mac": [["02:00:00:aa:bb:01", "02:00:00:AA:BB:01"]],
    "cidr4": [["10.77.0.1/24"]],
    "cidr6": [["fd42:77::1/64", "FD42:0077:0:0::1/64"]],
    "ipv6": [["fd42:77::9", "fd42:77:0:0:0:0:0:9"]],
    "[subnet4]": [["192.0.2.0/25,192.0.2.128/25", "192.0.2.0/25, 192.0.2.128/25"]],
    "[subnet6]": [["2001:db8::/64", "2001:0DB8:0::/64"]],
    "[range4]": [["10.77.0.10-10.77.0.20"]],
    "expiry": [["1d"]],
}
CLIENTS: list[Value] = [["[::1]:8443", "[0:0::1]:8443", "[::1]"], ["127.0.0.1", "127.0.0.1:8443"], [":8443"]]


def values(row: Row) -> list[Value]:
    """The values of a key, its default first."""
    found = CLIENTS if row.key == "core.https_address" else VALUES.get(row.form, [])
    found = found + [[word] for word in row.words.split("|") if word not in ("-", "…")]
    if row.form.startswith("integer"):
        least = max([5, *map(int, re.findall(r" (\d+)\.\.", row.form))])
        found = [*found, [least, str(least)]]
    if row.default != "-" and " " not in row.default:
        spellings = [it for it in found if row.default in [str(one).lower() for one in it]]
        found = [spellings[0] if spellings else [row.default], *found]
    return found


class Drawing:
    def __init__(self, seed: int, server: Machine, with_refused: bool) -> None:
        self.dice, self.server, self.with_refused = Random(seed), server, with_refused

    def create(self, collection: str, body: dict[str, Any]) -> str:
        status, answer = self.server.request("POST", collection, body)
        assert status in (200, 201), answer
        return f"{collection}/{body['name']}"

    def takes(self, path: str, body: dict[str, Any]) -> bool:
        return self.server.request("PUT", path, body)[0] < 400

    def keys(self, entity: str, count: int, path: str, device: str = "") -> dict[str, Value]:
        """Tries so many keys on the object at `path`, and returns those that it has taken."""
        rows = [it for it in ROWS if it.entity == entity and values(it) and not NOT_DRAWN.search(it.key)]
        rows = [it for it in rows if self.with_refused or not any(fnmatch(it.key, key) for key in REFUSED)]
        usual = [it for it in rows if entity == "network-bridge" and re.fullmatch(r"ipv..(address|nat)", it.key)]
        others = [it for it in rows if it not in usual]
        taken = {}
        for row in usual + self.dice.sample(others, min(count, len(others))):
            value = self.dice.choice([values(row)[0], self.dice.choice(values(row))])
            before, body = self.server.get(path), self.server.get(path)
            (body["devices"][device] if device else body["config"])[row.key] = str(value[0])
            if self.takes(path, body):
                taken[row.key] = value
                # LXD 5.0 turns such a key off for an empty value. Incus and Seedbed unset it.
                is_on_by_default = entity == "server" and row.default == "true"
                if self.dice.random() < 0.2 and not is_on_by_default and self.takes(path, before):
                    # LXD 5.0 reads a null among the keys of the server as the text "<nil>".
                    taken[row.key] = [""] if entity == "server" else EMPTY
        return taken

    def preseeds(self, product: str) -> tuple[Preseed, Preseed]:
        """One preseed in two spellings."""
        driver, dice = self.dice.choice(["dir", "btrfs"]), self.dice
        sized = {"size": "256MiB"} if driver == "btrfs" else {}
        pool = self.keys(
            f"storage-{driver}", 5, self.create("/storage-pools", {"name": "main", "driver": driver, "config": sized})
        )
        place = f"/var/lib/{product}/" + ("disks/main.img" if sized else "storage-pools/main")
        pool |= dice.choice(
            [{}, {"source": EMPTY}, {"source": [place]}, {"volatile.initial_source": ["/dev/gone"]}]
        ) | dict.fromkeys(sized, VALUES["size"][0])
        bridge = self.keys("network-bridge", 10, self.create("/networks", {"name": "br0"}))
        if bridge.get("ipv4.address") not in VALUES["cidr4"]:
            # The real servers store a range outside the subnet, which no client can use. Seedbed refuses it (SB043).
            bridge.pop("ipv4.dhcp.ranges", None)
        root, nic = {"type": "disk", "path": "/", "pool": "main"}, {"type": "nic", "network": "br0"}
        path = self.create("/profiles", {"name": "web", "devices": {"root": root, "eth0": nic}})
        config = self.keys("instance", 30, path)
        of_root, of_nic = self.keys("device-disk", 6, path, "root"), self.keys("device-nic-bridged", 8, path, "eth0")
        project = self.keys("project", 15, self.create("/projects", {"name": "team"}))
        server, profile = self.keys("server", len(ROWS), ""), dice.choice(["default", "web"])

        def spelled(keys: dict[str, Value]) -> dict[str, Any]:
            return {key: dice.choice(spellings) for key, spellings in keys.items()}

        def preseed() -> Preseed:
            devices = {"root": root | spelled(of_root), "eth0": nic | spelled(of_nic)}
            return {
                "config": spelled(server),
                "storage_pools": [{"name": "main", "driver": driver, "config": spelled(pool)}],
                "networks": [{"name": "br0", "type": dice.choice(["bridge", *EMPTY]), "config": spelled(bridge)}],
                "projects": [{"name": "team", "description": dice.choice(EMPTY), "config": spelled(project)}],
                "profiles": [{"name": profile, "config": spelled(config), "devices": devices}],
                "cluster": None,
            }

        return preseed(), preseed()
