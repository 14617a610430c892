"""Plays the history on standard input in the lab around this process, and prints the outcome as JSON."""

import json
import os
import sys
import traceback

from ..checks import dead_end
from ..lab import EndlessCommand
from . import acts, closing, detours, editing, failovers, faults, kept, ownership, releases, undoing
from .world import Derailed, World

STEPS = {
    step.__name__: step
    for step in (
        *(
            editing.found,
            editing.edit,
            editing.move_file,
            undoing.revert,
            undoing.rollback,
            acts.act,
            acts.create_network,
        ),
        *(faults.kill_member, faults.remove_member, failovers.evacuate, faults.fill_pool, faults.crash),
        *(faults.lose_device, faults.linger, faults.mend, closing.restore_snapshots, closing.rebuild_from_export),
        *(failovers.switch_over, failovers.test_failover, failovers.move_by_hand, failovers.lose_member),
        failovers.force_failover,
        releases.bad_releases,
        *(detours.detour, ownership.adopt_file, kept.copy_kept, kept.delete_kept, kept.rebuild_and_restore),
    )
}


def play(history, patience):
    world = World(history["host"], history["members"], patience)
    error, found_at = None, {}
    try:
        for member, seconds in history.get("skews", {}).items():
            world.lab.must(f"echo {seconds:+} >{member}.skew")
        world.lab.must(f"cluster {' '.join(world.members)}")
        world.baseline = world.look()
        for number, step in enumerate(history["steps"]):
            world.lab.transcript.append(f"\n## Step {number}: {json.dumps(step)}")
            try:
                undoing.remember(world)
                STEPS[step["do"]](world, **{name: value for name, value in step.items() if name != "do"})
            except EndlessCommand as command:
                world.report(dead_end.does_not_end(command))
                break
            finally:
                found_at = dict.fromkeys(world.violations, number) | found_at
    except Derailed:
        pass
    except Exception:
        error = traceback.format_exc()
    violations = [[it.law, it.message, found_at[signature]] for signature, it in world.violations.items()]
    return {"violations": violations, "error": error, "script": world.lab.script, "transcript": world.lab.transcript}


if __name__ == "__main__":
    os.chdir(os.environ["LAB"])
    json.dump(play(json.load(sys.stdin), float(sys.argv[1])), sys.stdout)
