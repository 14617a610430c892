//! Planted faults of the planner, of the log and of the judge. Each ends in a refusal or in kept data.

use seedbed_kinds::data::{DataId, DeletionOrders, KeptData, KeptRecord};
use seedbed_kinds::records::trial::Trial;
use seedbed_model::{Change, Command, Key, PlacementPolicy, Write};
use seedbed_plan::{AcceptedLosses, kept, with_management};
use serde_json::json;

use super::site::Site;

const VOLUME: &str = "storage-volume/data/custom/v@node1";

/// Only `a` may be deleted and rebuilt.
fn sections(image: &str) -> String {
    format!(
        "instances: [{{name: a, image: '{image}', delete: allow, rebuild: allow}}, {{name: z}}]
storage_volumes: [{{name: v, pool: data}}]"
    )
}

fn site(server: &str) -> Site {
    let mut site = Site::new(0, server);
    site.apply(&sections(&site.images[0]));
    site
}

/// The admitted entry of a set.
fn entry(site: &mut Site, sections: &str) -> Write {
    let plan = site.plan(sections).expect("a plan");
    let mut write = site.entry(plan.write_parts());
    let state = site.world.state();
    kept::admit(&mut write, &plan.losses(state), state).expect("it is admitted");
    write
}

/// Lets the member work for long enough, and expects that it waits for this cause, with all its files.
#[track_caller]
fn assert_waits(site: &mut Site, cause: &str) {
    let before = site.witnesses();
    (0..30).for_each(|_| site.stir());
    assert!(site.failure.contains(cause), "{}", site.failure);
    assert_eq!(site.witnesses(), before);
}

#[test]
fn a_planner_that_prunes_or_rebuilds_the_wrong_object_is_refused() {
    let mut site = site("user.note: none");
    for key in ["instance/z", VOLUME] {
        let object = site.world.object(key).clone();
        let listed = AcceptedLosses::Listed([(DataId::of(&object).expect("an id"), None)].into(), [].into());
        let with = |field: &str, value| {
            let mut put = with_management(&object, object.management.clone());
            put.spec.0.insert(field.to_owned(), value);
            Change::Put(put)
        };
        for (change, permission) in [
            (Change::Delete { key: object.key.clone() }, "without `delete: allow`"),
            (with("follow_up", json!({"turn": {"rebuild": "other"}})), "without `rebuild: allow`"),
            (with("restore", json!({"snapshot": 0, "request": 99})), "without `rebuild: allow`"),
        ] {
            let refusal = site.commit((Vec::new(), vec![change]), &listed).expect_err("a refusal");
            assert!(refusal.contains(permission), "{refusal}");
        }
    }
}

#[test]
fn a_member_waits_when_the_record_of_pruned_data_is_lost() {
    let mut site = site("storage.keep_deleted: 1h");
    let mut write = entry(&mut site, "instances: [{name: z}]");
    write.changes.retain(|change| !matches!(change, Change::Put(put) if put.key.kind.as_str() == KeptData::KIND));
    site.world.commit(&Command::Write(write));
    assert_waits(&mut site, "the record of that is missing");
}

#[test]
fn a_member_waits_when_the_record_of_an_overwritten_root_is_lost() {
    let mut site = site("storage.keep_deleted: 1h");
    let object = site.world.object("instance/a").clone();
    let mut put = with_management(&object, object.management.clone());
    put.spec.0.insert("restore".to_owned(), json!({"snapshot": 0, "request": site.world.state().revision}));
    site.commit((Vec::new(), vec![Change::Put(put)]), &AcceptedLosses::Requested(vec![object.key])).expect("a rebuild");
    site.world.ledger.state.objects.retain(|key, _| key.kind.as_str() != KeptData::KIND);
    assert_waits(&mut site, "the record of that is missing");
}

#[test]
fn a_member_waits_after_a_write_that_has_gone_around_the_check() {
    for key in ["instance/a", VOLUME] {
        let mut site = site("user.note: none");
        let write = site.entry((Vec::new(), vec![Change::Delete { key: key.parse().expect("a key") }]));
        site.world.commit(&Command::Write(write));
        assert_waits(&mut site, "no order");
    }
}

#[test]
fn a_verdict_that_always_passes_leaves_the_data_kept() {
    let mut site = site("user.note: none");
    let before = site.witnesses();
    let trial = json!({"applies": ["bad"], "keys": [Key::new("instance", "a")]});
    site.world.put(&Trial::key(""), PlacementPolicy::Record, trial);
    site.apply("instances: [{name: z}]");
    site.world.put(&Trial::key(""), PlacementPolicy::Record, json!({"applies": ["bad"], "verdict": "passed"}));
    site.settle();
    assert_eq!(KeptRecord::all(site.world.state()).count(), 1);
    site.apply(&sections(&site.images[0]));
    assert_eq!(site.witnesses(), before);
}

#[test]
fn orders_are_dropped_once_they_are_carried_out() {
    let mut site = site("user.note: none");
    for _ in 0..3 {
        site.apply("instances: [{name: z}]");
        site.apply(&sections(&site.images[0]));
    }
    assert_eq!(site.world.state().of_kind(DeletionOrders::KIND).count(), 1);
}
