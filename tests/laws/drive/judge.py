"""The checks that follow every step."""

from pathlib import Path

from ..checks import bystanders, converged, data, dead_end, export, interruptions, secrets, undo, verdict
from ..observe import api, view
from ..observe.plans import Plan
from ..promise import Promise
from .commands import command
from .world import Derailed


def judge(world):
    """Checks the laws. While a fault lasts, those that need a cluster at rest wait for its end."""
    previous = world.latest
    if world.host != "fake":
        world.look()  # Only a real instance can be faulty, and the step may have changed that.
    if world.is_calm:
        await_rest(world)
        world.eventually(lambda: at_rest(world, previous))
        if world.latest.stored != world.baseline.stored or world.latest.exported != world.baseline.exported:
            check_export(world)
        begin_anew(world)
    else:
        world.promise.may_restart |= set(filter(world.latest.is_faulty, world.latest.stored))
        world.eventually(lambda: during_faults(world))
    world.report(secrets.stay_hidden(outputs(world)))


def await_rest(world):
    def unrest():
        for name in world.sources:
            yield from dead_end.source_recovers(name, world.source(name)["status"])
        if not all(it["converged"] for it in world.read(lambda: view.status(world.lab)).values()):
            yield from dead_end.converges(world.look())
        yield from dead_end.replicas_recover(world.replicas())

    if world.eventually(unrest):
        raise Derailed


def ready_sources(world):
    for name in world.sources:
        if world.source(name)["status"]["state"] == "Ready":
            yield from converged.nothing_to_sync(f"the source {name} is Ready", world.plan(name))


def at_rest(world, previous):
    yield from ready_sources(world)
    step = world.baseline, world.look(), world.promise
    yield from dead_end.converges(world.latest)
    yield from data.survives(*step)
    yield from data.kept_data_stays(*step)
    yield from undo.witnesses_return(world.promise.returns, world.latest)
    yield from undo.losses_are_kept(*step) if world.keeps_data else undo.nothing_is_retired(world.latest)
    yield from undo.records_match_disks(world.latest)
    yield from converged.kept_data_rests(world.latest.kept)
    yield from data.empty_starts_are_announced(*step)
    yield from interruptions.only_the_named(*step)
    yield from interruptions.all_the_named(previous, world.latest, world.promise)
    yield from interruptions.forwards_still_lead(*step)
    yield from bystanders.stay(*step)
    yield from converged.hosts_agree(world.latest)
    yield from converged.nothing_is_doubled(world.latest)
    yield from converged.nothing_is_left(world.latest)
    yield from verdict.protection_holds(previous, world.latest, world.promise)


def during_faults(world):
    step = world.baseline, world.look(), world.promise
    yield from data.survives(*step, is_calm=False)
    yield from converged.nothing_is_doubled(world.latest, world.down)
    yield from converged.running_is_reported(world.latest, world.down)
    if not world.down:
        yield from interruptions.only_the_named(*step)


def check_export(world):
    Path("export.yaml").write_text(world.lab.ask("export", "--with-sources").out)
    plan = world.verdict(lambda: Plan.of(world.lab.ask("plan", "export.yaml", "--take-over", "-f", "json")))
    violations = list(export.plans_nothing(plan))
    if violations:
        world.lab.do("seedbed export --with-sources >export.yaml; seedbed plan export.yaml --take-over")
    world.report(violations)


def begin_anew(world):
    """Gives each new root and volume a witness, and makes the present the baseline."""
    promise, needed = world.promise, "snapshot" if world.host == "fake" else "file"
    world.warned |= {it for it in world.baseline.stored if promise.mentions(it, "snapshot.*restor|restor.*snapshot")}
    world.warned = {promise.follow(it) for it in world.warned}
    stores = [it for it in world.latest.hosts.stores if it.key in world.latest.stored]
    bare = [it for it in stores if needed not in data.kinds(it.witnesses)]
    for store in bare:
        name = f"witness-{next(world.numbers)}"
        if store.path:
            world.lab.must(f"witness {store.path} {name}")
        else:
            world.lab.must(command("snapshot", world.latest.stored[store.key], name))
    world.baseline, world.promise = world.look() if bare else world.latest, Promise()


def outputs(world, thorough=False):
    """Yields what the commands have printed since the last call, and what others show now."""
    lab = world.lab
    revisions = sorted(it["revision"] for it in world.history())[0 if thorough else -1 :]
    for revision in revisions:
        lab.ask("history", "show", str(revision), "-f", "json")
    if thorough:
        for words in ("status", "drift", "audit list", "operation list", "warning list", "get plans", "logs", "list"):
            lab.ask(*words.split())
        for revision in revisions:
            lab.ask("history", "show", str(revision))
    if thorough and not world.is_remote:
        paths = ["/ui", "/ui/drift", "/ui/history", *(f"/ui/history/{it}" for it in revisions)]
        paths += ["/ui/sources", *(f"/ui/sources/{it}" for it in world.sources)]
        yield from world.read(lambda: list(api.pages(lab.ask("ui").out.split()[0], paths + api.instance_pages())))
        for route in ("/1.0/seedbed/audit", "/1.0/operations?recursion=1", "/1.0/warnings?recursion=1"):
            yield route, str(api.get(route))
    for file in [*Path().glob("*.log"), *Path().glob("*.plan")]:
        yield file.name, file.read_text()
    yield from lab.outputs
    lab.outputs.clear()
