#!/usr/bin/env python3
"""Debian guests under QEMU's software emulation, with the package of Seedbed installed.

Guests share a bridge in a network namespace that has no route out. They see a read-only directory, /kit, with the
package, the examples and the images `busybox`, `plain` (systemd) and `cloud` (cloud-init without a NoCloud seed).

    MACHINE_RELEASE bookworm (Debian 12, the default) or trixie (Debian 13)
    MACHINE_CACHE   what `tests/machine/build` has made (target/machine, or target/machine-trixie)
    MACHINE_DEB     the package (target/debian/seedbed.deb)
    MACHINE_KEEP    a directory: the shared guest keeps running there between runs, and gets the package when it changed
    MACHINE_SLOW    if set, the clock of a busy guest counts instructions, so that a cluster keeps its deadlines on a
                    slow machine, or with an unoptimised program

With MACHINE_KEEP, `lab.py run SCRIPT` runs a shell script in that guest, and `lab.py down` removes the guest.
"""

from __future__ import annotations

import atexit
import fcntl
import functools
import hashlib
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

from architecture import ARCHITECTURE, KERNEL_NAME

REPOSITORY = Path(__file__).resolve().parents[2]
RELEASE: str = os.environ.get("MACHINE_RELEASE") or "bookworm"
DEFAULT_CACHE: Path = REPOSITORY / "target" / ("machine" if RELEASE == "bookworm" else f"machine-{RELEASE}")
CACHE = Path(os.environ.get("MACHINE_CACHE", DEFAULT_CACHE)).resolve()
DEB = Path(os.environ.get("MACHINE_DEB", REPOSITORY / "target/debian/seedbed.deb")).resolve()

# The first two addresses are those of the README and of LXD's clustering document.
ADDRESSES = {"node1": "10.55.60.171", "node2": "10.55.60.155", "node3": "10.55.60.156"}
ROUTER = "10.55.60.1"
EMPTY_DISKS = [f"vd{letter}" for letter in "bcdefghi"]

T = TypeVar("T")


def host(*command: str | Path) -> None:
    subprocess.run(command, check=True, stdin=subprocess.DEVNULL)


