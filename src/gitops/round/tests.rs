//! The decisions of rounds, on plans and times that the tests make up.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::Instant;

use super::{RoundState, Withheld, retry_delay};
use seedbed_model::{Code, Finding, Key, Leftover, LeftoverCause};
use seedbed_plan::{Plan, PlannedChange, Summary};
use seedbed_target::TargetErrorKind::{PartlyDone, Refused, Stale, TrialFailed, Unavailable};
use seedbed_target::{Outage, RefusalKind, TargetError};

const INTERVAL: Duration = Duration::from_secs(20);

fn change(key: &str, action: &str, more: Value) -> PlannedChange {
    let key: Key = key.parse().expect("a key");
    let mut change = json!({"key": key, "action": action, "precondition": (action != "create").then_some(1)});
    change.as_object_mut().expect("a map").extend(more.as_object().cloned().unwrap_or_default());
    serde_json::from_value(change).expect("a change")
}

fn edit() -> PlannedChange {
    change("profile/web", "update", json!({"fields": [{"path": "config.limits.cpu", "after": "1"}]}))
}

fn start() -> PlannedChange {
    change("instance/web", "update", json!({"fields": [{"path": "state", "before": "stopped", "after": "running"}]}))
}

fn subnet() -> PlannedChange {
    let fields = json!([{"path": "config.ipv4.address", "after": "10.0.0.1/24"}]);
    change("network/br0", "update", json!({"fields": fields, "impact": "restart", "restarts": "its DHCP server"}))
}

fn create() -> PlannedChange {
    change("instance/app", "create", Value::Null)
}

fn failure() -> TargetError {
    TargetError::new(PartlyDone(Outage::Failed), "no")
}

struct Rounds {
    state: RoundState<&'static str>,
    now: Instant,
}

impl Rounds {
    /// The set `old` is in force, with these notes.
    fn new(notes: &[Finding]) -> Self {
        let (mut state, now) = (RoundState::new(INTERVAL), Instant::now());
        state.applied("old", &[], Ok(notes), now);
        Self { state, now }
    }

    /// Repairs a plan, and returns why objects were left out. The commit fails if it creates `instance/app`.
    fn repair(&mut self, changes: &[PlannedChange], notes: &[Finding]) -> Vec<Withheld> {
        let plan = json!({
            "format_version": "1", "digest": "", "base": 0, "changes": changes, "unchanged": 0, "notes": notes,
            "summary": Summary::default(),
        });
        let plan: Plan = serde_json::from_value(plan).expect("a plan");
        let withheld = self.state.withhold(&plan, &Default::default(), &BTreeSet::new(), self.now);
        let tried: Vec<PlannedChange> = plan.changes.into_iter().filter(|it| !withheld.contains_key(&it.key)).collect();
        let error = tried.contains(&create()).then(failure);
        self.state.repaired((&tried, Some(notes)), error.as_ref(), (self.now, self.now));
        withheld.into_values().collect()
    }

    /// Moves the clock to the next retry, and returns the seconds until then.
    fn wait(&mut self) -> u64 {
        let due = self.state.due().expect("a retry");
        (due - std::mem::replace(&mut self.now, due)).as_secs()
    }
}

#[test]
fn a_set_is_in_force_once_a_part_of_it_may_have_been_committed() {
    for (kind, is_planned, in_force) in [
        (Refused(RefusalKind::Conflict), true, "old"),
        (Refused(RefusalKind::Locked), true, "old"),
        (Stale, true, "old"),
        (PartlyDone(Outage::Failed), false, "new"),
        (Unavailable(Outage::TimedOut), true, "new"),
        (Unavailable(Outage::NotReady), false, "old"),
    ] {
        let Rounds { mut state, now } = Rounds::new(&[]);
        let changes = if is_planned { vec![edit()] } else { Vec::new() };
        state.applied("new", &changes, Err(&TargetError::new(kind, "no")), now);
        assert_eq!((state.in_force(), state.settled()), (Some(&in_force), None), "{kind:?}");
        assert_eq!((state.is_unfinished(), state.may_prune()), (in_force == "new", in_force == "new"), "{kind:?}");
    }
}

#[test]
fn no_repair_finishes_or_undoes_a_trial_that_has_no_verdict() {
    for (kind, is_planned, in_force) in [
        (Unavailable(Outage::NotReady), true, None),
        (PartlyDone(Outage::Failed), true, None),
        (Unavailable(Outage::NotReady), false, Some("old")),
        (TrialFailed, true, Some("old")),
    ] {
        let Rounds { mut state, now } = Rounds::new(&[]);
        let changes = if is_planned { vec![edit()] } else { Vec::new() };
        state.tried("new", &changes, Err(&TargetError::new(kind, "no")), now);
        assert_eq!(state.in_force().copied(), in_force, "{kind:?}");
        assert!(!state.is_unfinished() && !state.may_prune(), "{kind:?}");

        state.tried("new", &changes, Ok(&[]), now);
        assert_eq!(state.settled(), Some(&"new"), "{kind:?}");
    }
}

