"""Adds backups to a history on real hosts. It has its own random numbers, so the rest of a seed's history stays as it is."""

import random

TARGET = {
    "name": "vault",
    "description": "lab",
    "repository": "$LAB/vault",
    "password_file": "$LAB/secrets/first",
    "environment_file": "/dev/null",
    "options": {"local.connections": "2"},
    "database_schedule": "@never",
    "database_keep": "2,within=1h",
    "check_schedule": "@yearly",
    "protected_backups": ["0000abcd"],
    "config": {"user.site": "lab"},
}
DIRECTIVES = {"apply": "override", "protect": True}


def added(seed, steps, files):
    """The steps with a target, an object of each file that names it, and some round trips through it."""
    stream = random.Random(f"backups {seed}")
    if stream.random() < 0.6:
        return steps
    target = TARGET | {name: value for name, value in DIRECTIVES.items() if stream.random() < 0.5}
    steps[0]["edits"].append(["add", "vault", "backup_targets", "base", target])
    for step, file in zip(steps[1:], files, strict=False):
        identity = f"{file}-{stream.choice(['db', 'db', 'profile', 'volume'])}"
        step["edits"] += [
            ["set", identity, "config/backups.target", "vault"],
            ["set", identity, "config/backups.keep", "2"],
            ["set", identity, "config/backups.exclude", "/var/cache/*"],
        ]
    for _ in range(2):
        round_trip = {"do": "act", "verb": "round_trip", "identity": f"{stream.choice(files)}-db", "client": "seedbed"}
        steps.insert(stream.randint(len(files) + 1, len(steps)), round_trip)
    return steps
