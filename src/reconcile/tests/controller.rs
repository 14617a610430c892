//! What the controller does for one object, reports about it and remembers.

use tokio::sync::watch;

use super::{ME, me, pool};
use crate::{Controller, Trigger};
use seedbed_fake::FakeHost;
use seedbed_host::HostError;
use seedbed_kinds::registry::fixed_rng::Lowest;
use seedbed_model::{
    ClusterState, Generation, Heal, KindName, Object, Phase, Placement, PlacementPhase, PlacementPolicy,
    PlacementReport, Revision, Timestamp,
};

/// A machine with the controller of its member.
struct Bench {
    machine: FakeHost,
    controller: Controller,
    revision: Revision,
}

impl Bench {
    fn new() -> Self {
        let machine = FakeHost::new();
        let controller = Controller::new(me(), machine.member(), watch::Sender::default());
        Self { machine, controller, revision: Revision(0) }
    }

    async fn change(&mut self, object: &Object) -> Vec<PlacementReport> {
        self.sync(object, Trigger::Change).await
    }

    /// Gives the controller a state with only this object, and works until there is nothing left to do.
    async fn sync(&mut self, object: &Object, trigger: Trigger) -> Vec<PlacementReport> {
        self.revision = Revision(self.revision.0 + 1);
        let objects = [(object.key.clone(), object.clone())].into();
        let state = ClusterState { revision: self.revision, objects };
        self.controller.sync(&state, trigger).expect("memory can be read");
        self.controller.start(&state);
        while self.controller.is_working() {
            self.controller.ended(&mut Lowest).await;
            self.controller.start(&state);
        }
        self.controller.take_reports()
    }
}

/// The object after the store has applied the reports.
fn stored(mut object: Object, reports: &[PlacementReport]) -> Object {
    for report in reports {
        let placement: &mut Placement = object.placements.get_mut(ME).expect("the placement");
        placement.phase = report.phase.expect("it is not removed");
        placement.observed = report.generation;
        if placement.phase == PlacementPhase::Created {
            placement.applied_generation = report.generation;
            placement.inputs.clone_from(&report.inputs);
        }
        placement.condition = report.condition.clone();
        placement.config.extend(report.computed.clone());
    }
    object
}

fn statuses(reports: &[PlacementReport]) -> Vec<String> {
    let words = |report: &PlacementReport| {
        let condition = &report.condition;
        format!("{:?} {} {}: {}", report.phase, condition.state, condition.reason, condition.message)
    };
    reports.iter().map(words).collect()
}

fn refused() -> HostError {
    HostError::passing("create storage pool `data`", "DiskFull", "no space left on device")
}

#[tokio::test]
async fn a_created_object_is_reported_once() {
    let (mut bench, object) = (Bench::new(), pool());
    let reports = bench.change(&object).await;
    assert_eq!(statuses(&reports), ["Some(Created) ready Ready: "]);
    let object = stored(object, &reports);
    assert_eq!(bench.change(&object).await, []);
    assert_eq!(bench.sync(&object, Trigger::Resync).await, []);
}

#[tokio::test]
async fn what_may_be_on_one_member_only_waits_until_the_state_is_confirmed() {
    let mut bench = Bench::new();
    let object = Object { placement_policy: PlacementPolicy::One, ..pool() };
    bench.controller.confirm(false);
    assert_eq!(bench.change(&object).await, [], "another member may have it by now");
    bench.controller.confirm(true);
    assert_eq!(statuses(&bench.change(&object).await), ["Some(Created) ready Ready: "]);
}

#[tokio::test]
async fn a_report_is_repeated_only_when_it_was_lost() {
    let (mut bench, object) = (Bench::new(), pool());
    let reports = bench.change(&object).await;
    assert_eq!(bench.change(&object).await, [], "it is on its way");
    bench.machine.clock.advance_ms(5_000);
    assert_eq!(statuses(&bench.change(&object).await), statuses(&reports), "it has not shown for too long");
}

#[tokio::test]
async fn a_failure_is_explained_and_tried_again_when_it_is_due() {
    let (mut bench, object) = (Bench::new(), pool());
    bench.machine.fail("storage.make", "data", 2, refused());
    let reports = bench.change(&object).await;
    let message = "cannot create storage pool `data`: no space left on device; the next attempt follows within 1 s";
    assert_eq!(statuses(&reports), [format!("Some(Errored) reconciling DiskFull: {message}")]);
    let object = stored(object, &reports);
    bench.machine.clock.advance_ms(249);
    assert_eq!(bench.change(&object).await, [], "not due");
    bench.machine.clock.advance_ms(1);
    assert_eq!(bench.change(&object).await, [], "failed again, and statuses so before");
    assert_eq!(bench.controller.next_due(), Some(Timestamp(750)), "the second wait is twice as long");
    bench.machine.clock.advance_ms(500);
    assert_eq!(statuses(&bench.change(&object).await), ["Some(Created) ready Ready: "]);
    assert_eq!(bench.controller.next_due(), None);
}

