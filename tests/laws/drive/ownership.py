"""Hands objects to a source by hand, and keeps sources out of the way meanwhile."""

from . import ways
from .failovers import succeed
from .judge import judge


def suspend(world, name):
    world.lab.must(f"seedbed source suspend {name} --for 1h")


def resume_all(world):
    for name in world.sources:
        if world.source(name).get("suspended_until", 0) > 1:
            world.lab.must(f"seedbed source resume {name}")
            ways.sync(world, name)


def adopt_file(world, file):
    """The source with the grant takes over a file that was applied by hand."""
    if world.site.owners.get(file) != "hand" or "blue" not in world.sources or not world.is_calm:
        return
    site = world.site.edited([["give", file, "blue"]])
    bodies = [site.body(it) for it, entry in site.entries.items() if entry.file == file and site.body(it)]
    names = {it["name"] for it in bodies} | {
        f"{it['name']}-{n + 1}" for it in bodies for n in range(it.get("count", 0))
    }
    keys = [it["key"] for key, it in world.latest.status.items() if key.rpartition("/")[2].partition("@")[0] in names]
    suspend(world, "blue")
    succeed(world, f"seedbed adopt {' '.join(keys)} --source blue")
    world.site = site
    for owner in ("hand", "blue"):
        world.lab.write(owner, site.manifests(owner))
    world.lab.must("publish blue")
    resume_all(world)
    judge(world)
