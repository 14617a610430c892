"""python3 -m sites.same_set SEED [COUNT]: every command and every loop sees the same set.

Each way gets a drawn repository and an empty server with a simulated host. The generator says what the site declares.
"""

import io
import json
import os
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from lab.servers import PROGRAM, Server

from .repositories import SITE, draw

GIT = ["git", "-c", "user.name=ops", "-c", "user.email=ops@example.org"]


class Trial:
    """One repository, and the server that the present way writes to."""

    def __init__(self, seed, room):
        self.seed, self.room = seed, room
        self.repository = draw(seed, room / "repository")
        self.url = f"file://{self.repository.top}"
        self.env = os.environ | {"GIT_CONFIG_GLOBAL": "/dev/null", "SEEDBED_DIR": str(room / "none"), "NO_COLOR": "1"}
        for words in (["init", "-b", "main"], ["commit", "--allow-empty", "-m", "empty"], ["add", "-A"]):
            self.run([*GIT, *words])
        self.run([*GIT, "commit", "-m", "site"])
        with tarfile.open(room / "box.tar", "w") as image:
            for name, text in {
                "metadata.yaml": f"architecture: {os.uname().machine}\ncreation_date: 1\n",
                "rootfs/a": "",
            }.items():
                entry = tarfile.TarInfo(name)
                entry.size = len(text)
                image.addfile(entry, io.BytesIO(text.encode()))

    def run(self, command, codes=(0,), below="."):
        done = subprocess.run(
            command,
            cwd=self.repository.top / below,
            env=self.env,
            capture_output=True,
            text=True,
            timeout=300,
            check=False,
        )
        assert done.returncode in codes, (
            f"seed {self.seed}: {command} exits with {done.returncode}:\n{done.stdout}{done.stderr}"
        )
        return done

    def seedbed(self, *words, **options):
        return self.run([PROGRAM, *words], **options)

    @contextmanager
    def server(self) -> Iterator[Server]:
        with Server(self.room / "node", "fake") as server:
            self.env["SEEDBED_DIR"] = str(server.dir)
            self.seedbed("image", "import", str(self.room / "box.tar"), "--alias", "box")
            yield server

    def same(self, way, found, wanted):
        assert found == wanted, f"seed {self.seed}: {way} has {found}, and the site is {wanted}"


def planned(plan):
    """The drawn profiles that a plan creates."""
    fields = ((change["key"], field) for change in plan["changes"] for field in change.get("fields", []))
    return {key["name"]: it["after"] for key, it in fields if it["path"] == "config.user.value"}


def stored(server):
    profiles = server.conn().req("GET", "/1.0/profiles?recursion=1")[1]
    return {it["name"]: it["config"]["user.value"] for it in profiles if "user.value" in it["config"]}


def check_commands(trial):
    wanted = trial.repository.profiles
    report = json.loads(trial.seedbed("validate", "--site", SITE, "-f", "json", below="base").stdout)
    trial.same("validate --site", report["summary"]["objects"], len(wanted) + 3)
    plan = trial.seedbed("plan", "--site", SITE, "--base", "HEAD~", "-f", "json", codes=(2,))
    trial.same("plan --site --base", planned(json.loads(plan.stdout)), wanted)
    trial.seedbed("plan", "--site", SITE, "--base", "HEAD", below="base")
    plans = json.loads(trial.seedbed("plan", "--base", "HEAD~", "-f", "json", codes=(2,)).stdout)["sites"]
    trial.same("plan --base", planned(plans[1]["plan"]), wanted)
    with trial.server():
        plan = trial.seedbed("plan", "--site", SITE, "-f", "json", codes=(2,))
        trial.same("plan --site", planned(json.loads(plan.stdout)), wanted)


def check_ways_with_site(trial):
    sync = ["source", "sync", SITE]
    ways = [
        [["apply", "--site", SITE]],
        [["watch", "--site", SITE, "--once"]],
        *([[["apply", trial.repository.layers[-1]]]] if len(trial.repository.layers) > 1 else []),
        [["watch", "--site", SITE, "--once", "--git", trial.url]],
        [["source", "add", "--site", SITE, "--path", "."], sync],
        [["source", "add", "--site", SITE, "--git", trial.url], sync],
    ]
    for commands in ways:
        with trial.server() as server:
            for words in commands:
                trial.seedbed(*words)
            trial.same(commands[0], stored(server), trial.repository.profiles)
            export = json.loads(trial.seedbed("export", "instance/app", "--with-sources", "-f", "json").stdout)
            instance = export["objects"][0]["spec"]
            trial.same(commands[0], instance["files"]["/etc/motd"]["content"], trial.repository.included)
            trial.seedbed("plan", "--site", SITE)
            trial.seedbed("drift", "--site", SITE)


def check_ways_without_site(trial):
    """The same layers and variables as arguments. Beside the file of sites, a layer alone is never applied."""
    options = trial.repository.options()
    with trial.server() as server:
        trial.seedbed("apply", *options, codes=(0, 64))
        assert stored(server) in ({}, trial.repository.profiles), f"seed {trial.seed}: a layer is applied alone"
    trial.run([*GIT, "rm", ".seedbed.yaml"])
    trial.run([*GIT, "commit", "-m", "no sites"])
    validation = trial.seedbed("validate", *options)
    for path in trial.repository.files.values():
        is_named = path in validation.stdout + validation.stderr
        assert is_named or not path.endswith(".json"), f"seed {trial.seed}: {path} is skipped silently"
    trial.seedbed("plan", *options, "--base", "HEAD")
    ways = [
        (["apply", *options], "."),
        (["watch", *options, "--once"], "."),
        (["watch", *options, "--once", "--git", trial.url], ".."),
    ]
    for words, below in ways:
        with trial.server() as server:
            trial.seedbed(*words, below=below)
            trial.same(words, stored(server), trial.repository.profiles)


def main():
    first, count = int(sys.argv[1]), int(sys.argv[2]) if len(sys.argv) > 2 else 1
    for seed in range(first, first + count):
        with tempfile.TemporaryDirectory() as room:
            trial = Trial(seed, Path(room))
            for check in (check_commands, check_ways_with_site, check_ways_without_site):
                check(trial)
    print(f"{count} repositories from seed {first}: every way has the same set")


if __name__ == "__main__":
    main()
