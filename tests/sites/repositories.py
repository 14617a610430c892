"""Draws a repository with a site: layers, variables, links, ignore files and included files. It also says what the site declares."""

import json
import os
import random
from dataclasses import dataclass, field
from pathlib import Path

SITE = "shop"
POOL = """storage_pools: [{name: main, driver: dir}]
profiles: [{name: disk, devices: {root: {type: disk, path: /, pool: main}}}]
"""
# How a file gets into a layer, or why a site leaves it out.
READ = ["plain", "nested", "yml", "link", "link-to-shared", "included-again"]
SKIPPED = ["ignored-at-top", "ignored-above", "ignored-beside", "hidden", "temporary", "json"]


@dataclass
class Repository:
    top: Path
    layers: list[str]
    has_env_file: bool
    own_variables: dict[str, str]
    # The value of `user.value` of each profile of the site, and the text of the file that its instance includes.
    profiles: dict[str, str] = field(default_factory=dict)
    included: str = ""
    # The file that declares each profile, also those that the site leaves out.
    files: dict[str, str] = field(default_factory=dict)

    def write(self, path, text, mode="w"):
        file = self.top / path
        file.parent.mkdir(parents=True, exist_ok=True)
        with file.open(mode, newline="") as output:
            output.write(text)

    def link(self, path, target):
        file = self.top / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.symlink_to(os.path.relpath(self.top / target, file.parent))

    def ignore(self, directory, pattern):
        self.write(f"{directory}/.seedbedignore", f"{pattern}\n", "a")

    def options(self):
        """The arguments with which a command names the same layers and variables without the site."""
        arguments = [self.layers[0]]
        for overlay in self.layers[1:]:
            arguments += ["--overlay", overlay]
        if self.has_env_file:
            arguments += ["--env-file", "shop.env"]
        for name, value in self.own_variables.items():
            arguments += ["--var", f"{name}={value}"]
        return arguments


def manifest(name, value):
    return json.dumps({"profiles": [{"name": name, "config": {"user.value": value}}]})


def place(repository, layer, name, fate, text):
    """Writes a manifest so that it has this fate, and returns its path."""
    path = {
        "nested": f"{layer}/deep/er/{name}.yaml",
        "yml": f"{layer}/{name}.yml",
        "ignored-at-top": f"{layer}/drafts-{name}/a.yaml",
        "hidden": f"{layer}/.{name}.yaml",
        "temporary": f"{layer}/{name}.tmp/a.yaml",
        "json": f"{layer}/{name}.json",
    }.get(fate, f"{layer}/{name}.yaml")
    if fate in ("link", "link-to-shared"):
        target = f"{layer}/{name}.txt" if fate == "link" else f"shared/{name}.yaml"
        repository.write(target, text)
        repository.link(path, target)
    else:
        repository.write(path, text)
    if fate == "ignored-at-top":
        repository.ignore(".", f"/{layer}/drafts-{name}/")
    elif fate == "ignored-above":
        repository.ignore(os.path.dirname(layer) or ".", f"{name}.yaml")
    elif fate == "ignored-beside":
        repository.ignore(layer, f"/{name}.yaml")
    elif fate == "included-again":
        repository.ignore(".", f"{name}.yaml")
        repository.ignore(layer, f"!{name}.yaml")
    return path


def draw(seed, top):
    rng = random.Random(seed)
    layers = ["base", "regions/north", "sites/shop"][: rng.randint(1, 3)]
    in_file = {name: f"{name.lower()}-{rng.randrange(100)}" for name in rng.sample("ABC", rng.randint(0, 3))}
    own = {name: f"own-{rng.randrange(100)}" for name in rng.sample("CD", rng.randint(0, 2))}
    variables = in_file | own
    repository = Repository(top, layers, bool(in_file), own)

    site = {"name": SITE, "layers": layers, "prune": rng.random() < 0.5}
    if in_file:
        site["env_file"] = "shop.env"
        ending = rng.choice(["\n", "\r\n"])
        repository.write("shop.env", "".join(f'{name}="{value}"{ending}' for name, value in in_file.items()))
    if own:
        site["variables"] = own
    other = {**site, "name": "other", "layers": ["base"]}
    repository.write(".seedbed.yaml", json.dumps({"sites": [other, site]}))
    repository.write("base/pool.yaml", POOL)

    def value():
        """A text, and what it stands for."""
        if variables and rng.random() < 0.6:
            name = rng.choice(sorted(variables))
            return f"${{{name}}}!", f"{variables[name]}!"
        text = f"v{rng.randrange(1000)}"
        return text, text

    for layer in layers:
        earlier = sorted(repository.profiles)
        for name in rng.sample(earlier, min(len(earlier), 2)):
            text, repository.profiles[name] = value()
            repository.write(f"{layer}/over-{name}.yaml", manifest(name, text))
        for fate in ["plain", *rng.choices(READ + SKIPPED, k=rng.randint(1, 4))]:
            name = f"p{len(repository.files)}"
            text, meaning = value()
            repository.files[name] = place(repository, layer, name, fate, manifest(name, text))
            if fate in READ:
                repository.profiles[name] = meaning

    repository.included = f"text {rng.randrange(1000)} ${{A}}\n"
    directory = rng.choice(["base/files", "shared"])
    repository.write(f"{directory}/motd", repository.included)
    files = {"/etc/motd": {"from": os.path.relpath(f"{directory}/motd", "base")}}
    instance = {"name": "app", "image": "box", "profiles": ["disk"], "files": files}
    repository.write("base/app.yaml", json.dumps({"instances": [instance]}))
    return repository
