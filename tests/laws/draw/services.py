"""Draws the fields of a service, as additions to other edits.

They have a random stream of their own, so that the other steps of a seed do not depend on them.
"""

from .fields import SECRETS

# A simulated container answers on a port with this file. A real one runs a web server.
PORT = {"/ports/80": {"content": "HTTP/1.1 200 OK\r\n\r\n"}}
TIMES = {"interval": "5s", "timeout": "20s", "failures": 3, "grace": "1m"}
CHECKS = [
    None,
    {"exec": ["true"], "on_failure": "restart"} | TIMES,
    {"tcp": 80, "min_healthy": "1s", "announce": True, "drain": "1s"},
    {"http": {"port": 80, "path": "/image"}} | TIMES,
]


def files_and_health(stream, site, file):
    instances = [it for it in site.of("instances") if site.entries[it].file == file]
    files = {
        "/etc/app/conf": {"content": f"version {stream.randrange(3)}\n", "on_change": ["true"], "delete": "allow"},
        "/etc/app/key": {"secret": stream.choice(SECRETS) or "hush-inline", "uid": 7, "mode": "0640"},
    }
    for identity in stream.sample(instances, min(2, len(instances))):
        yield ["set", identity, "files", PORT | {path: it for path, it in files.items() if stream.random() < 0.8}]
        yield ["set", identity, "health", stream.choice(CHECKS)]


def order(stream, _site, file):
    yield ["set", f"{file}-web", "after", stream.choice([[f"<{file}-db.name>{it}"] for it in ("", "", ":1")] + [None])]


def count(stream, site, file):
    if instance := site.entries.get(f"{file}-web"):
        name = f"{instance.body['name'].partition('-')[0]}-9{file[-1]}"
        body = {"name": name, "image": "box", "state": "running", "delete": "allow", "count": stream.randrange(3)}
        body["spread"] = stream.choice(["member", "failure_domain"])
        yield ["add", f"{file}-counted", "counted", file, body]


def additions(stream, site, file):
    chances = {files_and_health: 0.3, order: 0.15, count: 0.1}
    return [edit for it, chance in chances.items() if stream.random() < chance for edit in it(stream, site, file)]
