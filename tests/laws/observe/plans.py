"""What a plan says, read from its JSON."""

import re
from dataclasses import dataclass, field


def key_of(key):
    """The text of a key without its project. A forward goes by its address alone."""
    if key["kind"] == "network-forward":
        return f"network-forward/{key['name'].rpartition('/')[2]}"
    return f"{key['kind']}/{key['name']}" + (f"@{key['location']}" if "location" in key else "")


def without_project(text):
    return re.sub(r"lawshop[/:]", "", text)


@dataclass
class Plan:
    changes: list = field(default_factory=list)
    consequences: list = field(default_factory=list)
    notes: list = field(default_factory=list)
    refusals: list = field(default_factory=list)

    @classmethod
    def of(cls, result):
        """The plan that `plan` or `apply` has printed. A refusal may come as text alone."""
        data = result.json.get("plan", result.json)
        plan = cls(*(data.get(it, []) for it in ("changes", "consequences", "notes", "barred")))
        if not plan.refusals and "changes" not in data and result.code != 0:
            plan.refusals = refusals_in(result.text)
        return plan

    def effects(self):
        """The changes that do more than to take an object over, as `ACTION KEY FIELD…`."""
        return [
            " ".join([it["action"], key_of(it["key"]), *(each["path"] for each in it.get("fields", []))])
            for it in self.changes
            if it["action"] != "adopt"
        ]

    def renames(self):
        return {
            without_project(each["after"]): key_of(change["key"])
            for change in self.changes
            for each in change.get("fields", [])
            if each["path"] == "renamed_from" and each.get("after")
        }

    def marked(self, kind):
        of_objects = [it for it in self.consequences if not it.get("message", "").startswith("deletes backups")]
        return {key_of(it["key"]) for it in of_objects if it["kind"] == kind}

    def losses(self):
        return self.marked("data_deleted") | self.marked("root_replaced")

    def remarks(self):
        lines = [f"{key_of(it['key'])} {it['message']}" for it in self.consequences]
        return [without_project(it) for it in lines + [note["message"] for note in self.notes]]


def refusals_in(text):
    found = re.findall(r"error\[(SB\d+)\]: (.*)((?:\n(?!\s*error).+)*)", text)
    found = found or re.findall(r"error(): (.*)((?:\n.+)*)", text) or [("", text, "")]
    return [
        {"code": code, "message": message, "help": [line.strip() for line in rest.strip().splitlines()]}
        for code, message, rest in found
    ]
