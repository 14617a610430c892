"""A detour: a change, acts by hand while it can be undone, and then its way back or its confirmation."""

from dataclasses import dataclass, field

from ..checks import converged, dead_end, undo
from ..draw.detours import RESTORES
from ..observe.plans import Plan
from ..observe.view import View
from ..promise import Promise
from ..site import Site
from . import routes, ways
from .editing import accept
from .failovers import instance, succeed
from .judge import judge
from .kept import settle
from .meanwhile import VERBS
from .ownership import resume_all
from .world import World


@dataclass
class Detour:
    opening: str
    ending: str
    owner: str
    target: Site
    plan: Plan
    before: View
    revision: int  # That of the last apply before it.
    in_force: Site
    displaced: dict = field(default_factory=dict)  # The keys that acts by hand have changed, with the new ones.
    undeclared: set = field(default_factory=set)  # A rename by hand makes the cluster forget what was declared.
    undeletable: set = field(default_factory=set)  # `adopt` takes `delete: allow` from an object with `prune: strict`.

    @property
    def is_by_source(self):
        return self.opening == "source trial" and self.owner != "hand"

    @property
    def stays(self):
        """Names and members outlast a restore of the database, so the operator sends such a change again."""
        displaces = bool(self.plan.renames() or self.plan.marked("moved"))
        return self.ending in ("pass", "confirm", *RESTORES) or (self.ending == "restore database" and displaces)

    @property
    def stale_names(self):
        """The instances that were renamed by hand and back. A way back has put their other names under `after`.

        In a source, only its next round corrects such an entry. Until then, `export` omits it.
        """
        return {key.removeprefix("instance/") for key in self.undeclared if self.owner != "hand"}

    def key(self, identity):
        key = self.in_force.key(identity)
        return self.displaced.get(key, key)


def detour(world, opening, ending, edits, sentinel, by_hand):
    """`sentinel` is the instance whose health check makes a trial fail."""
    if not (it := planned(world, opening, ending, edits, sentinel)):
        return
    routes.send(world, it)
    acts = list(act_meanwhile(world, it, by_hand))
    routes.ENDINGS[ending](world, it)
    it.in_force = it.target if it.stays else world.site
    world.require(lambda: outcome(world, it, [check for _, check in acts]))
    for act, _ in reversed(acts):
        next(act, None)
    if opening == "confirmation":
        world.lab.do("seedbed confirm --dismiss")
    if acts:
        settle(world)
    if not it.stays and ending != "restore kept":
        exempt = it.undeclared, it.undeletable, it.stale_names
        world.eventually(lambda: undo.declarations_return(it.before, world.look(), *exempt))
    if ending in RESTORES and world.keeps_data:
        world.eventually(lambda: undo.nothing_is_destroyed(it.before, world.look()))
    declare(world, it)
    if ending in RESTORES and not world.keeps_data:
        give_up_pinned_data(world)
    world.latest = it.before
    if it.stays:
        accept(world, it.owner, it.target, it.plan)
    else:
        allow_interruptions(world.promise, it.plan)
        judge(world)


def planned(world, opening, ending, edits, sentinel):
    """The detour with its draft written, or None if the site or the plan rules it out."""
    if not instance(world, sentinel):
        return None
    if check := routes.SLOW if ending in RESTORES else routes.UNHEALTHY.get(ending):
        edits = [*edits, ["set", sentinel, "health", check], ["set", sentinel, "state", "running"]]
    owner, target = world.site.owner(sentinel), world.site.edited([*pins(world.site, edits), *edits])
    world.lab.write(owner, target.manifests(owner, target.origins(world.site)))
    plan = world.plan(owner)
    if plan.refusals or not plan.effects() or (opening == "apply" and plan.losses() and not world.keeps_data):
        world.lab.transcript.append(f"# No detour: {[it['message'] for it in plan.refusals]}")
        world.lab.write(owner, world.site.manifests(owner))
        return None
    return Detour(opening, ending, owner, target, plan, world.latest, world.revision(), in_force=target)


def pins(site, edits):
    """An instance that has its member from a volume would be left out with that volume."""
    removed = [f"<{it[1]}.member>" for it in edits if it[0] == "remove"]
    for identity in site.of("instances"):
        if site.body(identity) and site.entries[identity].body["member"] in removed:
            yield ["set", identity, "member", next(iter(site.body(identity)["members"]))]


def act_meanwhile(world, it, by_hand):
    for verb, identity, member in by_hand:
        if it.target.body(identity) and it.key(identity) in world.look().stored:
            act = VERBS[verb](world, it, identity, member)
            if check := next(act, None):
                yield act, check


def outcome(world, it, checks):
    """What must hold before any manifest is sent again, since that could hide a wrong way back."""
    now, expected = world.look(), {}
    for store in it.before.hosts.stores:
        key = it.plan.renames().get(store.key, store.key) if it.stays else store.key
        if not store.is_staged and not (it.stays and key in it.plan.losses()):
            expected[it.displaced.get(key, key)] = store.witnesses
    yield from undo.witnesses_return(expected, now)
    for check in checks:
        yield from check()
    yield from dead_end.converges(now)
    if it.is_by_source and it.ending in routes.UNHEALTHY:
        yield from undo.rejection_is_shown(f"source/{it.owner}", now)
    yield from converged.runs_once(now.hosts, down=())
    yield from converged.nothing_is_left(now)


def declare(world, it):
    """Makes the files say what is in force, and lets the sources go on."""
    world.lab.write(it.owner, it.in_force.manifests(it.owner))
    if it.owner in world.sources:
        world.lab.must(f"publish {it.owner}")
    if it.is_by_source:
        ways.sync(world, it.owner)
        world.lab.must(f"seedbed source set {it.owner} --rollback=off")
    resume_all(world)
    if it.owner == "hand":
        world.report(dead_end.is_refused("the site after a detour", ways.send(world, "hand")))


def give_up_pinned_data(world: World) -> None:
    """After a restore of the database, kept data no longer expires."""
    world.eventually(lambda: converged.kept_data_rests(world.look().kept))
    for record in world.latest.kept:
        if record.get("retired_at") and not record.get("until"):
            succeed(world, f"seedbed kept delete {record['id']} --yes")


def allow_interruptions(promise, plan):
    """An undone change may have restarted what its plan named. Only staged backups may be gone."""
    announced, origins = Promise(), {new: old for old, new in plan.renames().items()}
    announced.add(plan)
    promise.may_restart |= {origins.get(it, it) for it in announced.may_restart | announced.may_stop}
    promise.remarks += announced.remarks + [f"{it} loses its staged backups" for it in announced.deleted]
