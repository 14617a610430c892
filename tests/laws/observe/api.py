"""What the cluster has stored, read from its REST API and its web page."""

import ssl
import urllib.request

from lab.api import Conn

from ..site import volume_key


def get(path):
    return Conn("node1/unix.socket", 120).ask("GET", path) or []


def is_drawn(stored, project):
    """Leaves out the interfaces of hosts, implicit profiles, and the records that Seedbed keeps on a server."""
    name = stored.get("name", "")
    return stored.get("managed", True) and (name, project) != ("default", "lawshop") and not name.startswith("seedbed-")


def located(stored):
    """A standalone server names no member, and accepts no `target`."""
    target = stored.get("location") if stored.get("location") != "none" else None
    return stored | {"location": target or "node1", "target": target} if "location" in stored else stored


def objects():
    """All objects by key, each with its `project` and `url`. Drawn names are unique across projects."""
    found = {}

    def collect(path, key, project="default"):
        listed = get(f"/1.0/{path}?recursion=1&project={project}")
        listed = [located(it) for it in listed if is_drawn(it, project)]
        # A protected forward stays on its member when its declaration begins to follow an instance.
        listed.sort(key=lambda it: "target_instance" in (it.get("config") or {}))
        found.update({key(it): it | {"project": project, "url": f"/1.0/{path}/{it.get('name')}"} for it in listed})
        return [it.get("name") for it in listed]

    def named(kind):
        return lambda it: f"{kind}/{it['name']}"

    def volume_in(pool):
        return lambda it: volume_key(pool, it["name"], it["location"])

    collect("network-acls", named("network-acl"))
    for network in collect("networks", named("network")):
        if found[f"network/{network}"]["type"] == "bridge":
            collect(f"networks/{network}/forwards", lambda it: f"network-forward/{it['listen_address']}")
    pools = collect("storage-pools", named("storage-pool"))
    for project in collect("projects", named("project")):
        collect("instances", named("instance"), project)
        collect("profiles", named("profile"), project)
        for pool in pools:
            collect(f"storage-pools/{pool}/volumes/custom", volume_in(pool), project)
    return {key: it for key, it in found.items() if "/" not in it.get("name", "")}


def below(stored, collection):
    """The path of the snapshots or backups of an instance or a volume."""
    target = f"&target={stored['target']}" if stored["type"] != "container" and stored["target"] else ""
    return f"{stored['url']}/{collection}?project={stored['project']}{target}"


def names(stored, collection):
    return [url.partition("?")[0].rpartition("/")[2] for url in get(below(stored, collection))]


def instance_pages():
    instances = get("/1.0/instances?recursion=1&all-projects=true")
    names = [f"{it['project']}:{it['name']}".removeprefix("default:") for it in instances]
    return [f"/ui/objects/instance/{name}" for name in names]


def pages(link, paths):
    """Signs in with the link of `seedbed ui`, and yields each path with its page."""
    context = ssl.create_default_context(cafile="node1/cluster.crt")
    context.check_hostname = False
    handlers = urllib.request.HTTPSHandler(context=context), urllib.request.HTTPCookieProcessor()
    browser = urllib.request.build_opener(*handlers)
    origin, (form, secret) = link.partition("/ui/")[0], link.split("?")
    browser.addheaders = [("Origin", origin), ("Sec-Fetch-Site", "same-origin")]
    browser.open(form, secret.encode(), timeout=120).close()
    for path in paths:
        with browser.open(origin + path, timeout=120) as page:
            yield path, page.read().decode()
