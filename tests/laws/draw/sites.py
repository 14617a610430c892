"""Draws the first site, as edits of an empty one: a base, and applications with one file each."""

from ..site import OWNERS, SOURCES
from .fields import SECRETS

POOLS = ("one", "two", "three")


def base(draw):
    source = {"prune": True, "secrets_dir": "$LAB/secrets", "env": ["LAB_SECRET"]}
    repository = {"git": "file://$LAB/repo", "ref": "main"}
    origin = draw.choice([repository, {"path": "$LAB/blue", "member": "node1"}])
    project = {"name": "lawshop", "storage": "one", "config": {"features.images": "false"}}
    image = {"name": "pulled", "source": "https://10.87.0.1:8443/1.0/images#crate", "certificate": "$(certificate)"}
    entries = {
        "red": ("sources", {"name": "red", "layers": ["red"], **repository, **source}),
        "blue": ("sources", {"name": "blue", "layers": ["blue"], "raw": True, **origin, **source}),
        "server": ("config", {"config": {"user.site": "lab"}}),
        "pool": ("storage_pools", {"name": "spare", "driver": "dir", "members": {"*": {}}}),
        "group": ("cluster_groups", {"name": "edge", "members": [draw.member()]}),
        "uplink": ("networks", {"name": "uplink", "type": "physical", "members": {"*": {"parent": "eth1"}}}),
        "shared": ("networks", bridge("shared", 9)),
        "project": ("projects", project | ({"network": "<shared.name>"} if draw.chance(0.3) else {})),
        "tools": ("profiles", {"name": "tools", "config": {"security.privileged": "true"}}),
        "image": ("images", image),
    }
    if draw.is_remote:
        # A source is only the name of an owner there, and a server pulls no image from itself.
        entries |= dict.fromkeys(SOURCES, ("owners", {}))
        del entries["image"], entries["group"]
    return [["add", identity, section, "base", body] for identity, (section, body) in entries.items()]


def bridge(name, subnet):
    return {"name": name, "type": "bridge", "config": {"ipv4.address": f"10.88.{subnet}.1/24", "ipv6.address": "none"}}


def application(draw, number):
    """Two instances with a profile, a volume, and a network that has an ACL and a forward."""
    file, member, owner = f"app{number}", draw.member(), draw.choice(OWNERS)
    acl, network, profile, volume = (f"{file}-{it}" for it in ("acl", "network", "profile", "volume"))
    scope = {"project": "<project.name>"} if draw.chance(0.2) else {}
    data = {"name": draw.name(), "pool": draw.choice(POOLS), "member": member, "delete": "allow"}
    edits = [
        ["give", file, owner],
        ["add", acl, "network_acls", file, {"name": draw.name()}],
        ["add", network, "networks", file, bridge(draw.name(), number)],
        ["add", profile, "profiles", file, {"name": draw.name(), **scope}],
        ["add", volume, "storage_volumes", file, data | scope],
        ["set", network, "config/security.acls", f"<{acl}.name>"],
        ["set", profile, "devices/eth0", interface(file)],
    ]
    for role, address in (("db", 10), ("web", 11)):
        identity = f"{file}-{role}"
        edits.append(["add", identity, "instances", file, instance(draw, file, member) | scope])
        if draw.chance(0.7):
            nic = interface(file) | {"ipv4.address": f"10.88.{number}.{address}"}
            edits.append(["set", identity, "devices/eth0", nic])
        if draw.chance(0.5):
            edits.append(["set", identity, "config/environment.PASSWORD", draw.choice(SECRETS)])
    if owner != "red" and draw.chance(0.7):  # A forward needs the grant that `red` lacks.
        edits.append(["add", f"{file}-forward", "network_forwards", file, forward(number, network, member)])
    return edits + attachment(f"{file}-db", volume)


def instance(draw, file, member):
    body = {"name": draw.name(), "image": "box", "state": "running", "member": member}
    permissions = {it: "allow" for it in ("restart", "rebuild", "delete") if draw.chance(0.85)}
    return body | permissions | {"profiles": ["default", f"<{file}-profile.name>"]}


def interface(file):
    return {"type": "nic", "name": "eth0", "network": f"<{file}-network.name>"}


def attachment(identity, volume):
    disk = {"type": "disk", "path": "/srv", "pool": f"<{volume}.pool>", "source": f"<{volume}.name>"}
    return [["set", identity, "devices/data", disk], ["set", identity, "member", f"<{volume}.member>"]]


def forward(number, network, member):
    port = {"protocol": "tcp", "listen_port": "8080", "description": "web"}
    port |= {"target_address": f"10.88.{number}.11", "target_port": "80"}
    return {"name": f"10.87.0.{100 + number}", "network": f"<{network}.name>", "member": member, "ports": [port]}
