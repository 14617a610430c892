"""One daemon with a simulated host, and what its commands cost."""

import os
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from lab.servers import PROGRAM, Server

TICKS = os.sysconf("SC_CLK_TCK")


@dataclass
class Cost:
    """Processor time of client and daemon together, elapsed time, and the larger of their peaks of memory."""

    cpu_s: float
    wall_s: float
    peak_mib: float


def cpu_s(pid: int) -> float:
    """The processor time of a process and of the children that it has waited for."""
    fields = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return sum(map(int, fields[11:15])) / TICKS


class Daemon(Server):
    """Runs for the length of a `with` block."""

    def __init__(self, top: Path, program: str = PROGRAM) -> None:
        self.state = top / "state"
        super().__init__(self.state, "fake", program)

    def ask(self, method: str, path: str, body: object = None) -> Any:
        return self.conn(600).ask(method, path, body)

    def cpu_s(self) -> float:
        return cpu_s(self.proc.pid)

    def run(self, *arguments: object) -> Cost:
        """Runs a command, which must succeed."""
        # This resets the peak of the daemon.
        Path(f"/proc/{self.proc.pid}/clear_refs").write_text("5")
        before, start = self.cpu_s(), time.monotonic()
        command = [self.program, *map(str, arguments)]
        client = subprocess.Popen(
            command, env=self.env, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE
        )
        assert client.stderr is not None
        said = client.stderr.read().decode()
        _, status, used = os.wait4(client.pid, 0)
        if status != 0:
            raise RuntimeError(f"{' '.join(command)}: {said}")
        own = Path(f"/proc/{self.proc.pid}/status").read_text()
        peak_kib = max(used.ru_maxrss, int(own.split("VmHWM:")[1].split()[0]))
        return Cost(used.ru_utime + used.ru_stime + self.cpu_s() - before, time.monotonic() - start, peak_kib / 1024)
