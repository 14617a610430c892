"""A site as its operator thinks of it: objects with an identity that outlasts their names.

Values refer to other objects as `<IDENTITY.FIELD>`, so the manifests follow each rename and move. Whatever refers to a
missing object is left out, and an edit of one does nothing. Any part of a history is therefore a history, too.
"""

import copy
import re
from dataclasses import dataclass, field

SOURCES = ("red", "blue")
OWNERS = ("hand", *SOURCES)
SERVERS = ("lxd", "incus")
RENAMEABLE = ("instances", "storage_volumes", "profiles", "networks")
KEEP_DELETED, LONG_RETENTION = "storage.keep_deleted", "7d"
REFERENCE = re.compile(r"(\w+/)?<([\w-]+)\.(\w+)>(:\d+)?")


@dataclass
class Entry:
    """One object. Its body has the fields of a manifest, with `member` as a short form of `members`."""

    section: str
    file: str
    body: dict


@dataclass
class Site:
    entries: dict[str, Entry] = field(default_factory=dict)
    owners: dict[str, str] = field(default_factory=dict)

    def edited(self, edits):
        site = copy.deepcopy(self)
        for edit in copy.deepcopy(edits):
            match edit:
                case ["add", identity, section, file, body]:
                    site.entries[identity] = Entry(section, file, body)
                case ["remove", identity]:
                    site.entries.pop(identity, None)
                case ["give", file, owner]:
                    site.owners[file] = owner
                case ["set", identity, path, value] if identity in site.entries:
                    assign(site.entries[identity].body, path, value)
        return site

    def owner(self, identity):
        owner = self.owners.get(self.entries[identity].file)
        return owner if owner in self.entries else "hand"

    def of(self, *sections):
        return [identity for identity, entry in self.entries.items() if entry.section in sections]

    def with_part_of(self, other, owner):
        """This site, with the objects of one owner as they are in another."""
        entries = {it: entry for it, entry in self.entries.items() if self.owner(it) != owner}
        entries |= {it: entry for it, entry in other.entries.items() if other.owner(it) == owner}
        owners = self.owners | {file: it for file, it in other.owners.items() if it == owner}
        return Site(entries, owners)

    def body(self, identity):
        """The declaration of an object, or None if it cannot do without a missing one."""
        body = self._resolved(self.entries[identity].body) if identity in self.entries else None
        if body and "member" in body and identity not in SOURCES:
            body["members"] = {body.pop("member"): {}}
        return body

    def key(self, identity):
        """The name of an object in plans."""
        body, kind = self.body(identity), self.entries[identity].section.removesuffix("s").replace("_", "-")
        if kind == "storage-volume":
            return volume_key(body["pool"], body["name"], next(iter(body["members"])))
        return f"{kind}/{body.get('name', 'server')}"

    def declared(self, owner=None):
        """An entry with a `count` stands for several objects. Only the laws that follow plans see those."""
        single = [it for it in self.entries if self.entries[it].section != "counted"]
        return [it for it in single if owner in (None, self.owner(it)) and self.body(it)]

    def bodies(self, owner=None):
        return {self.key(it): self.body(it) for it in self.declared(owner)}

    def origins(self, earlier):
        """The `renamed_from` of each object that had another name or place in an earlier site."""
        origins = {}
        for identity in self.of(*RENAMEABLE):
            if self.body(identity) and earlier.body(identity) and self.key(identity) != earlier.key(identity):
                origins[identity] = earlier.key(identity).split("/", 1)[1].replace("/custom/", "/")
        return origins

    def manifests(self, owner, origins=None):
        """The documents of one owner by file. None of the sets is empty, since that would stall a source."""
        files = {"anchor": {"profiles": [{"name": f"{owner}-anchor"}]}}
        for identity in sorted(self.declared(owner)):
            entry, body = self.entries[identity], self.body(identity)
            if identity in (origins or {}):
                body["renamed_from"] = origins[identity]
            document = files.setdefault(entry.file, {})
            if entry.section == "config":
                document["config"] = body["config"]
            else:
                document.setdefault(entry.section, []).append(body)
        for identity in self.of("counted"):
            if self.owner(identity) == owner:
                document = files.setdefault(self.entries[identity].file, {})
                document.setdefault("instances", []).append(self.body(identity))
        return files

    def _resolved(self, value):
        if isinstance(value, list):
            return [it for it in map(self._resolved, value) if it is not None]
        if isinstance(value, dict):
            fields = {name: self._resolved(it) for name, it in value.items()}
            if None in fields.values() and ("name" in fields or "type" in fields):
                return None
            return {name: it for name, it in fields.items() if it is not None}
        if isinstance(value, str) and (reference := REFERENCE.fullmatch(value)):
            prefix, identity, name, suffix = reference.groups("")
            entry = self.entries.get(identity)
            found = entry and self._resolved(entry.body.get(name))
            return prefix + found + suffix if (prefix or suffix) and found else found
        return value


def volume_key(pool, name, member):
    return f"storage-volume/{pool}/custom/{name}@{member}"


def assign(body, path, value):
    """Sets the field at a path such as `config/limits.cpu`, or removes it if the value is None."""
    *parents, last = path.split("/")
    for depth, parent in enumerate(parents):
        body = body.setdefault(parent, {}) if depth == 0 else body.get(parent, {})
    if value is None:
        body.pop(last, None)
    else:
        body[last] = value
