//! What a migration changes, and that it leaves nothing for a second one.

use serde_json::{Value, json};

use super::Migration;
use crate::rollback::undo::RecordedApply;
use seedbed_kinds::records::confirmation::PendingConfirmation;
use seedbed_kinds::records::history::PriorObjects;
use seedbed_kinds::records::superseded::{AppliedObjects, PublicAccessReview};
use seedbed_kinds::records::trial::Trial;
use seedbed_model::{Change, ClusterState, Key, Object, Phase, Revision, Spec, Timestamp};

const NOW: Timestamp = Timestamp(1_000);

fn object(key: Key, spec: &Value) -> Object {
    Object { uid: Revision(7), phase: Phase::Created, spec: Spec::of(spec).expect("a spec"), ..Object::blank(key) }
}

fn state(objects: impl IntoIterator<Item = Object>) -> ClusterState {
    let objects = objects.into_iter().map(|object| (object.key.clone(), object)).collect();
    ClusterState { objects, ..ClusterState::default() }
}

fn apply(state: &mut ClusterState, migration: Migration) {
    for change in migration.changes {
        match change {
            Change::Put(put) => {
                state.objects.entry(put.key.clone()).or_insert_with(|| Object::blank(put.key)).spec = put.spec;
            }
            Change::Forget { key } => drop(state.objects.remove(&key)),
            other => panic!("a migration makes no {other:?}"),
        }
    }
}

fn migrate_records(state: &mut ClusterState) {
    let migration = Migration::of_records(&state.part(&Migration::reads_of_records), NOW);
    apply(state, migration);
    assert_eq!(Migration::of_records(state, NOW).changes, []);
}

fn image(name: &str) -> Object {
    object(Key::new("image", name), &json!({"public": true}))
}

#[test]
fn what_version_0_1_has_stored_is_closed_and_its_source_is_suspended() {
    let source = Key::new("source", "site");
    for (version, is_open) in [("0.1.0", false), ("0.2.0", true)] {
        let mut server = object(Key::server(), &json!({"config": {"core.metrics_authentication": "false"}}));
        server.management.source = Some("site".to_owned());
        let member = object(Key::new(Key::MEMBER, "node1"), &json!({"version": version}));
        let mut state = state([server, member, image("a"), object(source.clone(), &json!({}))]);
        let migration = Migration::of_version_0_1(&state.part(&Migration::reads_of_version_0_1), NOW);
        apply(&mut state, migration);
        assert_eq!(state.objects[&image("a").key].spec.0["public"], is_open);
        assert_eq!(state.objects[&Key::server()].spec.config().contains_key("core.metrics_authentication"), is_open);
        assert_eq!(state.objects[&source].spec.0.contains_key("suspended_until"), !is_open);
    }
}

#[test]
fn a_review_closes_only_what_it_has_kept_closed() {
    let listed = |name: &str, uid: u64, open: bool| json!({"key": image(name).key, "uid": uid, "open": open});
    let review = json!({"objects": [listed("closed", 7, false), listed("open", 7, true), listed("again", 6, false)]});
    let names = ["closed", "open", "again", "confirmed"];
    let mut state = state(names.map(image).into_iter().chain([object(PublicAccessReview::key(), &review)]));
    migrate_records(&mut state);
    let is_public = |name: &str| state.objects[&image(name).key].spec.0["public"] == true;
    assert_eq!(names.map(is_public), [false, true, true, true]);
    assert!(state.get(&PublicAccessReview::key()).is_none());
}

#[test]
fn a_confirmation_keeps_what_its_apply_has_written() {
    let content = json!({"spec": {"description": "new"}, "placements": {"node1": {"parent": "eth0"}}});
    let rows = json!({"objects": [
        {"key": Key::new("network", "changed"), "content": content},
        {"key": Key::new("network", "deleted"), "content": null},
    ]});
    let old = object(AppliedObjects::key(), &rows);
    let before: AppliedObjects = old.spec.read().expect("its objects");
    let mut state = state([old, object(PendingConfirmation::key(), &json!({"apply": "1-a"}))]);
    migrate_records(&mut state);
    let written: PriorObjects = state.objects[&Trial::written_key("1-a")].spec.read().expect("its objects");
    assert!(RecordedApply::open(PriorObjects::default(), written).after == before.objects);
    assert!(state.get(&AppliedObjects::key()).is_none());
}

#[test]
fn a_trial_knows_the_failures_from_before_it_and_no_later_one() {
    let failing = |name: &str, since: i64| {
        let mut placement = super::open_applies::placement(seedbed_model::Config::default());
        placement.condition.state = seedbed_model::ConditionState::Stalled;
        placement.condition.since = Timestamp(since);
        Object { placements: [("node1".into(), placement)].into(), ..object(Key::new("network", name), &json!({})) }
    };
    let networks = [failing("earlier", 400), failing("later", 600)];
    let keys = networks.iter().map(|network| network.key.clone()).collect();
    let trial = Trial { keys, begun: Timestamp(500), ..Trial::default() };
    let mut state = state(networks.clone().into_iter().chain([object(Trial::key(""), &json!(trial))]));
    migrate_records(&mut state);
    let trial: Trial = state.objects[&Trial::key("")].spec.read().expect("a trial");
    let is_known =
        |network: Object| trial.has_known(&network.key, &"node1".into(), &network.placements["node1"].condition);
    assert_eq!(networks.map(is_known), [true, false]);
}
