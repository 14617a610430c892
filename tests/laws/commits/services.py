"""The site of laws 20 to 22: web servers with fixed addresses and secrets, and the edits of a week's work."""

import random
from copy import deepcopy
from dataclasses import dataclass, field

SECRETS = ["first", "second"]
CHECK = ["sh", "-c", 'read -r state </etc/state; [ "$state" = good ]']


@dataclass
class Service:
    host: int
    restart: str
    file_secret: str = SECRETS[0]
    variable_secret: str = SECRETS[0]
    state: str = "good"
    may_go: bool = False
    renamed_from: str = ""


@dataclass
class Services:
    """`${PREFIX}` begins the names of a site's objects, and `${NET}` its addresses."""

    subnet: int = 1
    release: int = 1
    names_used: int = 0
    by_name: dict[str, Service] = field(default_factory=dict)

    def new_name(self) -> str:
        self.names_used += 1
        return f"app{self.names_used}"

    def free_host(self, rng: random.Random) -> int:
        return rng.choice([host for host in range(10, 15) if all(it.host != host for it in self.by_name.values())])

    def add(self, rng: random.Random) -> None:
        self.by_name[self.new_name()] = Service(self.free_host(rng), rng.choice(["allow", "allow", "deny"]))

    def is_sick(self) -> bool:
        return any(service.state != "good" for service in self.by_name.values())

    def next(self) -> "Services":
        """The same services, without what stands in the files for one commit only."""
        after = deepcopy(self)
        for service in after.by_name.values():
            service.renamed_from, service.state = "", "good"
        return after

    def edited(self, rng: random.Random) -> "Services":
        after = self.next()
        name = rng.choice(sorted(after.by_name))
        service = after.by_name[name]
        leaving = [name for name, service in after.by_name.items() if service.may_go]
        edits = [
            "subnet",
            "address",
            "file",
            "variable",
            "profile",
            "sick",
            "rename",
            "rename",
            "count",
            "count",
        ]
        match rng.choice(edits + ["remove"] * 10 * bool(leaving)):
            case "subnet":
                after.subnet = after.subnet % 3 + 1
            case "address":
                service.host = after.free_host(rng)
            case "file":
                service.file_secret = other_secret(service.file_secret)
            case "variable":
                service.variable_secret = other_secret(service.variable_secret)
            case "profile":
                after.release += 1
            case "sick":
                service.state = "bad"
            case "rename":
                service.renamed_from, service.restart = (
                    name,
                    rng.choice(["allow", service.restart]),
                )
                after.by_name[after.new_name()] = after.by_name.pop(name)
            case "count" if len(after.by_name) > 2:
                service.may_go = True
            case "remove":
                del after.by_name[leaving[0]]
        while len(after.by_name) < 2 or (after.by_name, after.subnet, after.release) == self.unchanged():
            after.add(rng)
        return after

    def unchanged(self) -> tuple[dict[str, Service], int, int]:
        return self.next().by_name, self.subnet, self.release

    def manifest(self) -> dict:
        bridge = {
            "ipv4.address": f"${{NET}}.{self.subnet}.1/24",
            "ipv6.address": "none",
        }
        return {
            "networks": [{"name": "${BRIDGE}", "config": bridge}],
            "profiles": [
                {
                    "name": "${PREFIX}shop",
                    "config": {"environment.RELEASE": f"r{self.release}"},
                }
            ],
            "instances": [self.instance(name, service) for name, service in self.by_name.items()],
        }

    def instance(self, name: str, service: Service) -> dict:
        address = f"${{NET}}.{self.subnet}.{service.host}"
        declared = {
            "name": f"${{PREFIX}}{name}",
            "image": "box",
            "state": "running",
            "restart": service.restart,
            "profiles": ["default", "${PREFIX}shop"],
            "secrets": ["environment.TOKEN"],
            "config": {"environment.TOKEN": f"file:/run/lab/secrets/{service.variable_secret}"},
            "devices": {
                "eth0": {
                    "type": "nic",
                    "name": "eth0",
                    "network": "${BRIDGE}",
                    "ipv4.address": address,
                }
            },
            "files": {
                "/etc/key": {"secret": f"file:/run/lab/secrets/{service.file_secret}"},
                "/etc/state": {"content": f"{service.state}\n"},
            },
            "health": {"exec": CHECK, "interval": "1s", "failures": 1, "grace": "2s"},
        }
        if service.may_go:
            declared["delete"] = "allow"
        if service.renamed_from:
            declared["renamed_from"] = f"${{PREFIX}}{service.renamed_from}"
        return declared


def other_secret(secret: str) -> str:
    return SECRETS[1 - SECRETS.index(secret)]
