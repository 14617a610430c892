"""The ways by which a draft reaches the cluster."""

from ..checks.secrets import MARK
from ..lab import attempts
from ..observe.plans import Plan, refusals_in
from ..site import SOURCES
from .world import draft_of

BY_HAND = {
    "apply": "seedbed apply draft/hand",
    "canary": "seedbed apply draft/hand --canary",
    "plan file": "seedbed plan draft/hand --out saved.plan; [ $? = 2 ] && seedbed apply saved.plan",
    "named plan": "seedbed plan draft/hand --save plan{number}; [ $? = 2 ] && seedbed apply --plan plan{number}",
}
PLAIN_SECRET = "a saved plan would contain the secret"


def send(world, owner, way="apply"):
    """Sends the draft of an owner, and returns the refusals."""
    if owner in SOURCES:
        world.lab.must(f"publish {owner}")
        return world.verdict(lambda: Plan(refusals=sync(world, owner))).refusals
    return world.verdict(lambda: Plan(refusals=apply(world, way))).refusals


def apply(world, way):
    result = world.lab.do(f"{BY_HAND[way].format(number=next(world.numbers))} {world.wait}")
    # The saved plan for a server contains the manifests, so it is rightly refused for a secret in plain text.
    if way == "plan file" and world.is_remote and PLAIN_SECRET in result.text and world.lab.draft_has("hand", MARK):
        return apply(world, "apply")
    return refusals_of(result)


def refusals_of(result):
    is_refused = "error[SB" in result.text or (result.code not in (0, 4, 6) and "error" in result.text)
    # A server answers some requests before its restart is complete, and before it has heard from its members.
    is_early = result.code == 4 and any(it in result.text for it in ("Server isn't ready yet", "error: cannot plan"))
    return refusals_in(result.text) if is_refused or is_early else []


def arguments_of(world, owner):
    """The command that brings the files of an owner into force."""
    if owner not in SOURCES:
        return "apply draft/hand"
    return f"watch {' '.join(draft_of(owner))} --once" if world.is_remote else f"source sync {owner}"


def sync(world, name):
    result = world.lab.do(f"seedbed {arguments_of(world, name)} {world.wait}")
    if world.is_remote and f"the source {name} is suspended" in result.text:
        world.lab.must(f"seedbed source resume {name}")
        return sync(world, name)
    if world.is_remote:
        return refusals_of(result)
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
    arguments = arguments_of(world, owner)
    if victim == "client":
        world.lab.do(f'timeout -s KILL {delay} "$PROGRAM" {arguments} </dev/null')
    else:
        restart = f"kill_member {victim}; start_member {victim}"
        world.lab.must(f"seedbed {arguments} {world.wait} & sleep {delay}; {restart}; wait")
    world.lab.do("within 60 lxc list >/dev/null" if world.is_remote else f"settle {world.patience:.0f}")
    if world.is_remote and victim != "client":
        # A restarted leader lists the other members as offline until its first heartbeat, and an apply leaves them out.
        world.lab.must("within 120 eval '! lxc cluster list 2>/dev/null | grep OFFLINE'")
    return send(world, owner)
