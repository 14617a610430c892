"""A broken law, and the list of those that are known."""

import re
import tomllib
from dataclasses import dataclass
from functools import cache
from pathlib import Path

LAWS = (
    *("data", "interruptions", "bystanders", "export", "hints", "secrets", "converged", "verdict", "dead-end", "undo"),
    *("armed", "good-backup", "service"),
)
PARTICULARS = {
    r" \([^()]*yaml:\d+:\d+\)|lawshop[/:]": "",
    r"law\d+-\d+": "NAME",
    r"node\d": "MEMBER",
    r"\b(one|two|three)(?=/custom)": "POOL",
    r"\b(red|blue)\b": "SOURCE",
    r"\b\d[\d.]*\b|\b[0-9a-f]{12,}\b": "N",
    r"\s+": " ",
}


@dataclass(frozen=True)
class Violation:
    law: str
    message: str

    @property
    def signature(self):
        """The message without the names and numbers that differ between histories."""
        text = self.message
        for pattern, replacement in PARTICULARS.items():
            text = re.sub(pattern, replacement, text)
        return text.strip()

    @property
    def known_as(self):
        """The description of its entry in known.toml, if it has one."""
        matches = (it for it in known() if it["law"] == self.law and re.fullmatch(it["signature"], self.signature))
        return next((it["description"] for it in matches), None)

    def __str__(self):
        return f"law {LAWS.index(self.law) + 1} ({self.law}): {' '.join(self.message.split())}"


@cache
def known():
    return tomllib.loads(Path(__file__).with_name("known.toml").read_text()).get("violation", [])
