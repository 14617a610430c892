"""Steps that take an instance to another member without an edit. The operator edits the manifests afterwards."""

import time

from ..checks import claims, converged, data, dead_end
from ..observe import hosts
from ..site import OWNERS, volume_key
from . import faults, ways
from .commands import command
from .editing import changed_owners, deliver
from .judge import judge
from .world import Derailed


def instance(world, identity):
    """The key of a declared instance, if it exists in a cluster without faults."""
    key = world.site.body(identity) and world.site.key(identity)
    return key if world.is_calm and key in world.latest.stored else None


def can_fail_over(world, key):
    replica = world.replicas().get(key)
    return replica and not dead_end.has_obstacle(replica)


def succeed(world, line, unless=None):
    """Returns False if the command is refused with the text `unless`."""
    result = world.lab.do(line)
    if result.code and unless and unless in result.text:
        return False
    if world.report(dead_end.succeeds(line, result)):
        raise Derailed
    world.promise.remarks += result.text.splitlines()
    return True


def test_failover(world, identity):
    key = instance(world, identity)
    if can_fail_over(world, key):
        before = world.latest
        await_rounds(world, [key])
        world.report(dead_end.succeeds("failover test", world.lab.do(command("failover test", before.stored[key]))))
        world.eventually(lambda: converged.no_clone_is_left(before, world.look()))
        judge(world)


def switch_over(world, identity):
    key = instance(world, identity)
    if can_fail_over(world, key):
        standby = world.replicas()[key]["standby"]
        succeed(world, command("failover", world.latest.stored[key], "--yes"))
        moves = expect_arrivals(world, {key: standby})
        judge_old_manifests(world)
        declare_moves(world, moves)


def force_failover(world, identity):
    key = instance(world, identity)
    if can_fail_over(world, key):
        await_rounds(world, [key])
        before, moves = world.look(), expect_arrivals(world, {key: world.replicas()[key]["standby"]})
        succeed(world, command("failover", before.stored[key], "--force --yes"))
        await_takeover(world, before, moves)
        judge_old_manifests(world)
        declare_moves(world, moves)


def evacuate(world, member):
    """An evacuation that switches instances over is restored at once, so that their volumes keep their keys."""
    if not world.is_calm or not any((it["active"], it["mode"]) == (member, "auto") for it in world.replicas().values()):
        faults.evacuate(world, member)
        return
    world.promise.may_restart |= {it.key for it in world.latest.hosts.containers if it.member == member}
    succeed(world, f"seedbed cluster evacuate {member}")
    succeed(world, f"seedbed cluster restore {member}")
    judge_old_manifests(world)


def move_by_hand(world, identity, member):
    """Seedbed may refuse the move."""
    if key := instance(world, identity):
        result = world.lab.do(command("move", world.latest.stored[key], f"--target {member} --restart"))
        if result.code == 0:
            world.promise.remarks += result.text.splitlines()
            world.past = []
            declare_moves(world, expect_arrivals(world, {key: member}))
        judge(world)


def lose_member(world, only_daemon, ending, identity=None, member=None):
    """Loses a member, or that of an instance. Its instances fail over, and it returns or is replaced."""
    member = member or victim(world, identity)
    if not world.is_calm or member not in world.members[1:]:
        return
    replicas = {key: it for key, it in world.replicas().items() if it["active"] == member}
    if any(map(dead_end.has_obstacle, replicas.values())):
        return
    manual = [key for key, it in replicas.items() if it["mode"] != "auto"]
    world.promise.failed_over = set(replicas) - set(manual)
    await_rounds(world, replicas)
    before = world.look()
    moves = expect_arrivals(world, {key: it["standby"] for key, it in replicas.items()})
    late = {it.key: write_witness(world, it) for it in before.hosts.stores if it.key in moves}
    # Without a lease, only the loss of power keeps an instance from running twice.
    take_down(world, member, keeps_power=only_daemon and not manual)
    if ending != "return":
        world.lab.must(f"within 120 is_offline {member}")
    if ending != "return" and manual:
        removal = world.lab.do(f"seedbed cluster replace {member} --yes")
        if world.report(data.removal_waits_for_failover(manual, removal)):
            raise Derailed
    for key in manual:
        succeed(world, command("failover", before.stored[key], "--yes"))
    await_takeover(world, before, moves)
    judge(world)
    if ending == "return":
        bring_back(world, member)
        world.eventually(lambda: data.late_writes_are_kept(late, world.look()))
        world.report(converged.kept_roots_stay_down(before, world.latest, late))
        judge_old_manifests(world)
        declare_moves(world, moves)
    else:
        world.site = world.site.edited(member_edits(world.site, moves))
        faults.replace_member(world, member, relocate=ending == "relocate")


