"""Draws bad releases of a service that gets real requests. It has its own random numbers, as backups do."""

import random

FAULTS = ("at once", "late", "new file", "check", "secret", "dependent", "prune", "acl")
WAYS = ("trial", "watch", "rollback", "source", "confirmation")


def step(seed: int, is_remote: bool, count: int) -> dict[str, object]:
    """LXD and Incus have neither ACLs on bridged interfaces, nor sources or confirmations."""
    stream = random.Random(f"requests {seed}")
    releases = []
    for fault in stream.sample(FAULTS[: -1 if is_remote else None] * 2, count):
        ways = [it for it in WAYS[: 3 if is_remote else None] if (fault, it) != ("prune", "rollback")]
        releases.append([fault, stream.choice(ways)])
    return {"do": "bad_releases", "name": f"law{seed}", "releases": releases, "uses_sops": stream.random() < 0.3}
