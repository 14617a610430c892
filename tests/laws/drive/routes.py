"""The ways to send the change of a detour, and the ways to end it."""

from pathlib import Path
from typing import Any

from ..checks import dead_end, undo, verdict
from ..lab import attempts
from ..observe.plans import Plan, refusals_in
from . import kept, ways
from .failovers import succeed
from .ownership import suspend
from .world import Derailed, World, draft_of

# The time for acts by hand before the cluster rolls back. On a slow machine they come later, and the same must hold.
WINDOW = "8s"
UNHEALTHY = {
    "fail": {"tcp": 81, "interval": "1s", "failures": 1, "grace": WINDOW},
    "time out": {"tcp": 81, "interval": "1s", "grace": "30m"},
}
# This check passes, and keeps a trial open for long enough to back the database up.
SLOW = {"exec": ["true"], "interval": "1s", "grace": "30m", "min_healthy": "5s"}


def send(world, detour):
    """Returns when the change is committed."""
    lab, owner = world.lab, detour.owner
    time = WINDOW if detour.ending in ("time out", "expire") else "30m"
    if detour.ending == "restore database":
        succeed(world, "rm -f database.tar; seedbed backup database database.tar")
    if detour.is_by_source:
        lab.must(f"seedbed source set {owner} --rollback={time} && publish {owner}")
        line = f"seedbed source sync {owner} --timeout 30m"
    elif detour.opening == "confirmation":
        line = f"seedbed apply --confirm {time} {world.wait}"
    else:
        line = f"seedbed apply {world.wait}" if detour.opening == "apply" else f"seedbed apply --rollback={time}"
    if not detour.is_by_source:
        line += f" {' '.join(draft_of(owner))}"
        if owner in world.sources:
            suspend(world, owner)
    if refusals := world.verdict(lambda: begin(world, detour, line)).refusals:
        world.report(verdict.agrees(detour.plan, f"the {detour.opening}", refusals))
        raise Derailed
    if "trial" not in detour.opening:
        lab.do("finish")
    if detour.opening == "apply":
        kept.settle(world)


def begin(world, detour, line):
    world.lab.must(f"begin {line}")
    world.lab.script.append("sleep 2")
    for _ in attempts(world.patience):
        if Path("begun.exit").exists():
            break
        if entries_since(world, detour):
            return Plan()
    result = world.lab.do("finish")
    return Plan(refusals=[] if entries_since(world, detour) else refusals_in(result.text))


def entries_since(world, detour):
    return [it for it in world.history() if it["revision"] > detour.revision]


def await_verdict(world, detour):
    world.lab.do("finish")
    is_due = detour.ending != "pass"
    what = f"a {detour.opening} that must {detour.ending}"
    world.lab.script.append(f"sleep {WINDOW}")
    world.eventually(lambda: undo.ends_as_due(what, is_due, entries_since(world, detour)))
    if detour.is_by_source and not is_due:
        # It is refused, and the checks that follow must find nothing changed.
        world.lab.do(f"seedbed source retry {detour.owner} {world.wait}")


def confirm(world, _detour):
    succeed(world, "seedbed confirm")


def revert(world, _detour):
    """It fails for changes that remain, which the laws judge afterwards."""
    world.lab.do("seedbed confirm --revert")


def roll_back(world, detour):
    revision = f" {detour.revision}" if detour.ending == "roll back to" else ""
    line = f"seedbed rollback{revision} --reason detour {world.wait}"
    if refusals := world.verdict(lambda: Plan(refusals=ways.refusals_of(world.lab.do(line)))).refusals:
        world.report(dead_end.is_refused("the rollback of the last apply", refusals))
        raise Derailed


def restore_database(world, _detour):
    succeed(world, "seedbed restore --database database.tar --yes")
    world.lab.do(f"settle {world.patience:.0f}")


def restore_in_trial(world: World, detour: Any) -> None:
    """The backup has the open trial. Whether that has passed by the restore or not, its change stays."""
    succeed(world, "rm -f database.tar; seedbed backup database database.tar")
    if detour.ending == "restore after trial":
        world.lab.do("finish")
    restore_database(world, detour)
    if detour.ending == "restore in trial":
        world.lab.do("finish")
    world.report(undo.ends_as_due("a trial in a restored database", False, entries_since(world, detour)))


def restore_kept(world, detour):
    """An instance comes first, since it brings its pruned volumes along."""
    for key in sorted(detour.plan.losses()):
        if key in detour.plan.marked("root_replaced") or key not in world.look().stored:
            kept.restore(world, key)


ENDINGS = dict.fromkeys(("pass", "fail", "time out", "expire"), await_verdict) | {
    "confirm": confirm,
    "revert": revert,
    "roll back": roll_back,
    "roll back to": roll_back,
    "restore database": restore_database,
    "restore in trial": restore_in_trial,
    "restore after trial": restore_in_trial,
    "restore kept": restore_kept,
}
