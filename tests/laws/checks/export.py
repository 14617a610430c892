"""Law 4. The plan of an export is empty, and applied to an empty cluster the export gives the same."""

from functools import partial

from ..violation import Violation
from .bystanders import settings
from .secrets import MARK

broken = partial(Violation, "export")


def plans_nothing(plan):
    yield from is_accepted(plan, "its own cluster")
    for effect in [] if plan.refusals else plan.effects():
        yield broken(f"the plan of the export has: {effect}")


def is_accepted(plan, cluster):
    for refusal in plan.refusals:
        yield broken(f"{cluster} refuses the export: {refusal['code']} {refusal['message']}")


def gives_the_same(original, copy):
    """An export has no secrets, and leaves volatile keys and the directory of a pool to the members."""
    for key in sorted(original.keys() ^ copy.keys()):
        yield broken(f"{key} is only in the {'original' if key in original else 'copy'}")
    for key in sorted(original.keys() & copy.keys()):
        old, new = (settings(it[key]) | {"member": it[key].get("location")} for it in (original, copy))
        for path in sorted(old.keys() | new.keys()):
            is_left_out = MARK in str(old.get(path)) or path.startswith(("config.volatile.", "config.source"))
            if old.get(path) != new.get(path) and not is_left_out:
                yield broken(f"{path} of {key} differs in a cluster that was made from the export")
