"""The lab for Python. Its shell commands make the namespaces, and `serve` starts the daemons."""

import os
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Self

from .api import Conn

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[1]
LAB = Path("/run/lab")
PROGRAM = os.path.abspath(os.environ.get("PROGRAM") or TOP / "target/release/seedbed")
DAEMONS = {"lxd": "lxd", "incus": "incusd"}
SHELL = ["bash", "-ec", '. "$0"; "$@"', str(HERE / "lab.sh")]
IS_INSIDE = "SEEDBED_LAB" in os.environ


def enter(program: str = PROGRAM) -> None:
    """Starts the running script again in a new lab, unless it is in one. Needs root."""
    if not IS_INSIDE:
        command = [*SHELL, "enter", sys.executable, *sys.orig_argv[1:]]
        os.execvpe("bash", command, os.environ | {"PROGRAM": program, "HOST": "linux"})


def call(*command: str) -> None:
    """Runs a shell command of the lab."""
    assert IS_INSIDE, "enter the lab first"
    subprocess.run([*SHELL, *command], check=True)


class Server:
    """A daemon, which is ready for the length of a `with` block. In the lab it has a network namespace of its own."""

    def __init__(self, directory: Path, host: str, program: str = PROGRAM) -> None:
        self.dir, self.name, self.sock = directory, directory.name, str(directory / "unix.socket")
        self.host, self.program, self.log = host, DAEMONS.get(host, program), Path(f"{directory}.log")
        self.env = os.environ | dict.fromkeys(["SEEDBED_DIR", "LXD_DIR", "INCUS_DIR"], str(directory))
        self.inside = ["nsenter", f"--net=/run/netns/{self.name}"]
        self.proc: subprocess.Popen[bytes] | None = None
        if IS_INSIDE:
            call("add_namespace", self.name)

    def prepare(self) -> None:
        """Does the lab's part of a start, which benchmarks do not time."""
        pid, command = Path(f"{self.dir}.pid"), [HERE / "serve", self.host, self.dir, self.program]
        pid.unlink(missing_ok=True)
        with self.log.open("ab") as log:
            self.proc = subprocess.Popen(
                command, env=self.env, stdin=subprocess.PIPE, stdout=log, stderr=log, start_new_session=IS_INSIDE
            )
        while not pid.exists():
            assert self.proc.poll() is None, self.log.read_text()
            time.sleep(0.005)

    def start(self) -> float:
        """Returns the moment of the start, without waiting for the daemon."""
        if not self.proc or self.proc.stdin.closed:
            self.prepare()
        begun = time.perf_counter()
        self.proc.stdin.close()
        return begun

    def wait_ready(self, begun: float, limit_s: float = 300) -> float:
        """The seconds from `begun` until the API answers."""
        while self.conn(10).req("GET", "/1.0")[0] != 200:
            if self.proc.poll() is not None or time.perf_counter() - begun > limit_s:
                raise RuntimeError(f"{self.name} is not ready: {self.log.read_text()[-4000:]}")
            time.sleep(0.005)
        return time.perf_counter() - begun

    def conn(self, timeout: float = 60) -> Conn:
        return Conn(self.sock, timeout)

    def kill9(self) -> None:
        if self.proc:
            self.proc.kill()
            self.proc.wait()

    def remove(self) -> None:
        self.kill9()
        if IS_INSIDE:
            call("remove_namespace", self.name)
        shutil.rmtree(self.dir, ignore_errors=True)

    def __enter__(self) -> Self:
        try:
            self.wait_ready(self.start())
            subprocess.run([self.program, "waitready", "--timeout", "120"], env=self.env, check=True)
        except BaseException:
            self.remove()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.remove()
