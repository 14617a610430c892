"""Steps in which something fails, and the step that ends all faults."""

import json
import re
import time

from ..checks import converged, data, dead_end
from ..lab import attempts
from ..promise import Promise
from . import acts, ways
from .commands import command, name_on_host
from .editing import changed_owners, deliver, edit
from .judge import judge
from .world import Derailed

LINGER_S = 11


def kill_member(world, member):
    if world.is_calm and member in world.members:
        world.faults[member] = f"start_member {member}"
        pause_failover(world)
        world.lab.must(f"kill_member {member}; await_silence {member}")
        world.down.add(member)
        judge(world)


def pause_failover(world):
    """Otherwise the speed of the machine would decide whether instances fail over before the fault ends."""
    if any(it["mode"] == "auto" for it in world.replicas().values()):
        world.lab.must("seedbed failover pause; within 120 eval '! seedbed failover list | grep Armed'")
        world.faults["failover"] = "seedbed failover resume"


def evacuate(world, member):
    if world.is_calm and member in world.members:
        world.promise.may_stop |= {it.key for it in world.latest.hosts.containers if it.member == member}
        world.lab.do(f"seedbed cluster evacuate {member}")
        if "EVACUAT" in world.lab.ask("cluster", "list").out:
            world.faults[member] = f"seedbed cluster restore {member}"
        judge(world)


def fill_pool(world):
    world.lab.must("fill_pool")
    world.faults["pool"] = "free_pool"


def running(world, identity):
    """The key of an instance, and its stored form if it runs in a cluster without faults."""
    key = world.site.body(identity) and world.site.key(identity)
    return key, world.is_calm and world.latest.hosts.container(key) and world.latest.stored[key]


def crash(world, identity):
    key, stored = running(world, identity)
    if stored and stored["status"] == "Running":
        world.lab.must(f"crash {stored['location']} {name_on_host(stored)}")
        world.promise.may_restart.add(key)
        world.promise.must_restart[key] = "its crash"
        judge(world)


def lose_device(world, identity, device):
    """The member has to repair the loss or to report it. If it reports it, the operator restarts the instance."""
    key, stored = running(world, identity)
    if not stored:
        return
    if device == "parent":
        world.lab.must(f"replug {stored['location']}")
    elif bridge := stored["expanded_devices"].get("eth0", {}).get("network"):
        world.lab.must(f"ip -n {stored['location']} link delete {bridge}")
    world.lab.do("seedbed drift")
    if world.eventually(lambda: converged.hosts_agree(world.look())) or not world.latest.is_converged(key):
        world.lab.do(command("restart", stored, "--force"))
        world.promise.may_restart.add(key)
    judge(world)


def linger(world):
    """Watches a cluster in which nothing is edited. A slow machine can only hide a violation here."""
    earlier = world.history()
    world.lab.script.append(f"sleep {LINGER_S}; seedbed status; seedbed history")
    for _ in range(LINGER_S):
        time.sleep(1)
        world.report(converged.no_crash_loop(world.look()))
    world.report(converged.history_rests(earlier, world.history()))


def mend(world):
    if world.is_calm:
        return
    had_faults = bool(world.faults)
    for line in world.faults.values():
        if world.report(dead_end.succeeds(line, world.lab.do(line))):
            raise Derailed
    if had_faults:
        world.faults.clear()
        world.down.clear()
        world.promise.must_restart.clear()
        for name in world.sources:
            world.promise.add(world.plan(name))
            ways.sync(world, name)
        judge(world)
    edit(world, list(fixes(world.site)))
    if had_faults:
        deliver(world, "hand", world.site)


def fixes(site):
    for identity, entry in site.entries.items():
        if "environment.FAULT" in entry.body.get("config", {}):
            yield ["set", identity, "config/environment.FAULT", "none" if "apply" in entry.body else None]
        if entry.body.get("image") == "hollow":
            yield ["set", identity, "state", "stopped"]


