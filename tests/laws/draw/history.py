"""Draws a history: plain data that can be saved, shrunk and played again.

A step is a map. `do` names a function of `drive`, and the other entries are its arguments.
"""

import random

from ..site import SERVERS, SOURCES, Site
from . import backups, detours, edits, replication, requests, services, sites

LENGTH = 14
RELEASES = 2
DETOURS = 3
# `watch` always owns what it applies, so only the sources use it.
WAYS = ("apply", "apply", "canary", "plan file", "named plan", "apply")
WAYS_TO_A_SERVER = ("apply", "apply", "plan file", "apply")
INSTANCE_ACTS = ("snapshot", "backup", "restore", "restart", "stop", "annotate", "tamper", "delete")


class Draw(random.Random):
    """Random choices, and the site as it is if every edit so far is accepted."""

    def __init__(self, seed, host):
        super().__init__(seed)
        self.is_remote, self.site, self.steps = host in SERVERS, Site(), []
        self.members = ["node1", "node2", "node3"][: self.choice([1, 3, 3])]
        self.files = [f"app{number}" for number in range(self.choice([1, 1, 2]))]
        # Control groups are named after containers, and all labs of a machine share them.
        self._prefix, self._names, self._claimed = f"law{seed % 1000}", 0, set()
        self._service_stream = random.Random(f"services {seed}")
        self._prune_stream = random.Random(f"prune {seed}")
        self.edit_weights = self.skewed(edits.WEIGHTS)

    def skewed(self, weights):
        """Each seed favours a few kinds of steps, so that they meet each other within a short history."""
        return {choice: weight * self.choice([0.2, 1, 5]) for choice, weight in weights.items()}

    def weighted(self, weights):
        return self.choices(list(weights), list(weights.values()))[0]

    def chance(self, probability):
        return self.random() < probability

    def other(self, choices, current):
        return self.choice([it for it in choices if it != current] or choices)

    def claim(self, device):
        """Whether a device of the hosts is still free. It is not afterwards."""
        is_free = device not in self._claimed
        self._claimed.add(device)
        return is_free

    def name(self):
        self._names += 1
        return f"{self._prefix}-{self._names:02}"

    def member(self):
        return self.choice(self.members)

    def body(self, identity):
        return self.site.entries[identity].body

    def scope(self, file):
        bodies = [self.body(it) for it in self.pick(file, "instances", "profiles", "storage_volumes")]
        return next(({"project": it["project"]} for it in bodies if "project" in it), {})

    def pick(self, file, *sections, count=1):
        found = [it for it in self.site.of(*sections) if self.site.entries[it].file == file]
        return self.sample(found, min(count, len(found)))

    def step(self, do, **arguments):
        self.site = self.site.edited(arguments.get("edits", []))
        self.steps.append({"do": do, **arguments})

    def services(self, identity):
        """Edits of the service in the file of an object."""
        entry = self.site.entries.get(identity)
        return services.additions(self._service_stream, self.site, entry.file) if entry else []

    def pruning(self, identity):
        """Edits of `prune` in the file of an object."""
        stream, entry = self._prune_stream, self.site.entries.get(identity)
        data = self.site.of("instances", "storage_volumes") if entry else []
        chosen = [it for it in data if self.site.entries[it].file == entry.file and stream.random() < 0.15]
        return [["set", it, "prune", stream.choice(["strict", "strict", "normal", None])] for it in chosen]

    def edit(self, changes, **arguments):
        changes = list(changes)
        if self.site.edited(changes) != self.site:
            way = self.choice(WAYS_TO_A_SERVER if self.is_remote else WAYS)
            changes += self.services(changes[0][1]) + self.pruning(changes[0][1])
            self.step("edit", edits=changes, way=way, follow_hints=self.chance(0.7), **arguments)


def found(draw, file, additions):
    draw.site = draw.site.edited(additions)
    fields = [it for _ in range(3) for it in edits.any_field(draw, file)]
    draw.step("found", edits=additions + fields + draw.services(f"{file}-web"))


def edit(draw, file, **arguments):
    intentions = [draw.weighted(draw.edit_weights) for _ in range(draw.choice([1, 1, 2]))]
    draw.edit((change for intention in intentions for change in intention(draw, file)), **arguments)


def edit_base(draw, _file):
    draw.edit(edits.any_field(draw, "base"))


def go_back(draw, file):
    """Edits of one kind, and then a way back over them or to any earlier state."""
    intention, count = draw.weighted(draw.edit_weights), draw.choice([1, 2])
    for _ in range(count):
        draw.edit(intention(draw, file))
    way = "revert" if draw.is_remote else draw.choice(["revert", "rollback"])
    draw.step(way, back=count if draw.chance(0.7) else draw.randint(1, 6))


def move_file(draw, file):
    if draw.site.owners[file] in SOURCES:
        draw.step("move_file", file=file, receiver_first=draw.chance(0.7))


