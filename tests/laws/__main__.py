"""Draws histories from seeds, plays them on real daemons, and checks the laws after each step."""

import argparse
import itertools
import json
import os
import sys
import time
from collections import Counter
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from pathlib import Path

from .draw.history import DETOURS, LENGTH, RELEASES, history
from .outcome import play
from .shrink import shrink
from .site import SERVERS


def parse_options():
    parser = argparse.ArgumentParser(prog="tests/laws/run", description=__doc__)
    add = parser.add_argument
    add("--program", type=Path, default="target/debug/seedbed", metavar="FILE", help="default: %(default)s")
    hosts = "simulated hosts (the default), real containers, or a real server that Seedbed manages"
    add("--host", choices=["fake", "linux", *SERVERS], default="fake", help=hosts)
    add("--seed", type=int, action="append", metavar="N", help="the first seed, or several; default: the time")
    add("--seeds", type=int, metavar="COUNT", help="play this many seeds, counting up from the last --seed")
    add("--seconds", type=float, metavar="N", help="begin new seeds for this long")
    add("--length", type=int, default=LENGTH, metavar="STEPS", help="the least number of steps; default: %(default)s")
    add("--detours", type=int, default=DETOURS, metavar="N", help="changes with a way back; default: %(default)s")
    add("--releases", type=int, default=RELEASES, metavar="N", help="bad releases of a service; default: %(default)s")
    add("--jobs", type=int, default=1, metavar="N", help="play this many seeds at once")
    add("--replay", type=Path, metavar="FILE", help="play a saved history instead of seeds")
    add("--patience", type=float, default=90, metavar="SECONDS", help="the wait for a law to hold; default: 90")
    add("--shrink", type=float, default=600, metavar="SECONDS", help="the time to shrink a failure; default: 600")
    add("--out", type=Path, default="target/laws", metavar="DIR", help="where results go; default: %(default)s")
    options = parser.parse_args()
    if not os.access(options.program, os.X_OK):
        parser.error(f"{options.program} is no program")
    if os.geteuid() != 0:
        parser.error("the namespaces of the lab need root")
    return options


def histories(options):
    if options.replay:
        yield json.loads(options.replay.read_text())
        return
    given = options.seed or [int(time.time())]
    seeds = itertools.chain(given, itertools.count(given[-1] + 1))
    end = time.monotonic() + (options.seconds or float("inf"))
    for seed in itertools.islice(seeds, options.seeds or (None if options.seconds else len(given))):
        if time.monotonic() >= end:
            return
        yield history(seed, options.host, options.length, options.detours, options.releases)


def outcomes(options):
    waiting, running = histories(options), set()
    with ThreadPoolExecutor(options.jobs) as pool:
        while True:
            for each in itertools.islice(waiting, options.jobs - len(running)):
                running.add(pool.submit(play, each, options.program, options.patience))
            if not running:
                return
            done, running = wait(running, return_when=FIRST_COMPLETED)
            yield from (it.result() for it in done)


def smallest(outcome, violation, options):
    """The outcome of the smallest history that still shows a violation, as far as the time allows."""
    end = time.monotonic() + options.shrink

    def still_fails(candidate):
        nonlocal outcome
        if time.monotonic() >= end:
            return False
        attempt = play(candidate, options.program, min(options.patience, 15))
        if attempt.like(violation):
            outcome = attempt
        return outcome is attempt

    shrink(outcome.history | {"steps": outcome.history["steps"][: outcome.violations[violation] + 1]}, still_fails)
    return outcome


def report(outcome, options, explained):
    """Prints one outcome. Only the first failure with each signature is shrunk."""
    host, seed = outcome.history["host"], outcome.history["seed"]
    stem = options.out / f"{host}-{seed}"
    stem.with_suffix(".log").write_text("\n".join(outcome.transcript) + "\n")
    print(f"seed {seed} on {host}: {'FAILED' if outcome.has_failed else 'ok'} in {outcome.seconds:.0f} s")
    for violation in outcome.unknown:
        print(f"  step {outcome.violations[violation]}, {violation}\n    signature: {violation.signature}")
    if outcome.error:
        print(outcome.error)
    if outcome.unknown and (violation := outcome.unknown[0]).signature not in explained:
        explained.add(violation.signature)
        small = smallest(outcome, violation, options)
        stem.with_suffix(".json").write_text(json.dumps(small.history, indent=1) + "\n")
        stem.with_suffix(".sh").write_text(small.reproduction(violation))
        if options.shrink:
            print(f"\n{small.reproduction(violation)}")
        print(f"  saved as {stem}.sh; to check it again: tests/laws/run --replay {stem}.json")


def main():
    options = parse_options()
    options.out.mkdir(parents=True, exist_ok=True)
    sys.stdout.reconfigure(line_buffering=True)
    failed, known, explained = Counter(), Counter(), set()
    for outcome in outcomes(options):
        report(outcome, options, explained)
        failed[outcome.has_failed] += 1
        known.update({(it.law, it.known_as) for it in outcome.violations if it.known_as})
    for (law, description), seeds in known.most_common():
        print(f"known violation ({law}) in {seeds} of the seeds: {description}")
    print(f"{failed[False]} passed, {failed[True]} failed")
    return 1 if failed[True] else 0


if __name__ == "__main__":
    sys.exit(main())
