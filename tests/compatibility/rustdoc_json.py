"""Reads the public items of the library at a commit from rustdoc's JSON."""

import json
import os
import subprocess
import tarfile
import tempfile
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]


def documented(commit):
    """rustdoc's JSON of each crate. Only rustdoc gets the unstable option, so the dependencies are reused."""
    with tempfile.TemporaryDirectory() as name:
        source = Path(name)
        archive = subprocess.Popen(["git", "archive", commit], cwd=REPOSITORY, stdout=subprocess.PIPE)
        tarfile.open(fileobj=archive.stdout, mode="r|").extractall(source)
        (source / "rustdoc").write_text('#!/bin/sh\nRUSTC_BOOTSTRAP=1 exec rustdoc "$@" -Zunstable-options -wjson\n')
        (source / "rustdoc").chmod(0o755)
        target = REPOSITORY / "target"
        command = ["cargo", "doc", "--lib", "--examples", "--no-deps", "--target-dir", target]
        for file in target.glob("doc/seedbed*.json"):
            file.unlink()
        subprocess.run(command, cwd=source, env={**os.environ, "RUSTDOC": str(source / "rustdoc")}, check=True)
        return {file.stem: json.loads(file.read_text()) for file in target.glob("doc/seedbed*.json")}


def resolve(crates, document, id):
    """The item with this id and the document of its crate. An item from outside the workspace is None."""
    if str(id) in document["index"]:
        return document, document["index"][str(id)]
    wanted = document["paths"].get(str(id), {"path": [""]})
    home = crates.get(wanted["path"][0], {"paths": {}})
    same = (own for own, it in home["paths"].items() if (it["path"], it["kind"]) == (wanted["path"], wanted["kind"]))
    return home, next((home["index"].get(own) for own in same), None)


def walk(crates, document, module, path):
    """Yields each public path with the kind of its item, the item, and the document of its crate."""
    for item in (document["index"][str(id)] for id in module["items"]):
        use = item["inner"].get("use")
        name, (home, item) = (
            (use["name"], resolve(crates, document, use["id"])) if use else (item["name"], (document, item))
        )
        kind, inner = next(iter(item["inner"].items())) if item else ("foreign", {})
        is_glob = bool(use and use["is_glob"])
        if not is_glob:
            yield f"{path}::{name}", kind, item, home
        if kind == "module":
            yield from walk(crates, home, inner, path if is_glob else f"{path}::{name}")


def public(crates):
    """Walks the whole library."""
    document = crates["seedbed"]
    return walk(crates, document, document["index"][str(document["root"])]["inner"]["module"], "seedbed")
