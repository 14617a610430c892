"""Steps that go back to an earlier site."""

from ..checks import dead_end, undo
from ..observe import view
from ..observe.plans import Plan, key_of
from ..site import OWNERS, SOURCES
from . import ways
from .editing import changed_owners, deliver, kept_data, obey
from .judge import judge, ready_sources


def remember(world):
    """Notes the present site as one to go back to. A file that has changed its owner ends the way back."""
    if world.is_calm and world.site.of("instances", "storage_volumes", "networks", "profiles"):
        world.past = [it for it in world.past if it[0].owners == world.site.owners]
        if not world.past or world.past[-1][0] != world.site:
            world.past.append((world.site, world.revision()))
            witnesses = {key: world.latest.hosts.witnesses(key) for key in map(world.site.key, world.site.declared())}
            world.past_witnesses[world.past[-1][1]] = witnesses


def earlier(world, back):
    return world.past[max(0, len(world.past) - 1 - back)]


def revert(world, back):
    """Brings earlier files back. In a source they get `renamed_from` only where a refusal asks for it."""
    if len(world.past) < 2 or not world.is_calm:
        return
    target, _ = earlier(world, back)
    for owner in changed_owners(world.site, target):
        site = world.site.with_part_of(target, owner)
        origins = origins_on_demand(world, owner, site) if owner in SOURCES else None
        refusals = deliver(world, owner, site, origins, follow_hints=True)
        world.report(dead_end.is_possible("a revert", [it for it in refusals if not it.get("help")]))


def origins_on_demand(world, owner, site):
    possible = site.origins(world.site)
    # If a returning object takes the name, the files read like an edit beside a new object, and nothing can refuse them.
    returning = {site.key(it) for it in site.declared() if not world.site.body(it)}
    origins = {it: origin for it, origin in possible.items() if world.site.key(it) in returning}
    while True:
        world.lab.write(owner, site.manifests(owner, origins))
        said = " ".join(it["message"] for it in world.plan(owner).refusals)
        asked = {it: origin for it, origin in possible.items() if site.body(it)["name"] in said}
        if asked.keys() <= origins.keys():
            return origins
        origins |= asked


def rollback(world, back):
    if len(world.past) < 2 or not world.is_calm:
        return
    site, revision = earlier(world, back)

    def attempt():
        return world.verdict(
            lambda: Plan.of(world.lab.do(f"seedbed apply --revision {revision} {world.wait} --yes -f json"))
        )

    plan = obey(world, attempt(), site, attempt)
    before = world.latest
    world.report(dead_end.is_possible("a rollback", plan.refusals))
    if not plan.refusals:
        world.promise.add(plan)
        world.promise.kept = kept_data(world.site, site)
        world.promise.fields |= {(key_of(it["key"]), f["path"]) for it in plan.changes for f in it.get("fields", [])}
        then = world.past_witnesses[revision]
        world.promise.returns = undo.of_rollback(then, plan, before)
        now = view.View(exported=world.read(lambda: view.exported(world.lab)))
        protected = [plan.renames().get(it, it) for it in before.exported if before.is_protected(it)]
        world.report(undo.protection_stays(protected, now))
        world.eventually(lambda: ready_sources(world))
        catch_up(world, site)
    judge(world)


def catch_up(world, site):
    """After a rollback the operator reverts the files, too, and lets the sources go on."""
    world.site = site
    for owner in OWNERS:
        world.lab.write(owner, site.manifests(owner))
    for name in world.sources:
        if (plan := world.plan(name)).changes:
            world.promise.add(plan)
            world.promise.fields |= world.declared
    if world.sources:
        world.lab.must(f"publish {' '.join(world.sources)}")
    for name in world.sources:
        if world.source(name).get("suspended_until", 0) > 1:
            world.lab.must(f"seedbed source resume {name}")
        ways.sync(world, name)
