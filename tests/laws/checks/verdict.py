"""Law 8. Guards and grants decide the same on every way in."""

from functools import partial

from ..violation import Violation

broken = partial(Violation, "verdict")


def agrees(plan, way, refusals):
    if plan.refusals and not refusals:
        yield broken(f"the plan refuses with {plan.refusals[0]['code']}, and {way} accepts")
    foretold = {it["code"] for it in plan.notes}
    if not plan.refusals and any(it["code"] not in foretold for it in refusals):
        yield broken(f"the plan accepts, and {way} refuses: {refusals[0]['code']} {refusals[0]['message']}")


def powers(view, key):
    """The ways in which an instance reaches into its host, however it has come by them."""
    stored = view.stored.get(key, {})
    if stored.get("expanded_config", {}).get("security.privileged") == "true":
        yield "privileges"
    for device in stored.get("expanded_devices", {}).values():
        network = view.stored.get(f"network/{device.get('network')}", {})
        if "physical" in (device.get("nictype"), network.get("type")):
            yield "an interface of the host"
        if device["type"] == "disk" and "pool" not in device:
            yield "a directory of the host"


def power_is_guarded(before, after, plan, keys, is_granted):
    origins = {new: old for old, new in plan.renames().items()}
    for key in keys:
        for power in sorted(set(powers(after, key)) - set(powers(before, origins.get(key, key)))):
            if not is_granted:
                yield broken(f"a source without the grant has given {key} {power}")
            elif key not in plan.marked("host_power"):
                yield broken(f"{key} has got {power}, and the plan has no mark")


def protection_holds(before, after, promise):
    for key in before.stored:
        if before.is_protected(key) and promise.follow(key) not in after.stored:
            yield broken(f"{key} was protected, and is gone")
