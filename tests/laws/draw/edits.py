"""Draws edits of one file. Each function yields the edits of one intention, or none if the file lacks the objects."""

from ..site import RENAMEABLE
from . import sites
from .fields import CONFIGURED, FIELDS, SECRETS


def any_field(draw, file):
    for identity in draw.pick(file, *FIELDS, count=3):
        is_physical = draw.body(identity).get("type") == "physical"
        fields = CONFIGURED if is_physical else FIELDS[draw.site.entries[identity].section]
        path, values = draw.choice(list(fields.items()))
        yield ["set", identity, path, draw.choice(values)]


def environment(draw, file):
    for identity in draw.pick(file, "instances", "profiles"):
        yield ["set", identity, "config/environment.MODE", draw.name()]


def power(draw, file):
    for identity in draw.pick(file, "instances"):
        yield ["set", identity, "state", draw.choice(FIELDS["instances"]["state"])]


def secret(draw, file):
    for identity in draw.pick(file, "instances", "profiles"):
        if draw.chance(0.5):
            yield ["set", identity, "config/environment.PASSWORD", draw.choice(SECRETS)]
        else:
            yield ["set", identity, "secrets", ["user.licence"]]
            yield ["set", identity, "config/user.licence", f"hush-{draw.name()}"]


def rename(draw, file):
    for identity in draw.pick(file, *RENAMEABLE, count=draw.choice([1, 1, 2, 4])):
        yield ["set", identity, "name", draw.name()]


def chain_or_swap(draw, file):
    match draw.pick(file, draw.choice(["instances", "instances", "storage_volumes"]), count=2):
        case [first, second]:
            yield ["set", first, "name", draw.body(second)["name"]]
            yield ["set", second, "name", draw.name() if draw.chance(0.7) else draw.body(first)["name"]]


def move(draw, file):
    for identity in draw.pick(file, "instances", "storage_volumes"):
        yield ["set", identity, "member", draw.other(draw.members, draw.body(identity)["member"])]


def change_pool(draw, file):
    for identity in draw.pick(file, "storage_volumes"):
        yield ["set", identity, "pool", draw.other(sites.POOLS, draw.body(identity)["pool"])]


def new_image(draw, file):
    for identity in draw.pick(file, "instances"):
        images = ["box", "crate"] if draw.is_remote else ["box", "crate", "<image.name>"]
        yield ["set", identity, "image", draw.other(images, draw.body(identity)["image"])]


def trade_addresses(draw, file):
    pair = draw.pick(file, "instances", count=2)
    for taker, giver in zip(pair, reversed(pair), strict=True):
        yield ["set", taker, "devices/eth0", draw.body(giver).get("devices", {}).get("eth0")]


def mac_address(draw, file):
    address = f"02:00:00:00:{draw.randrange(256):02x}:{draw.randrange(256):02x}"
    for identity in draw.pick(file, "instances", "profiles"):
        is_volatile = identity in draw.site.of("instances") and draw.chance(0.7)
        yield ["set", identity, "config/volatile.eth0.hwaddr" if is_volatile else "devices/eth0/hwaddr", address]


def attach_or_detach(draw, file):
    for identity in draw.pick(file, "instances"):
        if "data" in draw.body(identity).get("devices", {}):
            yield ["set", identity, "devices/data", None]
        else:
            for volume in draw.pick(file, "storage_volumes"):
                yield from sites.attachment(identity, volume)


def reach_host(draw, file):
    ways = [
        ("config/security.privileged", "true"),
        ("profiles", ["default", "<tools.name>"]),
        ("devices/host", {"type": "disk", "source": "$LAB/images", "path": "/mnt", "readonly": "true"}),
    ]
    if draw.claim("eth1"):
        nic = {"type": "nic", "name": "eth1"}
        ways += [("devices/eth1", nic | {"network": "<uplink.name>"})] * 3
        ways.append(("devices/eth1", nic | {"nictype": "physical", "parent": "eth1"}))
    for identity in draw.pick(file, "instances"):
        yield ["set", identity, *draw.choice(ways)]


def add(draw, file):
    name = draw.name()
    if draw.chance(0.5):
        section, body = "instances", sites.instance(draw, file, draw.member())
        body["profiles"] += ["<tools.name>"] if draw.chance(0.3) else []
    else:
        section, body = "storage_volumes", {"name": name, "pool": "one", "member": draw.member(), "delete": "allow"}
    yield ["add", name, section, file, body | draw.scope(file)]


def remove(draw, file):
    for identity in draw.pick(file, *RENAMEABLE, "network_forwards", "network_acls"):
        yield ["remove", identity]


WEIGHTS = {
    any_field: 4,
    environment: 2,
    power: 1,
    secret: 2,
    rename: 5,
    chain_or_swap: 1,
    move: 3,
    change_pool: 3,
    new_image: 2,
    trade_addresses: 1,
    mac_address: 1,
    attach_or_detach: 1,
    reach_host: 2,
    add: 2,
    remove: 2,
}
