"""Law 7. Converged and Ready mean that the host agrees and a sync would change nothing."""

from functools import partial
from itertools import combinations

from ..violation import Violation
from .bystanders import settings

broken = partial(Violation, "converged")
CRASH_LOOP = 4


def hosts_agree(view):
    for key, stored in view.stored.items():
        if view.is_converged(key):
            for difference in differences(view, key, stored):
                yield broken(f"{key} is converged, but {difference}")


def differences(view, key, stored):
    stores = [it for it in view.hosts.stores if it.key == key]
    if key.startswith(("instance/", "storage-volume/")) and stored["location"] not in [it.member for it in stores]:
        yield "its member does not have its files"
    if key.startswith("network/") and stored["type"] == "bridge":
        if any(stored["name"] not in bridges for bridges in view.hosts.bridges.values()):
            yield "a member lacks its bridge"
    if key.startswith("instance/") and not view.is_faulty(key):
        container = view.hosts.container(key)
        if view.should_run(key) != bool(container):
            yield "it runs" if container else "it does not run"
        elif container:
            yield from differences_inside(container, stored, "restart" in str(view.status[key]).lower())


def differences_inside(container, stored, awaits_restart):
    for name, device in stored["expanded_devices"].items():
        if device["type"] == "nic" and device.get("name", name) not in container.macs:
            yield f"it lacks its interface {name}"
        if device["type"] == "disk" and device["path"] not in {"/", *container.mounts}:
            yield f"it lacks its disk {name}"
    for name in ("MODE", "PASSWORD"):
        if container.environment.get(name) != stored["expanded_config"].get(f"environment.{name}"):
            if not awaits_restart:
                yield "it runs with another environment"


def no_crash_loop(view):
    for store in view.hosts.stores:
        if store.crashes >= CRASH_LOOP and view.is_faulty(store.key) and view.is_converged(store.key):
            yield broken(f"{store.key} is converged, but it keeps ending")


def runs_once(hosts, down):
    """The guard of a member that is down freezes its copy. Only the daemon ends it."""
    active = [it for it in hosts.containers if not (it.is_frozen and it.member in down)]
    for one, other in combinations(active, 2):
        if one.key == other.key:
            yield broken(f"{one.key} runs on two members")


def kept_roots_stay_down(before, after, late):
    """Each start leaves a line in the root. `late` has the witness by which a kept root is known."""
    starts = {it.key: it.starts for it in before.hosts.stores}
    for store in after.hosts.kept:
        if late.get(store.key) in store.witnesses and store.starts > starts[store.key]:
            yield broken(f"{store.key} was started on {store.member} after it had failed over")


def kept_data_rests(rows):
    for row in rows:
        if row["state"] != "Kept":
            yield broken(f"the kept data of {row['instance']} stays {row['state']}")


def no_clone_is_left(before, after):
    for key in sorted(after.stored.keys() - before.stored.keys()):
        yield broken(f"the test of a failover has left {key}")


def nothing_is_doubled(view, down=()):
    yield from runs_once(view.hosts, down)
    for one, other in combinations(view.hosts.containers, 2):
        if one.key != other.key and one.macs.get("eth0", one) == other.macs.get("eth0") and one.member == other.member:
            if all(view.is_converged(it.key) and "MAC" not in str(view.status[it.key]) for it in (one, other)):
                yield broken(f"{one.key} and {other.key} run with one MAC address, and their status does not say so")


def nothing_is_left(view):
    for store in view.hosts.stores:
        if view.stored.get(store.key, {}).get("location") != store.member:
            yield broken(f"all is converged, but {store.member} still has files of {store.key}")


def running_is_reported(view, down):
    for container in view.hosts.containers:
        status = view.stored.get(container.key, {}).get("status")
        if container.member not in down and status == "Error":
            yield broken(f"{container.key} runs on a member that answers, and is listed as {status}")


def declarations_are_stored(bodies, view):
    for key, body in bodies.items():
        if key in view.stored:
            stored = settings(view.stored[key])
            for path, value in settings(body).items():
                is_reference = str(value).startswith(("file:", "env:", "$"))
                if stored.get(path) != value and not is_reference:
                    yield broken(f"the apply has converged, but {path} of {key} is not as declared")
        elif key.startswith(("instance/", "storage-volume/", "profile/", "network/")):
            yield broken(f"the apply has converged, but there is no {key}")


def files_are_written(bodies, view):
    for store in view.hosts.stores:
        if store.path and view.hosts.container(store.key) and view.is_converged(store.key):
            body = bodies.get(store.key, {})
            for path, file in body.get("files", {}).items() if body.get("state") == "running" else []:
                found = store.path / path.lstrip("/")
                if not found.is_file() or file.get("content", "hush-").encode() not in found.read_bytes():
                    yield broken(f"{store.key} is converged, but its file {path} is not as declared")


def nothing_to_sync(claim, plan):
    found = [f"{it['code']} {it['message']}" for it in plan.refusals] or plan.effects()
    if found:
        yield broken(f"{claim}, but its plan has: {found[0]}")


def is_unset(key, name, view):
    """The API hides some keys of a profile, so the instances are asked."""
    if any(name in it["expanded_config"] for it in view.of("instance").values()):
        yield broken(f"{name} of {key} was unset, and is still in force")


def history_rests(earlier, later):
    known = {it["revision"] for it in earlier}
    for entry in later:
        if entry["revision"] not in known:
            yield broken(f"nothing was edited, and the history has a new entry by {entry['by']}: {entry['summary']}")
