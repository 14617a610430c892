"""Runs commands in the lab, and keeps those that a reproduction needs as the lines of a script."""

import json
import os
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

LIBRARY = Path(__file__).with_name("lab.sh")
COMMAND_LIMIT_S = 400


class LabError(Exception):
    """A command has failed that the generator relies on."""


class EndlessCommand(Exception):
    """The command with this text has not ended within the limit."""


@dataclass
class Result:
    code: int
    out: str
    err: str

    @property
    def text(self):
        return self.out + self.err

    @property
    def json(self):
        return json.loads(self.out) if self.out.startswith(("{", "[")) else {}


class Lab:
    def __init__(self):
        self.script = []
        self.transcript = []
        self.outputs = []
        self._files = {}
        self._began = time.monotonic()

    def ask(self, *arguments):
        """Runs a command of the program that changes nothing."""
        return self._run([os.environ["PROGRAM"], *arguments], f"seedbed {' '.join(arguments)}")

    def do(self, line):
        """Runs a line of shell with the functions of lab.sh."""
        self.script.append(line)
        result = self._run(["bash", "-c", f'. "$0"\n{line}', LIBRARY], line)
        self.transcript.append(f"$ {line}\n{result.text}[exit {result.code} at {time.monotonic() - self._began:.1f} s]")
        return result

    def must(self, line):
        result = self.do(line)
        if result.code != 0:
            raise LabError(f"{line}: {result.text}")
        return result

    def write(self, owner, documents):
        """Makes these documents the draft of an owner."""
        earlier = self._files.get(owner, {})
        for name in sorted(earlier.keys() - documents.keys()):
            self.must(f"rm draft/{owner}/{name}.yaml")
        for name, document in documents.items():
            if earlier.get(name) != document:
                self.must(f"write {owner}/{name}.yaml <<END\n{as_yaml(document)}\nEND")
        self._files[owner] = documents

    def draft_has(self, owner, text):
        return text in json.dumps(self._files.get(owner, {}))

    def _run(self, command, label):
        try:
            done = subprocess.run(
                command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=COMMAND_LIMIT_S
            )
        except subprocess.TimeoutExpired:
            raise EndlessCommand(label) from None
        self.outputs.append((label, done.stdout + done.stderr))
        return Result(done.returncode, done.stdout, done.stderr)


def as_yaml(document):
    """A manifest with one line for each object."""
    lines = []
    for section, value in document.items():
        if isinstance(value, list):
            lines += [f"{section}:", *(f"- {json.dumps(it)}" for it in value)]
        else:
            lines.append(f"{section}: {json.dumps(value)}")
    return "\n".join(lines)


def attempts(seconds):
    """Yields at once, and then after growing pauses until the time is over."""
    end, pause = time.monotonic() + seconds, 0.1
    yield
    while time.monotonic() < end:
        time.sleep(pause)
        pause = min(pause * 1.5, 2)
        yield
