"""Applies preseeds with a real LXD or Incus, with `seedbed init --preseed` and with `seedbed apply --remote`. Needs root."""

import argparse
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import yaml
from lab.servers import TOP, enter

from .compare import Verdict, ask, on_member, text_of, with_remote
from .corpus import fitted
from .draw import Drawing
from .machine import Machine, Preseed


def judged(program: str, verdict: Verdict, respelled: Preseed, may_lack: bool = False) -> list[str]:
    faults = [f"on a member: {it}" for it in on_member(program, verdict, respelled, may_lack)]
    return faults + [f"on {verdict.product}: {it}" for it in with_remote(program, verdict, respelled)]


def of_file(program: str, path: Path) -> list[str] | str:
    """The faults, or why the file is left out."""
    for product in ("incus", "lxd"):
        if not (preseed := fitted(path, product)):
            return "it is not for one empty machine"
        if isinstance(verdict := ask(product, preseed), Verdict):
            return judged(program, verdict, preseed)
    return "both servers refuse it"


def of_seed(program: str, seed: int) -> list[str] | str:
    """Odd seeds ask LXD, and even ones Incus. Every fifth also draws keys that Seedbed's members refuse."""
    product, may_lack = "lxd" if seed % 2 else "incus", seed % 5 == 0
    with Machine(product, {}) as server:
        preseed, respelled = Drawing(seed, server, may_lack).preseeds(product)
    (TOP / "target/preseeds").mkdir(parents=True, exist_ok=True)
    (TOP / f"target/preseeds/{seed}.yaml").write_text(text_of(preseed))
    if isinstance(verdict := ask(product, preseed), str):
        return f"{product} refuses it: {verdict.strip()}"
    faults, dump = judged(program, verdict, respelled, may_lack), yaml.safe_load(verdict.dump)
    if isinstance(of_dump := ask(product, dump), str):
        return faults or f"{product} refuses its own dump: {of_dump.strip()}"
    return faults + [f"its dump, {it}" for it in judged(program, of_dump, dump, may_lack)]


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/preseeds/run", description=__doc__)
    parser.add_argument("files", nargs="*", type=Path, help="preseed files")
    parser.add_argument("--seeds", nargs="+", type=int, default=[], help="draw preseeds, into target/preseeds")
    parser.add_argument("--program", type=Path, default=TOP / "target/debug/seedbed")
    parser.add_argument("--jobs", type=int, default=2)
    parser.add_argument("--none-left-out", action="store_true", help="fail if the real programs refuse one")
    options = parser.parse_args()
    program, cases = str(options.program.resolve()), options.files + options.seeds
    enter(program)

    def outcome_of(case: Path | int) -> list[str] | str:
        outcome = of_seed(program, case) if isinstance(case, int) else of_file(program, case)
        result = f"left out: {outcome}" if isinstance(outcome, str) else "\n  ".join(["FAILED", *outcome])
        print(f"{getattr(case, 'name', f'seed {case}')}: {result if outcome else 'ok'}", flush=True)
        return outcome

    with ThreadPoolExecutor(options.jobs) as pool:
        compared = [it for it in pool.map(outcome_of, cases) if isinstance(it, list)]
    failed = sum(map(bool, compared))
    print(f"preseeds: {len(compared) - failed} passed, {failed} failed, {len(cases) - len(compared)} skipped")
    return 1 if failed or not compared or options.none_left_out and len(compared) < len(cases) else 0


sys.exit(main())