#[tokio::test]
async fn a_new_generation_is_tried_at_once() {
    let (mut bench, object) = (Bench::new(), pool());
    bench.machine.fail("storage.make", "data", 1, refused());
    let mut object = stored(object.clone(), &bench.change(&object).await);
    object.generation = Generation(2);
    assert_eq!(statuses(&bench.change(&object).await), ["Some(Created) ready Ready: "]);
}

#[tokio::test]
async fn a_lasting_failure_is_stalled_and_tried_seldom() {
    let (mut bench, object) = (Bench::new(), pool());
    let missing = HostError::lasting("create storage pool `data`", "MissingTool", "`mkfs.btrfs` is not installed");
    bench.machine.fail("storage.make", "data", 1, missing.hinting("install btrfs-progs"));
    let reports = bench.change(&object).await;
    let message = "cannot create storage pool `data`: `mkfs.btrfs` is not installed; install btrfs-progs; \
                   the next attempt follows within 5 s";
    assert_eq!(statuses(&reports), [format!("Some(Errored) stalled MissingTool: {message}")]);
    assert_eq!(bench.controller.next_due(), Some(Timestamp(5_000)));
}

#[tokio::test]
async fn drift_is_repaired_and_reported_once() {
    let (mut bench, object) = (Bench::new(), pool());
    let object = stored(object.clone(), &bench.change(&object).await);
    bench.machine.storage.disturb("data", |seen| seen.mounted = false);
    assert_eq!(bench.change(&object).await, [], "nothing asked for a resync");
    let reports = bench.sync(&object, Trigger::Resync).await;
    assert_eq!(reports.len(), 1);
    assert_eq!(reports[0].condition.reason, "Restored");
    assert!(reports[0].condition.message.starts_with("had drifted, and was restored by these steps: "));
    let object = stored(object, &reports);
    assert_eq!(bench.sync(&object, Trigger::Resync).await, []);
}

#[tokio::test]
async fn each_repair_is_reported_even_with_the_same_text() {
    let (mut bench, object) = (Bench::new(), pool());
    let mut object = stored(object.clone(), &bench.change(&object).await);
    for round in 1..4 {
        bench.machine.clock.advance_ms(1_000);
        bench.machine.storage.disturb("data", |seen| seen.mounted = false);
        let reports = bench.sync(&object, Trigger::Resync).await;
        assert_eq!(reports[0].condition.since, Timestamp(6_000 * round - 5_000));
        // The store has not accepted the report; meanwhile all is well.
        bench.machine.clock.advance_ms(5_000);
        let again = bench.sync(&object, Trigger::Resync).await;
        assert_eq!(again, reports, "a repair is reported until the store has it");
        object = stored(object, &again);
        assert_eq!(bench.sync(&object, Trigger::Resync).await, []);
    }
}

#[tokio::test]
async fn with_healing_off_drift_is_only_reported_until_the_next_change() {
    let (mut bench, mut object) = (Bench::new(), pool());
    object.management.heal = Heal::Off;
    let object = stored(object.clone(), &bench.change(&object).await);
    assert_eq!(bench.sync(&object, Trigger::Resync).await, []);
    bench.machine.storage.disturb("data", |seen| seen.mounted = false);
    let reports = bench.sync(&object, Trigger::Resync).await;
    let words = statuses(&reports);
    let start = "Some(Created) drifted HealOff: has drifted, and healing is off; these steps would restore it: ";
    assert!(words[0].starts_with(start), "{words:?}");
    let mut object = stored(object, &reports);
    assert_eq!(bench.sync(&object, Trigger::Resync).await, [], "stored once");
    assert!(bench.machine.storage.observed("data").is_some_and(|seen| !seen.mounted), "it was touched");
    object.generation = Generation(2);
    assert_eq!(statuses(&bench.change(&object).await), ["Some(Created) ready Ready: "]);
    assert!(bench.machine.storage.observed("data").is_some_and(|seen| seen.mounted));
}

