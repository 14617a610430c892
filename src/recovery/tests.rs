//! What a recovery makes of an old state.

use serde_json::{Value, json};

use super::present::with_present;
use super::rewrite::{cancel_open_requests, changed, members, migrated};
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::records::confirmation::PendingConfirmation;
use seedbed_kinds::records::maintenance::{Evacuation, RollingRestart};
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::token::Token;
use seedbed_model::{
    Change, ClusterState, Config, Key, Level, MemberId, MemberName, Phase, PlacementPolicy, Put, Spec, Stage, Timestamp,
};

const NOW: Timestamp = Timestamp(1);

fn put(key: Key, placement_policy: PlacementPolicy, spec: Value, on: &[(&str, &str)]) -> Change {
    let own =
        |(name, address): &(&str, &str)| (MemberName::from(*name), Config::from([("core.https_address", *address)]));
    let (spec, placements) = (Spec::of(&spec).unwrap(), on.iter().map(own).collect());
    let (stage, references) = (Stage::Live, Default::default());
    Change::Put(Put { key, placement_policy, stage, spec, applied: None, management: None, references, placements })
}

/// Members with these names, addresses and ids, each with an instance of its name.
fn cluster(members: &[(&str, &str)], ids: &[u64]) -> ClusterState {
    let mut changes = vec![put(Key::server(), PlacementPolicy::Everywhere, json!({}), members)];
    for (member, id) in members.iter().zip(ids) {
        let instance = json!({"ephemeral": true, "restore": {"snapshot": 0, "request": 9}});
        changes.push(put(Key::new(Key::MEMBER, member.0), PlacementPolicy::Record, json!({ "id": id }), &[]));
        changes.push(put(Key::new(Instance::KIND, member.0), PlacementPolicy::One, instance, &[*member]));
    }
    changed(ClusterState::default(), changes, NOW)
}

#[test]
fn members_that_were_renamed_renumbered_removed_or_added_stay_so() {
    let old = cluster(&[("a", "a:1"), ("b", "b:1"), ("c", "c:1")], &[1, 2, 3]);
    let mut present = cluster(&[("b", "a:2"), ("a", "b:1"), ("d", "d:1")], &[1, 2, 4]);
    present.objects.retain(|key, _| key.kind.as_str() != Instance::KIND);
    let old = changed(old, vec![record(SourceKind::key("site"), json!({"member": "a"}))], NOW);
    let state = with_present(old, &present, NOW);
    assert_eq!(state.objects[&SourceKind::key("site")].spec.text("member"), "b");
    assert_eq!(members(&state), members(&present));
    assert_eq!(state.objects[&Key::server()].member_configs(), present.objects[&Key::server()].member_configs());
    assert!(state.objects[&Key::new(Instance::KIND, "a")].placements.contains_key("b"));
    assert!(state.objects[&Key::new(Instance::KIND, "c")].is_lost());
}

#[test]
fn nothing_is_left_that_would_delete_data_or_let_somebody_in() {
    let (instance, source) = (Key::new(Instance::KIND, "a"), Key::new(SourceKind::KIND, "site"));
    let gone = [PendingConfirmation::key(), Key::new(Token::KIND, "x")];
    let mut changes = vec![Change::Delete { key: instance.clone() }];
    changes.extend(gone.iter().chain([&source]).map(|key| put(key.clone(), PlacementPolicy::Record, json!({}), &[])));
    let mut state = changed(cluster(&[("a", "a:1")], &[1]), changes, NOW);
    assert_eq!(cancel_open_requests(&mut state, NOW).len(), 6);
    assert!(gone.iter().all(|key| state.get(key).is_none()));
    assert_eq!(
        (state.objects[&instance].phase, json!(state.objects[&instance].spec)),
        (Phase::Created, json!({"ephemeral": false}))
    );
    assert!(state.objects[&source].spec.0.contains_key("suspended_until"));
}

fn record(key: Key, spec: Value) -> Change {
    put(key, PlacementPolicy::Record, spec, &[])
}

#[test]
fn nobody_who_was_shut_out_gets_in_again() {
    let (present, client) = (cluster(&[("a", "a:1")], &[1]), Key::new("certificate", "revoked"));
    let password = json!({"config": {"core.trust_password": "old", "user.kept": "yes"}});
    let changes = vec![
        record(client.clone(), json!({})),
        put(Key::server(), PlacementPolicy::Everywhere, password, &[("a", "a:1")]),
    ];
    let state = with_present(changed(present.clone(), changes, NOW), &present, NOW);
    assert_eq!(state.get(&client), None);
    assert_eq!(state.objects[&Key::server()].spec.config(), Config::from([("user.kept", "yes")]));
}

#[test]
fn a_restored_declaration_keeps_only_the_password_that_still_holds() {
    let declaring = |config: Value| {
        let (mut state, spec) = (cluster(&[("a", "a:1")], &[1]), Spec::of(&json!({ "config": config })).unwrap());
        let server = state.objects.get_mut(&Key::server()).unwrap();
        (server.spec, server.applied) = (spec.clone(), Some(spec));
        state
    };
    let old = declaring(json!({"core.trust_password": "old", "user.kept": "yes"}));
    let declared = |state: &ClusterState| state.objects[&Key::server()].applied.as_ref().unwrap().config();
    for now in [json!({}), json!({"core.trust_password": "new"})] {
        assert_eq!(declared(&with_present(old.clone(), &declaring(now), NOW)), Config::from([("user.kept", "yes")]));
    }
    assert_eq!(declared(&with_present(old.clone(), &old, NOW)), declared(&old));
}

#[test]
fn no_disk_is_wiped_and_no_maintenance_goes_on() {
    let pool = Key::new("storage-pool", "data");
    let changes = vec![
        put(pool.clone(), PlacementPolicy::Everywhere, json!({}), &[("a", "")]),
        record(RollingRestart::key(), json!({"pending": [1]})),
        record(Evacuation::key(MemberId(1)), json!({"member": 1})),
    ];
    let mut state = changed(cluster(&[("a", "a:1")], &[1]), changes, NOW);
    let stored = state.objects.get_mut(&pool).unwrap();
    stored.placements.get_mut("a").unwrap().config = Config::from([("source", "/dev/vdb"), ("source.wipe", "true")]);
    stored.applied = Some(Spec::of(&json!({"members": {"*": {"source.wipe": "true"}}})).unwrap());
    cancel_open_requests(&mut state, NOW);
    let stored = json!(state.objects[&pool]).to_string();
    assert!(stored.contains("/dev/vdb") && !stored.contains("wipe"), "{stored}");
    assert!(RollingRestart::of(&state).is_none() && Evacuation::all(&state)[0].failure().is_some());
}

#[test]
fn a_backup_of_a5b9871b_opens_no_image_and_does_not_finalize_an_upgrade() {
    let (member, image) = (Key::new(Key::MEMBER, "a"), Key::new("image", "abc"));
    let then =
        vec![record(member, json!({"id": 1, "version": "0.1.0"})), record(image.clone(), json!({"public": true}))];
    let mut present = cluster(&[("a", "a:1")], &[1]);
    let old = changed(present.clone(), then, NOW);
    let manual = Config::from([("cluster.upgrade", "manual")]);
    present.objects.get_mut(&Key::server()).unwrap().spec.set_config(&manual);
    let (old, notes) = migrated(old, Level::OLDEST, NOW);
    let state = with_present(old, &present, NOW);
    assert_eq!(state.objects[&image].spec.0["public"], false);
    assert!(notes[0].starts_with("image/abc was public without effect"), "{notes:?}");
    assert_eq!(state.objects[&Key::server()].spec.config(), manual);
}
