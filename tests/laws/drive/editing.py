"""Steps that change manifests: plan, follow the hints of a refusal, send, and judge."""

import re
from pathlib import Path

from ..checks import converged, dead_end, hints, undo, verdict
from ..checks.bystanders import settings
from ..observe.plans import Plan, refusals_in
from ..site import OWNERS, SOURCES
from . import ways
from .judge import judge
from .world import Derailed, World, draft_of


def found(world, edits):
    """Applies a part of the first site. A refusal would leave the history nothing to work on."""
    target = world.site.edited(edits)
    for owner in changed_owners(world.site, target):
        if world.report(dead_end.is_possible("the first site", deliver(world, owner, target))):
            raise Derailed


def edit(world, edits, way="apply", follow_hints=False, kill=None):
    target = world.site.edited(edits)
    taken = {it.get("name") for it in world.latest.stored.values()}
    only_renames = all(it[0] == "set" and it[2] == "name" and it[3] not in taken for it in edits)
    for owner in changed_owners(world.site, target):
        site = world.site.with_part_of(target, owner)
        refusals = deliver(world, owner, site, way=way, follow_hints=follow_hints, kill=kill)
        if only_renames and world.is_calm:
            world.report(dead_end.is_possible("a rename", [it for it in refusals if not it.get("help")]))


def changed_owners(site, target):
    return [it for it in OWNERS if site.manifests(it) != target.manifests(it)]


def kept_data(site, target):
    """The old and new keys of the instances and volumes that both sites declare."""
    both = [it for it in site.of("instances", "storage_volumes") if site.body(it) and target.body(it)]
    return {site.key(it): target.key(it) for it in both}


def deliver(world, owner, site, origins=None, way="apply", follow_hints=False, kill=None):
    """Takes the objects of one owner to a new site, and returns the refusals. A refused draft is taken back."""
    for name in set(site.of("sources")) - set(world.sources):
        world.lab.write(name, site.manifests(name))
        world.lab.must(f"publish {name}")
    world.lab.must(f"rm -rf base; mkdir -p draft/{owner}; cp -r draft/{owner} base")
    world.lab.write(owner, site.manifests(owner, site.origins(world.site) if origins is None else origins))
    plan = world.plan(owner)
    if skips_an_edit(plan, world.site, site):
        world.lab.write(owner, world.site.manifests(owner))
        return []
    review_against_base(world, owner, plan)
    if plan.refusals and world.is_remote:
        world.report(hints.name_the_server(world.lab.ask("plan", *draft_of(owner)).text))
    if follow_hints and world.is_calm:
        plan = obey(world, plan, site, lambda: world.plan(owner))
    if owner in SOURCES:
        world.lab.do(f"seedbed plan {' '.join(draft_of(owner))}")
    if plan.refusals and world.is_calm:
        watched = world.lab.ask("watch", *draft_of(owner), "--once", "--dry-run")
        world.report(verdict.agrees(plan, "watch", [] if watched.code in (0, 2) else refusals_in(watched.text)))
    if kill and world.is_calm and not plan.refusals:
        refusals = ways.send_and_kill(world, owner, *kill)
    else:
        refusals = ways.send(world, owner, way)
    if world.report(verdict.agrees(plan, "the source" if owner in SOURCES else way, refusals)) and not refusals:
        raise Derailed
    if refusals:
        restate(world, owner)
        judge(world)
    else:
        accept(world, owner, site, plan)
    return refusals


def review_against_base(world: World, owner: str, plan: Plan) -> None:
    """Plans a draft against the one before it, and renders it. That output is searched for secrets like any other."""
    if world.is_remote or not world.is_calm or plan.refusals or not any(Path("base").iterdir()):
        return
    offline = Plan.of(world.lab.do(f"seedbed plan draft/{owner} --base ./base -f json"))
    if offline.refusals and owner in SOURCES:
        # A source prunes, and a change may be possible only together with a deletion.
        offline = Plan.of(world.lab.do(f"seedbed plan draft/{owner} --base ./base --source {owner} --prune -f json"))
    refusals = [it for it in offline.refusals if not only_renames_an_image(it, owner)]
    world.report(verdict.agrees(plan, "the plan against a base", refusals))
    world.lab.do(f"seedbed render draft/{owner} --origins; seedbed render draft/{owner} -f json")


