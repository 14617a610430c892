//! Entries as a faulty planner would make them.

use seedbed_kinds::data::{DataId, KeptRecord, KeptStage, disposal};
use seedbed_model::{Change, Management, PlacementPolicy};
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
        let (object, other) = (
            site.world.object(key).clone(),
            AcceptedLosses::Listed([(id(&site, "instance/z"), None)].into(), [].into()),
        );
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
    let listed = AcceptedLosses::Listed([(id(&site, "instance/a"), None)].into(), [].into());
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
        let kept = site.witnesses().into_iter().filter(|((_, id), _)| id.name.starts_with("kept."));
        assert_eq!(Vec::from_iter(kept.map(|(_, text)| text)), Vec::from_iter(before.into_values()));
    }
}

#[test]
fn the_earlier_image_restores_the_root_during_and_after_an_open_apply() {
    for is_open in [true, false] {
        let mut site = Site::new(0, "storage.keep_deleted: 1h");
        site.apply(&with_image(&site, 0));
        let (root, witness) = site.witnesses().pop_first().expect("a root");
        if is_open {
            site.world.put(&PendingConfirmation::key(), PlacementPolicy::Record, json!({"apply": "open"}));
        }
        [1, 0].into_iter().for_each(|index| site.apply(&with_image(&site, index)));
        assert_eq!(site.witnesses()[&root], witness, "{is_open}");
    }
}

#[test]
fn an_earlier_name_of_kept_data_begins_empty_only_on_request() {
    let mut site = site();
    site.apply(&SECTIONS.replacen("name: a", "name: b, renamed_from: a", 1));
    site.apply("");
    for (declared, warns) in [
        ("name: a", None),
        ("name: a, renamed_from: ''", Some(true)),
        ("name: b, renamed_from: ''", Some(true)),
        ("name: b", Some(false)),
        ("name: c", Some(false)),
    ] {
        let plan = site.plan(&format!("instances: [{{name: z}}, {{{declared}}}]"));
        assert_eq!(
            plan.map(|plan| plan.notes.iter().any(|it| it.message.contains("begins empty"))),
            warns,
            "{declared}"
        );
    }
}

#[test]
fn an_entry_that_changes_an_id_or_drops_the_member_with_the_data_is_refused() {
    let mut site = site();
    site.apply(
        &SECTIONS.replace("name: a", "name: b, renamed_from: a").replace("data}", "data}, {name: c, pool: data}"),
    );
    let volume = site.world.object("storage-volume/data/custom/b@node1");
    let mut put = with_management(volume, volume.management.clone());
    put.spec.0.remove("lineage");
    for (change, text) in [
        (Change::Put(put), "no object would take over"),
        (Change::ForgetMember { member: "node1".into() }, "node1 has the data of"),
        (Change::RenameMember { from: "node1".into(), to: "paris".into() }, "would get another id"),
    ] {
        let refusal = site.commit((Vec::new(), vec![change]), &AcceptedLosses::Nothing).expect_err("a refusal");
        assert!(refusal.contains(text), "{refusal}");
    }
}

#[test]
fn a_renamed_instance_keeps_its_image_before_its_member_has_reported() {
    let mut site = Site::new(0, "user.note: none");
    let [first, second] =
        site.images.clone().map(|image| format!("instances: [{{name: b, renamed_from: a, image: '{image}'}}]"));
    site.apply(&first.replace("b, renamed_from: a", "a"));
    let rename = site.plan(&first).expect("a plan");
    site.commit(rename.write_parts(), &AcceptedLosses::Nothing).expect("no loss");
    assert_eq!(site.plan(&second), None);
}

#[test]
fn a_plan_warns_of_a_restored_root_from_another_image() {
    let mut site = Site::new(0, "storage.keep_deleted: 1h");
    [0, 1].into_iter().for_each(|index| site.apply(&with_image(&site, index)));
    let state = site.world.state();
    let entry = kept::restore::entry(&KeptRecord::all(state).next().expect("a root"), None, state).expect("an entry");
    site.commit(entry.changes, &entry.losses).expect("it is admitted");
    site.settle();
    let plan = site.plan(&with_image(&site, 1)).expect("a plan");
    assert!(plan.is_empty() && plan.notes.iter().any(|it| it.message.contains("keeps its root")), "{plan:?}");
}

#[test]
fn the_collector_spares_files_that_are_labelled_as_other_data() {
    let mut site = site();
    site.apply("");
    let kept = KeptRecord::all(site.world.state()).next().expect("a root").kept.in_stage(KeptStage::Deleting);
    let (host, before) = (&site.services.hosts[&kept.member], site.witnesses());
    host.volumes.set_label(&kept.volume(&kept.parts[0]).id, "other").expect("a label");
    let error = site.runtime.block_on(disposal::destroy(host, &kept)).expect_err("a refusal");
    assert!(error.cause.contains("has the data other"), "{error}");
    assert_eq!(site.witnesses(), before);
}