def adopt(draw, file):
    name, subnet = draw.name(), 20 + len(draw.steps)
    draw.step("create_network", name=name, subnet=subnet)
    draw.edit([["add", name, "networks", file, {"name": name, "config": {"dns.domain": "lab"}}]])


def by_hand(draw, file):
    client = "lxc" if draw.is_remote else draw.choice(["seedbed", "lxc"])
    for identity in draw.pick(file, "instances", "storage_volumes", "profiles", count=2):
        acts = {"instances": INSTANCE_ACTS, "storage_volumes": ("snapshot", "backup"), "profiles": ("tamper", "borrow")}
        draw.step("act", verb=draw.choice(acts[draw.site.entries[identity].section]), identity=identity, client=client)


def keep_copies(draw, file):
    for identity in draw.pick(file, "instances", "storage_volumes", count=2):
        client = "lxc" if draw.is_remote else "seedbed"
        draw.step("act", verb=draw.choice(["snapshot", "backup"]), identity=identity, client=client)


def interrupted_edit(draw, file):
    delays = [0.4, 0.8, 1.6, 3.2] if draw.is_remote else [0.05, 0.1, 0.2, 0.4]
    edit(draw, file, kill=[draw.choice(["client", *draw.members]), draw.choice(delays)])


def absent_member(draw, file):
    draw.step(draw.choice(["kill_member", "evacuate"]), member=draw.choice(draw.members[1:]))
    draw.edit(edits.move(draw, file))
    edit(draw, file)
    draw.step("mend")


def lost_member(draw, _file):
    member = draw.choice(draw.members[1:])
    draw.step("remove_member", member=member, during_move=draw.chance(0.5), relocate=draw.chance(0.5))


def full_pool(draw, file):
    draw.step("fill_pool")
    draw.edit(["set", it, "pool", "two"] for it in draw.pick(file, "storage_volumes"))
    draw.step("mend")


def crash(draw, file):
    for identity in draw.pick(file, "instances"):
        draw.step("crash", identity=identity)


def bad_release(draw, file):
    if fault := draw.choice(["crash", "offline", None]):
        draw.edit(["set", it, "config/environment.FAULT", fault] for it in draw.pick(file, "profiles"))
    else:
        body = sites.instance(draw, file, draw.member()) | draw.scope(file) | {"image": "hollow"}
        draw.edit([["add", body["name"], "instances", file, body]])
    draw.step("linger")
    draw.step("mend")


def lost_device(draw, file):
    for identity in draw.pick(file, "instances"):
        if is_parent := draw.chance(0.6) and draw.claim("eth1"):
            nic = {"type": "nic", "name": "eth1", "nictype": "macvlan", "parent": "eth1"}
            draw.edit([["set", identity, "devices/eth1", nic]])
        draw.step("lose_device", identity=identity, device="parent" if is_parent else "bridge")


ANYWHERE = {edit: 20, edit_base: 2, go_back: 8, move_file: 2, adopt: 1, by_hand: 3, keep_copies: 3, interrupted_edit: 2}
IN_A_CLUSTER = {absent_member: 1.5, lost_member: 0.5}
ON_REAL_HOSTS = {full_pool: 1.5, crash: 1, bad_release: 3, lost_device: 1.5}


def history(seed, host, length=LENGTH, detour_count=DETOURS, release_count=RELEASES):
    draw = Draw(seed, host)
    found(draw, "base", sites.base(draw))
    for number, file in enumerate(draw.files):
        found(draw, file, sites.application(draw, number))
    weights = ANYWHERE | (IN_A_CLUSTER if len(draw.members) > 1 else {}) | (ON_REAL_HOSTS if host == "linux" else {})
    if draw.is_remote:
        weights = {step: weight for step, weight in ANYWHERE.items() if step != move_file}
    weights = draw.skewed(weights) | {edit: ANYWHERE[edit] * 1.5}
    while len(draw.steps) < length:
        draw.weighted(weights)(draw, draw.choice(draw.files))
    driver = draw.choice(["dir", "dir", "btrfs"])
    if host == "linux":
        draw.steps = backups.added(seed, draw.steps, draw.files)
    if host == "linux" and driver == "btrfs" and len(draw.members) == 3:
        draw.steps = replication.added(seed, draw.steps, draw.files, draw.members)
    if not draw.is_remote:
        draw.steps = detours.added(seed, draw, detour_count)
    draw.step("restore_snapshots")
    if host != "fake" and release_count:
        draw.steps.append(requests.step(seed, draw.is_remote, release_count))
    draw.step("rebuild_from_export")
    drawn = {"seed": seed, "host": host, "driver": driver, "members": draw.members, "steps": draw.steps}
    return drawn | {"skews": {} if draw.is_remote or not detour_count else skews(seed, draw.members)}


def skews(seed: int, members: list[str]) -> dict[str, int]:
    """In two of five clusters, the clock of one member is wrong by up to the seconds that the manual allows."""
    stream = random.Random(f"skews {seed}")
    if len(members) == 1 or stream.random() < 0.6:
        return {}
    return {stream.choice(members): stream.choice([-4, -4, -2, 4])}
