"""The seed's commands and their neighbours, typed into a cluster of LXD 5.0.2 and into one of Seedbed.

Exit codes and outputs are compared field by field. Each difference must stand in differences.tsv with its reason, and each
line of that file must still be needed.
"""
import re, unittest

import yaml

import common


def rows(name):
    return [line for line in (common.HERE / name).read_text().splitlines() if line and not line.startswith("#")]


def fields(value, path):
    """All leaves by their paths. Lists have no order, and null is an empty list or map, as they are to Go."""
    if isinstance(value, list) and all(isinstance(item, dict) for item in value):
        label = lambda item: ":".join(str(item[key]) for key in ("server_name", "name", "location", "family") if key in item)
        labelled = {label(item) or str(at): item for at, item in enumerate(value)}
        value = labelled if len(labelled) == len(value) else dict(enumerate(value))
    if isinstance(value, dict):
        return {name: leaf for key, inner in value.items() for name, leaf in fields(inner, f"{path}/{key}").items()}
    return {} if value is None else {path: sorted(value) if isinstance(value, list) else value}


def transcript(product):
    found = {}
    with common.formed(product) as cluster:
        for number, line in enumerate(rows("commands.txt")):
            must_fail, line = line.startswith("!"), line.lstrip("! ")
            done = common.run(cluster.nodes[0], line)
            assert bool(done.returncode) == must_fail, f"{product['name']}: {line}\n{done.stdout}{done.stderr}"
            out = done.stdout.replace(cluster.work, "DIR")
            is_data = re.search(r" show|-f json|query", line)
            # What a carriage return overwrites is progress.
            shown = yaml.safe_load(out.expandtabs()) if is_data else "\n".join(it.split("\r")[-1].strip() for it in out.split("\n")).strip()
            said = {"exit": done.returncode, "out": shown, "error": done.stderr.strip() if must_fail else None}
            found.update({(number, line, path): leaf for path, leaf in fields(said, "").items()})
    return found


class BesideLxd(unittest.TestCase):
    def test_every_difference_has_its_reason(self):
        theirs, ours = transcript(common.LXD), transcript(common.SEEDBED)
        reasons = [tuple(row.split("\t")) for row in rows("differences.tsv")]
        keys = sorted(theirs.keys() | ours.keys())
        differing = [key for key in keys if theirs.get(key) != ours.get(key)]
        used, unexplained = set(), []
        for key in differing:
            hows = ["lacks"] if key not in ours else ["adds"] if key not in theirs else ["differs", "varies"]
            fitting = {it for it in reasons if it[0] in hows and re.search(it[1], key[1]) and re.search(it[2], key[2])}
            used |= fitting
            if not fitting:
                unexplained.append(f"{key[1]}  {key[2]}: LXD {theirs.get(key)!r:.200}, Seedbed {ours.get(key)!r:.200}")
        print(f"\n{len(rows('commands.txt'))} commands, {len(keys)} fields, {len(differing)} of them differ")
        needless = [f"no longer so: {it}" for it in reasons if it not in used and it[0] != "varies"]
        if unexplained or needless:
            self.fail("\n".join(unexplained + needless))
