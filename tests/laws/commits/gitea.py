"""The real Gitea of tests/pipelines in the lab, and the checkout `site` of its repository."""

import json
from pathlib import Path

from lab.servers import LAB

from .server import LabServer

TESTS = Path(__file__).resolve().parents[2]
FUNCTIONS = (
    f'PATH=$PATH:{TESTS.parent}/target/forge/bin; . {TESTS}/pipelines/gitea.sh; in_site() {{ git -C site "$@"; }}'
)
ACCESS = ["--git", "https://10.87.0.254:3000/ops/site.git", "--git-ca", f"{LAB}/ca.crt"]
ACCESS += ["--token", f"file:{LAB}/bot.token"]
STATUSES = ["--status", "gitea", "--status-token", f"file:{LAB}/bot.token"]


class Gitea:
    def __init__(self, server: LabServer) -> None:
        self.server = server
        self.run("start_gitea; git init -q -b main site")

    def run(self, script: str) -> str:
        answer = self.server.run(
            ["bash", "-c", f". {TESTS}/lab/lab.sh; {FUNCTIONS}; set -e; {script}"],
            script,
        )
        if answer.code != 0:
            raise RuntimeError(f"{script}: {answer.text}")
        return answer.out

    def push(self) -> str:
        """Commits and pushes the checkout, and returns that commit."""
        author = "-c user.name=ops -c user.email=ops@example.org"
        return self.run(f"in_site add -A; in_site {author} commit -q -m Edit; push; in_site rev-parse HEAD").strip()

    def state(self, commit: str, context: str) -> str | None:
        statuses = json.loads(self.run(f"api ops GET /repos/ops/site/commits/{commit}/status"))["statuses"] or []
        self.server.log.pop()
        return next(
            (status["status"] for status in statuses if status["context"] == context),
            None,
        )