def until(what: str, condition: Callable[[], T], seconds: float = 300) -> T:
    """The first true result of the condition."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"waited {seconds} s for {what}")
        time.sleep(1)
    return result


class Lan:
    """The network namespace of some guests, and the directory with their disks."""

    def __init__(self, directory: Path | None = None, clock_rate: float = 1) -> None:
        self._clock_rate, self._begun = clock_rate, time.time()
        self.directory = directory or Path(tempfile.mkdtemp(prefix="run-", dir=CACHE))
        self.namespace = "sbm-" + hashlib.sha256(bytes(self.directory)).hexdigest()[:8]
        self.enter = ["nsenter", f"--net=/run/netns/{self.namespace}"]
        self.kit = self.directory / "kit"
        if not self.kit.exists():
            self._fill_kit()
        if not Path("/run/netns", self.namespace).exists():
            host("ip", "netns", "add", self.namespace)
            self.ip("link set lo up")
            self.ip("link add lan up type bridge")
            self.ip(f"address add {ROUTER}/24 dev lan")

    def _fill_kit(self) -> None:
        shutil.copytree(REPOSITORY / "examples", self.kit / "examples")
        host(REPOSITORY / "examples/busybox-image.sh", self.kit / "busybox.tar.gz")
        for root in CACHE.glob("*.squashfs"):
            host("cp", "--reflink=auto", root, self.kit)
            metadata = (
                f"architecture: {KERNEL_NAME}\ncreation_date: 1700000000\n"
                f"properties: {{os: Debian, variant: {root.stem}}}\n"
            )
            (self.kit / "metadata.yaml").write_text(metadata)
            host("tar", "-C", self.kit, "-cJf", self.kit / f"{root.stem}.tar.xz", "--remove-files", "metadata.yaml")

    def clock(self) -> list[str]:
        """The prefix of a command that gives an emulator the common clock of these guests."""
        if self._clock_rate == 1:
            return []
        # It starts a day ahead, so that the certificates which this machine issues later are valid.
        offset = 86400 - (time.time() - self._begun) * (1 - self._clock_rate)
        library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
        return ["env", f"LD_PRELOAD={library}", f"FAKETIME={offset:+.0f} x{self._clock_rate}"]

    def ip(self, command: str) -> None:
        host("ip", "-n", self.namespace, *command.split())

    def remove(self) -> None:
        for name in ADDRESSES:
            Guest(self, name).power_off()
        host("ip", "netns", "delete", self.namespace)
        shutil.rmtree(self.directory)


class Guest:
    """One machine. Its root is /dev/vda, and it has eight empty disks of 4 GiB, /dev/vdb to /dev/vdi."""

    def __init__(self, lan: Lan, name: str, processors: int = 2) -> None:
        self.lan, self.name, self.processors = lan, name, processors
        self.address = ADDRESSES[name]
        self.counts_instructions: bool = bool(os.environ.get("MACHINE_SLOW"))
        self.directory = lan.directory / name
        self.console = self.directory / "console.log"
        # The path of a socket has at most 107 bytes, which a deep checkout would exceed.
        self._control = Path(f"/run/{lan.namespace}-{name}.ssh")

    def attempt(self, script: str, stdin: str = "", seconds: float = 900) -> subprocess.CompletedProcess[str]:
        """Runs a script with `sh -e`, whatever its exit code. `lxc` talks to Seedbed there."""
        command = [*self._ssh(), f"LXD_DIR=/var/lib/seedbed sh -ec {shlex.quote(script)}"]
        return subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=seconds, check=False)

    def run(self, script: str, stdin: str = "", seconds: float = 900) -> str:
        """The output of a script that must succeed."""
        done = self.attempt(script, stdin, seconds)
        if done.returncode != 0:
            raise AssertionError(f"{self.name}: exit code {done.returncode} of\n{script}\n{done.stdout}{done.stderr}")
        return done.stdout.strip()

    def refusal(self, script: str, stdin: str = "") -> str:
        """The error message of a script that must fail."""
        done = self.attempt(script, stdin)
        if done.returncode == 0:
            raise AssertionError(f"{self.name}: this should have failed:\n{script}\n{done.stdout}{done.stderr}")
        return done.stderr

    def succeeds(self, script: str) -> bool:
        return self.attempt(script).returncode == 0

    def install(self) -> None:
        """Installs the package as docs/installing.md does, unless the guest has this very file."""
        digest, installed = hashlib.sha256(DEB.read_bytes()).hexdigest(), self.directory / "installed"
        if installed.exists() and installed.read_text() == digest:
            return
        package = self.lan.kit / f"seedbed-{self.name}.deb"
        package.unlink(missing_ok=True)
        shutil.copyfile(DEB, package)
        self.run(
            f"dpkg -i /kit/{package.name}; systemctl enable seedbed; systemctl restart seedbed; seedbed waitready; sync"
        )
        installed.write_text(digest)

    def import_image(self, alias: str) -> None:
        files = "/kit/busybox.tar.gz" if alias == "busybox" else f"/kit/{alias}.tar.xz /kit/{alias}.squashfs"
        self.run(f"seedbed image show {alias} >/dev/null 2>&1 || seedbed image import {files} --alias {alias}")

    def power_on(self) -> None:
        if self._pid() is not None:
            return
        if not self.directory.exists():
            self._assemble()
        # Self-tests, mitigations and watchdogs cost minutes under emulation. With random addresses, QEMU would
        # translate a program anew at each start.
        options = "cryptomgr.notests init_on_alloc=0 norandmaps mitigations=off nowatchdog tsc=reliable no_timer_check"
        # A second processor starts offline: on a busy machine, each would spin while it waits for the other.
        options += " maxcpus=1"
        kernel = f"root=/dev/vda ro console={ARCHITECTURE.console} quiet systemd.show_status=1 net.ifnames=0 {options}"
        kernel += f" systemd.hostname={self.name} LAN_ADDRESS={self.address}/24 LAN_ROUTER={ROUTER}"
        drives = [f"file={self.directory / disk},format=raw" for disk in ["vda", *EMPTY_DISKS]]
        host(
            *self.lan.enter,
            *self.lan.clock(),
            *ARCHITECTURE.emulator,
            *("-accel", "tcg,thread=single,tb-size=768"),
            *("-smp", str(self.processors), "-m", "3072"),
            *(("-icount", "shift=0") if self.counts_instructions else ()),
            *("-nodefaults", "-display", "none", "-daemonize", "-pidfile", self.directory / "pid"),
            *("-kernel", CACHE / "vmlinuz", "-initrd", CACHE / "initrd", "-append", kernel),
            *("-chardev", f"file,id=console,path={self.console},append=on", "-serial", "chardev:console"),
            *(part for drive in drives for part in ("-drive", f"{drive},if=virtio,cache=unsafe")),
            *("-netdev", f"tap,id=lan,ifname={self.name},script=no,downscript=no", "-device", "virtio-rng-pci"),
            *("-device", f"virtio-net-pci,netdev=lan,mac=52:54:00:00:00:0{self.name[-1]},romfile="),
            *("-virtfs", f"local,path={self.lan.kit},mount_tag=kit,security_model=none,readonly=on"),
        )

    def power_off(self) -> None:
        """Cuts the power: what the guest has not written to its disks is lost."""
        self._hang_up()
        if (pid := self._pid()) is not None:
            os.kill(pid, signal.SIGKILL)
            until(f"the end of {self.name}", lambda: self._pid() is None)

    def wait(self) -> None:
        """Returns when systemd has started all units."""
        until(f"the boot of {self.name}, see {self.console}", lambda: self.succeeds("true"), 600)
        self.attempt("systemctl is-system-running --wait")

    def reboot(self) -> None:
        before = self._boot_id()
        self.attempt("systemctl reboot")
        self._hang_up()
        until(f"the reboot of {self.name}, see {self.console}", lambda: self._boot_id() not in ("", before), 900)
        self.wait()

    def reset(self) -> None:
        self.power_off()
        # A killed process loses its command line before it closes its files. QEMU locks this one.
        with (self.directory / "pid").open("a") as file:
            fcntl.lockf(file, fcntl.LOCK_EX)
        self.power_on()
        self.wait()

    def _assemble(self) -> None:
        self.directory.mkdir()
        host("cp", "--reflink=auto", "--sparse=always", CACHE / "disk.img", self.directory / "vda")
        host("truncate", "--size=4G", *(self.directory / disk for disk in EMPTY_DISKS))
        self.lan.ip(f"tuntap add {self.name} mode tap")
        self.lan.ip(f"link set {self.name} master lan up")

    def _boot_id(self) -> str:
        return self.attempt("cat /proc/sys/kernel/random/boot_id").stdout

    def _pid(self) -> int | None:
        try:
            pid = int((self.directory / "pid").read_text())
            return pid if bytes(self.directory) in Path(f"/proc/{pid}/cmdline").read_bytes() else None
        except (FileNotFoundError, ProcessLookupError):
            return None

    def _ssh(self) -> list[str]:
        options = {
            "IdentityFile": CACHE / "key",
            "BatchMode": "yes",
            "StrictHostKeyChecking": "no",
            "UserKnownHostsFile": "/dev/null",
            "LogLevel": "error",
            "ConnectTimeout": 30,
            "ServerAliveInterval": 20,
            "ControlMaster": "auto",
            "ControlPath": self._control,
            "ControlPersist": 600,
        }
        flags = [f"-o{name}={value}" for name, value in options.items()]
        return [*self.lan.enter, "ssh", "-Fnone", *flags, f"root@{self.address}"]

    def _hang_up(self) -> None:
        if self._control.exists():
            subprocess.run([*self._ssh(), "-Oexit"], capture_output=True, check=False)


def kept() -> Path | None:
    return Path(path).resolve() if (path := os.environ.get("MACHINE_KEEP")) else None


@functools.cache
def shared_guest() -> Guest:
    """The guest of most tests: a single server with the pool `local` and the bridge `br0` in its default profile."""
    lan = Lan(kept())
    if kept() is None:
        atexit.register(lan.remove)
    guest = Guest(lan, "node1")
    guest.power_on()
    guest.wait()
    guest.install()
    guest.run("seedbed init --preseed", (Path(__file__).parent / "server.yaml").read_text())
    guest.import_image("busybox")
    return guest


class GuestTest(unittest.TestCase):
    """Tests in the shared guest. Each removes what it has made."""

    guest: Guest

    @classmethod
    def setUpClass(cls) -> None:
        cls.guest = shared_guest()

    def launch(self, image: str, name: str, options: str = "") -> None:
        self.guest.import_image(image)
        self.addCleanup(self.guest.attempt, f"seedbed delete --force {name}")
        self.guest.run(f"seedbed launch {image} {name} {options}")


if __name__ == "__main__":
    if kept() is not None and sys.argv[1:] == ["down"]:
        Lan(kept()).remove()
    elif kept() is not None and len(sys.argv) == 3 and sys.argv[1] == "run":
        machine = Guest(Lan(kept()), "node1")
        machine.power_on()
        machine.wait()
        outcome = machine.attempt(sys.argv[2])
        print(outcome.stdout + outcome.stderr, end="")
        sys.exit(outcome.returncode)
    else:
        sys.exit(__doc__)
