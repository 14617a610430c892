"""The state of one history while it is played."""

from dataclasses import dataclass, field
from itertools import count

from ..lab import Lab, LabError, attempts
from ..observe import view
from ..observe.plans import Plan, without_project
from ..promise import Promise
from ..site import KEEP_DELETED, LONG_RETENTION, SERVERS, SOURCES, Site

SILENT_MEMBER = "SB066"


class Derailed(Exception):
    """After a violation the cluster no longer follows the site, so later steps would only repeat it."""


@dataclass
class World:
    host: str
    members: list
    patience: float
    lab: Lab = field(default_factory=Lab)
    site: Site = field(default_factory=Site)
    past: list = field(default_factory=list)  # Each earlier site that converged, with the revision of its apply.
    past_witnesses: dict = field(default_factory=dict)  # For each of these revisions, those of each key.
    faults: dict = field(default_factory=dict)  # Each lasting fault, with the command that ends it.
    down: set = field(default_factory=set)
    baseline: view.View = field(default_factory=view.View)  # The latest view without a fault.
    latest: view.View = field(default_factory=view.View)
    promise: Promise = field(default_factory=Promise)  # All that was announced since the baseline.
    declared: set = field(default_factory=set)  # Each pair of a key and a path that a manifest has declared.
    warned: set = field(default_factory=set)  # The objects whose snapshots a plan has declared unusable.
    violations: dict = field(default_factory=dict)
    numbers: count = field(default_factory=lambda: count(1))

    @property
    def is_calm(self):
        return not self.faults and not any(map(self.latest.is_faulty, self.latest.stored))

    @property
    def is_remote(self):
        return self.host in SERVERS

    @property
    def keeps_data(self):
        """Whether retired data stays for longer than a history takes."""
        return (self.site.body("server") or {}).get("config", {}).get(KEEP_DELETED) in (LONG_RETENTION, None)

    @property
    def has_default_retention(self):
        """Whether only the data that applies give up stays, and none that a person replaces."""
        return KEEP_DELETED not in (self.site.body("server") or {}).get("config", {})

    @property
    def client(self):
        """The program for acts by hand."""
        return "lxc" if self.is_remote else "seedbed"

    @property
    def wait(self):
        """A cluster goes on after this time, and the judge waits for it. On a server nothing goes on after the command."""
        return "--timeout 5m" if self.is_remote else "--timeout 5s"

    @property
    def sources(self):
        """The sources that the cluster follows by itself."""
        return self.site.of("sources")

    def read(self, reader):
        """Repeats a read that meets an election, or a file in the middle of a change."""
        for _ in attempts(self.patience):
            try:
                return reader()
            except (OSError, ValueError) as error:
                cause = error
        raise LabError(f"cannot read the cluster: {cause}")

    def look(self):
        self.latest = self.read(lambda: view.look(self.lab, self.host, self.members, self.faults))
        return self.latest

    def plan(self, owner):
        return self.verdict(lambda: Plan.of(self.lab.ask("plan", *draft_of(owner), "-f", "json")))

    def verdict(self, attempt):
        """Repeats an attempt that a busy machine has spoiled, by an election or a member that answers late."""
        for _ in attempts(0 if self.down else self.patience):
            plan = attempt()
            if not any(it["code"] in ("", SILENT_MEMBER) for it in plan.refusals):
                break
        return plan

    def source(self, name):
        return self.read(lambda: view.answer(self.lab, "source", "show", name))

    def replicas(self):
        """The rows of `failover list` by the key of their instance."""
        if not any("replication.members" in it["expanded_config"] for it in self.latest.of("instance").values()):
            return {}
        rows = self.read(lambda: view.answer(self.lab, "failover", "list"))
        return {without_project(it["instance"]): it for it in rows}

    def kept(self):
        return self.read(lambda: view.answer(self.lab, "kept", "list"))

    def history(self):
        return self.read(lambda: view.answer(self.lab, "history"))

    def revision(self):
        return max(it["revision"] for it in self.history())

    def new_name(self, like):
        """A name that no manifest has, with the prefix of another."""
        return f"{like.partition('-')[0]}-{900 + next(self.numbers)}"

    def require(self, check):
        """Ends the history unless a check holds in time."""
        if self.eventually(check):
            raise Derailed

    def report(self, violations):
        """Records violations, and returns whether there were any."""
        violations = list(violations)
        for violation in violations:
            if violation.signature not in self.violations:
                self.violations[violation.signature] = violation
                self.lab.script.append(f"# Broken here: {violation}")
                self.lab.transcript.append(self.lab.script[-1])
        return bool(violations)

    def eventually(self, check):
        """Reports what a check still finds when the patience is over. It does not wait twice for the same."""
        for _ in attempts(self.patience):
            violations = list(check())
            if all(it.signature in self.violations for it in violations):
                break
        return self.report(violations)


def draft_of(owner):
    """The arguments with which `plan` and `watch` judge the draft of an owner."""
    return [f"draft/{owner}", *(["--source", owner, "--prune"] if owner in SOURCES else [])]
