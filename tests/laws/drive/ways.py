"""The ways by which a draft reaches the cluster."""

from ..lab import attempts
from ..observe.plans import Plan, refusals_in
from ..site import SOURCES

BY_HAND = {
    "apply": "seedbed apply draft/hand",
    "canary": "seedbed apply draft/hand --canary",
    "plan file": "seedbed plan draft/hand --out saved.plan; [ $? = 2 ] && seedbed apply saved.plan",
    "named plan": "seedbed plan draft/hand --save plan{number}; [ $? = 2 ] && seedbed apply --plan plan{number}",
    "watch": "seedbed watch draft/hand --once",
}
# The cluster goes on after this time, and the judge waits for it.
WAIT = "--timeout 5s"


def send(world, owner, way="apply"):
    """Sends the draft of an owner, and returns the refusals."""
    if owner in SOURCES:
        world.lab.must(f"publish {owner}")
        return world.verdict(lambda: Plan(refusals=sync(world, owner))).refusals
    return world.verdict(lambda: Plan(refusals=apply(world, way))).refusals


def apply(world, way):
    result = world.lab.do(f"{BY_HAND[way].format(number=next(world.numbers))} {WAIT}")
    is_refused = "error[SB" in result.text or (result.code not in (0, 4, 6) and "error" in result.text)
    return refusals_in(result.text) if is_refused else []


def sync(world, name):
    world.lab.do(f"seedbed source sync {name} {WAIT}")
    for _ in attempts(world.patience):
        status = world.source(name)["status"]
        errors = [it for it in status.get("findings", []) if it["severity"] == "error"]
        if status.get("handled") == status.get("requested") and (errors or status["state"] != "Reconciling"):
            break
    return [] if status["state"] == "Ready" else errors or refusals_in(status["message"])


def send_and_kill(world, owner, victim, delay):
    """Kills the client or a member during an apply. The operator then sends the draft again."""
    if owner in SOURCES:
        world.lab.must(f"publish {owner}")
    arguments = f"source sync {owner}" if owner in SOURCES else "apply draft/hand"
    if victim == "client":
        world.lab.do(f'timeout -s KILL {delay} "$PROGRAM" {arguments} </dev/null')
    else:
        world.lab.must(f"seedbed {arguments} {WAIT} & sleep {delay}; kill_member {victim}; start_member {victim}; wait")
    world.lab.do(f"settle {world.patience:.0f}")
    return send(world, owner)
