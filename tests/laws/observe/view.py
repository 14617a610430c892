"""One look at everything: what the hosts have, and what Seedbed says."""

from dataclasses import dataclass, field

from ..site import SERVERS
from . import api, hosts
from .plans import key_of, without_project


@dataclass
class View:
    hosts: "hosts.Hosts" = field(default_factory=hosts.Hosts)
    stored: dict = field(default_factory=dict)
    exported: dict = field(default_factory=dict)
    status: dict = field(default_factory=dict)
    kept: list = field(default_factory=list)  # The records of kept data, each with the `key` of its object.

    def stores_of(self, record):
        """After a failover the tag is a uid, which the instances of one apply share."""
        tag, member = record["id"].rpartition("-")[2], record["member"]
        volumes = [it.split("/") for it in record["volumes"]]
        keys = [record["key"], *(hosts.store_key(member, pool, "custom", name) for pool, name in volumes)]
        tagged = [it for it in self.hosts.kept if (it.kept_tag, it.member) == (tag, member)]
        return [it for it in tagged if record.get("retired_at") or it.key in keys]

    def witnesses_of(self, record):
        return {witness for store in self.stores_of(record) for witness in store.witnesses}

    def latest_kept(self, key, *causes):
        return next((it for it in reversed(self.kept) if it["key"] == key and it.get("cause") in causes), None)

    def of(self, kind):
        return {key: it for key, it in self.stored.items() if key.startswith(f"{kind}/")}

    def is_converged(self, key):
        return self.status.get(key, {}).get("converged", False)

    def should_run(self, key):
        return self.exported.get(key, {}).get("spec", {}).get("state") in ("running", "frozen")

    def is_protected(self, key):
        return bool(self.exported.get(key, {}).get("policy", {}).get("protect"))

    def is_faulty(self, key):
        """Whether the history has made an instance unable to come up."""
        fault = self.stored.get(key, {}).get("expanded_config", {}).get("environment.FAULT", "none")
        return self.should_run(key) and (fault != "none" or self.exported[key]["spec"].get("image") == "hollow")


def answer(lab, *arguments):
    result = lab.ask(*arguments, "-f", "json")
    if result.json == {}:
        raise ConnectionError(result.text)
    return result.json


def status(lab):
    return objects_in(answer(lab, "status"))


def objects_in(said):
    """An object that only waits for a person, as for a restart, is at rest."""
    return {without_project(it["key"]): it | {"converged": True} if "shortfall" in it else it for it in said["objects"]}


def kept_in(said):
    lists = said.get("replication") or {}
    return [it | {"key": without_project(it["instance"])} for name in ("kept", "retired") for it in lists.get(name, [])]


def exported(lab):
    return {key_of(it["key"]): it for it in answer(lab, "export", "--with-sources", "--show-secrets")["objects"]}


def look(lab, host, members, faults):
    said = answer(lab, "status")
    view = View(hosts.read(host, members), api.objects(), exported(lab), objects_in(said), kept_in(said))
    for store in view.hosts.stores:
        backups, stored = hosts.staged_backups(store.member), view.stored.get(store.key)
        if host in SERVERS and stored:
            store.witnesses |= {f"backup {it}" for it in api.names(stored, "backups")}
        elif backups and stored and not faults:
            store.witnesses |= {f"backup {it}" for it in backups.intersection(api.names(stored, "backups"))}
    return view
