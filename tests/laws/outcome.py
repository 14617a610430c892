"""Plays a history in a lab of its own, and holds what came of it."""

import json
import os
import subprocess
import sys
import time
from dataclasses import dataclass

from .lab import LIBRARY
from .violation import Violation


@dataclass
class Outcome:
    history: dict
    violations: dict[Violation, int]  # Each with the number of the step that showed it.
    error: str | None
    script: list
    transcript: list
    seconds: float

    @property
    def unknown(self):
        return [it for it in self.violations if not it.known_as]

    @property
    def has_failed(self):
        return bool(self.unknown or self.error)

    def like(self, violation):
        return next((it for it in self.violations if it.signature == violation.signature), None)

    def reproduction(self, violation):
        """The commands up to a violation, as a script."""
        end = self.script.index(f"# Broken here: {self.like(violation)}")
        head = [
            "#!/usr/bin/env bash",
            f"# Seed {self.history['seed']}. Run it as root, from the top of the repository.",
            f"PROGRAM=${{PROGRAM:-target/debug/seedbed}} HOST={self.history['host']} DRIVER={self.history['driver']}",
            '. tests/laws/lab.sh && enter bash "$0"',
        ]
        return "\n".join([*head, *self.script[: end + 1], "seedbed status; seedbed list --all-projects", ""])


def play(history, program, patience):
    began = time.monotonic()
    done = subprocess.run(
        ["bash", "-c", '. "$0"; enter "$@"', LIBRARY, sys.executable, "-P", "-m", "laws.drive", str(patience)],
        input=json.dumps(history),
        env=os.environ | {"PROGRAM": str(program), "HOST": history["host"], "DRIVER": history["driver"]},
        capture_output=True,
        text=True,
    )
    seconds = time.monotonic() - began
    if not done.stdout:
        return Outcome(history, {}, f"the lab has failed: {done.stderr}", [], [], seconds)
    said = json.loads(done.stdout)
    violations = {Violation(law, message): step for law, message, step in said["violations"]}
    return Outcome(history, violations, said["error"], said["script"], said["transcript"], seconds)
