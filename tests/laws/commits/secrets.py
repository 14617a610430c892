"""Law 18. A value that is planted as a secret is in no output, record or image without `--show-secrets`."""

import json
import random
import shlex
from collections import Counter
from pathlib import Path

from .owner import OwnedSite
from .server import Answer
from .session import report, require

MARK = "hush-"
VARIABLES = ["--env-file", "secret.env"]
FILES = ["site.yaml", *VARIABLES]


def forms(value: str, file: Path) -> dict[str, dict]:
    """The ways that the manual offers, each as a part of an instance."""
    script = "#cloud-config\nruncmd:\n- mariadb -e \"CREATE USER shop IDENTIFIED BY '${DB_PASSWORD}'\"\n"
    return {
        "listed": {"secrets": ["user.licence"], "config": {"user.licence": value}},
        "named": {"config": {"user.api_token": value}},
        "environment": {"config": {"environment.STRIPE_KEY": value}},
        "url": {"config": {"user.database": f"postgres://app:{value}@db/app"}},
        "reference": {"secrets": ["environment.DB"], "config": {"environment.DB": f"file:{file}"}},
        "line of user data": {"config": {"cloud-init.vendor-data": f"#cloud-config\npassword: {value}\n"}},
        "variable in user data": {"config": {"cloud-init.user-data": script}},
        "variable in a key": {"config": {"user.login": "shop ${DB_PASSWORD}"}},
        "variable in a file": {"files": {"/etc/login": {"content": "shop ${DB_PASSWORD}"}}},
        "secret file": {"files": {"/etc/licence": {"secret": value}}},
    }


class Session:
    def __init__(self, seed: int, members: int) -> None:
        self.rng = random.Random(seed)
        self.name = f"law{seed}-db"
        self.server = OwnedSite(members).server
        self.is_seedbed = self.server.product == "linux"
        self.counts: Counter[str] = Counter()

    def check(self, answer: Answer, codes: tuple[int, ...] = (0, 2)) -> None:
        require(answer.code in codes, "a command has failed", answer.text)
        require(MARK not in answer.text, "an output has a secret", answer.text[: answer.text.find(MARK) + 60])
        self.counts["outputs"] += 1

    def plant(self) -> None:
        value, file = f"{MARK}{self.rng.getrandbits(40):x}", Path("secret.txt").resolve()
        file.write_text(value)
        Path("secret.env").write_text(f"DB_PASSWORD={value}\n")
        instance = {"name": self.name, "image": "box", "config": {}, "files": {}, "secrets": []}
        instance["ownership"] = self.rng.choice(["shared", "exclusive"])
        for name, part in self.rng.sample(sorted(forms(value, file).items()), 6):
            instance["config"] |= part.get("config", {})
            instance["files"] |= part.get("files", {})
            instance["secrets"] += part.get("secrets", [])
            self.counts[name] += 1
        self.server.write("site.yaml", {"instances": [instance]})

    def read_files(self) -> None:
        for words in (["validate"], ["render", "--origins"], ["render", "--format", "json"]):
            self.check(self.server.offline(*words, *FILES))
        for options in (["--summary", "summary.md"], ["--format", "json"], ["--format", "csv"]):
            self.check(self.server.seedbed("plan", *FILES, *options))
        self.check(self.server.attempt("cat summary.md"))
        if self.is_seedbed:
            self.check(self.server.attempt(f"reviewer plan {shlex.join(FILES)}"))

    def read_server(self) -> None:
        for command in ("status", "history", "drift"):
            for options in ([], ["--format", "json"]):
                self.check(self.server.seedbed(command, *options))
        self.check(self.server.seedbed("drift", *FILES))
        self.check(self.server.seedbed("export", "--with-sources"))
        for apply in json.loads(self.server.seedbed("history", "--format", "json").out)[:3]:
            self.check(self.server.seedbed("history", "show", str(apply["revision"])))
        if self.is_seedbed:
            self.check(self.server.seedbed("audit", "list", "--format", "json"))
            self.check(self.server.attempt("reviewer status --format json"))
        else:
            self.check(Answer(0, "", json.dumps(self.server.get("/1.0/profiles?recursion=1"))))

    def publish(self) -> None:
        """LXD and Incus make their images without Seedbed."""
        self.server.shell(f"lxc stop --force {self.name}; seedbed publish {self.name} --alias shop --compression none")
        self.server.shell("mkdir published; lxc image export shop published/")
        self.check(self.server.attempt(f"grep -ao '{MARK}.*' published/*"), codes=(1,))

    def play(self, commits: int) -> None:
        if self.is_seedbed:
            self.server.shell("trust_reviewer")
        for number in range(commits):
            self.plant()
            self.read_files()
            self.check(self.server.seedbed("apply", *FILES))
            self.server.shell(f"lxc config set {self.name} environment.BY_HAND={MARK}{number}")
            self.read_server()
            if number > 0 and self.rng.random() < 0.5:
                self.check(self.server.seedbed("rollback"))
                self.read_server()
        if self.is_seedbed:
            self.check(self.server.attempt(f"seedbed apply {shlex.join(FILES)}; lxc start {self.name}; true"))
            self.publish()
        self.counts["histories"] += 1


if __name__ == "__main__":
    report(Session)
