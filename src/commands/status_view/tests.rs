//! Snapshots of the status: converged, not reachable, stalled, only defined, and others.

use std::collections::BTreeMap;

use serde_json::Value;

use super::*;
use seedbed_api::{ObjectsReply, RunningStep};
use seedbed_kinds::records::confirmation::PendingConfirmation;
use seedbed_model as model;
use seedbed_model::{
    Assignment, Condition, ConditionState, Config, Generation, Key, LastSeen, MemberName, Object, Phase, Placement,
    PlacementPhase, PlacementPolicy, Revision, Spec, Timestamp,
};
use seedbed_terminal::screen::Palette;

const NOW: Timestamp = Timestamp(1_700_000_000_000);

fn placement(observed: u64, phase: PlacementPhase, condition: Condition) -> Placement {
    Placement {
        assignment: Assignment::Assigned,
        config: Config::default(),
        phase,
        observed: Generation(observed),
        applied_generation: Generation(observed),
        inputs: String::new(),
        condition,
    }
}

fn object(key: Key, phase: Phase, placements: Vec<(&str, Placement)>) -> Object {
    let placement_policy = if placements.is_empty() { PlacementPolicy::Record } else { PlacementPolicy::Everywhere };
    let placements = placements.into_iter().map(|(member, placement)| (member.into(), placement)).collect();
    Object {
        uid: Revision(1),
        generation: Generation(2),
        phase,
        placement_policy,
        referred: Default::default(),
        created_at: NOW,
        updated_at: NOW,
        placements,
        ..Object::blank(key)
    }
}

fn reply(objects: Vec<Object>, silent: &[&str]) -> ObjectsReply {
    let seen = |name: &str| {
        let reachable = !silent.contains(&name);
        (name.into(), LastSeen { heard: Timestamp(NOW.0 - if reachable { 500 } else { 38_000 }), reachable })
    };
    let liveness: BTreeMap<_, _> = ["node1", "node2", "node3"].map(seen).into();
    let offline = silent.iter().map(|name| seedbed_model::MemberName::from(*name)).collect();
    ObjectsReply { revision: Revision(12), objects, liveness, offline, ..ObjectsReply::default() }
}

fn screen(objects: Vec<Object>, silent: &[&str]) -> String {
    let view = StatusView::of(&reply(objects, silent), &[]);
    format!("{}{}\n", view.render(Palette::plain(), &DisplayTime::utc(NOW)), view.summary())
}

fn ready() -> Placement {
    placement(2, PlacementPhase::Created, Condition::ready(NOW))
}

fn waiting() -> Placement {
    placement(0, PlacementPhase::Pending, Condition::waiting(NOW))
}

