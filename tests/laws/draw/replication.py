"""Adds replication to a history on three real hosts with btrfs. It has its own random numbers, as backups do."""

import random

from ..site import Site


def added(seed, steps, files, members):
    """The steps with replicated instances, two acts on them, and the loss of a member."""
    stream = random.Random(f"replication {seed}")
    if stream.random() < 0.3:
        return steps
    replicated = []
    for step, file in zip(steps[1:], files, strict=False):
        site = Site().edited(step["edits"])
        holder = stream.choice(["db", "db", "web", "profile", "profile"])
        replicated += [f"{file}-{it}" for it in (("db", "web") if holder == "profile" else (holder,))]
        step["edits"] += [*keys(stream, f"{file}-{holder}", members), *preparations(site, file)]
    steps = [as_loss(stream, it) if it["do"] == "remove_member" else it for it in steps]
    acts = [{"do": stream.choice(["switch_over", "switch_over", "test_failover", "move_by_hand"])} for _ in range(2)]
    for step in [*acts, loss(stream, stream.choice(["return", "return", "replace", "relocate"]))]:
        step["identity"] = stream.choice(replicated)
        if step["do"] == "switch_over" and random.Random(f"force {seed} {len(steps)}").random() < 0.25:
            step["do"] = "force_failover"
        if step["do"] == "move_by_hand":
            step |= {"identity": f"{stream.choice(files)}-web", "member": stream.choice(members)}
        steps.insert(stream.choice([it for it in calm_positions(steps) if it > len(files)]), step)
    return steps


def calm_positions(steps):
    """The steps of this module do nothing while a fault lasts."""
    is_calm = True
    for position, step in enumerate(steps):
        if is_calm and step["do"] not in ("linger", "mend"):
            yield position
        is_calm = step["do"] == "mend" or (is_calm and step["do"] not in ("kill_member", "evacuate", "fill_pool"))
    yield len(steps)


def keys(stream, identity, members):
    config = {"replication.members": ",".join(stream.sample(members, 2)), "replication.interval": "3s"}
    config |= stream.choice(
        [{}, {"failover.mode": "manual"}, *[{"failover.mode": "auto", "failover.max_loss": "1h"}] * 2]
    )
    return [["set", identity, f"config/{name}", value] for name, value in config.items()]


def preparations(site, file):
    """Puts the volume on btrfs, and lets the forward follow its instance."""
    if site.entries[f"{file}-volume"].body["pool"] == "two":
        yield ["set", f"{file}-volume", "pool", "three"]
    project = "lawshop/" if "project" in site.entries[f"{file}-web"].body else ""
    yield ["set", f"{file}-forward", "config/target_instance", f"{project}<{file}-web.name>"]


def loss(stream, ending):
    return {"do": "lose_member", "only_daemon": stream.random() < 0.5, "ending": ending}


def as_loss(stream, removal):
    """A member cannot be replaced before its instances have failed over."""
    return loss(stream, "relocate" if removal["relocate"] else "replace") | {"member": removal["member"]}
