"""Law 3. Undeclared keys and objects stay as they are, absent ones too."""

from functools import partial

from ..violation import Violation

broken = partial(Violation, "bystanders")


def settings(body):
    """The fields that manifests and the API write alike, by path."""
    found = {f"config.{name}": value for name, value in body.get("config", {}).items()}
    found.pop("config.user.seedbed.id", None)  # The mark of a volume on LXD 5.0.2, in the place of `volatile.uuid`.
    if found.pop("config.user.seedbed.protected", None):  # It marks the key that stands for `protect`.
        found.pop("config.security.protection.delete", None)
    for device, keys in body.get("devices", {}).items():
        found |= {f"devices.{device}.{name}": value for name, value in keys.items()}
    return found | {name: body[name] for name in ("description", "profiles") if body.get(name)}


def stay(before, after, promise):
    for old_key, stored in before.stored.items():
        key = promise.follow(old_key)
        if promise.covers(promise.rewritten, old_key):
            continue
        if key not in after.stored:
            yield broken(f"{key} is gone, and nothing announced that")
            continue
        old, new = settings(with_references_followed(stored, promise)), settings(after.stored[key])
        for path in sorted(old.keys() | new.keys()):
            is_declared = any((it, path) in promise.fields for it in promise.keys(old_key))
            if old.get(path) != new.get(path) and not is_declared and not path.startswith("config.volatile."):
                yield broken(f"{path} of {key} has changed, and nothing declares it")


def with_references_followed(stored, promise):
    def name(kind, old):
        return promise.follow(f"{kind}/{old}").partition("/")[2]

    def device(keys):
        if "network" in keys:
            return keys | {"network": name("network", keys["network"])}
        if "pool" in keys and "source" in keys:
            volume = name("storage-volume", f"{keys['pool']}/custom/{keys['source']}@{stored.get('location')}")
            pool, _, source = volume.partition("@")[0].split("/")
            return keys | {"pool": pool, "source": source}
        return keys

    return stored | {
        "profiles": [name("profile", it) for it in stored.get("profiles", [])],
        "devices": {it: device(keys) for it, keys in stored.get("devices", {}).items()},
    }