def victim(world, identity):
    """The member of an instance. The clients of the lab need the first member, so the instance leaves that one."""
    key = instance(world, identity)
    if key and world.latest.stored[key]["location"] == world.members[0]:
        switch_over(world, identity)
    return key and world.latest.stored[key]["location"]


def await_rounds(world, keys):
    """Waits until the replicas have all that was written so far, and automatic failover is armed."""
    began = time.monotonic()

    def late():
        age_limit_ms, replicas = (time.monotonic() - began) * 1000, world.replicas()
        for key in keys:
            yield from dead_end.replica_catches_up(key, replicas[key], age_limit_ms)

    if world.eventually(late):
        raise Derailed
    world.lab.script.append("sleep 10; seedbed failover list")


def write_witness(world, store):
    name = f"witness-{next(world.numbers)}"
    world.lab.must(f"witness {store.path} {name}")
    return f"file {name}"


def take_down(world, member, keeps_power):
    if keeps_power:
        world.lab.must(f"kill_member {member}")
    else:
        world.promise.may_restart |= {it.key for it in world.latest.hosts.containers if it.member == member}
        world.lab.must(f"power_off {member}")
    world.down.add(member)
    world.faults[member] = f"start_member {member}"
    world.lab.must(f"await_silence {member}")


def await_takeover(world, before, moves):
    def missing():
        world.report(converged.runs_once(world.read(lambda: hosts.read(world.host, world.members)), world.down))
        yield from claims.standbys_take_over(before, world.look(), moves)
        yield from data.replicas_are_complete(before, world.latest, moves)

    world.lab.script.append("sleep 40; seedbed failover list")
    if world.eventually(missing):
        raise Derailed
    # An automatic failover has no plan and no command. The status announces what it has left behind.
    world.promise.remarks += [it for it in world.lab.do("seedbed status").text.splitlines() if "has failed over" in it]


def bring_back(world, member):
    succeed(world, world.faults.pop(member))
    world.down.clear()
    world.lab.do(f"settle {world.patience:.0f}")
    for name in world.sources:
        ways.sync(world, name)


def expect_arrivals(world, members):
    """Announces the new members of instances. Returns the new key and member of each, and of their volumes."""
    moves = {}
    for key, member in members.items():
        stored = world.latest.stored[key]
        moves[key] = key, member
        for disk in stored["expanded_devices"].values():
            if "pool" in disk and "source" in disk:
                old, new = (volume_key(disk["pool"], disk["source"], it) for it in (stored["location"], member))
                moves[old] = new, member
    renames = {old: new for old, (new, _) in moves.items()}
    world.promise.renames.append(renames)
    world.promise.may_restart |= set(members)
    world.declared |= {(renames.get(key, key), path) for key, path in world.declared}
    return moves


def judge_old_manifests(world):
    """Manifests that name the earlier member change nothing."""
    world.eventually(lambda: converged.kept_data_rests(world.kept()))
    judge(world)
    for owner in OWNERS:
        world.report(converged.nothing_to_sync("an instance has failed over", world.plan(owner)))


def member_edits(site, moves):
    """Names the new members. An instance that only had its member from a volume stays where it is."""

    def member(site, identity):
        return next(iter(site.body(identity)["members"]))

    declared = [it for it in site.of("storage_volumes", "instances") if site.body(it)]
    wanted = {it: moves[site.key(it)][1] if site.key(it) in moves else member(site, it) for it in declared}
    edits = []
    for identity in sorted(declared, key=lambda it: it in site.of("instances")):
        if member(site.edited(edits), identity) != wanted[identity]:
            edits.append(["set", identity, "member", wanted[identity]])
    return edits


def declare_moves(world, moves):
    """An earlier site remains a way back if it needs the same edits."""
    edits = member_edits(world.site, moves)
    owners = changed_owners(world.site, world.site.edited(edits))
    world.past = [(it.edited(edits), at) for it, at in world.past if member_edits(it, moves) == edits]
    world.site = world.site.edited(edits)
    for owner in owners:
        if world.report(dead_end.is_possible("naming the new member", deliver(world, owner, world.site))):
            raise Derailed
