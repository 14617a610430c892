"""Law 9. Once faults stop, what was admitted converges, and every accepted step can be reverted."""

import re
from functools import partial

from ..violation import Violation

broken = partial(Violation, "dead-end")

# Refusals of a way back that the manual describes, and that leave the operator a way on.
DOCUMENTED = re.compile(r"two applies|renamed and moved|is protected|may contain data")
# The refusal of a failover to a member on which a copy has the address of the instance.
ADDRESS_TAKEN = "too (give one of them another address)"


def converges(view):
    """Sources are left to `source_recovers`, since one that has rolled back its set is rightly not converged."""
    for key, said in view.status.items():
        if not said["converged"] and not key.startswith("source/"):
            reasons = [f"{it['reason']} {it['message']}" for it in said["members"].values() if not it["converged"]]
            container = view.hosts.container(key)
            subject = f"{key}, which runs without an interface," if container and not container.macs else key
            yield broken(f"{subject} does not converge: {(reasons or [said['status']])[0]}")


def source_recovers(name, status):
    if status["state"] != "Ready":
        reasons = [f"{it['code']} {it['message']}" for it in status.get("findings", []) if it["severity"] == "error"]
        yield broken(f"the source {name} stays {status['state']}: {(reasons or [status['message']])[0]}")


def has_obstacle(replica):
    """Whether the manifests keep an instance from failing over, as the manual describes."""
    obstacles = ("would be left without it", "cannot fail over: it starts after", ADDRESS_TAKEN)
    return any(it in replica.get("problem", "") for it in obstacles)


def replicas_recover(replicas):
    for key, replica in replicas.items():
        if not has_obstacle(replica) and (replica.get("problem") or replica["state"] == "Seeding"):
            yield broken(f"the replica of {key} does not recover: {replica.get('problem') or replica['state']}")


def replica_catches_up(key, replica, age_limit_ms):
    if replica.get("age_ms") is None or replica["age_ms"] >= age_limit_ms:
        yield broken(f"the replica of {key} gets no new round")
    if replica["mode"] == "auto" and replica["state"] != "Armed":
        yield broken(f"the automatic failover of {key} is not armed")


def is_possible(what, refusals):
    for refusal in refusals:
        if not DOCUMENTED.search(" ".join([refusal["message"], *refusal.get("help", [])])):
            yield from is_refused(what, [refusal])


def is_refused(what, refusals):
    for refusal in refusals:
        yield broken(f"{what} is refused: {refusal['code']} {refusal['message']}")


def does_not_end(command):
    yield broken(f"`{command}` does not end")


def succeeds(command, result):
    if result.code != 0:
        yield broken(f"`{command}` fails: {(result.text.strip().splitlines() or [result.code])[-1]}")