#[test]
fn a_repair_prunes_only_what_the_apply_of_the_newest_set_has_kept() {
    assert!(!Rounds::new(&[]).state.may_prune());
    let kept = [Code::NotPruned.warning("profile/old is in use")];
    let mut rounds = Rounds::new(&kept);
    rounds.repair(&[edit()], &kept);
    assert!(rounds.state.may_prune());
    rounds.state.superseded();
    assert!(!rounds.state.may_prune(), "the newest manifests may declare it again");
    rounds.repair(&[edit()], &[]);
    rounds.state.restored();
    assert!(rounds.state.may_prune());
    rounds.repair(&[change("profile/old", "delete", Value::Null)], &[]);
    assert!(!rounds.state.may_prune());
}

#[test]
fn a_prune_that_is_held_back_is_no_success() {
    let note = |cause| Leftover { key: Key::new("profile", "old"), cause }.note("");
    assert_eq!(Rounds::new(&[note(LeftoverCause::HeldBack)]).state.left_out(), Some(&note(LeftoverCause::HeldBack)));
    assert_eq!(Rounds::new(&[note(LeftoverCause::NoPruning)]).state.left_out(), None);
}

#[test]
fn a_verdict_on_health_or_the_end_of_an_instance_ends_the_backoff_of_failures() {
    let held_back = change("instance/web", "update", json!({"fields": [{"path": "description", "after": "new"}]}));
    let mut rounds = Rounds::new(&[]);
    rounds.state.applied("new", &[create(), held_back.clone()], Err(&failure()), rounds.now);
    assert_eq!(rounds.repair(&[create(), held_back.clone()], &[]), [Withheld::Failed, Withheld::Failed]);
    rounds.state.retry_failures();
    assert_eq!(rounds.repair(&[create(), held_back], &[]), []);
    assert_eq!(rounds.repair(&[create(), start()], &[]), []);
    assert_eq!(rounds.repair(&[create(), start()], &[]), [Withheld::Failed, Withheld::Failed]);
}

#[test]
fn a_repair_interrupts_a_service_only_to_finish_the_apply() {
    let stops = [Withheld::Interrupts("its DHCP server".to_owned())];
    assert_eq!(Rounds::new(&[]).repair(&[subnet(), edit(), start()], &[]), stops);

    let held = [Code::Held.warning("something is held")];
    let mut rounds = Rounds::new(&held);
    assert_eq!(rounds.repair(&[subnet()], &held), stops, "the hold of another object lasts");
    assert_eq!(rounds.repair(&[subnet()], &[]), [], "a hold has ended");
    assert_eq!(rounds.repair(&[subnet()], &[]), stops);

    rounds.state.applied("new", &[subnet()], Err(&failure()), rounds.now);
    rounds.wait();
    assert_eq!(rounds.repair(&[subnet()], &[]), []);
    assert_eq!(rounds.state.settled(), Some(&"new"));
}

#[test]
fn an_object_that_fails_is_backed_off_with_what_needs_it_and_delays_no_other() {
    let mut rounds = Rounds::new(&[]);
    rounds.state.applied("new", &[edit(), create()], Err(&failure()), rounds.now);
    for seconds in [1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300] {
        assert_eq!(rounds.repair(&[create()], &[]), [Withheld::Failed]);
        assert_eq!(rounds.repair(&[edit(), create()], &[]), [Withheld::Failed]);
        assert_eq!(rounds.wait(), seconds);
        assert!(rounds.state.is_repeated(&[create()]) && rounds.state.is_unfinished());
        assert_eq!(rounds.repair(&[create()], &[]), []);
    }
    let user = change("instance/user", "create", json!({"depends_on": [create().key]}));
    assert_eq!(rounds.repair(&[create(), user], &[]), [Withheld::Failed, Withheld::Needs(create().key)]);
    assert_eq!(rounds.repair(&[create(), change("profile/old", "delete", Value::Null)], &[]), [], "pruning goes on");
    rounds.repair(&[], &[]);
    assert_eq!((rounds.state.settled(), rounds.state.due()), (Some(&"new"), None));
}

#[test]
fn an_instance_that_keeps_ending_is_backed_off_until_it_stays_up() {
    let mut rounds = Rounds::new(&[]);
    for (starts, seconds) in (1..).zip([1, 2, 4, 8, 16, 32, 64, 128]) {
        assert_eq!(rounds.repair(&[edit(), start()], &[]), []);
        assert_eq!(rounds.state.due(), None);
        let withheld = rounds.repair(&[edit(), start()], &[]);
        assert_eq!(rounds.wait(), seconds);
        assert_eq!(withheld, [Withheld::KeepsEnding(starts, rounds.now)]);
    }
    assert_eq!(rounds.repair(&[start()], &[]), []);
    rounds.now += Duration::from_secs(60);
    assert_eq!(rounds.repair(&[start()], &[]), []);
    rounds.repair(&[start()], &[]);
    assert_eq!(rounds.wait(), 1);
}

#[test]
fn a_round_that_fails_is_tried_again_unless_the_set_is_refused() {
    let mut rounds = Rounds::new(&[]);
    for seconds in [1, 2, 4, 8, 16, 20, 20] {
        rounds.state.repaired((&[], None), Some(&TargetError::not_ready("no")), (rounds.now, rounds.now));
        assert!(rounds.state.is_paused(rounds.now));
        assert_eq!(rounds.wait(), seconds);
    }
    rounds.state.repaired((&[edit()], None), Some(&TargetError::invalid("no")), (rounds.now, rounds.now));
    assert_eq!(rounds.state.due(), None);
    assert_eq!(retry_delay(u32::MAX, INTERVAL), INTERVAL);
}
