"""The checks of ways back and kept data, what is drawn for them, and commands that do not end."""

import unittest
from unittest.mock import patch

from ..checks import data, undo
from ..draw.history import history
from ..drive import __main__ as drive
from ..drive.meanwhile import VERBS
from ..drive.routes import ENDINGS
from ..observe.hosts import Hosts, Store, kept_tag
from ..observe.plans import Plan
from ..observe.view import View
from ..promise import Promise
from ..site import KEEP_DELETED
from .test_checks import KEY, marking, promise_of, view


def keeping(cause="pruned", member="node1"):
    record = {"id": "db-3f9a", "key": KEY, "member": member, "cause": cause, "retired_at": cause != "failover"}
    return View(
        Hosts(kept=[Store(KEY, member, {"file a"}, kept_tag=kept_tag("kept.3f9a"))]), kept=[record | {"volumes": []}]
    )


class Undo(unittest.TestCase):
    def tells_apart(self, check, wrong, right):
        self.assertNotEqual(list(check(wrong)), [])
        self.assertEqual(list(check(right)), [])

    def test_a_pruned_object_that_returns_without_its_data(self):
        expected = undo.of_declaration([KEY], keeping())
        for wrong in (view(witnesses=[]), view("instance/other"), keeping()):
            self.tells_apart(lambda it: undo.witnesses_return(expected, it), wrong, view())

    def test_a_rollback_owes_only_what_is_kept_within_reach(self):
        def owed(before, plan):
            before.stored = view().stored
            return undo.of_rollback({KEY: {"file a", "file destroyed"}}, plan, before)[KEY]

        self.assertEqual(owed(keeping(), Plan()), {"file a"})
        self.assertEqual(owed(keeping("rebuilt"), marking("root_replaced")), {"file a"})
        self.assertEqual(owed(keeping("rebuilt", "node2"), marking("root_replaced")), set())

    def test_a_declaration_that_does_not_return(self):
        for wrong in (View(), View(exported={KEY: {"spec": {"state": "stopped"}}})):
            self.tells_apart(lambda it: undo.declarations_return(view(), it, set()), wrong, view())

    def test_delete_is_only_withdrawn_and_only_after_an_adoption(self):
        deletable, plain = (view() for _ in range(2))
        deletable.exported, plain.exported = {KEY: {"policy": {"delete": True}}}, {KEY: {"policy": {}}}
        self.tells_apart(lambda it: undo.declarations_return(deletable, plain, set(), it), set(), {KEY})
        self.tells_apart(lambda it: undo.declarations_return(plain, it, set(), {KEY}), deletable, plain)

    def test_protection_that_is_lost(self):
        protected = View(exported={KEY: {"policy": {"protect": True}}})
        self.tells_apart(lambda it: undo.protection_stays([KEY], it), view(), protected)

    def test_only_a_later_backup_takes_the_place_of_an_earlier_one(self):
        def stay(listed):
            return undo.backups_stay(KEY, ["first", "a", "b"], listed)

        self.tells_apart(stay, ["b"], ["a", "b"])
        self.tells_apart(stay, ["later"], ["b", "later"])

    def test_a_loss_that_is_not_kept(self):
        plan = marking("data_deleted")
        self.tells_apart(lambda it: undo.losses_are_kept(view(), it, promise_of(plan)), View(), keeping())
        self.tells_apart(lambda it: undo.retention_is_announced(plan, view(), it), True, False)

    def test_kept_data_that_vanishes(self):
        self.tells_apart(
            lambda it: data.kept_data_stays(keeping(), View(), it), Promise(), Promise(discarded={"db-3f9a"})
        )
        self.tells_apart(lambda it: data.kept_data_stays(it, view(), Promise()), keeping("failover"), keeping())

    def test_kept_data_that_leaks(self):
        self.tells_apart(undo.records_match_disks, View(keeping().hosts), keeping())
        self.tells_apart(undo.records_match_disks, View(kept=keeping().kept), View())
        self.tells_apart(undo.nothing_is_retired, keeping(), keeping("failover"))

    def test_every_ending_and_act_is_drawn(self):
        detours = [it for seed in range(60) for it in history(seed, "linux", 0)["steps"] if it["do"] == "detour"]
        self.assertEqual({it["ending"] for it in detours}, set(ENDINGS))
        self.assertEqual({act[0] for it in detours for act in it["by_hand"]}, set(VERBS))

    def test_only_some_histories_keep_data_and_none_on_a_server(self):
        self.assertEqual({KEEP_DELETED in str(history(seed, "fake", 0)) for seed in range(10)}, {True, False})
        self.assertNotRegex(str([history(seed, "lxd", 0) for seed in range(10)]), f"detour|{KEEP_DELETED}")

    def test_a_command_that_does_not_end(self):
        with (
            patch("laws.lab.COMMAND_LIMIT_S", 0.1),
            patch("laws.lab.Lab.must"),
            patch.object(drive.World, "look"),
            patch.dict(drive.STEPS, hang=lambda world: world.lab.do("exec sleep 60")),
        ):
            said = drive.play({"host": "fake", "members": [], "steps": [{"do": "hang"}]}, 0)
        self.assertEqual(said["violations"], [["dead-end", "`exec sleep 60` does not end", 0]])
