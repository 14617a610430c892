"""What the plans and commands of a step have announced, and what its operator meant."""

import re
from dataclasses import dataclass, field

from .observe.plans import key_of


@dataclass
class Promise:
    """Objects go by the keys that they have after the step."""

    renames: list[dict] = field(default_factory=list)
    deleted: set = field(default_factory=set)
    emptied: set = field(default_factory=set)  # These lose their files, and keep their snapshots.
    must_restart: dict = field(default_factory=dict)  # Each with the cause.
    may_restart: set = field(default_factory=set)
    may_stop: set = field(default_factory=set)
    rewired: set = field(default_factory=set)
    rewritten: set = field(default_factory=set)  # Any field of these may change.
    fields: set = field(default_factory=set)  # Pairs of a key and a path that may change.
    kept: dict = field(default_factory=dict)  # The old and new keys of the data that the manifests keep.
    retired: set = field(default_factory=set)  # With `storage.keep_deleted`, what these lose is kept.
    returns: dict = field(default_factory=dict)  # The witnesses that a way back gives to each object.
    discarded: set = field(default_factory=set)  # The ids of the kept data that the operator has deleted.
    failed_over: set = field(default_factory=set)  # These have moved by themselves, without a plan or a command.
    remarks: list = field(default_factory=list)

    def keys(self, key):
        """The keys that an object has had during the step, in order."""
        keys = [key]
        for renames in self.renames:
            keys.append(renames.get(keys[-1], keys[-1]))
        return keys

    def follow(self, key):
        return self.keys(key)[-1]

    def covers(self, keys, key):
        return not keys.isdisjoint(self.keys(key))

    def mentions(self, key, pattern):
        names = [re.split("[/@]", it)[3 if "@" in it else 1] for it in self.keys(key)]
        return any(re.search(pattern, remark) and any(it in remark for it in names) for remark in self.remarks)

    def add(self, plan):
        self.renames.append(plan.renames())
        self.remarks += plan.remarks()
        self.deleted |= plan.marked("data_deleted")
        self.emptied |= plan.marked("root_replaced")
        self.retired |= plan.losses()
        self.must_restart = {}
        for change in plan.changes:
            key = key_of(change["key"])
            paths = {it["path"] for it in change.get("fields", [])}
            if change["action"] == "delete":
                self.rewritten.add(key)
                self.may_stop.add(key)
            if "state" in paths:
                self.may_stop.add(key)
            if "unless" in change.get("restarts", ""):
                self.may_restart.add(key)
            elif change.get("restarts") and key.startswith("instance/"):
                self.must_restart[key] = " ".join(sorted({it.split(".")[0] for it in paths})) or "another object"
            if key in plan.marked("interface_replaced") or any(re.search("hwaddr|^profiles", it) for it in paths):
                self.rewired |= {key, *map(key_of, change.get("used_by", []))}
        self.may_restart |= set(self.must_restart)