#[tokio::test]
async fn drift_of_an_object_on_hold_is_only_reported_until_the_hold_ends() {
    let (mut bench, object) = (Bench::new(), pool());
    let object = stored(object.clone(), &bench.change(&object).await);
    bench.controller.hold([object.key.clone()].into());
    bench.machine.storage.disturb("data", |seen| seen.mounted = false);
    let reports = bench.sync(&object, Trigger::Resync).await;
    assert!(statuses(&reports)[0].starts_with("Some(Created) drifted Held: "), "{:?}", statuses(&reports));
    let object = stored(object, &reports);
    bench.controller.hold([].into());
    let reports = bench.sync(&object, Trigger::Resync).await;
    assert_eq!(reports[0].condition.reason, "Restored");
}

#[tokio::test]
async fn what_a_boot_has_undone_is_no_drift_and_comes_back_also_without_healing() {
    for heal in [Heal::default(), Heal::Off] {
        let (mut bench, mut object) = (Bench::new(), pool());
        object.management.heal = heal;
        let object = stored(object.clone(), &bench.change(&object).await);
        let restart_daemon = |bench: &mut Bench| {
            bench.machine.storage.disturb("data", |seen| seen.mounted = false);
            bench.controller = Controller::new(me(), bench.machine.member(), watch::Sender::default());
        };
        bench.machine.reboot();
        restart_daemon(&mut bench);
        bench.machine.fail("storage.mount", "data", 1, refused());
        let reports = bench.sync(&object, Trigger::Resync).await;
        assert_eq!(reports[0].condition.state.to_string(), "reconciling", "a failure is shown");
        let object = stored(object, &reports);
        bench.machine.clock.advance_ms(60_000);
        let reports = bench.change(&object).await;
        assert_eq!(statuses(&reports), ["Some(Created) ready Ready: "]);
        assert!(bench.machine.storage.observed("data").is_some_and(|seen| seen.mounted));
        let object = stored(object, &reports);
        restart_daemon(&mut bench);
        let reports = bench.sync(&object, Trigger::Resync).await;
        assert_eq!(reports[0].condition.reason, if heal == Heal::Off { "HealOff" } else { "Restored" });
    }
}

#[tokio::test]
async fn a_hold_outlasts_a_boot() {
    let (mut bench, object) = (Bench::new(), pool());
    let object = stored(object.clone(), &bench.change(&object).await);
    bench.machine.reboot();
    bench.machine.storage.disturb("data", |seen| seen.mounted = false);
    bench.controller = Controller::new(me(), bench.machine.member(), watch::Sender::default());
    bench.controller.hold([object.key.clone()].into());
    assert_eq!(bench.sync(&object, Trigger::Resync).await[0].condition.reason, "Held");
}

#[tokio::test]
async fn drift_that_cannot_be_repaired_is_drifted() {
    let (mut bench, object) = (Bench::new(), pool());
    let object = stored(object.clone(), &bench.change(&object).await);
    bench.machine.storage.disturb("data", |seen| seen.mounted = false);
    bench.machine.fail("storage.mount", "data", 1, refused());
    let reports = bench.sync(&object, Trigger::Resync).await;
    assert_eq!(reports[0].condition.state.to_string(), "drifted");
    assert_eq!(reports[0].phase, Some(PlacementPhase::Errored));
}

#[tokio::test]
async fn a_deleted_object_is_removed_and_then_reported_gone() {
    let (mut bench, object) = (Bench::new(), pool());
    let mut object = stored(object.clone(), &bench.change(&object).await);
    object.phase = Phase::Deleting;
    object.generation = Generation(2);
    let reports = bench.change(&object).await;
    assert_eq!(reports.iter().map(|report| report.phase).collect::<Vec<_>>(), [None]);
    assert_eq!(bench.machine.storage.observed("data"), None);
}

#[tokio::test]
async fn definitions_leave_the_host_alone() {
    let (mut bench, mut object) = (Bench::new(), pool());
    object.phase = Phase::Pending;
    assert_eq!(bench.sync(&object, Trigger::Resync).await, []);
    assert_eq!(bench.machine.storage.observed("data"), None);
}

#[tokio::test]
async fn a_kind_of_a_newer_version_is_stalled() {
    let (mut bench, mut object) = (Bench::new(), pool());
    object.key.kind = KindName::from("teapot");
    let reports = bench.change(&object).await;
    assert_eq!(reports[0].condition.reason, "UnknownKind");
    assert_eq!(reports[0].condition.state.to_string(), "stalled");
}
