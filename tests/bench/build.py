#!/usr/bin/env python3
"""build.py [edit|small|demo|release|test|ci]...: build times of the newest commit beside those of release de69ab36.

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
RIVAL = "de69ab36"
EDITED = {"ui": "src/ui/links.rs", "linux": "src/linux/clock.rs"}


def run(clone: Path, command: str) -> tuple[float, float]:
    """The seconds that a command takes, on the clock and on the processors."""
    begun = time.monotonic()
    with tempfile.TemporaryFile() as log:
        process = subprocess.Popen(command.split(), cwd=clone, stdout=log, stderr=log)
        _, status, usage = os.wait4(process.pid, 0)
        if status != 0:
            log.seek(0)
            sys.exit(f"{log.read().decode()[-4000:]}\n`{command}` has failed in {clone}")
    return time.monotonic() - begun, usage.ru_utime + usage.ru_stime


def compare(what: str, before: tuple[float, float], now: tuple[float, float]) -> None:
    sides = " | ".join(f"{seconds:.0f} s, {cpu:.0f} s of CPU" for seconds, cpu in (before, now))
    print(f"| {what} | {sides} | {now[0] / before[0]:.2f}, {now[1] / before[1]:.2f} |", flush=True)


def after_edit(clone: Path, file: str, command: str) -> tuple[float, float]:
    with (clone / file).open("a") as source:
        source.write("\nconst _: () = ();\n")
    return run(clone, command)


def edit(old: Path, new: Path) -> None:
    for crate, file in EDITED.items():
        command = f"cargo test --locked --no-run --lib --package seedbed-{crate}"
        run(old, command)
        run(new, command)
        before, now = after_edit(old, file, command), after_edit(new, file, command)
        compare(f"unit tests after an edit in `{crate}`", before, now)


def fresh(command: str) -> Callable[[Path, Path], None]:
    return lambda old, new: compare(f"`{command}` in a fresh clone", run(old, command), run(new, command))


def release(old: Path, new: Path) -> None:
    command = "cargo build --locked --release --bin seedbed"
    compare("a clean release build", run(old, command), run(new, command))
    before, now = ((clone / "target/release/seedbed").stat().st_size / 1e6 for clone in (old, new))
    print(f"| its size | {before:.1f} MB | {now:.1f} MB | {now / before:.2f} |", flush=True)


def clone_of(commit: str, work: Path) -> Path:
    clone = work / commit
    subprocess.run(["git", "clone", "--quiet", "--no-checkout", REPOSITORY, clone], check=True)
    subprocess.run(["git", "checkout", "--quiet", "--detach", commit], cwd=clone, check=True)
    run(clone, "cargo fetch --locked")
    return clone


def main() -> None:
    parts: dict[str, Callable[[Path, Path], None]] = {
        "edit": edit,
        "small": fresh("cargo build --locked --profile demo --package seedbed-lite"),
        "demo": fresh("make demo"),
        "release": release,
        "test": fresh("make test"),
        "ci": fresh(".ci/run"),
    }
    if not set(sys.argv[1:]) <= set(parts):
        sys.exit(__doc__)
    print(f"| | {RIVAL} | now | ratio |\n|---|---|---|---|", flush=True)
    for name in sys.argv[1:] or parts:
        with tempfile.TemporaryDirectory() as work:
            parts[name](clone_of(RIVAL, Path(work)), clone_of("HEAD", Path(work)))


if __name__ == "__main__":
    main()
