"""Adds kept data and ways back to a history on Seedbed's own members. It has its own random numbers, as backups do."""

import random

from ..site import KEEP_DELETED, LONG_RETENTION, Site
from .replication import calm_positions
from .sites import POOLS

LOSSES = ["prune", "prune", "prune volume", "rebuild", "rebuild"]
DISPLACEMENTS = ["rename", "move", "change pool"]
ROUTES = {
    ("source trial", "fail"): 4,
    ("source trial", "time out"): 1,
    ("source trial", "pass"): 1,
    ("trial", "fail"): 2,
    ("trial", "time out"): 2,
    ("trial", "pass"): 1,
    ("confirmation", "confirm"): 1,
    ("confirmation", "revert"): 3,
    ("confirmation", "expire"): 1,
    ("apply", "roll back"): 2,
    ("apply", "roll back to"): 2,
    ("apply", "restore database"): 4,
    ("apply", "restore kept"): 3,
}
# The endings of a healthy trial in which the database is backed up.
RESTORES = ["restore in trial", "restore after trial"]


def added(seed, draw, count):
    """The steps with a time for kept data or none, with `count` detours, and with one more after each failover."""
    stream, steps = DetourDraw(seed, draw), draw.steps
    if stream.retention:
        steps[0]["edits"].append(["set", "server", f"config/{KEEP_DELETED}", stream.retention])
    if not count:
        return steps
    for step, file in zip(steps[1:], draw.files, strict=False):
        step["edits"] += [
            ["set", f"{file}-{role}", f"config/user.{name}", "0"]
            for role in ("db", "web")
            for name in ("release", "tier")
        ]
    positions = stream.choices([it for it in calm_positions(steps) if it > len(draw.files)], k=count)
    widened = []
    for position, step in enumerate(steps, start=1):
        widened.append(step)
        stream.site = stream.site.edited(step.get("edits", []))
        if step.get("ending") == "return":
            widened += stream.uses_of_kept_data(of_failover=True)
        if step["do"] in ("switch_over", "lose_member") and "identity" in step:
            widened += stream.detour(step["identity"].partition("-")[0])
        for _ in range(positions.count(position)):
            widened += stream.episode(stream.choice(draw.files))
    return widened


