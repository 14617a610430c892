"""The manifest of some choices. Every one is valid by itself."""

from .choices import Choices

ROOT = {"type": "disk", "path": "/", "pool": "one"}


def render(choices: Choices, prefix: str, features: set[str]) -> dict:
    """`prefix` begins the names of instances."""
    manifest: dict[str, list] = {}
    for part in (
        networks(choices, features),
        service(choices, prefix, features),
        shop(choices, prefix),
        rest(choices, features),
    ):
        for section, objects in part.items():
            manifest.setdefault(section, []).extend(objects)
    return manifest


def bridge(choices: Choices, index: int) -> str:
    return [choices["bridge"], "back0"][index]


def address(choices: Choices, index: int, host: int) -> str:
    return f"10.70.{choices['subnets'][index]}.{host}"


def networks(choices: Choices, features: set[str]) -> dict:
    configs = [{"ipv4.address": f"{address(choices, index, 1)}/24", "ipv6.address": "none"} for index in (0, 1)]
    part: dict[str, list] = {
        "networks": [{"name": bridge(choices, index), "config": configs[index]} for index in (0, 1)]
    }
    if choices["addresses"] == "no-dhcp":
        configs[0]["ipv4.dhcp"] = "false"
    if (acl := choices["acl"]) is not None:
        configs[1]["security.acls"] = acl
        has_sets = "address-sets" in features
        rule = {"action": "allow", "source": f"${acl}-clients" if has_sets else "198.51.100.0/24"}
        part["network_acls"] = [{"name": acl, "ingress": [rule], "egress": [{"action": "allow"}]}]
        if has_sets:
            part["network_address_sets"] = [{"name": f"{acl}-clients", "addresses": ["198.51.100.0/24"]}]
    if (zone := choices["zone"]) is not None:
        configs[0]["dns.zone.forward"] = zone
        name = "@" if "apex" in features else "www"
        part["network_zones"] = [{"name": zone}]
        part["network_zone_records"] = [{"zone": zone, "name": name, "entries": [{"type": "TXT", "value": "drawn"}]}]
    if (index := choices["forward"]) is not None:
        ports = [{"protocol": "tcp", "listen_port": "80", "target_address": address(choices, index, 10)}]
        part["network_forwards"] = [{"network": bridge(choices, index), "name": "192.0.2.7", "ports": ports}]
    return part


def service(choices: Choices, prefix: str, features: set[str]) -> dict:
    """Two running instances with one profile. In a cluster, the second is on a member that may be evacuated or down."""
    profile = {"name": choices["profile"], "config": {"user.tier": "front"}, "devices": {}}
    if choices["ownership"] == "exclusive":
        profile["ownership"] = "exclusive"
    hosts = choices["addresses"] if isinstance(choices["addresses"], tuple) else ()
    instances = {}
    for position, role in enumerate(["web", "api"]):
        nic = {"type": "nic", "network": bridge(choices, 0), "name": "eth0"}
        if hosts:
            nic["ipv4.address"] = address(choices, 0, hosts[position])
        instances[role] = instance(f"{prefix}{role}", "running") | {
            "profiles": [profile["name"]],
            "devices": {"eth0": nic},
        }
        if choices["proxy"] == role:
            listen = {"listen": "tcp:127.0.0.1:8080", "connect": "tcp:127.0.0.1:80"}
            instances[role]["devices"]["http"] = {"type": "proxy"} | listen
        if choices["root"] != "profile":
            instances[role]["devices"]["root" if choices["root"] == "instance" else "system"] = ROOT
    if choices["root"] == "profile":
        profile["devices"]["root"] = ROOT
    part = {"profiles": [profile], "instances": list(instances.values())}
    if "cluster" in features:
        instances["web"]["members"] = {"node1": {}}
        instances["api"]["members"] = {choices["member"]: {}}
    if choices["disk"] is not None:
        # A volume belongs to one member, and would keep the second instance from moving.
        part["storage_volumes"] = [{"name": "files", "pool": "two", "delete": "allow"}]
        if "cluster" in features:
            part["storage_volumes"][0]["members"] = {"node1": {}}
        disk = {"type": "disk", "pool": "two", "source": "files", "path": "/srv"}
        if choices["disk"] == "instance":
            instances["web"]["devices"]["own-files"] = disk
    part["profiles"].append({"name": "storage", "devices": {"files": disk} if choices["disk"] == "profile" else {}})
    instances["web"]["profiles"].append("storage")
    return part


def shop(choices: Choices, prefix: str) -> dict:
    """A project whose limits and restrictions just fit its stopped instances."""
    sizes = dict(zip(["first", "second"], choices["memory"], strict=True))
    if choices["extra"] is not None:
        sizes[choices["extra"]] = 32
    instances = [
        instance(f"{prefix}{name}", "stopped") | {"project": "shop", "config": {"limits.memory": f"{size}MiB"}}
        for name, size in sizes.items()
    ]
    nic = {"type": "nic", "network": bridge(choices, choices["access"]), "name": "eth0"}
    profile = {"name": "default", "project": "shop", "config": {"limits.cpu": choices["cpus"]}}
    # LXD 5.0.2 cannot migrate an instance of a full project, and crashes at one with a disk of the host.
    profile["config"]["cluster.evacuate"] = "stop"
    profile["devices"] = {"root": ROOT, "eth0": nic}
    config = {
        "features.images": "false",
        "limits.instances": len(sizes),
        "limits.cpu": choices["cpus"] * len(sizes),
        "limits.memory": f"{sum(sizes.values())}MiB",
    }
    if choices["processes"] != "nobody":
        config["limits.processes"] = 100 * len(sizes)
        for holder in [profile] if choices["processes"] == "profile" else instances:
            holder["config"]["limits.processes"] = 100
    if choices["restriction"] is not None:
        config |= {"restricted": "true", "restricted.networks.access": nic["network"]}
    if choices["restriction"] == "nesting":
        config["restricted.containers.nesting"] = "allow"
        instances[0]["config"]["security.nesting"] = "true"
    elif choices["restriction"] == "host-disk":
        config["restricted.devices.disk"] = "allow"
        profile["devices"]["host"] = {"type": "disk", "source": "/usr/share", "path": "/host"}
    elif choices["restriction"] == "isolated":
        config["restricted.containers.privilege"] = "isolated"
        profile["config"]["security.idmap.isolated"] = "true"
    return {"projects": [{"name": "shop", "config": config}], "profiles": [profile], "instances": instances}


def rest(choices: Choices, features: set[str]) -> dict:
    part: dict[str, list] = {}
    if choices["trial"]:
        part["storage_pools"] = [{"name": "scratch", "driver": "dir", "delete": "allow"}]
        part["projects"] = [{"name": "trial"}]
        part["profiles"] = [{"name": "default", "project": "trial", "devices": {"root": ROOT | {"pool": "scratch"}}}]
    if choices["image"] is not None:
        part["images"] = [{"name": "release", "file": f"images/{choices['image']}.tar"}]
    if choices["bucket"] is not None:
        part["storage_buckets"] = [{"name": "photos", "pool": "three", "delete": "allow"}]
        if "cluster" in features:
            part["storage_buckets"][0]["members"] = {"node2": {}}
        credentials = {"access_key": "file:/run/lab/secrets/first", "secret": "env:LAB_SECRET"}
        key = {"name": "app", "bucket": "three/photos", "role": choices["bucket"], "config": credentials}
        part["storage_bucket_keys"] = [key]
    return part


def instance(name: str, state: str) -> dict:
    return {"name": name, "image": "box", "state": state, "delete": "allow", "renamed_from": ""}
