"""What a daemon has stored, as flat paths with their values."""

import re
from collections.abc import Iterator
from typing import Any

from .machine import Machine

FIELDS = ["description", "driver", "type", "config", "devices"]


def objects(machine: Machine) -> Iterator[tuple[str, dict[str, Any]]]:
    server = machine.get("")
    server["config"].pop("user.seedbed.key", None)  # The key of Seedbed's records.
    yield "server", server
    # A cluster shows the keys of a member only on request.
    own = f"?target={server['environment']['server_name']}" if server["environment"]["server_clustered"] else ""
    pools = machine.get("/storage-pools?recursion=1") or []
    yield from ((f"pool/{it['name']}", machine.get(f"/storage-pools/{it['name']}{own}")) for it in pools)
    networks = [it["name"] for it in machine.get("/networks?recursion=1") if it["managed"]]
    yield from ((f"network/{name}", machine.get(f"/networks/{name}{own}")) for name in networks)
    for project in machine.get("/projects?recursion=1"):
        name, query = project["name"], f"?recursion=1&project={project['name']}"
        yield f"project/{name}", project
        # Seedbed keeps its records on a server in profiles.
        profiles = [it for it in machine.get(f"/profiles{query}") if not it["name"].startswith("seedbed")]
        yield from ((f"profile/{name}:{it['name']}", it) for it in profiles)
        for pool in pools:
            volumes = machine.get(f"/storage-pools/{pool['name']}/volumes/custom{query}") or []
            yield from ((f"volume/{name}:{pool['name']}/{it['name']}", it) for it in volumes)


def leaves(path: str, value: object) -> Iterator[tuple[str, str]]:
    if isinstance(value, dict):
        for key, inner in value.items():
            yield from leaves(f"{path} {key}", inner)
    elif value not in (None, ""):
        yield path, str(value)


def read(machine: Machine, text: str) -> dict[str, str]:
    """A value that each daemon chooses in its own way is only said to be there, unless the preseed `text` has it."""
    found = {}
    for name, answer in objects(machine):
        found[name] = "exists"
        for path, value in leaves(name, {field: answer.get(field) for field in FIELDS}):
            is_off = " features." in path and value == "false"
            if is_off or " volatile." in path or re.match(r"Default \w* ?(profile|project)", value):
                continue
            is_chosen = re.fullmatch(r"network/.* ipv[46].address|pool/.* source", path) and value not in text
            found[path] = "(chosen)" if is_chosen and value != "none" else value
    return found
