"""Plays the commits of one seed in a lab, checks the laws, and prints the result as JSON."""

import json
import random
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

from lab.servers import LAB

from . import by_hand, choices
from .choices import Choices
from .manifest import render
from .server import LabServer

OWNER = ["--source", "site", "--prune", "--max-deletes", "50"]
COMMITS_BETWEEN_EXPORTS = 4


class BrokenLaw(Exception):
    pass


def require(holds: bool, law: str, text: str) -> None:
    if not holds:
        raise BrokenLaw(f"{law}: {text[-1500:]}")


class Session:
    def __init__(self, seed: int, members: int) -> None:
        self.rng = random.Random(seed)
        self.prefix = f"law{seed}-"
        self.server = LabServer(members)
        self.counts: Counter[str] = Counter()
        self.now = choices.first(self.rng, self.server.features)
        self.keeps_data = True

    def write(self, chosen: Choices) -> None:
        self.server.write("site.yaml", render(chosen, self.prefix, self.server.features))

    def changes(self, *arguments: str) -> list[dict] | None:
        """The changes of a plan, or `None` if it is refused."""
        answer = self.server.seedbed("plan", *arguments, "--format", "json")
        return json.loads(answer.out)["changes"] if answer.code in (0, 2, 4) else None

    @contextmanager
    def nothing_kept(self) -> Iterator[None]:
        """Kept data counts towards the limits of its project, which just fit. Its owner gives it up."""
        for kept in json.loads(self.server.seedbed("kept", "list", "--format", "json").out):
            deleted = self.server.seedbed("kept", "delete", kept["id"], "--yes")
            require(deleted.code == 0, "kept data cannot be deleted", deleted.text)
        self.server.shell("lxc config set user.seedbed.keep_deleted=0")
        self.keeps_data = False
        yield
        self.keeps_data = True
        self.server.shell("lxc config unset user.seedbed.keep_deleted")
        self.counts["limits with kept data"] += 1

    def converge(self, chosen: Choices, is_in_maintenance: bool = False) -> bool:
        """Law 14 for one commit. Returns whether its plan was clean."""
        self.write(chosen)
        if self.changes("site.yaml", *OWNER) is None:
            refusal = self.server.seedbed("plan", "site.yaml", *OWNER).text
            if "because of kept data" in refusal and self.keeps_data:
                with self.nothing_kept():
                    return self.converge(chosen, is_in_maintenance)
            is_expected = choices.may_be_refused(self.now, chosen) or is_in_maintenance
            require(is_expected and "split the commit" in refusal, "a valid commit is refused", refusal)
            self.counts["refused"] += 1
            return False
        applied = self.server.seedbed("apply", "site.yaml", *OWNER, "--timeout", "1s" if is_in_maintenance else "60s")
        is_postponed = is_in_maintenance and applied.code == 4 and "not in force" in applied.text
        require(applied.code == 0 or is_postponed, "a clean plan is not applied at the first attempt", applied.text)
        require(self.changes("site.yaml", *OWNER) == [], "the next plan is not empty", self.server.log[-1])
        self.now = chosen
        return True

    def revert(self, earlier: Choices, revision: int) -> None:
        """Law 14 for the way back, by the files or by a rollback."""
        # A rollback neither deletes data nor restores it.
        keeps_data = all(earlier[name] == self.now[name] for name in ("extra", "disk", "trial", "bucket"))
        if not keeps_data or self.rng.random() < 0.5:
            self.converge(earlier)
            return
        applied = self.server.seedbed("apply", "--revision", str(revision))
        require(applied.code == 0, "a rollback is not applied at the first attempt", applied.text)
        self.write(earlier)
        require(self.changes("site.yaml", *OWNER) == [], "the plan after a rollback is not empty", self.server.log[-1])
        self.now = earlier
        self.counts["rollbacks"] += 1

    def revision(self) -> int:
        record = self.server.get("/1.0/profiles/seedbed-inventory")["config"]["user.seedbed.record"]
        return json.loads(record)["revision"]

    def check_export(self) -> None:
        """Law 15."""
        by_hand.add(self.server, self.rng)
        exported = self.server.seedbed("export", "--with-sources")
        require(exported.code == 0 and "hush" not in exported.text, "the export fails or has a secret", exported.text)
        (LAB / "export.yaml").write_text(exported.out)
        if "new-kinds" in self.server.features:
            dialect = "remote-incus" if self.server.product == "incus" else "remote-lxd-5.0"
            valid = self.server.offline("validate", "--dialect", dialect, "export.yaml")
            require(valid.code == 0, "the export does not validate for its product", valid.text)
        changes = self.changes("export.yaml", "--source", "site")
        is_adopted = changes is not None and all(change["action"] == "adopt" for change in changes)
        require(is_adopted, "the export plans more than adoptions", self.server.log[-1])
        self.counts["exports"] += 1

    def check_ownership(self) -> None:
        """A key that was added by hand is drift, and goes, exactly where the ownership is exclusive."""
        profile = self.now["profile"]
        self.server.shell(f"lxc profile set {profile} user.added=1")
        is_drift = "user.added" in self.server.seedbed("drift").text
        self.converge(self.now)
        is_removed = "user.added" not in self.server.get(f"/1.0/profiles/{profile}")["config"]
        is_exclusive = self.now["ownership"] == "exclusive"
        require(is_drift == is_removed == is_exclusive, "ownership is not respected", f"{is_drift=} {is_removed=}")
        self.server.shell(f"lxc profile unset {profile} user.added")

    @contextmanager
    def evacuation(self) -> Iterator[None]:
        member, path = self.now["member"], f"/1.0/instances/{self.prefix}api"
        self.write(self.now)
        self.server.shell(f"lxc cluster evacuate {member} --force")
        before = self.server.get(path)
        require(self.changes("site.yaml", *OWNER) == [], "an evacuation is planned as a change", self.server.log[-1])
        drift = self.server.seedbed("drift", "site.yaml")
        require(drift.code == 0, "an evacuation is drift", drift.text)
        yield
        after = self.server.get(path)
        is_left_alone = all(before[field] == after[field] for field in ("location", "status"))
        require(is_left_alone or self.now["member"] != member, "an apply has worked against an evacuation", str(after))
        self.server.shell(f"lxc cluster restore {member} --force")
        self.counts["evacuations"] += 1

    @contextmanager
    def outage(self) -> Iterator[None]:
        self.server.shell("kill_member node3")
        self.server.await_status("node3", "Offline")
        yield
        self.server.shell("start_member node3")
        self.server.await_status("node3", "Online")
        self.counts["outages"] += 1

    def play_commit(self) -> None:
        earlier, revision = self.now, self.revision()
        chosen = choices.changed(earlier, self.rng, self.server.features)
        self.server.log.append(
            f"# commit: { {name: (earlier[name], value) for name, value in chosen.items() if value != earlier[name]} }"
        )
        event = self.rng.random()
        if "cluster" in self.server.features and event < 0.3:
            with self.evacuation() if event < 0.2 else self.outage():
                self.converge(chosen, is_in_maintenance=True)
            self.converge(chosen)
            self.converge(earlier)
        elif event > 0.8:
            by_hand.edit(self.server, self.rng, earlier["profile"], self.prefix)
            self.counts["manual edits"] += 1
            self.converge(chosen)
            self.converge(earlier)
        elif self.converge(chosen):
            self.revert(earlier, revision)
        self.counts["commits"] += 1

    def play(self, commits: int) -> None:
        by_hand.prepare(self.server)
        self.converge(self.now)
        if commits == 0:
            self.check_export()
        for number in range(commits):
            self.play_commit()
            if number % COMMITS_BETWEEN_EXPORTS == COMMITS_BETWEEN_EXPORTS - 1:
                self.check_ownership()
                self.check_export()
                # The next commits begin at another site.
                self.converge(
                    choices.changed(
                        choices.changed(self.now, self.rng, self.server.features), self.rng, self.server.features
                    )
                )


def report(kind: type) -> None:
    """Plays the session of a law."""
    seed, members, commits = map(int, sys.argv[1:])
    session, violation = kind(seed, members), None
    try:
        session.play(commits)
    except (BrokenLaw, RuntimeError, TimeoutError, subprocess.TimeoutExpired) as error:
        violation = str(error)
    json.dump({"violation": violation, "counts": session.counts, "log": session.server.log}, sys.stdout)


if __name__ == "__main__":
    report(Session)
