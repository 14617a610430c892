"""What the sessions of rollbacks and trials share: a source that prunes, and witnesses in its roots and volumes."""

import os
import tempfile
from itertools import count

from lab.servers import LAB

from ..observe.hosts import RealMachine, ServerMachine, Store
from .server import Answer, LabServer
from .session import OWNER, require

STALE = 7
APPLY = ["apply", "site.yaml", *OWNER]


class OwnedSite:
    def __init__(self, members: int) -> None:
        os.chdir(LAB)
        self.server = LabServer(members)
        self.members = [f"node{number + 1}" for number in range(members)]
        self.numbers = count(1)
        if self.server.product == "linux":
            # A cluster knows only the owners that it stores. This one never reads its directory.
            source = {"name": "site", "path": str(LAB / "unread"), "raw": True, "suspended_until": 4_000_000_000_000}
            source |= {"member": "node1"} if members > 1 else {}
            self.server.write("source.yaml", {"sources": [source]})
            self.server.shell("mkdir unread; seedbed apply source.yaml")

    def converge(self, manifest: dict) -> None:
        self.server.write("site.yaml", manifest)
        applied = self.server.seedbed(*APPLY)
        # A member records the end of a restore just after the instance is ready, which outdates a plan.
        if applied.code == STALE and self.server.product == "linux":
            applied = self.server.seedbed(*APPLY)
        require(self.has_converged(applied), "a valid commit is not applied", applied.text)

    def has_converged(self, answer: Answer) -> bool:
        """A member tries again by itself, as when a volume was still attached at its first attempt."""
        is_retried = self.server.product == "linux" and answer.code == 4 and "the next attempt follows" in answer.text
        return answer.code == 0 or (is_retried and self.server.attempt("settle").code == 0)

    def as_colleague(self, *arguments: str) -> Answer:
        """Runs the program with an empty home."""
        with tempfile.TemporaryDirectory() as home:
            command = ["env", f"HOME={home}", os.environ["PROGRAM"], *arguments]
            return self.server.run(command, "HOME=empty seedbed " + " ".join(arguments))

    def stores(self) -> list[Store]:
        machine = RealMachine if self.server.product == "linux" else ServerMachine
        stores = [store for member in self.members for store in machine(member).stores()]
        return [store for store in stores if not store.kept_tag and not store.is_staged]

    def witnesses(self) -> dict[str, set[str]]:
        return {store.key: store.witnesses for store in self.stores()}

    def add_witnesses(self) -> dict[str, set[str]]:
        for store in self.stores():
            name = f"witness-{next(self.numbers)}"
            (store.path / name).write_text(name)
        return self.witnesses()

    def powers(self) -> dict[str, str]:
        instances = self.server.get("/1.0/instances?recursion=1")
        return {it["name"]: it["status"] for it in instances if not it["name"].startswith("seedbed-kept-")}

    def require_witnesses(self, expected: dict[str, set[str]]) -> None:
        found = self.witnesses()
        for key, witnesses in expected.items():
            missing = witnesses - found.get(key, set())
            require(not missing, "after the way back, a witness is missing", f"{key}: {sorted(missing)}")
