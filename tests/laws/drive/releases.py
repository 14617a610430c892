"""Bad releases of a service beside the drawn site: two web servers that fetch each answer from a database."""

import json
from functools import partial

from ..checks import secrets, service
from .world import World

# The server reads its configuration only when it is told to. With LIVES it fails so many seconds later.
PAGE = """#!/bin/sh
[ -e /etc/loaded ] || busybox cat /etc/app/*.conf >/etc/loaded
. /etc/loaded
[ $(($(busybox date +%s) - $(busybox stat -c %Y /etc/loaded))) -lt ${LIVES:-99999} ] && busybox grep -q right /etc/key &&
    row=$(busybox timeout 2 wget -qO- http://10.89.0.2/row) && [ "$row" != wrong ] || { printf 'Status: 503\\n\\n'; exit; }
printf 'Content-Type: text/plain\\n\\n%s %s' "$row" "$(wget -qO- http://10.89.0.2/orders)"
"""
RELOAD = ["busybox", "rm", "-f", "/etc/loaded"]
CHECK = {"interval": "1s", "timeout": "3s", "failures": 2, "grace": "8s", "min_healthy": "6s"}
OWNED = "shop --source shop --prune"


def bad_releases(world: World, name: str, releases: list[list[str]], uses_sops: bool) -> None:
    lab, write = world.lab, partial(write_site, world, name, uses_sops)
    lab.must(f"mkdir shop; cat >shop/page <<'END'\n{PAGE}END")
    lab.must("age-keygen -o age.key" if uses_sops else "true")
    write("")
    if not world.is_remote:
        lab.must(
            "seedbed source add shop --path $LAB/shop --prune --rollback --secrets-dir $LAB/secrets --age-key $LAB/age.key"
        )
        lab.must("seedbed source suspend shop --for 1h")
    lab.must(f"within 120 seedbed apply {OWNED}")
    lab.must(f"{world.client} exec {name}-db -- sh -c 'echo orders >/etc/orders'")
    for fault, way in releases:
        write(fault)
        release = f"the fault `{fault}` by {way}"
        send_and_go_back(world, release, way)
        world.require(lambda it=release: service.answers_as_before(it, ["first orders"] * 2, answers(world, name)))
        write("")
        lab.must(f"within 120 seedbed apply {OWNED}")
    if not world.is_remote:
        lab.must(f"seedbed stop {name}-db {name}-web-1; seedbed start {name}-web-1 --ignore-after")
        lab.must(f"seedbed restart {name}-web-1 --ignore-after")
    # The secret on the volume must not be in the root too, below the mount.
    lab.do("cat /proc/[0-9]*/cmdline | tr '\\0' ' '")
    lab.must(f"lxc stop --force {name}-web-2; lxc publish {name}-web-2 --alias shop --compression none")
    lab.must("mkdir published; lxc image export shop published/ && { zgrep -ah 'hush-f[i]rst' published/*; true; }")
    world.report(secrets.stay_hidden(lab.outputs))


def send_and_go_back(world: World, release: str, way: str) -> None:
    lab = world.lab
    if way == "rollback":
        lab.do(f"seedbed apply {OWNED} --timeout 30s")
        lab.do("seedbed rollback")
    elif way == "confirmation":
        lab.do(f"seedbed apply {OWNED} --confirm 5m --timeout 30s")
        lab.do("seedbed confirm --revert")
    elif way == "source":
        for line in ("seedbed source resume shop; seedbed source sync shop", "sleep 20; seedbed source retry shop"):
            world.report(service.is_rolled_back(release, lab.do(line)))
        lab.must("seedbed source suspend shop --for 1h")
    else:
        line = f"seedbed apply {OWNED} --rollback" if way == "trial" else f"seedbed watch {OWNED} --once --rollback"
        world.report(service.is_rolled_back(release, lab.do(line)))


def answers(world: World, name: str) -> list[str]:
    return [world.lab.do(f"request {name}-web-{number}").out for number in (1, 2)]


def write_site(world: World, name: str, uses_sops: bool, fault: str) -> None:
    secret = "wrong" if fault == "secret" else "right"
    world.lab.must(f"write_secret {secret} {'encrypted' if uses_sops else ''}")
    conf = {"at once": "LIVES=0", "late": "LIVES=4"}.get(fault, "")
    files = {
        "/etc/cgi-bin/page": {"from": "page", "mode": "0755"},
        "/etc/app/a.conf": {"content": f"{conf}\n", "on_change": RELOAD},
        "/srv/key": {"secret": "file:/run/lab/secrets/first"},
        "/etc/key": {"secret": {"sops": "key.env", "key": "key"} if uses_sops else "file:/run/lab/secrets/key"},
    } | ({"/etc/app/b.conf": {"content": "LIVES=0\n", "on_change": RELOAD}} if fault == "new file" else {})
    place = {"members": {"node1": {}}} if len(world.members) > 1 else {}
    common, nic = (
        place | {"image": "box", "state": "running", "profiles": []},
        {"type": "nic", "name": "eth0", "network": "shop"},
    )
    root, disk = (
        {"type": "disk", "path": "/", "pool": "one"},
        {"type": "disk", "path": "/srv", "pool": "one", "source": "shop"},
    )
    health = CHECK | {"http": {"path": "/missing" if fault == "check" else "/cgi-bin/page"}}
    web = {
        "name": f"{name}-web",
        "count": 2,
        "files": files,
        "health": health,
        "devices": {"root": root, "eth0": nic, "srv": disk},
    }
    db_nic = nic | {"ipv4.address": "10.89.0.2"} | ({} if world.is_remote else {"security.acls": "shop"})
    row = {"/etc/row": {"content": "wrong" if fault == "dependent" else "first"}}
    db = {"name": f"{name}-db", "delete": "allow", "files": row, "devices": {"root": root, "eth0": db_nic}}
    rule = {
        "action": "allow",
        "state": "enabled",
        "protocol": "tcp",
        "destination_port": "81" if fault == "acl" else "80",
    }
    site = {
        "networks": [
            {
                "name": "shop",
                "config": {
                    "ipv4.address": "10.89.0.1/24",
                    "ipv4.dhcp.ranges": "10.89.0.9-10.89.0.99",
                    "ipv6.address": "none",
                },
            }
        ],
        "network_acls": [{"name": "shop", "ingress": [rule]}],
        "storage_volumes": [place | {"name": "shop", "pool": "one"}],
        "instances": [common | web] if fault == "prune" else [common | db, common | web | {"after": [db["name"]]}],
    }
    world.lab.must(f"echo '{json.dumps(site)}' >shop/site.yaml")
