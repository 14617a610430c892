"""The law of `drift --write`: after manual edits, the plan is empty or the rest is named, and no other line changes."""

import argparse
import json
import re
import shlex
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random
from typing import Any

import yaml
from lab.servers import LAB, TOP, enter

from .draw import Drawing
from .machine import Machine, Preseed

PRODUCTS = ["lxd", "incus", "seedbed"]
SECRET = "never-in-a-file"
# Servers store it with a `state`, and LXD and Incus without the blank.
RULE = {"action": "allow", "protocol": "tcp", "destination_port": "80, 443"}
# What every drawn preseed gets, so that each kind of edit finds its object.
PROFILE = {
    "name": "app",
    "description": "the application",
    "config": {
        "limits.cpu": "${CPUS}",
        "limits.processes": 100,
        "user.note": "one\ntwo\n",
        "user.old": "x",
        "user.text": "passwd = hash\ntwo\n",
    },
    "devices": {
        "tun": {"type": "unix-char", "path": "/dev/net/tun"},
        "zero": {"type": "unix-char", "path": "/dev/zero"},
    },
}
TEXTS = ["plain", "010", "no", "a: b # c", "it's", "${HOME}", "é😀", "x,y]", "first\n  second\n", " padded "]


def manual_edits(dice: Random, preseed: Preseed) -> dict[str, list[str]]:
    """Arguments of a client, by the word that marks the lines which they may change."""
    drawn = preseed["profiles"][0]
    edits = {
        "limits.cpu": ["profile", "set", "app", "limits.cpu=3"],
        "limits.processes": ["profile", "set", "app", f"limits.processes={dice.randint(200, 900)}"],
        "user.note": ["profile", "set", "app", f"user.note={dice.choice(TEXTS)}"],
        "user.old": ["profile", "unset", "app", "user.old"],
        "user.new": ["profile", "set", "app", f"user.new={dice.choice(TEXTS)}"],
        "user.password": ["profile", "set", "app", f"user.password={SECRET}"],
        "user.dsn": ["profile", "set", "app", f"user.dsn=host=db password={SECRET}"],
        "environment": ["profile", "set", "app", f"environment.DB={SECRET}"],
        "zero": ["profile", "device", "remove", "app", "zero"],
        "tun": ["profile", "device", "set", "app", "tun", "mode=0600"],
        "full": ["profile", "device", "add", "app", "full", "unix-char", "path=/dev/full"],
        "extra": ["profile", "create", "extra"],
        "user.text": ["profile", "set", "app", "user.text=PasswordAuthentication no\npasswd = hash\nthree\n"],
        "user.lan": ["network", "set", "br0", f"user.lan={dice.choice(TEXTS)}"],
        "user.pool": ["storage", "set", "main", f"user.pool={dice.choice(TEXTS)}"],
        "user.team": ["project", "set", "team", f"user.team={dice.choice(TEXTS)}"],
        "user.server": ["config", "set", f"user.server={dice.choice(TEXTS)}"],
        "ingress": ["network", "acl", "rule", "add", "web", "ingress", "action=drop", "protocol=udp"],
    }
    for key in dice.sample(sorted(drawn["config"]), 4):
        edits.setdefault(key, ["profile", "unset", drawn["name"], key])
    return dict(dice.sample(sorted(edits.items()), 12))


class IndentedLists(yaml.SafeDumper):
    def increase_indent(self, flow: bool = False, indentless: bool = False) -> None:
        super().increase_indent(flow, False)

    def represent_str(self, data: str) -> yaml.ScalarNode:
        return self.represent_scalar("tag:yaml.org,2002:str", data, "|" if "\n" in data else None)


IndentedLists.add_representer(str, IndentedLists.represent_str)


def as_saved(dice: Random, preseed: Preseed) -> bytes:
    """The preseed in one of the forms that people save, with comments."""
    style: dict[str, Any] = dice.choice([{}, {"Dumper": IndentedLists, "indent": 4}, {"default_flow_style": None}])
    lines = yaml.dump(json.loads(json.dumps(preseed)), sort_keys=False, width=10_000, **style).splitlines()
    is_plain_entry = re.compile(r"[ -]*[\w.]+:( [\w/.]+)?$").match
    lines = [f"{line}  # line {number}" if is_plain_entry(line) else line for number, line in enumerate(lines)]
    newline = dice.choice(["\n", "\r\n"])
    return (newline.join(lines) + dice.choice(["", newline])).encode(dice.choice(["utf-8", "utf-8-sig", "utf-16"]))


def decoded(saved: bytes) -> str:
    return saved.decode("utf-16" if saved.startswith(b"\xff\xfe") else "utf-8")


def damage(before: bytes, after: bytes, marks: list[str]) -> Iterator[str]:
    old, new = decoded(before), decoded(after)
    if (before[:2], old.endswith("\n")) != (after[:2], new.endswith("\n")):
        yield "the encoding or the end of the file has changed"
    if "\r" in old and new.count("\n") != new.count("\r\n"):
        yield "a line does not end with CRLF"
    remaining, edited_depth = iter(new.splitlines()), None
    for line in old.splitlines():
        depth = len(line) - len(line.lstrip())
        if edited_depth is not None and (depth > edited_depth or not line):
            continue
        # A mapping without keys, or on one line, changes with its keys.
        is_edited = any(mark in line for mark in marks) or "{" in line or re.search(r"config:", line)
        edited_depth = depth if any(mark in line for mark in marks if mark != "ingress") else None
        if not is_edited and line not in remaining:
            yield f"this line is gone or out of order: {line}"
            return


