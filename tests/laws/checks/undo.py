"""Law 10. After any way back, every witness is where it was. Acts by hand outlast it, and kept data does not leak."""

from collections.abc import Iterator
from functools import partial

from ..observe.plans import Plan
from ..observe.view import View
from ..violation import Violation
from .data import kinds

broken = partial(Violation, "undo")
HOUR_MS = 3_600_000


def kept_kinds(witnesses):
    """Staged backups are no part of kept data."""
    return [it for it in kinds(witnesses) if it != "backup"]


def witnesses_return(expected, view):
    for key, witnesses in expected.items():
        for kind in kept_kinds(witnesses - view.hosts.witnesses(key)):
            yield broken(f"after the way back, {key} lacks a {kind} that it had")


def of_declaration(keys, before):
    """The witnesses that return with declared objects: a pruned one gets its latest kept data."""
    records = {key: before.latest_kept(key, "pruned") for key in keys if key not in before.stored}
    return {key: before.witnesses_of(record) for key, record in records.items() if record}


def of_rollback(then, plan, before):
    """Those of the earlier witnesses that a rollback takes from kept data. A root returns only on its member."""
    rebuilt, origins = plan.marked("root_replaced") - plan.marked("moved"), {v: k for k, v in plan.renames().items()}

    def available(key):
        member = before.stored.get(origins.get(key, key), {}).get("location")
        for record in before.kept:
            is_its_root = (record.get("cause"), record["member"]) == ("rebuilt", member) and key in rebuilt
            if record.get("cause") == "pruned" or is_its_root:
                yield from before.witnesses_of(record)

    return {key: witnesses.intersection(available(key)) for key, witnesses in then.items()}


def declarations_return(before, after, exempt, undeletable=(), stale_names=()):
    """The `undeletable` objects may have lost `delete: allow`. `after` may lack the `stale_names`."""
    for key in sorted((before.stored.keys() | after.stored.keys()) - exempt):
        old, new = (view.exported.get(key, {}) for view in (before, after))
        if bool(old) != bool(new):
            yield broken(f"after the way back, {key} is {'missing' if old else 'left over'}")
            continue
        for part in ("spec", "policy", "members"):
            was, now = old.get(part, {}), new.get(part, {})
            if part == "policy" and key in undeletable and "delete" not in now:
                was = {name: value for name, value in was.items() if name != "delete"}
            was, now = (without_entries(it, stale_names) for it in (was, now))
            for name in sorted(it for it in was.keys() | now.keys() if was.get(it) != now.get(it)):
                yield broken(f"after the way back, {part}.{name} of {key} is not what it was")


def without_entries(spec, names):
    after = [it for it in spec.get("after", []) if it.partition(":")[0] not in names]
    return spec | {"after": after}


def protection_stays(keys, view):
    for key in keys:
        if not view.is_protected(key):
            yield broken(f"{key} has lost its protection")


def act_stays(what, key, wanted, found):
    if found != wanted:
        yield broken(f"{what} of {key} was changed by hand, and that is undone")


def ends_as_due(what, is_due, history):
    """`history` has the entries since the change began."""
    if is_due != any(it["by"] == "cluster" for it in history):
        yield broken(f"{what} is {'not ' if is_due else ''}rolled back")


def shorter_rule_is_announced(key: str, plan: Plan) -> Iterator[Violation]:
    if not any(it["message"].startswith("deletes backups") for it in plan.consequences):
        yield broken(f"the plan does not say that {key} keeps fewer backups")


def backups_stay(key: str, before: list[str], after: list[str]) -> Iterator[Violation]:
    """The rule keeps the last two. A switchover makes a further backup due, which takes the place of the oldest."""
    later = [it for it in after if it not in before]
    if not set([*before, *later][-2:]) <= set(after):
        yield broken(f"a rule that was rolled back has deleted a backup of {key}")


def retention_is_announced(plan, before, keeps_data):
    for key in sorted(plan.losses()):
        name = key.partition("/")[2].partition("@")[0]
        says_so = any(it["key"]["name"] == name and it.get("kept_ms", 0) > HOUR_MS for it in plan.consequences)
        if before.hosts.witnesses(key) and says_so != keeps_data:
            yield broken(f"the plan is wrong about whether the data of {key} is kept")


def losses_are_kept(before, after, promise):
    found = after.hosts.witnesses().union(*(it.witnesses for it in after.hosts.kept))
    for store in before.hosts.stores:
        for kind in kept_kinds(store.witnesses - found) if promise.covers(promise.retired, store.key) else []:
            yield broken(f"a {kind} of {store.key} is not kept, despite a trial or storage.keep_deleted")


def nothing_is_destroyed(before: View, after: View) -> Iterator[Violation]:
    found = after.hosts.witnesses().union(*(it.witnesses for it in after.hosts.kept))
    for store in before.hosts.stores:
        for kind in [] if store.is_staged else kept_kinds(store.witnesses - found):
            yield broken(f"a {kind} of {store.key} is destroyed after a restore of the database")


def is_kept(key, view):
    record = view.latest_kept(key, "pruned", "rebuilt", "overwritten")
    if not record or record["state"] != "Kept":
        yield broken(f"the earlier data of {key} is not listed as kept")


def nothing_is_retired(view):
    for record in view.kept:
        if record.get("retired_at"):
            yield broken(f"the {record['cause']} data of {record['key']} is kept beyond its time")


def is_destroyed(record, view):
    if view.stores_of(record) or any(it["id"] == record["id"] for it in view.kept):
        yield broken(f"the kept data of {record['key']} was deleted, and is still there")


def records_match_disks(view):
    recorded = [store for record in view.kept for store in view.stores_of(record)]
    for store in view.hosts.kept:
        if store not in recorded:
            yield broken(f"{store.member} has kept data without a record")
    for record in view.kept:
        if not view.stores_of(record):
            yield broken(f"the kept data of {record['key']} is listed, and is not on {record['member']}")


def rejection_is_shown(source, view):
    if view.status[source]["converged"]:
        yield broken(f"{source} has rolled back its set, and reads as converged")
