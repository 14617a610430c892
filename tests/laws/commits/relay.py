"""Runs a client through a relay, and kills it when the server has answered one of its writes."""

import json
import re
import socket
import subprocess
import threading
from contextlib import suppress
from pathlib import Path

from lab.servers import LAB

from .server import PATIENCE_S, LabServer

WRITE = re.compile(rb"^(POST|PUT|PATCH|DELETE) (?!/1.0/profiles/seedbed-lock-\d)\S+")


class KillingRelay:
    """`is_last` gets each write with its number, counted from 1. The client never sees the answer to the last one."""

    def __init__(self, is_last) -> None:
        self.is_last, self.writes, self.last = is_last, 0, ""
        self.path = Path(LAB / "relay.socket")
        self.client: subprocess.Popen | None = None

    def run(self, server: LabServer, program: str, arguments: list[str]) -> bool:
        """Returns whether the client was killed."""
        self.path.unlink(missing_ok=True)
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(str(self.path))
            listener.listen()
            threading.Thread(target=self.accept, args=[listener], daemon=True).start()
            command = [program, *arguments, "--remote", str(self.path)]
            self.client = subprocess.Popen(
                command, cwd=LAB, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
            )
            text, _ = self.client.communicate(timeout=PATIENCE_S)
            listener.shutdown(socket.SHUT_RDWR)
        ending = f"killed after write {self.writes}, {self.last}" if self.last else f"exit {self.client.returncode}"
        server.log.append(f"$ seedbed {' '.join(arguments)}\n{text[:6000]}[{ending}]")
        if self.last:
            end_lease(server)
        return bool(self.last)

    def accept(self, listener: socket.socket) -> None:
        with suppress(OSError):
            while True:
                near, far = listener.accept()[0], socket.socket(socket.AF_UNIX)
                far.connect(str(LAB / "node1/unix.socket"))
                is_doomed = threading.Event()
                threading.Thread(target=self.requests, args=[near, far, is_doomed], daemon=True).start()
                threading.Thread(target=self.answers, args=[far, near, is_doomed], daemon=True).start()

    def requests(self, near: socket.socket, far: socket.socket, is_doomed: threading.Event) -> None:
        with suppress(OSError):
            while data := near.recv(1 << 16):
                if not self.last and (write := WRITE.match(data)):
                    self.writes += 1
                    if self.is_last(self.writes, data):
                        self.last = write[0].decode()
                        is_doomed.set()
                far.sendall(data)
            far.shutdown(socket.SHUT_RDWR)

    def answers(self, far: socket.socket, near: socket.socket, is_doomed: threading.Event) -> None:
        with suppress(OSError), far, near:
            while data := far.recv(1 << 16):
                if is_doomed.is_set() and self.client:
                    self.client.kill()
                    return
                near.sendall(data)


def end_lease(server: LabServer) -> None:
    """Does what the time would, which would take most of a history."""
    for url in server.get("/1.0/profiles"):
        if re.fullmatch(r"seedbed-lock-\d+", name := url.rpartition("/")[2]):
            record = json.dumps({"holder": "", "until": 0})
            server.shell(f"lxc profile set {name} user.seedbed.record='{record}'")
