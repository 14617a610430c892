//! Entries as a faulty planner would make them.

use seedbed_kinds::data::{DataId, KeptRecord};
use seedbed_model::{Change, Level, Management, PlacementPolicy};
use seedbed_plan::{AcceptedLosses, Mode, kept, with_management};
use serde_json::json;

use super::site::Site;
use crate::world::manifest;
use seedbed_kinds::records::confirmation::PendingConfirmation;

const SECTIONS: &str = "instances: [{name: a, delete: allow}, {name: z}]\nstorage_volumes: [{name: a, pool: data}]";
const VOLUME: &str = "storage-volume/data/custom/a@node1";

fn site() -> Site {
    let mut site = Site::new(0, "storage.keep_deleted: 1h");
    site.apply(SECTIONS);
    site
}

fn id(site: &Site, key: &str) -> DataId {
    DataId::of(site.world.object(key)).expect("an id")
}

#[test]
fn a_loss_that_is_not_listed_is_refused() {
    for key in ["instance/a", VOLUME] {
        let mut site = site();
        let (object, other) =
            (site.world.object(key).clone(), AcceptedLosses::Listed([(id(&site, "instance/z"), None)].into()));
        let with = |field: &str, value| {
            let mut put = with_management(&object, object.management.clone());
            put.spec.0.insert(field.to_owned(), value);
            Change::Put(put)
        };
        for change in [
            Change::Delete { key: object.key.clone() },
            with("restore", json!({"snapshot": 0, "request": 99})),
            with("from_backup", json!({"request": 99})),
            with("follow_up", json!({"turn": {"rebuild": "other"}})),
        ] {
            let refusal = site.commit((Vec::new(), vec![change]), &other).expect_err("a refusal");
            assert!(refusal.contains(&format!("{key} would lose its data ({})", id(&site, key))), "{refusal}");
        }
    }
}

#[test]
fn half_a_rename_and_the_loss_of_protected_data_are_refused_although_they_are_listed() {
    let mut site = site();
    let listed = AcceptedLosses::Listed([(id(&site, "instance/a"), None)].into());
    let (expect, mut changes) =
        site.plan(&SECTIONS.replacen("name: a", "name: b, renamed_from: a", 1)).expect("a plan").write_parts();
    changes.retain(|change| matches!(change, Change::Forget { .. }));
    assert!(site.commit((expect, changes), &listed).expect_err("a refusal").contains("no object would take over"));

    let object = site.world.object("instance/a").clone();
    let protect = with_management(&object, Management { protect: true, ..object.management.clone() });
    site.commit((Vec::new(), vec![Change::Put(protect)]), &AcceptedLosses::Nothing).expect("no loss");
    let refusal = site.commit((Vec::new(), vec![Change::Delete { key: object.key }]), &listed).expect_err("a refusal");
    assert!(refusal.contains("is protected"), "{refusal}");
}

#[test]
fn an_id_outlasts_a_rename_and_a_prune_and_a_new_object_of_the_name_has_another() {
    let mut site = site();
    let before = ["instance/a", VOLUME].map(|key| id(&site, key));
    assert_ne!(before[0], id(&site, "instance/z"));
    let renamed = SECTIONS.replace("name: a", "name: b, renamed_from: a");
    for sections in [&renamed, "", &renamed] {
        site.apply(sections);
    }
    assert_eq!(["instance/b", "storage-volume/data/custom/b@node1"].map(|key| id(&site, key)), before);
    site.apply("");
    site.apply("instances: [{name: b, renamed_from: ''}]");
    assert_ne!(id(&site, "instance/b"), before[0]);
    assert_eq!(KeptRecord::all(site.world.state()).count(), 1);
}

#[test]
fn an_entry_for_members_of_level_2_has_no_record_of_kept_data() {
    let mut site = site();
    let (plan, state) = (site.plan("").expect("a plan"), site.world.state());
    for (level, records) in [(2, 0), (3, 2)] {
        let mut write = site.entry(plan.write_parts());
        kept::admit(&mut write, &plan.losses(state), state, Level(level)).expect("it is listed");
        assert_eq!(write.changes.len(), 1 + records);
    }
}

fn with_image(site: &Site, index: usize) -> String {
    format!("instances: [{{name: a, delete: allow, rebuild: allow, image: '{}'}}]", site.images[index])
}

#[test]
fn data_is_kept_as_planned_although_the_key_is_unset_before_the_plan_is_applied() {
    for prunes in [true, false] {
        let mut site = Site::new(0, "storage.keep_deleted: 1h");
        site.apply(&with_image(&site, 0));
        let (before, next) = (site.witnesses(), if prunes { String::new() } else { with_image(&site, 1) });
        let plan = site.plan(&next).expect("a plan");
        site.world.apply(&manifest("config: {storage.keep_deleted: ''}"), Mode::Declarative);
        assert_ne!(site.plan(&next).expect("a plan").digest, plan.digest);
        site.commit(plan.write_parts(), &plan.losses(site.world.state())).expect("it is listed");
        site.settle();
        let kept = site.witnesses().into_iter().filter(|(id, _)| id.name.starts_with("kept."));
        assert_eq!(Vec::from_iter(kept.map(|(_, text)| text)), Vec::from_iter(before.into_values()));
    }
}

#[test]
fn the_earlier_image_restores_the_root_only_while_the_rebuild_can_be_rolled_back() {
    for is_open in [true, false] {
        let mut site = Site::new(0, "storage.keep_deleted: 1h");
        site.apply(&with_image(&site, 0));
        let (root, witness) = site.witnesses().pop_first().expect("a root");
        if is_open {
            site.world.put(&PendingConfirmation::key(), PlacementPolicy::Record, json!({"apply": "open"}));
        }
        [1, 0].into_iter().for_each(|index| site.apply(&with_image(&site, index)));
        assert_eq!(site.witnesses()[&root] == witness, is_open);
    }
}

#[test]
fn a_plan_names_the_kept_data_that_a_new_object_does_not_get() {
    let mut site = site();
    site.apply(&SECTIONS.replacen("name: a", "name: b, renamed_from: a", 1));
    site.apply("");
    for (declared, warns) in
        [("name: a", true), ("name: b, renamed_from: ''", true), ("name: b", false), ("name: c", false)]
    {
        let plan = site.plan(&format!("instances: [{{name: z}}, {{{declared}}}]")).expect("a plan");
        assert_eq!(plan.notes.iter().any(|it| it.message.contains("begins empty")), warns, "{declared}");
    }
}
