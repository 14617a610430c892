"""Steps by hand, with `seedbed` or `lxc`. Seedbed may refuse them: the laws hold either way."""

import json
import re
from pathlib import Path

from ..checks import claims, converged, data, dead_end
from ..observe import api
from . import ways
from .commands import command, scope
from .editing import deliver
from .judge import judge


def act(world, verb, identity, client):
    key = world.site.body(identity) and world.site.key(identity)
    if key not in world.latest.stored or not world.is_calm:
        return
    owner = world.site.owner(identity)
    VERBS[verb](world, key, world.latest.stored[key], client)
    has_drifted = verb in ("restore", "stop", "tamper", "delete")
    if has_drifted and owner in world.sources:
        ways.sync(world, owner)
    elif has_drifted and world.is_remote:
        world.promise.add(world.plan(owner))
        ways.send(world, owner)
    judge(world)
    if has_drifted and owner not in world.sources:
        deliver(world, owner, world.site)


def snapshot(world, key, stored, client):
    name = f"kept-{next(world.numbers)}"
    result = world.lab.do(command("snapshot", stored, name, client))
    if result.code == 0 and client == "seedbed":
        world.report(data.expiry_is_announced(key, api.get(api.below(stored, f"snapshots/{name}")), result.text))


def backup(world, _key, stored, _client):
    request = json.dumps({"name": f"kept-{next(world.numbers)}"})
    world.lab.do(f"lxc query --wait -X POST -d '{request}' '{api.below(stored, 'backups')}'")


def restore(world, key, stored, client):
    for name in api.names(stored, "snapshots")[-1:]:
        result = world.lab.do(command("restore", stored, name, client))
        world.report(data.restores(key, result, key in world.warned))
        promise = world.promise
        for allowed in (promise.emptied, promise.retired, promise.rewritten, promise.may_restart, promise.rewired):
            allowed.add(key)


def restore_elsewhere(world, key, stored, listed_as, volumes):
    """A new cluster restores the backup that the status names. It lacks the profiles, so the root goes to a scratch volume."""
    lab, name = world.lab, f"{stored['name']}{scope(stored)}"
    [good] = [
        it["backup"] for it in json.loads(lab.do("seedbed backup status -f json").out) if it["object"] == listed_as
    ]
    lab.must("machine node9; start_member node9; on node9 storage create scratch dir")
    lab.must("on node9 backup target add vault $LAB/vault --password-file $LAB/secrets/first --read-only")
    if scope(stored):
        lab.must(f"on node9 project create {stored['project']}")
    world.report(dead_end.succeeds("a check", lab.do("seedbed backup target check vault")))
    for store in world.latest.hosts.stores:
        if store.key == key:
            result = lab.do(
                f"on node9 backup verify {name} --backup {good} --storage scratch"
                f" && on node9 backup pull {name} --backup {good} --path / | tar -t"
            )
        elif store.key in volumes:
            volume, copy = store.key.removeprefix("storage-volume/"), f"copy{next(world.numbers)}"
            result = lab.do(
                f"on node9 backup restore --volume {volume}{scope(stored)} --backup {good} --as {copy} --storage scratch"
                f" && ls /proc/$(cat node9.pid)/root$LAB/node9/storage-pools/scratch/custom/*_{copy}/files"
            )
        else:
            continue
        witnesses = {it.name for it in Path(store.path).glob("witness-*")}
        world.report(
            claims.good_backup_restores(store.key, result, witnesses, set(re.findall(r"witness-\S+", result.out)))
        )
    lab.must("remove_machine node9; rm node9.*")


def round_trip(world, key, stored, _client):
    """Backs an instance up, deletes the witnesses that its backup includes, and restores it."""
    name = f"{stored['name']}{scope(stored)}"
    made = world.lab.do(f"seedbed backup create {name}")
    if "has no backup target" in made.text or world.report(dead_end.succeeds("a backup", made)):
        return
    backup = json.loads(world.lab.must(f"seedbed backup list {name} -f json").out)[-1]
    included = [it.replace(f"{stored['project']}:", "") for it in backup["volumes"]]
    paths = [it.path for it in world.latest.hosts.stores if it.key in (key, *included)]
    restore_elsewhere(world, key, stored, backup["object"], included)
    for path in paths:
        world.lab.must(f"mkdir -p aside/{path} && cp -r {path}/witness-* aside/{path}/ && rm {path}/witness-*")
    restored = world.lab.do(f"seedbed backup restore {name} --overwrite")
    if "is protected" in restored.text or "is running with" in restored.text:
        for path in paths:
            world.lab.must(f"cp aside/{path}/* {path}/")
    else:
        world.report(dead_end.succeeds("the restore of a backup", restored))
        world.promise.may_restart.add(key)
    world.lab.must("rm -r aside")


def restart(world, key, stored, client):
    world.lab.do(command("restart", stored, "--force", client))
    world.promise.may_restart.add(key)


def stop(world, key, stored, client):
    world.lab.do(command("stop", stored, "--force", client))
    world.promise.may_stop.add(key)


def delete(world, key, stored, client):
    world.promise.may_stop.add(key)
    if world.lab.do(command("delete", stored, "--force", client)).code == 0:
        world.promise.deleted.add(key)
        world.promise.rewritten.add(key)


def annotate(world, key, stored, client):
    """Sets a key that no manifest declares."""
    world.lab.do(command("config set", stored, f"user.by-hand={next(world.numbers)}", client))
    world.promise.fields.add((key, "config.user.by-hand"))


def tamper(world, key, stored, client):
    """Changes keys that manifests may declare."""
    noun = "profile" if key.startswith("profile/") else "config"
    world.lab.do(command(f"{noun} set", stored, "limits.memory=192MiB user.deploy_token=plain", client))
    if world.lab.do(command(f"{noun} unset", stored, "user.deploy_token", client)).code == 0:
        world.report(converged.is_unset(key, "user.deploy_token", world.look()))
    world.promise.fields |= {(key, "config.limits.memory"), (key, "config.user.deploy_token")}


def borrow(world, _key, stored, client):
    """Launches an undeclared instance that uses a declared profile."""
    name = world.new_name(stored["name"])
    world.lab.do(f"{client} launch box {name} -p default -p {stored['name']}{scope(stored)}")


def create_network(world, name, subnet):
    world.lab.do(f"create_bridge {name} ipv4.address=10.88.{subnet}.1/24 ipv6.address=none")
    judge(world)


VERBS = {
    it.__name__: it for it in (snapshot, backup, round_trip, restore, restart, stop, delete, annotate, tamper, borrow)
}
