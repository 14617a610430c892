"""The server of a lab, and the commands that reach it."""

import json
import os
import shlex
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from lab.api import Conn
from lab.servers import LAB

LAWS_LAB = Path(__file__).resolve().parents[1] / "lab.sh"

PATIENCE_S = int(os.environ.get("PATIENCE", "240"))


@dataclass
class Answer:
    code: int
    out: str
    text: str


class LabServer:
    def __init__(self, members: int) -> None:
        self.log: list[str] = []
        self.product = os.environ["HOST"]
        self.shell("cluster " + " ".join(f"node{number + 1}" for number in range(members)))
        if members > 1 and self.product != "linux":
            self.shell("lxc config set cluster.offline_threshold=11")
            # The last heartbeats are those of the earlier, longer interval.
            changed = time.monotonic()
            await_true(lambda: time.monotonic() > changed + 11 and self.is_online())
        extensions = self.get("/1.0")["api_extensions"]
        is_new = "network_address_sets" in self.offline("schema").out
        available = {
            "cluster": members > 1,
            "new-kinds": is_new,
            "address-sets": is_new and "network_address_set" in extensions,
            "apex": is_new and self.product == "incus",
            # Earlier releases need MinIO for them.
            "buckets": is_new and "instance_nvram" in extensions,
            "incus-7": "instance_nvram" in extensions,
        }
        self.features = {name for name, is_available in available.items() if is_available}

    def run(self, command: list[str], line: str) -> Answer:
        done = subprocess.run(
            command, cwd=LAB, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE_S
        )
        text = done.stdout + done.stderr
        self.log.append(f"$ {line}\n{text[:6000]}[exit {done.returncode}]")
        return Answer(done.returncode, done.stdout, text)

    def seedbed(self, *arguments: str) -> Answer:
        return self.run([os.environ["PROGRAM"], *arguments], shlex.join(["seedbed", *arguments]))

    def offline(self, *arguments: str) -> Answer:
        """Runs the program without `--remote`."""
        return self.run([os.environ["OFFLINE_PROGRAM"], *arguments], shlex.join(["seedbed", *arguments]))

    def attempt(self, script: str) -> Answer:
        """Runs commands of the lab. `lxc` is the client of the product."""
        return self.run(["bash", "-c", f'. "$0"; {script}', str(LAWS_LAB)], script)

    def shell(self, script: str) -> None:
        answer = self.attempt(script)
        if answer.code != 0:
            raise RuntimeError(f"{script}: {answer.text}")

    def get(self, path: str) -> Any:
        return Conn(str(LAB / "node1/unix.socket")).ask("GET", path)

    def write(self, name: str, manifest: dict) -> None:
        Path(LAB / name).write_text(json.dumps(manifest, indent=1))
        self.log.append(f"# {name}: {json.dumps(manifest)}")

    def is_online(self) -> bool:
        return all(member["status"] == "Online" for member in self.get("/1.0/cluster/members?recursion=1"))

    def await_status(self, member: str, status: str) -> None:
        path = f"/1.0/cluster/members/{member}"
        await_true(lambda: self.get(path)["status"] == status)


def await_true(condition: Callable[[], bool]) -> None:
    end = time.monotonic() + PATIENCE_S
    while True:
        try:
            if condition():
                return
        except ConnectionError:
            pass  # The cluster is choosing a leader.
        if time.monotonic() > end:
            raise TimeoutError(f"a condition has not come true within {PATIENCE_S} s")
        time.sleep(0.5)
