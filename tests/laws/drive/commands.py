"""Spells the commands that act on one stored object."""


def scope(stored):
    return "" if stored["project"] == "default" else f" --project {stored['project']}"


def name_on_host(stored):
    return f"{stored['project']}_{stored['name']}".removeprefix("default_")


def command(verb, stored, arguments="", client="seedbed"):
    """A command for an instance or a volume. Both clients spell these alike."""
    rest = f"{stored['name']} {arguments}".strip() + scope(stored)
    if stored.get("type") == "custom":
        pool = stored["url"].split("/")[3]
        target = f" --target {stored['target']}" if stored["target"] else ""
        return f"{client} storage volume {verb} {pool} {rest}{target}"
    return f"{client} {verb} {rest}"
