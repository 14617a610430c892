"""Law 19. After an apply that exits with 0, the server equals one that got only the last files."""

import json
import random
from collections import Counter
from pathlib import Path

from .owner import OwnedSite
from .session import OWNER, report, require

SERVER_KEYS = {
    "images.remote_cache_expiry": ["3", "5"],
    "images.auto_update_interval": ["0", "12"],
    "core.proxy_ignore_hosts": ["a.example", "b.example"],
    "user.api_token": ["hush-one", "hush-two"],
}
OWN_KEYS = {"user.a": ["1", "2"], "user.db_password": ["hush-one", "hush-two"], "user.text": ["a\nb\n", "c"]}
COMPARED = ["description", "config", "devices", "profiles", "ingress", "egress"]


class Session:
    def __init__(self, seed: int, members: int) -> None:
        self.rng = random.Random(seed)
        self.name = f"law{seed}-app"
        self.server = OwnedSite(members).server
        self.counts: Counter[str] = Counter()
        self.options = self.rng.choice([[], OWNER])
        self.server_keys = SERVER_KEYS
        if self.server.product != "incus":
            self.server_keys = SERVER_KEYS | {"core.trust_password": ["hush-long-one", "hush-long-two"]}
        self.paths = {
            "lxc delete": f"instances/{self.name}",
            "lxc profile delete": "profiles/app",
            "lxc network delete": "networks/br-law",
            "lxc network acl delete": "network-acls/wall",
            "lxc storage volume delete one": "storage-pools/one/volumes/custom/data",
        }

    def some(self, values: dict[str, list], share: float = 0.5) -> dict:
        return {name: self.rng.choice(choices) for name, choices in values.items() if self.rng.random() < share}

    def fields(self, **more: list) -> dict:
        configs = [self.some(OWN_KEYS), {}]
        return self.some({"description": ["one", "two", ""], "config": configs} | more, 0.7)

    def draw(self) -> None:
        rule = {"action": "allow", "protocol": "tcp", "destination_port": "22", "state": "enabled"}
        devices = [{"off": {"type": "none"}}, {"other": {"type": "none"}}, {}]
        network = {"name": "br-law"} | self.fields()
        network["config"] = network.get("config", {}) | {"ipv4.address": "none", "ipv6.address": "none"}
        profiles = {"profiles": self.rng.choice([["default"], ["default", "app"]])}
        objects = {
            "profiles": [{"name": "app"} | self.fields(devices=devices)],
            "networks": [network],
            "network_acls": [{"name": "wall"} | self.fields(ingress=[[rule], []], egress=[[rule], []])],
            "storage_volumes": [{"name": "data", "pool": "one"} | self.fields()],
            "instances": [{"name": self.name, "image": "box"} | profiles | self.fields(devices=devices)],
        }
        self.server.write("site/objects.yaml", objects)
        keys = list(self.some(self.server_keys, self.rng.choice([0, 0.5, 0.8])).items())
        self.rng.shuffle(keys)
        for name, part in (("a", keys[::2]), ("b", keys[1::2])):
            Path(f"site/{name}.yaml").unlink(missing_ok=True)
            if part:
                self.server.write(f"site/{name}.yaml", {"config": dict(part)})
        self.counts["sets without keys of the server"] += not keys

    def apply(self, path: str) -> None:
        applied = self.server.seedbed("apply", path, *self.options)
        require(applied.code == 0, "a valid set is not applied", applied.text)
        self.counts["applies"] += 1

    def stored(self) -> dict:
        found = {"server": {name: self.server.get("/1.0")["config"].get(name) for name in self.server_keys}}
        for path in self.paths.values():
            answer = self.server.get(f"/1.0/{path}")
            config = {name: value for name, value in answer["config"].items() if name.startswith(("user.", "ipv"))}
            found[path] = {field: answer.get(field) or None for field in COMPARED} | {"config": config}
        return found

    def empty_server(self) -> None:
        self.server.shell(f"lxc stop --force {self.name} || true")
        for command, path in self.paths.items():
            self.server.shell(f"{command} {path.rsplit('/', 1)[1]}")
        for name in self.server_keys:
            self.server.attempt(f"lxc config unset {name}")

    def play(self, commits: int) -> None:
        Path("site").mkdir()
        for _ in range(commits):
            for _ in range(3):
                self.draw()
                self.apply("site")
            reached = self.stored()
            if not self.options and Path("site/b.yaml").exists():
                self.apply("site/b.yaml")
                require(self.stored() == reached, "one file has unset the keys of another", json.dumps(self.stored()))
            self.empty_server()
            self.apply("site")
            fresh = self.stored()
            differing = {path: [reached[path], fresh[path]] for path in fresh if reached[path] != fresh[path]}
            require(not differing, "earlier files have left something behind", json.dumps(differing))
            self.counts["comparisons"] += 1


if __name__ == "__main__":
    report(Session)
