#!/usr/bin/env python3
"""build.py [edit|small|release|test]...: build times of the newest commit beside those of release a5b9871b.

Each side is built in a clone of its own with an empty target directory, one build at a time. Run it on an idle machine.
"""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
RIVAL = "a5b9871b"
# For each crate: a file of it in the release, and the same file now.
EDITED = {
    "cli": ("src/cli/editor.rs", "src/cli/editor.rs"),
    "ui": ("src/ui/links.rs", "src/ui/links.rs"),
    "linux": ("src/host/linux/clock.rs", "src/linux/clock.rs"),
}


def run(clone: Path, command: str) -> tuple[float, float]:
    """The seconds that a command takes, and the GiB of its largest process."""
    begun = time.monotonic()
    with tempfile.TemporaryFile() as log:
        process = subprocess.Popen(command.split(), cwd=clone, stdout=log, stderr=log)
        _, status, usage = os.wait4(process.pid, 0)
        if status != 0:
            log.seek(0)
            sys.exit(f"{log.read().decode()[-4000:]}\n`{command}` has failed in {clone}")
    return time.monotonic() - begun, usage.ru_maxrss / 2**20


def compare(what: str, before: tuple[float, float], now: tuple[float, float]) -> None:
    sides = " | ".join(f"{seconds:.0f} s, {memory:.1f} GiB" for seconds, memory in (before, now))
    print(f"| {what} | {sides} | {now[0] / before[0]:.2f} |", flush=True)


def after_edit(clone: Path, file: str, command: str) -> tuple[float, float]:
    with (clone / file).open("a") as source:
        source.write("\nconst _: () = ();\n")
    return run(clone, command)


def edit(old: Path, new: Path) -> None:
    whole = "cargo test --locked --no-run --lib"
    run(old, whole)
    for crate, (old_file, new_file) in EDITED.items():
        alone = f"{whole} --package seedbed-{crate}"
        run(new, alone)
        before, now = after_edit(old, old_file, whole), after_edit(new, new_file, alone)
        compare(f"unit tests after an edit in `{crate}`", before, now)


def small(old: Path, new: Path) -> None:
    demo = "cargo build --locked --profile demo"
    compare(
        "`seedbed-lite` beside the program of `make demo`", run(old, demo), run(new, f"{demo} --package seedbed-lite")
    )


def release(old: Path, new: Path) -> None:
    command = "cargo build --locked --release --bin seedbed"
    compare("a clean release build", run(old, command), run(new, command))


def test(old: Path, new: Path) -> None:
    compare("`make test` from a clean clone", run(old, "make test"), run(new, "make test"))


def clone_of(commit: str, work: Path) -> Path:
    clone = work / commit
    subprocess.run(["git", "clone", "--quiet", "--no-checkout", REPOSITORY, clone], check=True)
    subprocess.run(["git", "checkout", "--quiet", "--detach", commit], cwd=clone, check=True)
    run(clone, "cargo fetch --locked")
    return clone


def main() -> None:
    parts: dict[str, Callable[[Path, Path], None]] = {"edit": edit, "small": small, "release": release, "test": test}
    if not set(sys.argv[1:]) <= set(parts):
        sys.exit(__doc__)
    print(f"| | {RIVAL} | now | ratio |\n|---|---|---|---|", flush=True)
    for name in sys.argv[1:] or parts:
        with tempfile.TemporaryDirectory() as work:
            parts[name](clone_of(RIVAL, Path(work)), clone_of("HEAD", Path(work)))


if __name__ == "__main__":
    main()