def only_renames_an_image(refusal: dict, owner: str) -> bool:
    """Whether an instance changes between `crate` and `pulled`. Only a server knows that these are one image."""
    refused = re.search(r"instance/(?:\S+:)?(\S+): `image` cannot be changed", refusal["message"])
    if not refused:
        return False
    text = "".join(file.read_text() for folder in ("base", f"draft/{owner}") for file in Path(folder).glob("*.yaml"))
    return set(re.findall(rf'"name": "{re.escape(refused[1])}", "image": "([^"]+)"', text)) == {"crate", "pulled"}


def skips_an_edit(plan, site, target):
    """Whether an evacuation holds an edited object. Its edit gets no verdict, so the operator does not send it."""
    held = " ".join(it["message"] for it in plan.notes if it["code"] == "SB079")
    edited = [body for it in target.declared() if (body := target.body(it)) != site.body(it)]
    return any(it["name"] in held for it in edited if "name" in it)


def restate(world, owner):
    """Makes the files of an owner say what the site does."""
    world.lab.write(owner, world.site.manifests(owner))
    if owner in SOURCES:
        world.promise.add(world.plan(owner))
        ways.send(world, owner)


def accept(world, owner, site, plan):
    before, bodies = world.latest, site.bodies(owner)
    if world.is_calm and not world.promise.kept:
        world.promise.kept = kept_data(world.site, site)
    else:
        world.promise.kept = {}
    if world.is_calm:
        world.promise.returns = undo.of_declaration(bodies.keys() - plan.renames().values(), before)
        world.report(undo.retention_is_announced(plan, before, world.keeps_data))
    world.promise.add(plan)
    world.site = site
    world.declared = {(plan.renames().get(key, key), path) for key, path in world.declared} | world.declared
    world.declared |= {(key, path) for key, body in bodies.items() for path in settings(body)}
    world.promise.fields |= {(key, path) for key, path in world.declared if key in bodies}
    judge(world)
    is_granted = owner not in world.sources or world.source(owner).get("raw")
    world.report(verdict.power_is_guarded(before, world.latest, plan, bodies, is_granted))
    if world.is_calm:
        world.report(converged.declarations_are_stored(bodies, world.latest))
        world.report(converged.files_are_written(bodies, world.latest))
        if owner not in SOURCES:
            world.eventually(lambda: converged.nothing_to_sync("the apply has converged", world.plan(owner)))


def obey(world, plan, site, plan_again):
    """Runs the commands of hints until none is left, and returns the last plan."""
    kept, tried = kept_data(world.site, site), set()
    while not world.report(it for refusal in plan.refusals for it in hints.spares_kept_data(refusal, kept)):
        refusal = next((it for it in plan.refusals if hints.command_of(it) not in {None, *tried}), None)
        if refusal is None:
            break
        command = hints.command_of(refusal)
        tried.add(command)
        result = world.lab.do(command)
        if world.report(hints.works(refusal, command, result)):
            break
        expect_effects(world, command, kept)
        plan = plan_again()
        world.report(hints.ends(refusal, command, plan.refusals))
    return plan


def expect_effects(world, command, kept):
    """A command may do to the objects that it names what its verb says."""
    words, promise = re.findall(r"[\w-]+", command), world.promise
    named = {key for key, it in world.latest.stored.items() if it.get("name") in words}
    promise.rewritten |= named
    promise.may_stop |= named
    if "delete" in words:
        promise.deleted |= named - kept.keys()
    if "rebuild" in words:
        promise.emptied |= named
    if "backups" in words or "backup" in words:
        promise.remarks.append(command)
    world.look()


def move_file(world, file, receiver_first):
    """Moves a file from one source to the other. One commit does that, if both read the repository."""
    giver = world.site.owners.get(file)
    if len(world.sources) < 2 or giver not in SOURCES or not world.is_calm:
        return
    receiver = next(it for it in SOURCES if it != giver)
    site = world.site.edited([["give", file, receiver]])
    if site.of("network_forwards") or any(any(verdict.powers(world.latest, it)) for it in site.bodies(receiver)):
        world.lab.must(f"seedbed source set {receiver} --allow-raw")
    world.promise.kept, world.site = kept_data(world.site, site), site
    for name in (receiver, giver):
        world.lab.write(name, site.manifests(name))
    if "git" not in site.body("blue"):
        ways.send(world, receiver)
    world.lab.must(f"publish {receiver} {giver}")
    for name in (receiver, giver, receiver) if receiver_first else (giver, receiver):
        ways.sync(world, name)
    if (plan := world.plan(receiver)).refusals:
        obey(world, plan, site, lambda: world.plan(receiver))
        ways.sync(world, receiver)
    judge(world)
