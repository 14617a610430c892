"""A site as a set of choices. Each decides about two or three related objects, and a commit changes one or two choices."""

import random

Choices = dict[str, object]

# The values of each choice.
VALUES: dict[str, list] = {
    # The memory of the two instances of the project, whose limit is their sum.
    "memory": [(64, 64), (96, 32), (32, 96), (32, 32), (128, 128)],
    # Who has `limits.processes`. The project limits it unless nobody does.
    "processes": ["nobody", "profile", "instances"],
    # The CPUs in the profile of the project, whose limit fits its instances.
    "cpus": [1, 2],
    # Whether the project has a further instance, or another one in its place. Its limits leave no room.
    "extra": [None, "third", "other"],
    "restriction": [None, "plain", "nesting", "host-disk", "isolated"],
    # The bridge of the project, which is the only one that it may use.
    "access": [0, 1],
    # The third numbers of the subnets of the two bridges.
    "subnets": [(1, 2), (2, 1), (3, 2), (2, 3), (1, 4)],
    "bridge": ["front0", "edge0"],
    # The last numbers of the fixed addresses of two instances, and whether the bridge has DHCP without any.
    "addresses": [(10, 11), (11, 10), (11, 12), (), "no-dhcp"],
    "forward": [None, 0, 1],
    "acl": [None, "web", "strict"],
    "zone": [None, "one.test", "two.test"],
    # A project with a pool that only its default profile uses.
    "trial": [False, True],
    # Who attaches a volume at /srv, each under another name.
    "disk": [None, "instance", "profile"],
    # Who has the root disk. No order moves it between a profile and its instances under another name.
    "root": ["profile", "instance", "renamed"],
    "proxy": [None, "web", "api"],
    "profile": ["base", "common"],
    "ownership": ["shared", "exclusive"],
    "image": [None, "box", "crate"],
    "bucket": [None, "read-only", "admin"],
    "member": ["node2", "node3"],
}

# The choices that need more than any server and any release of the program has.
NEEDS = {"ownership": "new-kinds", "image": "new-kinds", "bucket": "buckets", "member": "cluster"}


def first(rng: random.Random, features: set[str]) -> Choices:
    return {name: rng.choice(values) if is_open(name, features) else values[0] for name, values in VALUES.items()}


def changed(choices: Choices, rng: random.Random, features: set[str]) -> Choices:
    names = rng.sample([name for name in VALUES if is_open(name, features)], rng.choice([1, 1, 2]))
    return choices | {name: rng.choice([value for value in VALUES[name] if value != choices[name]]) for name in names}


def is_open(name: str, features: set[str]) -> bool:
    return name not in NEEDS or NEEDS[name] in features


def may_be_refused(old: Choices, new: Choices) -> bool:
    """Whether a commit may have no valid order: it needs data to be deleted first, or two root disks."""
    loses_instance = old["extra"] is not None and old["extra"] != new["extra"]
    grows = new["cpus"] > old["cpus"] or sum(new["memory"]) > sum(old["memory"])
    needs_room = grows or new["extra"] is not None or old["processes"] != new["processes"]
    return loses_instance and needs_room or {old["root"], new["root"]} == {"profile", "renamed"}
