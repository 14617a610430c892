"""Acts by hand between a change and its way back. Seedbed may refuse them.

Each is a generator. It acts, and yields a check of what must outlast the way back, or ends if it was refused. When it
is resumed, it takes the act back, so that the cluster matches the manifests again.
"""

from collections.abc import Callable, Iterator
from typing import Any

from ..checks import data, dead_end, undo
from ..observe import view
from ..observe.plans import key_of
from ..site import volume_key
from ..violation import Violation
from .commands import command, scope
from .failovers import await_rounds, can_fail_over, succeed
from .kept import power_on
from .ownership import suspend
from .world import World


def protect(world, detour, identity, _member):
    key = detour.key(identity)
    if "protect" in detour.target.body(identity) or world.latest.is_protected(key):
        return
    full_key = world.latest.status[key]["key"]
    succeed(world, f"seedbed protect {full_key}")
    yield lambda: undo.protection_stays([detour.key(identity)], world.latest)
    succeed(world, f"seedbed protect {full_key} --off")


def configure(world, detour, identity, _member):
    """Sets an undeclared key, and a declared one unless a source would repair that."""

    def stored():
        return world.latest.stored.get(detour.key(identity), {"config": {}})

    def check():
        for name in names:
            yield from undo.act_stays(name, detour.key(identity), "manual", stored()["config"].get(name))

    tier = None if detour.is_by_source else stored()["config"].get("user.tier")
    names = ["user.meanwhile", *(["user.tier"] if tier else [])]
    if world.lab.do(command("config set", stored(), " ".join(f"{it}=manual" for it in names))).code == 0:
        yield check
        succeed(world, command("config unset", stored(), "user.meanwhile"))
        if tier:
            succeed(world, command("config set", stored(), f"user.tier={tier}"))


def expect_new_owner(world, detour, identity):
    """With `prune: strict`, a change of the owner clears `delete: allow`."""
    if any((site.body(identity) or {}).get("prune") == "strict" for site in (world.site, detour.target)):
        detour.undeletable.add(detour.key(identity))


def change_owner(world, detour, identity, _member):
    """Gives an instance to a source, or takes it from its source."""

    def check():
        unowned = {key_of(it["key"]) for it in world.read(lambda: view.answer(world.lab, "export"))["objects"]}
        return undo.act_stays("the owner", detour.key(identity), is_owned, detour.key(identity) in unowned)

    if detour.is_by_source or "blue" not in world.sources:
        return
    is_owned, full_key = detour.owner != "hand", world.latest.status[detour.key(identity)]["key"]
    source = detour.owner if is_owned else "blue"
    adopt, release = f"seedbed adopt {full_key} --source {source}", f"seedbed adopt {full_key} --release"
    expect_new_owner(world, detour, identity)
    suspend(world, source)
    succeed(world, release if is_owned else adopt)
    yield check
    succeed(world, adopt if is_owned else release)


def copy(world, detour, identity, member):
    key = detour.key(identity)
    stored, witnesses = world.latest.stored[key], world.latest.hosts.witnesses(key)
    twin = stored | {"name": world.new_name(stored["name"])}
    member = stored["location"] if volumes_of(stored) else member
    if world.lab.do(command("copy", stored, f"{twin['name']} --target {member}")).code == 0:
        world.lab.do(command("move", twin, "--storage three"))
        yield lambda: data.copy_is_complete(f"instance/{twin['name']}", witnesses, world.latest)
        succeed(world, command("delete", twin))


def copy_volume(world, detour, _identity, member):
    """Copies a volume that the change leaves in place. An attached one cannot be renamed or moved, so its copy is."""
    original = min(detour.before.of("storage-volume").keys() & detour.target.bodies().keys(), default=None)
    if not original:
        return
    stored, witnesses = detour.before.stored[original], detour.before.hosts.witnesses(original)
    pool, source = original.split("/")[1], stored["name"]
    first, second, third = (world.new_name(source) for _ in range(3))
    here = f"{stored['location']}{scope(stored)}"
    if world.lab.do(f"seedbed storage volume copy {pool}/{source} one/{first} --target {here}").code != 0:
        return
    succeed(world, f"seedbed storage volume rename one {first} {second} --target {here}")
    names = f"one/{second} three/{third}"
    succeed(world, f"seedbed storage volume move {names} --destination-target {member} --target {here}")
    key = volume_key("three", third, member)
    yield lambda: data.copy_is_complete(key, witnesses, world.latest)
    succeed(world, f"seedbed storage volume delete three {third} --target {member}{scope(stored)}")


