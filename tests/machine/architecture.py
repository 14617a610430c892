"""A guest has the architecture of this machine, because it runs the program that is built here."""

import platform
from typing import NamedTuple


class Architecture(NamedTuple):
    debian_name: str
    emulator: tuple[str, ...]
    console: str


KERNEL_NAME: str = platform.machine()
ARCHITECTURE: Architecture = {
    "x86_64": Architecture("amd64", ("qemu-system-x86_64",), "ttyS0"),
    # Later processors authenticate pointers, which is slow under emulation.
    "aarch64": Architecture("arm64", ("qemu-system-aarch64", "-machine", "virt", "-cpu", "cortex-a72"), "ttyAMA0"),
}[KERNEL_NAME]