#[test]
fn converged_objects_are_a_table() {
    let pool = object(Key::new("storage-pool", "data"), Phase::Created, vec![("node1", ready()), ("node2", ready())]);
    let profile = object(Key::new("profile", "default"), Phase::Created, Vec::new());
    insta::assert_snapshot!(screen(vec![pool, profile], &[]), @r"
    OBJECT             STATUS     NODE1  NODE2  NODE3
    storage-pool/data  Converged  ready  ready  -
    profile/default    Converged
    2 objects: 2 converged · 3 members · revision 12
    ");
}

#[test]
fn a_failing_webhook_is_a_notice() {
    let mut status = object(Key::new("webhook-status", "ci"), Phase::Created, Vec::new());
    status.spec.0.insert("failing_since".to_owned(), (NOW.0 - 38_000).into());
    status.spec.0.insert("error".to_owned(), "ci.example:443 answered 500 Internal Server Error".into());
    let well = object(Key::new("webhook-status", "chat"), Phase::Created, Vec::new());
    let webhook = object(Key::new("webhook", "ci"), Phase::Created, Vec::new());
    insta::assert_snapshot!(screen(vec![status, well, webhook], &[]), @r"
    OBJECT  STATUS  NODE1  NODE2  NODE3

    webhook ci has accepted no messages for 38 s (since 22:12:42): ci.example:443 answered 500 Internal Server Error
      To try it: seedbed webhook test ci
    0 objects: 0 converged · 3 members · revision 12
    ");
}

#[test]
fn a_silent_member_is_named_with_its_last_time_and_what_to_do() {
    let placements = vec![("node1", ready()), ("node2", waiting()), ("node3", waiting())];
    let pool = object(Key::new("storage-pool", "data"), Phase::Creating, placements);
    insta::assert_snapshot!(screen(vec![pool], &["node3"]), @r"
    OBJECT             STATUS   NODE1  NODE2    NODE3
    storage-pool/data  Pending  ready  waiting  offline

    node3 has been silent for 38 s (since 22:12:42). 1 object waits for it and continues when it is back.
      To continue without it: seedbed cluster remove node3 --force, which loses all that only it has
    1 object: 0 converged, 1 pending · 3 members, 1 offline · revision 12
    ");
}

#[test]
fn messages_of_members_are_below_the_table() {
    let mut condition = Condition::plain(ConditionState::Stalled, "MissingTool", NOW);
    condition.message = "the program `zpool` is not installed; install it: apt install zfsutils-linux".to_owned();
    let placements = vec![("node1", ready()), ("node2", placement(2, PlacementPhase::Errored, condition))];
    let pool = object(Key::new("storage-pool", "data"), Phase::Errored, placements);
    insta::assert_snapshot!(screen(vec![pool], &[]), @r"
    OBJECT             STATUS   NODE1  NODE2    NODE3
    storage-pool/data  Errored  ready  stalled  -

    storage-pool/data on node2: the program `zpool` is not installed; install it: apt install zfsutils-linux (MissingTool)
    1 object: 0 converged, 1 errored · 3 members · revision 12
    ");
}

#[test]
fn an_object_that_is_only_defined_says_where_it_is_missing() {
    let defined = placement(0, PlacementPhase::Pending, Condition::defined(NOW));
    let pool = object(Key::new("storage-pool", "data"), Phase::Pending, vec![("node1", defined)]);
    insta::assert_snapshot!(screen(vec![pool], &[]), @r"
    OBJECT             STATUS   NODE1    NODE2  NODE3
    storage-pool/data  Pending  defined  -      -

    storage-pool/data is not defined on node2, node3: define it there, then create it
    1 object: 0 converged, 1 pending · 3 members · revision 12
    ");
}

/// A rollout in the waves node1, node2, node3, which some members have not started.
fn in_waves(name: &str, placements: Vec<(&str, Placement)>, waiting: &[&str]) -> Object {
    let order = ["node1", "node2", "node3"].map(|member| vec![member.into()]).to_vec();
    let kept = waiting.iter().map(|member| ((*member).into(), model::KeptContent::default())).collect();
    let waves = model::Waves { id: Revision(9), order, max_failures: 0, kept };
    let mut object = object(Key::new("network", name), Phase::Created, placements);
    object.management.waves = Some(waves);
    object
}

#[test]
fn a_stopped_rollout_says_who_failed_and_how_to_continue() {
    let mut condition = Condition::plain(ConditionState::Reconciling, "NoInterface", NOW);
    condition.message = "there is no interface `ext9`".to_owned();
    let old = || placement(1, PlacementPhase::Created, Condition::ready(NOW));
    let broken = vec![("node1", placement(2, PlacementPhase::Errored, condition)), ("node2", old()), ("node3", old())];
    let fine = vec![("node1", ready()), ("node2", old()), ("node3", old())];
    let objects = vec![in_waves("br7", broken, &["node2", "node3"]), in_waves("br8", fine, &["node2", "node3"])];
    assert!(StatusView::of(&reply(objects.clone(), &[]), &[]).is_blocked());
    insta::assert_snapshot!(screen(objects, &[]), @r"
    OBJECT       STATUS     NODE1        NODE2      NODE3
    network/br7  Degraded   reconciling  held back  held back
    network/br8  Held back  ready        held back  held back

    network/br7 on node1: there is no interface `ext9` (NoInterface)
    network/br7, network/br8 stopped after 1 failure on node1; node2, node3 keep what they have.
      It continues once node1 can do it: apply a fixed manifest, or fix the host.
      To continue anyway: seedbed apply --resume PATH · to roll back: seedbed rollback
    2 objects: 0 converged, 1 degraded, 1 held back · 3 members · revision 12
    ");
}

#[test]
fn a_member_of_a_later_wave_waits() {
    let old = || placement(1, PlacementPhase::Created, Condition::ready(NOW));
    let network = in_waves("br7", vec![("node1", ready()), ("node2", old()), ("node3", old())], &["node3"]);
    assert!(!StatusView::of(&reply(vec![network.clone()], &[]), &[]).is_blocked());
    let json = StatusView::of(&reply(vec![network.clone()], &[]), &[]).json(&DisplayTime::utc(NOW));
    assert_eq!(json["objects"][0]["waves"]["wave"], 1);
    assert_eq!(json["objects"][0]["waves"]["stopped"], false);
    insta::assert_snapshot!(screen(vec![network], &[]), @r"
    OBJECT       STATUS       NODE1  NODE2    NODE3
    network/br7  Progressing  ready  waiting  waiting
    1 object: 0 converged, 1 progressing · 3 members · revision 12
    ");
}

#[test]
fn only_objects_that_wait_for_a_member_or_a_person_are_blocked() {
    let view = |placements: Vec<(&str, Placement)>, silent: &[&str]| {
        let pool = object(Key::new("storage-pool", "data"), Phase::Creating, placements);
        StatusView::of(&reply(vec![pool], silent), &[])
    };
    assert!(view(vec![("node1", ready()), ("node3", waiting())], &["node3"]).is_blocked());
    assert!(!view(vec![("node1", waiting()), ("node3", waiting())], &["node3"]).is_blocked());
    assert!(!view(vec![("node1", ready()), ("node3", waiting())], &[]).is_blocked());
}

/// The subjects of the notices.
fn about(json: &serde_json::Value) -> Vec<&str> {
    json["notices"].as_array().into_iter().flatten().filter_map(|notice| notice["about"].as_str()).collect()
}

fn record(key: Key, spec: serde_json::Value) -> Object {
    let serde_json::Value::Object(fields) = spec else { panic!("no object: {spec}") };
    Object { spec: Spec(fields), ..object(key, Phase::Created, Vec::new()) }
}

#[test]
fn stalled_sources_and_held_objects_are_notices_and_records_are_no_rows() {
    let status = |state: &str, message: &str| serde_json::json!({"state": state, "reason": "Invalid", "message": message, "since": NOW.0 - 38_000});
    let hold = |key: &str, until: i64| {
        let name = key.replace('/', "+");
        let spec = serde_json::json!({"key": key, "description": "a disk is swapped", "until": until});
        record(Key::new("hold", &name), spec)
    };
    let objects = vec![
        object(Key::new("profile", "web"), Phase::Created, Vec::new()),
        record(Key::new("source", "site"), serde_json::json!({"path": "/srv/site"})),
        record(Key::new("source", "base"), serde_json::json!({"git": "file:///srv/base"})),
        record(Key::new("source", "lost"), serde_json::json!({"path": "/srv/lost", "member": "node9"})),
        record(Key::new("source-status", "lost"), status("Ready", "set c1a6ae168183 is in force")),
        record(Key::new("source-status", "site"), status("Stalled", "set 99b4918badd7 has 1 error")),
        record(Key::new("source-status", "base"), status("Ready", "set b1a6ae168183 is in force")),
        hold("profile/web", NOW.0 + 60_000),
        hold("profile/db", NOW.0 - 1),
    ];
    insta::assert_snapshot!(screen(objects.clone(), &[]), @"
    OBJECT       STATUS     NODE1  NODE2  NODE3
    profile/web  Converged
    source/site  Stalled
    source/base  Converged
    source/lost  Stalled

    source site: Stalled for 38 s (since 22:12:42): set 99b4918badd7 has 1 error
      For details: seedbed source show site
    source lost: Stalled for 38 s (since 22:12:42): node9, which reads it, is no longer a member: add the source with another `member` (last: set c1a6ae168183 is in force)
      For details: seedbed source show lost
    profile/web is held until 22:14:20: a disk is swapped
      To end it: seedbed hold release profile/web
    4 objects: 2 converged, 2 stalled · 3 members · revision 12
    ");
    // The notices for programs are the same: the hold on profile/db has ended.
    let json = StatusView::of(&reply(objects, &[]), &[]).json(&DisplayTime::utc(NOW));
    assert_eq!(about(&json), ["source/site", "source/lost", "profile/web"]);
}

#[test]
fn pending_confirmations_and_incomplete_rollbacks_are_notices() {
    let pending = serde_json::json!({
        "until": NOW.0 + 42_000, "by": "unix:0", "summary": "1 changed", "named": [Key::new("profile", "web")],
    });
    let left = serde_json::json!({
        "left": [{"key": Key::new("network", "br0"), "why": "somebody has changed it since"}],
        "going": [Key::new("storage-pool", "data"), Key::new("storage-pool", "gone")],
    });
    let failing = placement(
        2,
        PlacementPhase::Errored,
        Condition { message: "it holds data".to_owned(), ..Condition::ready(NOW) },
    );
    let objects = vec![
        record(PendingConfirmation::key(), pending),
        record(Key::new("confirmation", "left"), left),
        object(Key::new("storage-pool", "data"), Phase::Deleting, vec![("node1", failing)]),
    ];
    insta::assert_snapshot!(screen(objects.clone(), &[]), @r"
    OBJECT             STATUS    NODE1  NODE2  NODE3
    storage-pool/data  Deleting  ready  -      -

    storage-pool/data on node1: it holds data (Ready)
    At 22:14:02 the apply by unix:0 (1 changed: profile/web) is rolled back.
      To keep it: seedbed confirm. To roll it back now: seedbed confirm --revert
    network/br0 could not be rolled back: somebody has changed it since
    storage-pool/data could not be rolled back: is being removed; node1 says: it holds data
      To hide this: seedbed confirm --dismiss
    1 object: 0 converged, 1 deleting · 3 members · revision 12
    ");
    let json = StatusView::of(&reply(objects, &[]), &[]).json(&DisplayTime::utc(NOW));
    assert_eq!(about(&json), ["confirmation/pending", "network/br0", "storage-pool/data"]);
    assert_eq!(json["notices"][0]["until"], "2023-11-14T22:14:02Z");
}

#[test]
fn long_steps_say_how_far_they_are() {
    let key = Key::new("storage-pool", "data");
    let pool = object(key.clone(), Phase::Creating, vec![("node1", ready()), ("node2", waiting())]);
    let view = StatusView::of(&reply(vec![pool], &[]), &[]);
    assert!(view.is_in_progress());
    let step = |key: &Key, member: &str, total: Option<u64>| RunningStep {
        member: member.into(),
        key: key.clone(),
        text: "copying the files".to_owned(),
        done: 45,
        total,
    };
    let elsewhere = step(&Key::new("storage-pool", "other"), "node1", None);
    let view = view.with_steps(vec![step(&key, "node1", None), step(&key, "node2", Some(90)), elsewhere]);
    let shown = view.render(Palette::plain(), &DisplayTime::utc(NOW));
    let lines: Vec<&str> = shown.lines().skip(3).collect();
    assert_eq!(
        lines,
        ["storage-pool/data on node1: copying the files", "storage-pool/data on node2: copying the files (50 %)"]
    );
    let expected = serde_json::json!({
        "key": "storage-pool/data", "member": "node2", "text": "copying the files", "done": 45, "total": 90,
    });
    assert_eq!(view.json(&DisplayTime::utc(NOW))["steps"][1], expected);
}

#[test]
fn a_created_object_that_fails_now_is_degraded() {
    let stalled = Condition {
        message: "it cannot".to_owned(),
        ..Condition::plain(ConditionState::Stalled, "SettingRefused", NOW)
    };
    let failed = placement(2, PlacementPhase::Errored, stalled);
    let network = object(Key::new("network", "br1"), Phase::Created, vec![("node1", failed), ("node2", ready())]);
    let shown = screen(vec![network], &[]);
    assert!(shown.contains("network/br1  Degraded  stalled  ready"), "{shown}");
}

#[test]
fn outdated_data_is_shown_as_outdated() {
    let pool = object(
        Key::new("storage-pool", "data"),
        Phase::Created,
        vec![("node1", ready()), ("node2", waiting()), ("node3", ready())],
    );
    let outdated = model::Outdated {
        member: "node3".into(),
        lack: model::StaleReason::Leader,
        age_ms: 67_000,
        as_of: Some(Timestamp(NOW.0 - 67_000)),
        voters: ["node1", "node2", "node3"].map(MemberName::from).to_vec(),
    };
    let reply = ObjectsReply { outdated: Some(outdated), ..reply(vec![pool], &["node1", "node2"]) };
    let view = StatusView::of(&reply, &[]);
    let display_time = DisplayTime::utc(NOW);
    let shown = format!("{}{}\n", view.render(Palette::plain(), &display_time), view.summary());
    insta::assert_snapshot!(shown, @r"
    OBJECT             STATUS   NODE1  NODE2  NODE3
    storage-pool/data  unknown  ?      ?      ready
    1 object, as node3 last knew it · revision 12
    ");
    assert!(!view.is_converged() && view.is_blocked());
    let json = view.json(&display_time);
    assert_eq!((json["converged"].as_bool(), json["outdated"]["lack"].as_str()), (Some(false), Some("leader")));
    assert_eq!((&json["members"][0]["reachable"], &json["members"][2]["reachable"]), (&Value::Null, &true.into()));
    let header = crate::session::header(view.outdated.as_ref().expect("it is old"), &display_time);
    insta::assert_snapshot!(header, @r"
    ! node3 has not heard from a leader, for 67 s: what follows is as of 22:12:13.
      Nothing can be changed now: 2 of the voters must be up and reach each other: node1, node2, node3.
      If the others are permanently lost: seedbed cluster recover-from-quorum-loss
    ");
}

#[test]
fn fifty_members_are_counts_and_exceptions() {
    let names: Vec<String> = (1..=50).map(|number| format!("node{number}")).collect();
    let failed = |reason: &str| {
        let stalled = Condition::plain(ConditionState::Stalled, reason, NOW);
        placement(2, PlacementPhase::Errored, Condition { message: "it cannot".to_owned(), ..stalled })
    };
    let network = |name: &str, of: &dyn Fn(usize) -> Placement| {
        let placements = names.iter().zip(1..).map(|(name, number)| (name.as_str(), of(number)));
        object(Key::new("network", name), Phase::Created, placements.collect())
    };
    let few = network("few", &|number| if [2, 10].contains(&number) { failed("Busy") } else { ready() });
    let many = network("many", &|number| if number > 7 { failed("Missing") } else { ready() });
    let seen = LastSeen { heard: NOW, reachable: true };
    let liveness = names.iter().map(|name| (name.as_str().into(), seen)).collect();
    let view = StatusView::of(&ObjectsReply { liveness, ..reply(vec![few, many], &[]) }, &[]);
    let shown = view.render(Palette::plain(), &DisplayTime::utc(NOW));
    for expected in [
        "48/50 ready; stalled on node2, node10\n",
        "7/50 ready; 43 stalled\n",
        "network/many on node8: it cannot (Missing)\n  For the same reason on node9, node10, node11, node12 and 38 more.",
    ] {
        assert!(shown.contains(expected), "{expected}\n{shown}");
    }
    assert!(shown.lines().count() < 10, "{shown}");
}

#[test]
fn an_offline_member_is_a_problem_only_of_the_objects_that_need_it() {
    let pool = |name, phase, second| {
        object(Key::new("storage-pool", name), phase, vec![("node1", ready()), ("node2", second)])
    };
    let only_there = object(Key::new("storage-pool", "there"), Phase::Created, vec![("node2", ready())]);
    let objects = vec![pool("done", Phase::Created, ready()), pool("open", Phase::Creating, waiting()), only_there];
    let view = StatusView::of(&reply(objects, &["node2"]), &[]);
    assert_eq!(view.rows.iter().map(Row::has_problem).collect::<Vec<_>>(), [false, true, true]);
}