def rename(world, detour, identity, _member):
    """Only an instance that is stopped and has no source can be renamed."""
    key = detour.key(identity)
    stored, full_key = detour.before.stored[key], world.latest.status[key]["key"]
    renamed = stored | {"name": world.new_name(stored["name"])}
    if detour.owner != "hand":
        expect_new_owner(world, detour, identity)
        succeed(world, f"seedbed adopt {full_key} --release")
    world.lab.do(command("stop", stored, "--force"))
    world.promise.may_restart.add(key)
    is_renamed = world.lab.do(command("rename", stored, renamed["name"])).code == 0
    if is_renamed:
        detour.displaced[key] = f"instance/{renamed['name']}"
        detour.undeclared.add(key)
    yield lambda: undo.act_stays("the name", key, is_renamed, key not in world.latest.stored)
    if is_renamed:
        if detour.opening == "apply":  # A way back by command may have brought the earlier owner back.
            world.lab.do(f"seedbed adopt {full_key.replace(stored['name'], renamed['name'])} --release")
        world.lab.do(command("stop", renamed, "--force"))
        succeed(world, command("rename", renamed, stored["name"]))
        del detour.displaced[key]
    if detour.owner != "hand":
        succeed(world, f"seedbed adopt {full_key} --source {detour.owner}")
    if not world.look().should_run(key):
        power_on(world, stored)


def move(world, detour, identity, member):
    key = detour.key(identity)
    stored = world.latest.stored[key]
    # The way back cannot attach a volume of another member again, and says so.
    earlier = detour.before.stored.get(detour.in_force.key(identity), stored)
    if set(volumes_of(earlier)) - set(volumes_of(stored)):
        return
    if member == stored["location"] or world.lab.do(command("move", stored, f"--target {member} --restart")).code != 0:
        return
    world.promise.may_restart.add(key)
    # A rollback by command undoes later manual edits of its objects.
    yield lambda: [] if detour.ending.startswith("roll back") else stays_on(world, key, member)
    if world.latest.stored[key]["location"] != stored["location"]:
        succeed(world, command("move", stored, f"--target {stored['location']} --restart"))


def fail_over(world, detour, identity, _member):
    """Switches an instance over, if its present member will be its standby."""
    key = detour.key(identity)
    stored = world.latest.stored[key]
    home = stored["location"]
    if not can_fail_over(world, key) or home not in stored["expanded_config"]["replication.members"]:
        return
    standby = world.replicas()[key]["standby"]
    # The list may not know yet of a copy that the act before has made.
    if not succeed(world, command("failover", stored, "--yes"), unless=dead_end.ADDRESS_TAKEN):
        return
    world.promise.may_restart.add(key)
    detour.displaced |= {volume_key(*it, home): volume_key(*it, standby) for it in volumes_of(stored)}
    yield lambda: stays_on(world, key, standby)
    await_rounds(world, [key])
    succeed(world, command("failover", stored, "--yes"))


def back_up(world: World, detour: Any, identity: str, _member: str) -> Iterator[Callable[[], Iterator[Violation]]]:
    """Makes two backups while a rule keeps only one. The rollback brings back the rule that keeps both."""

    def listed() -> list[str]:
        return [it["id"] for it in world.read(lambda: view.answer(world.lab, "backup", "list", *name.split()))]

    key = detour.key(identity)
    stored = world.latest.stored[key]
    name = f"{stored['name']}{scope(stored)}"
    if detour.before.stored.get(key, {}).get("expanded_config", {}).get("backups.keep") != "2":
        return
    world.report(undo.shorter_rule_is_announced(key, detour.plan))
    seen: list[str] = []
    for _ in range(2):
        if world.lab.do(f"seedbed backup create {name}").code != 0:
            return
        seen += [it for it in listed() if it not in seen]
    world.lab.must("sleep 2")
    yield lambda: undo.backups_stay(key, seen, listed() if detour.key(identity) == key else seen)


def stays_on(world, key, member):
    return undo.act_stays("the member", key, member, world.latest.stored.get(key, {}).get("location"))


def volumes_of(stored):
    return [(it["pool"], it["source"]) for it in stored["expanded_devices"].values() if "pool" in it and "source" in it]


VERBS = {
    it.__name__: it for it in (back_up, protect, configure, change_owner, copy, copy_volume, rename, move, fail_over)
}
