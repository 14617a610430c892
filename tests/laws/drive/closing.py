"""The last steps of a history. They check what cannot be checked without changing the cluster."""

from functools import partial
from pathlib import Path

from ..checks import data, export, secrets, verdict
from ..observe import api
from ..observe.plans import Plan
from .commands import command
from .faults import mend
from .judge import outputs
from .world import draft_of


def restore_snapshots(world):
    mend(world)
    if not world.is_remote:
        review_drafts(world)
    world.report(secrets.stay_hidden(outputs(world, thorough=True)))
    keep_export(world)
    for name in world.sources:
        world.lab.must(f"seedbed source suspend {name} --for 1h")
    view = world.latest
    for container in view.hosts.containers:
        world.lab.do(command("stop", view.stored[container.key], "--force", world.client))
    for store in view.hosts.stores:
        if stored := view.stored.get(store.key):
            for name in api.names(stored, "snapshots"):
                restore(world, store, stored, name)
    world.look()
    world.report(secrets.stay_hidden(outputs(world)))


def review_drafts(world):
    """Plans each draft with a certificate of the type `plan`. Even its request for secrets must show none."""
    lab = world.lab
    lab.must("trust_reviewer")
    for name in world.sources:
        lab.must(f"seedbed source set {name} --var REVIEW=open")
    lab.do("reviewer status -f json")

    def disagreements(owner):
        line = f"reviewer plan {' '.join(draft_of(owner))} --show-secrets -f json"
        reviewed = world.verdict(lambda: Plan.of(lab.do(line)))
        return verdict.agrees(world.plan(owner), "the plan of a pull request", reviewed.refusals)

    for draft in sorted(Path("draft").iterdir()):
        if any(draft.iterdir()):
            world.eventually(partial(disagreements, draft.name))


def restore(world, store, stored, name):
    if store.path:
        world.lab.must(f"rm -f {store.path}/{{.,inner}}/witness-*")
    result = world.lab.do(command("restore", stored, name, world.client))
    world.report(data.restores(store.key, result, store.key in world.warned))
    if store.path and result.code == 0:
        world.report(data.restored_files(store.key, world.look().hosts.witnesses(store.key)))


def keep_export(world):
    """Exports the baseline once. The sources are left out, since they would compete with the export."""
    line = "seedbed export --with-sources --show-secrets | sed '/^sources:/,/^$/d' >whole.yaml"
    if line not in world.lab.script:
        world.lab.must(line)


def rebuild_from_export(world):
    """Applies the export to an empty cluster of simulated hosts, or to an empty server, and compares what is stored."""
    mend(world)
    keep_export(world)
    host, wait = (world.host, world.wait) if world.is_remote else ("fake", "--timeout 1s")
    world.lab.must(f"HOST={host} cluster {' '.join(world.members)}")
    plan = world.verdict(lambda: Plan.of(world.lab.do(f"seedbed apply whole.yaml {wait} -f json")))
    if not world.report(export.is_accepted(plan, "an empty cluster")):
        world.eventually(lambda: export.gives_the_same(world.baseline.stored, world.read(api.objects)))
