#!/usr/bin/env python3
"""sets.py PROGRAM: `validate` of ten sites beside one, and `render` beside `validate`, for a base of 1,000 objects."""

import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROUNDS = 15
SITES = 10
INSTANCE = """\
- name: app{number}
  image: debian
  profiles: [default, role{role}]
  config:
    limits.cpu: 2
    user.site: ${{SITE}}
"""
PROFILE = """\
- name: role{number}
  config:
    limits.memory: 1GiB
    security.nesting: true
  devices:
    eth0: {{type: nic, nictype: bridged, parent: br0}}
"""
DEFAULTS = """\
storage_pools: [{name: data, driver: dir}]
profiles: [{name: default, devices: {root: {type: disk, path: /, pool: data}}}]
"""
CASES = {
    "validate of one site": ["validate", "--site", "site0"],
    "validate of ten sites": ["validate"],
    "render of one site": ["render", "--site", "site0"],
    "the same with origins": ["render", "--site", "site0", "--origins"],
    "the same as JSON": ["render", "--site", "site0", "--format", "json"],
}


def write_repository(top: Path) -> None:
    (top / "base").mkdir()
    (top / "base/defaults.yaml").write_text(DEFAULTS)
    for file in range(50):
        numbers = range(10 * file, 10 * file + 10)
        profiles = "".join(PROFILE.format(number=number) for number in numbers)
        instances = "".join(INSTANCE.format(number=number, role=number) for number in numbers)
        (top / f"base/part{file}.yaml").write_text(f"profiles:\n{profiles}instances:\n{instances}")
    sites = "sites:\n"
    for site in range(SITES):
        (top / f"site{site}.yaml").write_text(f"profiles: [{{name: role0, config: {{limits.cpu: {site + 1}}}}}]\n")
        layers = f"[base, site{site}.yaml]"
        sites += f"- {{name: site{site}, layers: {layers}, variables: {{SITE: s{site}}}, product: incus}}\n"
    (top / ".seedbed.yaml").write_text(sites)


def seconds_of(command: list[str], top: Path) -> float:
    begun = time.perf_counter()
    subprocess.run(command, cwd=top, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=True)
    return time.perf_counter() - begun


def main() -> None:
    program = str(Path(sys.argv[1]).resolve())
    samples: dict[str, list[float]] = {name: [] for name in CASES}
    with tempfile.TemporaryDirectory() as directory:
        write_repository(Path(directory))
        for _ in range(ROUNDS):
            for name, arguments in CASES.items():
                samples[name].append(seconds_of([program, *arguments], Path(directory)))
    first = statistics.median(samples["validate of one site"])
    print(f"| medians of {ROUNDS} rounds | ms | ratio |\n|---|---|---|")
    for name, all_seconds in samples.items():
        middle = statistics.median(all_seconds)
        print(f"| {name} | {1000 * middle:.0f} | {middle / first:.1f} |")


if __name__ == "__main__":
    main()