class DetourDraw(random.Random):
    """Random choices, and the site as the steps so far would leave it."""

    def __init__(self, seed, draw):
        super().__init__(f"detours {seed}")
        self.retention = self.choice([None, None, None, "2s", *[LONG_RETENTION] * 4])
        self.keeps_data = self.retention in (None, LONG_RETENTION)
        self.extras = random.Random(f"restores and rules {seed}")
        self.site, self.members, self.name = Site(), draw.members, draw.name

    def episode(self, file):
        if self.site.owners[file] == "hand" and self.random() < 0.4:
            self.site = self.site.edited([["give", file, "blue"]])
            yield {"do": "adopt_file", "file": file}
        kind, role = self.random() if self.keeps_data else 1, self.choice(["db", "web"])
        if kind < 0.25:
            yield {"do": "edit", "edits": self.edits(self.choice(LOSSES), file, role)}
            yield from self.uses_of_kept_data()
            yield {"do": self.choice(["revert", "revert", "rollback"]), "back": 1}
        elif kind < 0.32:
            yield {"do": "rebuild_and_restore", "identity": f"{file}-{role}"}
            yield from self.uses_of_kept_data()
        else:
            yield from self.detour(file)

    def uses_of_kept_data(self, of_failover=False):
        chances = {"copy_kept": 0.7, "delete_kept": 0.3}
        return [{"do": do, "of_failover": of_failover} for do, chance in chances.items() if self.random() < chance]

    def detour(self, file):
        routes = {it: weight for it, weight in ROUTES.items() if self.keeps_data or it[1] != "restore kept"}
        opening, ending = self.choices(list(routes), list(routes.values()))[0]
        if self.extras.random() < 0.15:
            opening, ending = "trial", self.extras.choice(RESTORES)
        change = self.choice(self.changes(file, opening, ending))
        role, other = self.sample(["db", "web"], 2) if change not in ("prune volume", "change pool") else ("db", "web")
        edits = [["set", f"{file}-{it}", "config/user.release", self.name()] for it in (role, other)]
        acts = self.acts(change, opening, ending, role, other)
        if self.may_shorten_rule(file, opening, ending) and (change == "keys" or role == "web"):
            edits.append(["set", f"{file}-db", "config/backups.keep", "1"])
            acts = [("back_up", "db"), *acts]
        by_hand = [[verb, f"{file}-{it}", self.choice(self.members)] for verb, it in acts]
        step = {"do": "detour", "opening": opening, "ending": ending, "by_hand": by_hand}
        yield step | {"edits": edits + self.edits(change, file, role), "sentinel": f"{file}-{other}"}
        if ending in ("pass", "confirm", *RESTORES) or (ending == "restore database" and change in DISPLACEMENTS):
            yield {"do": "revert", "back": 1}

    def may_shorten_rule(self, file: str, opening: str, ending: str) -> bool:
        """Whether the database of a file has a rule for its backups, and the detour is rolled back while it is open."""
        entry = self.site.entries.get(f"{file}-db")
        has_rule = entry is not None and entry.body.get("config", {}).get("backups.keep") == "2"
        return has_rule and opening != "apply" and ending not in ("pass", "confirm", *RESTORES)

    def changes(self, file, opening, ending):
        """The changes whose result the manual states for a route."""
        losses = [it for it in LOSSES if it == "rebuild" or self.site.owners[file] != "hand"]
        if ending == "restore kept":
            return losses
        if opening == "apply":
            losses = [it for it in losses if self.keeps_data and (it, ending) != ("rebuild", "restore database")]
        return ["keys", "keys", *losses, *([] if opening == "confirmation" or ending in RESTORES else DISPLACEMENTS)]

    def edits(self, change, file, role):
        identity, volume = f"{file}-{role}", f"{file}-volume"

        def another(identity, name, values):
            entry = self.site.entries.get(identity)
            others = [it for it in values if entry and it != entry.body[name]]
            return [["set", identity, name, self.choice(others or values)]]

        match change:
            case "prune":
                return [["remove", it] for it in ([identity, volume] if role == "db" else [identity])]
            case "prune volume":
                return [["remove", volume]]
            case "rebuild":
                return another(identity, "image", ["box", "crate"])
            case "rename":
                return [["set", it, "name", self.name()] for it in ([identity, volume] if role == "db" else [identity])]
            case "move":
                return another(volume if role == "db" else identity, "member", self.members)
            case "change pool":
                return another(volume, "pool", POOLS)
        return []

    def acts(self, change, opening, ending, role, other):
        """Acts that stand in the way of no rollback, and leave the sentinel of a trial running."""
        if ending in RESTORES:
            return []
        untouched = [role, other] if change == "keys" else [other]
        free = [it for it in untouched if it != other or "trial" not in opening]
        places = [("rename", it) for it in free + [role] * (change == "rebuild" and ending != "restore kept")]
        places += [("move", it) for it in free if it == "web" and len(self.members) > 1]
        if any("replication.members" in it.body.get("config", {}) for it in self.site.entries.values()):
            places += [("fail_over", it) for it in free] * 3
        if opening == "source trial" or (ending == "restore database" and change in DISPLACEMENTS):
            places = []
        if ending == "restore database":
            return self.sample(places, min(1, len(places)))
        marks = [(verb, self.choice(untouched)) for verb in ("protect", "copy", "copy_volume")]
        if opening != "apply":
            marks += [("configure", self.choice([role, other])), ("change_owner", self.choice(untouched))]
        return self.sample(marks, 2) + (self.sample(places, 1) if places and self.random() < 0.6 else [])
