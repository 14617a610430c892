"""The check of each law fails on a small example, and passes once the example is put right."""

import unittest

from ..checks import bystanders, converged, data, dead_end, export, hints, interruptions, secrets, verdict
from ..lab import Result
from ..observe.hosts import Container, Hosts, Store
from ..observe.plans import Plan
from ..observe.view import View
from ..promise import Promise

KEY = "instance/db"
PLAN_KEY = {"kind": "instance", "name": "db"}
UPDATE = Plan(changes=[{"action": "update", "key": PLAN_KEY, "restarts": "the instance"}])
REFUSAL = {"code": "SB083", "message": "both exist", "help": ["delete one: seedbed instance delete db, or rename it"]}


def view(key=KEY, run=1, witnesses=("file a",), config=None):
    config = config or {}
    return View(
        Hosts([Container(key, "node1", run)] if run else [], [Store(key, "node1", set(witnesses))]),
        {key: {"location": "node1", "config": config, "expanded_config": config, "expanded_devices": {}}},
        {key: {"spec": {"state": "running"}}},
        {key: {"converged": True}},
    )


def marking(kind):
    return Plan(consequences=[{"key": PLAN_KEY, "kind": kind, "message": ""}])


def promise_of(plan, **intentions):
    promise = Promise(**intentions)
    promise.add(plan)
    return promise


class Checks(unittest.TestCase):
    def tells_apart(self, law, check, wrong, right):
        self.assertEqual({it.law for it in check(wrong)}, {law})
        self.assertEqual(list(check(right)), [])

    def test_a_replica_that_lacks_an_older_witness(self):
        def check(witnesses):
            after = View(Hosts(stores=[*view().hosts.stores, Store(KEY, "node2", witnesses)]))
            return data.replicas_are_complete(view(), after, {KEY: (KEY, "node2")})

        self.tells_apart("data", check, set(), {"file a"})

    def test_a_late_write_that_is_not_kept(self):
        def check(witnesses):
            return data.late_writes_are_kept({KEY: "file b"}, View(Hosts(kept=[Store(KEY, "node1", witnesses)])))

        self.tells_apart("data", check, {"file a"}, {"file a", "file b"})

    def test_a_second_copy_that_is_not_frozen(self):
        def check(is_frozen):
            copies = [Container(KEY, "node1", 1), Container(KEY, "node2", 2, is_frozen=is_frozen)]
            return converged.runs_once(Hosts(copies), down={"node2"})

        self.tells_apart("converged", check, False, True)

    def test_data_that_is_lost(self):
        def check(promise):
            return data.survives(view(), view(witnesses=[]), promise)

        deletion = marking("data_deleted")
        self.tells_apart("data", check, Promise(), promise_of(marking("root_replaced")))
        self.tells_apart("data", check, promise_of(deletion, kept={KEY: KEY}), promise_of(deletion))

    def test_data_in_another_object(self):
        renamed = Promise(renames=[{KEY: "instance/new"}])
        self.tells_apart("data", lambda it: data.survives(view(), view("instance/new"), it), Promise(), renamed)

    def test_a_snapshot_that_cannot_be_restored(self):
        self.tells_apart("data", lambda warned: data.restores(KEY, Result(1, "", "error"), warned), False, True)

    def test_an_interruption_that_was_not_named(self):
        def check(after):
            return interruptions.only_the_named(view(), after, Promise())

        self.tells_apart("interruptions", check, view(run=2), view())
        self.tells_apart("interruptions", check, view(run=None), view())

    def test_a_named_restart_that_does_not_happen(self):
        def check(after):
            return interruptions.all_the_named(view(), after, promise_of(UPDATE))

        self.tells_apart("interruptions", check, view(), view(run=2))

    def test_an_absent_key_that_appears(self):
        after, declared = view(config={"user.a": "1"}), Promise(fields={(KEY, "config.user.a")})
        self.tells_apart("bystanders", lambda it: bystanders.stay(view(), after, it), Promise(), declared)

    def test_an_export_that_differs(self):
        original = view(config={"user.a": "1"}).stored
        self.tells_apart("export", export.plans_nothing, UPDATE, Plan())
        self.tells_apart("export", lambda it: export.gives_the_same(original, it), view().stored, original)

    def test_a_hint_that_harms_or_does_not_help(self):
        self.assertEqual(hints.command_of(REFUSAL), "seedbed instance delete db")
        self.tells_apart("hints", lambda kept: hints.spares_kept_data(REFUSAL, kept), [KEY], ["instance/web"])
        self.tells_apart("hints", lambda remaining: hints.ends(REFUSAL, "", remaining), [REFUSAL], [])

    def test_a_secret_in_an_output(self):
        self.tells_apart("secrets", lambda text: secrets.stay_hidden([("log", text)]), "PW=hush-1", "PW=(secret)")

    def test_converged_that_is_not_true(self):
        entry = {"revision": 9, "by": "source:red", "summary": "1 resumed"}
        self.tells_apart("converged", converged.hosts_agree, view(run=None), view())
        self.tells_apart("converged", lambda plan: converged.nothing_to_sync("Ready", plan), UPDATE, Plan())
        self.tells_apart("converged", lambda earlier: converged.history_rests(earlier, [entry]), [], [entry])

    def test_two_verdicts(self):
        self.tells_apart("verdict", lambda refusals: verdict.agrees(Plan(), "watch", refusals), [REFUSAL], [])

    def test_power_without_a_grant_or_a_mark(self):
        def check(case):
            plan, is_granted = case
            return verdict.power_is_guarded(
                view(), view(config={"security.privileged": "true"}), plan, [KEY], is_granted
            )

        marked = marking("host_power")
        self.tells_apart("verdict", check, (marked, False), (marked, True))
        self.tells_apart("verdict", check, (Plan(), True), (marked, True))

    def test_a_dead_end(self):
        stuck = {KEY: {"converged": False, "members": {}, "status": "Errored"}}
        self.tells_apart("dead-end", dead_end.converges, View(status=stuck), view())
        self.tells_apart("dead-end", lambda refusals: dead_end.is_possible("a rollback", refusals), [REFUSAL], [])
