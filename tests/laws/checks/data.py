"""Law 1. Every witness survives unless the plan named its loss, and every snapshot can be restored."""

from functools import partial

from ..violation import Violation

broken = partial(Violation, "data")


def kinds(witnesses):
    return sorted({it.split()[0] for it in witnesses})


def is_announced(kind, key, promise):
    return (kind == "file" and promise.covers(promise.emptied, key)) or (
        kind == "backup" and promise.mentions(key, "backup")
    )


def survives(before, after, promise, is_calm=True):
    """While a fault lasts, data may be anywhere, and backups cannot be listed."""
    for store in before.hosts.stores:
        key = store.key
        is_deleted = promise.covers(promise.deleted, key)
        if store.is_staged or (is_deleted and key not in promise.kept):
            continue
        heir = promise.kept.get(key, promise.follow(key))
        lost = store.witnesses - after.hosts.witnesses()
        astray = store.witnesses - lost - after.hosts.witnesses(heir) if is_calm else set()
        reason = "although the manifests keep it" if is_deleted else "and nothing announced that"
        for kind in kinds(lost):
            if not is_announced(kind, key, promise) and (is_calm or kind != "backup"):
                yield broken(f"{key} has lost a {kind}, {reason}")
        for kind in kinds(astray):
            yield broken(f"a {kind} of {key} is not in {heir}")


def losses_are_listed(before, after, listing):
    """The removal of a member names whatever had its only copy there."""
    for store in before.hosts.stores:
        name = store.key.rpartition("/")[2].partition("@")[0]
        lost = set(kinds(store.witnesses - after.hosts.witnesses())) - {"backup"}
        if lost and not store.is_staged and name not in listing:
            yield broken(f"{store.key} is lost with its member, and the removal did not name it")


def removal_waits_for_failover(keys, result):
    if result.code == 0 or "seedbed failover" not in result.text:
        yield broken(f"the removal of the member of {keys[0]} does not ask for its failover")


def replicas_are_complete(before, after, moves):
    """What is older than the replica is live on the standby. `moves` has the new key and member of each old key."""
    for old, (new, member) in moves.items():
        live = {each for it in after.hosts.stores if (it.key, it.member) == (new, member) for each in it.witnesses}
        for kind in kinds(before.hosts.witnesses(old) - live):
            if kind != "backup":
                yield broken(f"a {kind} of {old} is older than its replica, and is not on {member}")


def late_writes_are_kept(late, after):
    found = after.hosts.witnesses().union(*(it.witnesses for it in after.hosts.kept))
    for key, witness in late.items():
        if witness not in found:
            yield broken(f"the last write to {key} is neither in the live nor in the kept data")


def kept_data_stays(before, after, promise):
    """Retired data may return to its object, and be retired again. That of a failover is only ever copied."""
    anywhere = after.hosts.witnesses().union(*(it.witnesses for it in after.hosts.kept))
    for record in before.kept:
        found = anywhere if record.get("retired_at") else after.witnesses_of(record)
        for kind in [] if record["id"] in promise.discarded else kinds(before.witnesses_of(record) - found):
            yield broken(f"the kept data of {record['key']} has lost a {kind}")


def copy_is_complete(key, witnesses, view):
    for kind in kinds(witnesses - view.hosts.witnesses(key)):
        if kind != "backup":
            yield broken(f"the copy {key} lacks a {kind}")


def empty_starts_are_announced(before, after, promise):
    had_files = {it.key for it in before.hosts.stores}
    for store in after.hosts.stores:
        was_lost = store.key in before.stored and store.key not in had_files | promise.deleted
        if was_lost and not store.witnesses and not promise.mentions(store.key, "empty|recreated|lost|without its"):
            yield broken(f"{store.key} was lost and begins empty, and nothing announced that")


def restores(key, result, was_warned):
    if result.code != 0 and not was_warned:
        yield broken(f"a snapshot of {key} cannot be restored: {result.text.splitlines()[0]}")


def restored_files(key, witnesses):
    files = [it for it in witnesses if it.startswith("file")]
    if not files:
        yield broken(f"a restore of {key} has not brought its files back")
    elif not any(it.endswith("-inner") for it in files):
        yield broken(f"a restore of {key} has not brought the files of an inner subvolume back")


def expiry_is_announced(key, snapshot, output):
    if not (snapshot.get("expires_at") or "0001").startswith("0001") and "expire" not in output:
        yield broken(f"a snapshot of {key} that was made by hand expires, and the command did not say so")
