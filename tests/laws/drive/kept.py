"""Steps that restore, copy and delete kept data by hand."""

from ..checks import converged, data, dead_end, undo
from .commands import command, scope
from .failovers import instance, succeed
from .judge import judge
from .ownership import resume_all, suspend

MISSING_REFERENCE = "which no longer exists: create that first"


def latest(world, of_failover):
    records = [it for it in world.latest.kept if bool(it["replica_at"]) == of_failover]
    return records[-1] if world.is_calm and records else None


def settle(world):
    world.require(lambda: [*dead_end.converges(world.look()), *converged.kept_data_rests(world.latest.kept)])


def copy_kept(world, of_failover):
    """The copies are deleted again, so that each witness has one place."""
    if not (record := latest(world, of_failover)):
        return
    before, name = world.latest, world.new_name(record["key"].rpartition("/")[2])
    result = world.lab.do(f"seedbed kept restore {record['id']} --as {name}")
    if MISSING_REFERENCE in result.text or world.report(dead_end.succeeds("kept restore --as", result)):
        return
    settle(world)
    copies = {key: it for key, it in sorted(world.latest.stored.items()) if key not in before.stored}
    for store in before.stores_of(record):
        is_first = store.key.partition("/")[0] == record["key"].partition("/")[0]
        wanted = name if is_first else f"{name}-{store.key.rpartition('/')[2].partition('@')[0]}"
        key = next((key for key, it in copies.items() if it["name"] == wanted), wanted)
        world.report(data.copy_is_complete(key, store.witnesses, world.latest))
    for stored in copies.values():
        succeed(world, command("delete", stored))
    judge(world)


def delete_kept(world, of_failover):
    if record := latest(world, of_failover):
        succeed(world, f"seedbed kept delete {record['id']} --yes")
        world.promise.discarded.add(record["id"])
        world.eventually(lambda: undo.is_destroyed(record, world.look()))
        judge(world)


def restore(world, key):
    """Gives an object its latest kept data back, and leaves it running if it ran."""
    world.require(lambda: undo.is_kept(key, world.look()))
    stored, was_up = world.latest.stored.get(key), world.latest.should_run(key)
    if was_up:
        succeed(world, command("stop", stored, "--force"))
    succeed(world, f"seedbed kept restore {world.latest.latest_kept(key, 'pruned', 'rebuilt', 'overwritten')['id']}")
    if was_up:
        power_on(world, stored)


def power_on(world, stored):
    """Brings a stopped instance to the state that it had."""
    if stored["status"] != "Stopped":
        succeed(world, command("start", stored))
    if stored["status"] == "Frozen":
        succeed(world, command("pause", stored))


def rebuild_and_restore(world, identity):
    key = instance(world, identity)
    if not key or not world.keeps_data or world.has_default_retention or world.latest.is_protected(key):
        return
    stored, owner = world.latest.stored[key], world.site.owner(identity)
    world.promise.returns = {key: world.latest.hosts.witnesses(key)}
    world.promise.may_restart.add(key)
    if owner in world.sources:
        suspend(world, owner)
    world.lab.do(command("stop", stored, "--force"))
    succeed(world, f"seedbed rebuild crate {stored['name']}{scope(stored)}")
    restore(world, key)
    power_on(world, stored)
    resume_all(world)
    judge(world)
