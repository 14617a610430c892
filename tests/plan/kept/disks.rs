//! Instances that would see other data, and volumes that are being moved.

use seedbed_kinds::data::DataId;
use seedbed_model::{Change, Key};
use seedbed_plan::{AcceptedLosses, Mode, requests, with_management};
use serde_json::json;

use super::site::Site;
use crate::world::{Lcg, manifest};

const DISK: &str = "devices: {d: {type: disk, path: /d, pool: data, source: v}}";
const OLD: &str = "storage-volume/data/custom/v@node1";
const NEW: &str = "storage-volume/data/custom/v@node2";

#[test]
fn a_move_to_a_namesake_of_the_volume_is_listed_or_refused() {
    let mut site = Site::with_members(2, 0, "user.note: none");
    let on = |member: &str| {
        format!(
            "instances: [{{name: a, members: {{{member}: {{}}}}, {DISK}}}]
storage_volumes: [{{name: v, pool: data, members: {{node1: {{}}, node2: {{}}}}}}]"
        )
    };
    site.apply(&on("node1"));
    let (plan, text) =
        (site.plan(&on("node2")).expect("a plan"), format!("instance/a gets {NEW} at /d, without the files of {OLD}"));
    assert!(plan.notes.iter().any(|it| it.message == text), "{:?}", plan.notes);
    assert!(site.commit(plan.write_parts(), &AcceptedLosses::Nothing).expect_err("a refusal").starts_with(&text));
    site.commit(plan.write_parts(), &plan.losses(site.world.state())).expect("it is listed");
}

#[test]
fn a_move_by_hand_refuses_users_and_changes_and_is_finished_or_cancelled_whole() {
    for (cancels, deletes) in [(false, false), (true, false), (true, true)] {
        let (mut site, [old, new]) =
            (Site::with_members(2, 0, "user.note: none"), [OLD, NEW].map(|it| it.parse::<Key>().expect("a key")));
        site.world
            .apply(&manifest("storage_volumes: [{name: v, pool: data, members: {node1: {}}}]"), Mode::Declarative);
        site.settle();
        let (id, witness) =
            (DataId::of(site.world.object(OLD)), site.witnesses().into_values().next().expect("a witness"));
        assert!(site.request(&new, |request| requests::move_volume(request, &Default::default(), &old, &mut Lcg(0))));

        let mut edit = with_management(site.world.object(OLD), Default::default());
        edit.spec.0.insert("config".to_owned(), json!({"user.late": "1"}));
        let mut user = edit.clone();
        user.key = Key::new("instance", "a");
        user.spec = manifest(&format!("instances: [{{name: a, {DISK}}}]")).objects[&user.key].spec.clone();
        for put in [edit, user] {
            let refusal =
                site.commit((Vec::new(), vec![Change::Put(put)]), &AcceptedLosses::Nothing).expect_err("a refusal");
            assert!(refusal.starts_with(&format!("{OLD} is being moved")), "{refusal}");
        }

        assert!(
            !cancels
                || if deletes {
                    site.request(&new, requests::delete)
                } else {
                    site.request(&old, requests::cancel_move)
                }
        );
        site.settle();
        let holder = site.world.object(if cancels { OLD } else { NEW });
        assert_eq!(holder.spec.0.get("follow_up"), None);
        assert_eq!((DataId::of(holder), site.witnesses()), (id, [(site.place(holder), witness)].into()));
    }
}
