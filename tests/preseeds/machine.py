"""One daemon on an empty machine, with the interfaces that a preseed expects."""

import itertools
import json
import re
import subprocess
from pathlib import Path
from typing import Any

from lab.servers import DAEMONS, Server

INIT = {"lxd": ["lxd", "init"], "incus": ["incus", "admin", "init"]}
LIMIT_S = 300
NUMBERS = itertools.count(1)

Preseed = dict[str, Any]


class Machine(Server):
    def __init__(self, daemon: str, preseed: Preseed) -> None:
        """`daemon` is lxd, incus, or the path of Seedbed."""
        super().__init__(Path(f"/run/node{next(NUMBERS)}"), daemon if daemon in DAEMONS else "linux", daemon)
        # Preseeds name paths in the usual state directory.
        self.state = self.env["LAB_STATE"] = f"/var/lib/{daemon if daemon in DAEMONS else 'seedbed'}"
        self.socket = f"{self.state}/unix.socket"
        for name, kind in interfaces(preseed).items():
            subprocess.run([*self.inside, "ip", "link", "add", name, "type", kind], check=True)

    def run(self, command: list[str], text: str = "") -> subprocess.CompletedProcess[str]:
        inside = [*self.inside, f"--mount=/proc/{self.proc.pid}/ns/mnt", *command]
        environment = dict.fromkeys(["LXD_DIR", "INCUS_DIR", "SEEDBED_DIR"], self.state)
        environment |= {"PATH": self.env["PATH"], "HOME": "/var/lib/home", "NO_COLOR": "1"}
        return subprocess.run(inside, input=text, env=environment, text=True, capture_output=True, timeout=LIMIT_S)

    def request(self, method: str, path: str, body: object) -> tuple[int, Any]:
        status, answer = self.conn(LIMIT_S).req(method, "/1.0" + path, body)
        assert status, answer
        return status, answer

    def get(self, path: str) -> Any:
        return self.conn(LIMIT_S).ask("GET", "/1.0" + path)


def interfaces(preseed: Preseed) -> dict[str, str]:
    """The interfaces that the machine must have, with their types."""
    text, managed = json.dumps(preseed), {network["name"] for network in preseed.get("networks") or []}
    ports = set(" ".join(re.findall(r'"bridge.external_interfaces": "([^"]*)"', text)).replace(",", " ").split())
    parents = set(re.findall(r'"parent": "([\w.-]+)"', text))
    return dict.fromkeys(parents - managed, "bridge") | dict.fromkeys(ports, "veth")