def remove_member(world, member, during_move, relocate):
    """A member dies for good, and an empty machine takes its place."""
    if not world.is_calm or member not in world.members:
        return
    if during_move:
        begin_move(world, member)
    world.lab.must(f"kill_member {member}; within 120 is_offline {member}")
    replace_member(world, member, relocate, during_move)


def replace_member(world, member, relocate, during_move=False):
    listing = world.lab.must(f"within 120 seedbed cluster replace {member} --yes").text
    world.lab.must(f"wipe {member}")
    world.faults[member] = f"join_member {member}"
    world.down.add(member)
    world.report(data.losses_are_listed(world.baseline, world.look(), listing))
    world.baseline, world.promise, world.past = world.latest, Promise(), []
    world.promise.may_restart |= {it.key for it in world.latest.hosts.containers} if during_move else set()
    # What the removal says holds for the replacement. An instance that gets another member needs a word in its plan.
    relocated = [world.site.body(it)["name"] for it in world.site.of("instances") if relocate and world.site.body(it)]
    world.promise.remarks = [line for line in listing.splitlines() if not any(it in line for it in relocated)]
    abandon_moves(world, member)
    replace_lost(world, member, "node1" if relocate else member)


def begin_move(world, member):
    """Moves the instances without a volume off a member, and does not wait for them."""
    movable = [it for it in world.site.of("instances") if world.site.entries[it].body["member"] == member]
    movable = [it for it in movable if world.site.body(it) and not world.latest.is_protected(world.site.key(it))]
    target = world.site.edited([["set", it, "member", "node1"] for it in movable])
    delays = {f"volumes.export {name_on_host(it)}": 600_000 for it in world.latest.of("instance").values()}
    if world.host == "fake":
        world.lab.must(f"echo '{json.dumps(delays)}' >{member}/fake-slow.json")
    for owner in changed_owners(world.site, target):
        world.lab.write(owner, target.manifests(owner))
        if not world.plan(owner).refusals and not ways.send(world, owner):
            world.site = world.site.with_part_of(target, owner)


def abandon_moves(world, member):
    """Deletes the instances whose files never arrived, as `status` advises."""
    for key, stored in world.latest.of("instance").items():
        if stored["location"] in set(world.members) - {member} and not world.latest.hosts.witnesses(key):
            acts.delete(world, key, stored, "seedbed")


def replace_lost(world, member, successor):
    """Declares what was lost on another member, or on the replacement once that has joined."""
    pinned = [it for it, entry in world.site.entries.items() if entry.body.get("member") == member]
    volumes = [it for it in world.site.of("storage_volumes") if it in pinned and successor != member]
    world.site = world.site.edited([["set", it, "member", successor] for it in pinned])
    if successor != member:
        declare_all(world, origins=dict.fromkeys(volumes, ""))
    # The join exits with 4 while objects wait for their backups.
    world.lab.must(world.faults.pop(member) + (" || [ $? = 4 ]" if "vault" in world.site.entries else ""))
    world.down.clear()
    refusals = declare_all(world, origins=dict.fromkeys(volumes, ""))
    if world.report(dead_end.is_possible("the site after the loss of a member", refusals)):
        raise Derailed
    restore_waiting(world)
    judge(world)


def restore_waiting(world):
    """Runs the command that an object names while it waits for its backup."""
    for _ in attempts(world.patience) if "vault" in world.site.entries else []:
        status = world.lab.ask("status")
        if hint := re.search(r"to restore it: (seedbed [^;]+)", status.text):
            if world.report(dead_end.succeeds(hint[1], world.lab.do(hint[1]))):
                raise Derailed
        elif status.code == 0:
            return


def declare_all(world, origins):
    refusals = []
    for owner in [*world.sources, "hand"]:
        world.lab.write(owner, world.site.manifests(owner, origins))
        world.promise.add(world.plan(owner))
        refusals += ways.send(world, owner)
    return refusals
