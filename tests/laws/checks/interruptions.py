"""Law 2. Exactly the instances that the plan named are restarted or cut off."""

from functools import partial

from ..observe.hosts import Container
from ..observe.view import View
from ..violation import Violation

broken = partial(Violation, "interruptions")


def only_the_named(before, after, promise):
    for old in before.hosts.containers:
        key = promise.follow(old.key)
        new = after.hosts.container(key)
        if promise.covers(promise.may_stop, old.key) or after.is_faulty(key):
            continue
        if new is None:
            yield broken(f"{key} ran before, and does not run now")
        elif new.run != old.run and not promise.covers(promise.may_restart, old.key):
            yield broken(f"{key} was restarted, and the plan did not say so")
        elif any(new.macs.get(name, mac) != mac for name, mac in lasting_macs(old, new, after).items()):
            if not promise.covers(promise.rewired, old.key):
                yield broken(f"{key} has another MAC address, and the plan did not say so")


def lasting_macs(old: Container, new: Container, view: View) -> dict[str, str]:
    """An interface of a physical network belongs to the host, so it is another one on another member."""
    if new.member == old.member:
        return old.macs
    devices = view.stored.get(new.key, {}).get("expanded_devices", {}).values()
    physical = {it["name"] for it in view.of("network").values() if it.get("type") == "physical"}
    of_host = {it.get("name") for it in devices if it.get("network") in physical}
    return {name: mac for name, mac in old.macs.items() if name not in of_host}


def all_the_named(before, after, promise):
    for old in before.hosts.containers:
        new = after.hosts.container(old.key)
        if old.key in promise.must_restart and new and new.run == old.run:
            yield broken(f"the plan restarts {old.key} for {promise.must_restart[old.key]}, and it was not restarted")


def forwards_still_lead(before, after, promise):
    reached = {(forward, promise.follow(key)): key for forward, key, is_local in targets(before) if is_local}
    for forward, key, is_local in targets(after):
        if not is_local and (forward, key) in reached and not promise.mentions(reached[forward, key], "forward"):
            followed = after.stored[forward].get("config", {}).get("target_instance", "").rpartition("/")[2]
            if any(it == key or it.rpartition("/")[2] == followed for it in promise.failed_over):
                yield broken(f"{key} is cut off from {forward} by an automatic failover, and nothing said so")
            else:
                yield broken(f"{key} is cut off from {forward}, and the plan did not say so")


def targets(view):
    """Each forward with a container that has its target address, and whether they are on the same member."""
    for key, forward in view.of("network-forward").items():
        addresses = {port["target_address"] for port in forward["ports"]}
        for container in view.hosts.containers:
            devices = view.stored.get(container.key, {}).get("expanded_devices", {})
            if any(it.get("ipv4.address") in addresses for it in devices.values()):
                yield key, container.key, container.member == forward["location"]