class Trial:
    def __init__(self, program: str, seed: int) -> None:
        self.program, self.product, self.dice = program, PRODUCTS[seed % 3], Random(seed)
        self.has_overlay, self.directory = seed // 3 % 2 == 1, LAB / f"write-back-{seed}"
        asked = "lxd" if self.product == "lxd" else "incus"
        with Machine(asked, {}) as server:
            self.preseed, _ = Drawing(seed, server, False).preseeds(asked)
        # These name the state directory of the real server.
        self.preseed["storage_pools"][0]["config"] = {"user.pool": "x"}
        self.preseed["storage_pools"][0]["driver"] = "dir"
        self.preseed["profiles"].append(PROFILE)
        self.preseed["network_acls"] = [{"name": "web", "ingress": [RULE]}]

    def run(self, machine: Machine, line: str, exits: tuple[int, ...] = (0,)) -> str:
        remote = [] if self.product == "seedbed" else ["--remote", machine.socket]
        done = machine.run([self.program, *shlex.split(line)[1:], *remote])
        assert done.returncode in exits, f"{line} exits with {done.returncode}:\n{done.stdout}{done.stderr[-3000:]}"
        assert SECRET not in done.stdout + done.stderr, f"{line} shows a secret"
        return done.stdout

    def files(self) -> dict[Path, bytes]:
        return {path: path.read_bytes() for path in self.directory.rglob("*.yaml")}

    def faults(self) -> Iterator[str]:
        base, overlay = self.directory / "base.yaml", self.directory / "site"
        overlay.mkdir(parents=True)
        base.write_bytes(as_saved(self.dice, self.preseed))
        (overlay / "own.yaml").write_text("profiles:\n- name: app\n  config:\n    limits.processes: 150 # ours\n")
        files = f"{base} --var CPUS=2" + (f" --overlay {overlay}" if self.has_overlay else "")
        with Machine(self.program if self.product == "seedbed" else self.product, self.preseed) as machine:
            self.run(machine, f"seedbed apply {files}")
            edits, client = manual_edits(self.dice, self.preseed), "incus" if self.product == "incus" else "lxc"
            marks = [mark for mark, words in edits.items() if machine.run([client, *words]).returncode == 0]
            assert len(marks) >= 8, f"the server has taken only {marks}"
            before = self.files()
            self.run(machine, f"seedbed drift {files} --write --undeclared --dry-run", (2,))
            assert self.files() == before, "a dry run has changed a file"
            report = json.loads(self.run(machine, f"seedbed drift {files} --write --undeclared -f json", (0, 2)))
            after = self.files()
            yield from damage(before[base], after[base], [] if self.has_overlay else marks)
            if self.has_overlay and before[base] != after[base]:
                yield "the base has changed"
            if any(SECRET in decoded(text) for text in after.values()):
                yield "a secret was written"
            yield from self.unexplained(machine, files, report, marks)
            again = json.loads(self.run(machine, f"seedbed drift {files} --write --undeclared -f json", (0, 2)))
            if again["left"] != report["left"]:
                yield f"a second run leaves {again['left']}"
            if self.files() != after:
                yield "a second run has changed a file"
            exported = self.directory.with_suffix(".export")
            self.run(machine, f"seedbed export --directory {exported}")
            self.run(machine, f"seedbed plan {exported} --site main")

    def unexplained(self, machine: Machine, files: str, report: Any, marks: list[str]) -> Iterator[str]:
        """Only the variable and the secrets may be left, and the plan may revert only what is left."""
        may_be_left = ("config.limits.cpu", "config.user.password", "config.user.dsn", "config.environment.DB")
        yield from (f"left: {it}" for it in report["left"] if it["field"] not in may_be_left)
        fields = " ".join(f"{it['key']['name']}/{it['field']}" for it in report["written"] + report["left"])
        # A drawn key may have been empty.
        yield from (
            f"{it} is not named" for it in marks if it not in fields and it not in self.preseed["profiles"][0]["config"]
        )
        left = [(it["key"], it["field"]) for it in report["left"]]
        for change in json.loads(self.run(machine, f"seedbed plan {files} -f json", (0, 2)))["changes"]:
            changed = [it["path"] for row in [change, *change.get("members", [])] for it in row.get("fields", [])]
            yield from (
                f"the plan changes {it} of {change['key']}" for it in changed if (change["key"], it) not in left
            )


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "seeds", nargs="+", type=int, help="six in a row cover all products, with and without an overlay"
    )
    parser.add_argument("--program", type=Path, default=TOP / "target/debug/seedbed")
    options = parser.parse_args()
    program = str(options.program.resolve())
    enter(program)

    def passes(seed: int) -> bool:
        trial = Trial(program, seed)
        try:
            faults = list(trial.faults())
        except AssertionError as error:
            faults = [str(error)]
        texts = [f"{path}:\n{decoded(text)}" for path, text in trial.files().items()] if faults else []
        print(
            "\n  ".join([f"seed {seed} on {trial.product}: {'FAILED' if faults else 'ok'}", *faults, *texts]),
            flush=True,
        )
        return not faults

    with ThreadPoolExecutor(2) as pool:
        return 0 if all(list(pool.map(passes, options.seeds))) else 1


if __name__ == "__main__":
    sys.exit(main())
