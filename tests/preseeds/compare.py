"""The law: what a real server applies, Seedbed applies with the same result, and its next plan is empty."""

import re
from collections.abc import Iterator
from dataclasses import dataclass

import yaml

from . import stored
from .draw import ROWS
from .machine import INIT, Machine, Preseed

# The findings with which Seedbed names a capability that its members lack.
LACKS = re.compile(r"error\[SB0(32|47|50)\]")


@dataclass
class Verdict:
    """What a real server has made of a preseed."""

    product: str
    preseed: Preseed
    objects: dict[str, str]
    dump: str


def text_of(preseed: Preseed) -> str:
    return yaml.safe_dump(preseed, sort_keys=False)


def ask(product: str, preseed: Preseed) -> Verdict | str:
    """The verdict, or why the server refuses the preseed."""
    with Machine(product, preseed) as machine:
        done = machine.run([*INIT[product], "--preseed"], text_of(preseed))
        if done.returncode:
            return done.stderr
        dump = machine.run([*INIT[product], "--dump"])
        dump.check_returncode()
        return Verdict(product, preseed, stored.read(machine, text_of(preseed)), dump.stdout)


def failure(machine: Machine, command: list[str], text: str, says: str = "") -> Iterator[str]:
    done = machine.run(command, text)
    if done.returncode or says not in done.stderr:
        lasting = re.sub(r"(?ms)^(warning|note)\[.*?^$\n", "", done.stderr + "\n")
        yield f"{command[1]} exits with {done.returncode}:\n{done.stdout[-1500:]}{lasting[-2500:]}"


def differences(expected: dict[str, str], found: dict[str, str]) -> Iterator[str]:
    for path in sorted(expected | found):
        if expected.get(path) != found.get(path):
            yield f"{path}: the real program stores {expected.get(path)!r}, and Seedbed {found.get(path)!r}"


def with_remote(program: str, verdict: Verdict, respelled: Preseed) -> Iterator[str]:
    """The faults of `apply --remote` on a new server."""
    text = text_of(verdict.preseed)
    with Machine(verdict.product, verdict.preseed) as machine:
        remote = ["--remote", machine.socket]
        if faults := list(failure(machine, [program, "apply", "-", *remote], text)):
            yield from faults
            return
        for same in {text, text_of(respelled)}:
            yield from failure(machine, [program, "plan", "-", *remote], same)
        yield from failure(machine, [program, "drift", *remote], "")
        expected, found = dict(verdict.objects), stored.read(machine, text)
        # Without `remote` fields it forms no cluster, which would set this key.
        if "cluster.https_address" not in text:
            expected.pop("server config cluster.https_address", None)
        yield from differences(expected, found)


def on_member(program: str, verdict: Verdict, respelled: Preseed, may_lack: bool = False) -> Iterator[str]:
    """The faults of `init --preseed` on Seedbed's own daemon."""
    text, init = text_of(verdict.preseed), [program, "init", "--preseed"]
    with Machine(program, verdict.preseed) as machine:
        empty = stored.read(machine, text)
        if faults := list(failure(machine, init, text)):
            is_refused = may_lack and LACKS.search(faults[0]) and stored.read(machine, text) == empty
            yield from [] if is_refused else faults
            return
        yield from differences(comparable(verdict.objects, text), comparable(stored.read(machine, text), text))
        for same in {text, text_of(respelled)}:
            yield from failure(machine, [program, "plan", "-"], same)
            yield from failure(machine, init, same, says="Nothing to do")


def comparable(objects: dict[str, str], text: str) -> dict[str, str]:
    """Leaves out where the products differ by design."""
    defaults = {f"server config {row.key}": row for row in ROWS if row.entity == "server"}
    kept = {}
    for path, value in objects.items():
        # Seedbed stores the keys of the server as they are written. The others respell booleans, and drop defaults.
        row = defaults.get(path)
        if row and row.form == "bool":
            value = str(value.lower() in ("true", "yes", "on", "1")).lower()
        # Each version gives a project the features that it has.
        is_feature = re.search(r" features.(storage.buckets|networks.zones)$", path)
        is_feature = is_feature and (path.startswith("project/default ") or path.split()[-1] not in text)
        if not is_feature and not (row and value == row.default):
            kept[path] = value
    return kept
