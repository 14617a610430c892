"""Makes a failing history smaller: fewer steps, fewer members, then fewer edits in each step."""

import json
import re


def shrink(history, still_fails):
    steps = without_needless(history["steps"], lambda fewer: still_fails(history | {"steps": fewer}))
    history = history | {"steps": steps}
    alone = on_one_member(history)
    if alone and still_fails(alone):
        history = alone
    for number in range(len(steps)):
        history = with_fewer_edits(history, number, still_fails)
    return history


def on_one_member(history):
    if len(history["members"]) == 1 or any("member" in step for step in history["steps"]):
        return None
    return json.loads(re.sub(r"node\d", "node1", json.dumps(history))) | {"members": ["node1"]}


def with_fewer_edits(history, number, still_fails):
    steps = history["steps"]

    def having(edits):
        return history | {"steps": [*steps[:number], steps[number] | {"edits": edits}, *steps[number + 1 :]]}

    if len(steps[number].get("edits", [])) < 2:
        return history
    return having(without_needless(steps[number]["edits"], lambda fewer: still_fails(having(fewer))))


def without_needless(items, suffices):
    """Leaves out ever smaller runs of items, from the end, as long as the rest suffices."""
    size = len(items)
    while size > 1:
        size = (size + 1) // 2
        for start in reversed(range(0, len(items), size)):
            fewer = items[:start] + items[start + size :]
            if fewer and suffices(fewer):
                items = fewer
    return items
