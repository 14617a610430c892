//! The image that a kept root is recorded with, when its instance is pruned or rebuilt again during a rebuild.

use seedbed_kinds::data::{KeptRecord, LossCause};
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_plan::kept;

use super::histories::Tried;
use super::site::Site;

/// How far the rebuild is when the next apply comes.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Progress {
    Waiting,
    Requested,
    /// The member has replaced the root, and its report is lost.
    Unreported,
}

const ALL: [Progress; 3] = [Progress::Waiting, Progress::Requested, Progress::Unreported];

fn declared(site: &Site, image: usize) -> String {
    format!("instances: [{{name: a, delete: allow, rebuild: allow, image: '{}'}}]", site.images[image])
}

fn commit(site: &mut Site, sections: &str) {
    let plan = site.plan(sections).expect("a plan");
    site.commit(plan.write_parts(), &plan.losses(site.world.state())).expect("it is admitted");
}

fn request_rebuild(site: &mut Site) {
    while InstanceTurn::rebuild_in(&site.world.object("instance/a").spec).is_some() {
        assert!(site.take_turn());
    }
}

/// A site whose instance is being rebuilt from the first image to the second, and the witness of its first root.
fn rebuilding(progress: Progress) -> (Site, String) {
    let mut site = Site::new(0, "storage.keep_deleted: 7d");
    let [first, second] = [0, 1].map(|image| declared(&site, image));
    site.apply(&first);
    let witness = witness_of(&site, "instance/a");
    commit(&mut site, &second);
    if progress != Progress::Waiting {
        request_rebuild(&mut site);
    }
    if progress == Progress::Unreported {
        assert!(site.work(false) && site.work(false));
    }
    (site, witness)
}

fn witness_of(site: &Site, key: &str) -> String {
    site.witnesses()[&site.place(site.world.object(key))].clone()
}

fn restore(site: &mut Site, cause: LossCause, name: Option<&str>) {
    let state = site.world.state().clone();
    let record = KeptRecord::all(&state).find(|record| record.kept.cause() == Some(cause)).expect("kept data");
    let entry = kept::restore::entry(&record, name, &state).expect("it can be restored");
    site.commit(entry.changes, &entry.losses).expect("it is admitted");
    site.settle();
}

fn assert_has_root(site: &Site, key: &str, image: usize, first_witness: &str) {
    assert_eq!(witness_of(site, key) == first_witness, image == 0);
    assert_eq!(site.world.object(key).spec.text("image"), site.images[image]);
}

#[test]
fn an_instance_that_was_pruned_during_its_rebuild_is_restored_with_the_image_of_its_root() {
    for progress in ALL {
        let (mut site, witness) = rebuilding(progress);
        let image = usize::from(progress == Progress::Unreported);
        site.apply("");
        restore(&mut site, LossCause::Deleted, Some("copy"));
        assert_has_root(&site, "instance/copy", image, &witness);
        restore(&mut site, LossCause::Deleted, None);
        assert_has_root(&site, "instance/a", image, &witness);

        site.apply(&declared(&site, 1));
        assert_has_root(&site, "instance/a", 1, &witness);
    }
}

#[test]
fn a_manifest_gets_such_a_root_back_only_with_the_image_that_it_is_from() {
    for progress in ALL {
        let (mut site, witness) = rebuilding(progress);
        let image = usize::from(progress == Progress::Unreported);
        site.apply("");
        assert!(site.plan(&declared(&site, 1 - image)).is_none(), "{progress:?}");
        site.apply(&declared(&site, image));
        assert_has_root(&site, "instance/a", image, &witness);
    }
}

#[test]
fn no_manifest_gets_a_root_back_before_its_member_has_reported_the_image() {
    let (mut site, _) = rebuilding(Progress::Requested);
    commit(&mut site, "");
    assert!([0, 1].into_iter().all(|image| site.plan(&declared(&site, image)).is_none()));
}

#[test]
fn a_root_that_two_open_rebuilds_replace_is_kept_with_the_image_before_both() {
    let (mut site, witness) = rebuilding(Progress::Requested);
    // Without `rebuild_on`, the first image would get its root back.
    let first = declared(&site, 0).replace("rebuild: allow", "rebuild: allow, rebuild_on: [user.seed]");
    commit(&mut site, &first);
    request_rebuild(&mut site);
    site.settle();
    restore(&mut site, LossCause::Rebuilt, Some("copy"));
    assert_has_root(&site, "instance/copy", 0, &witness);
}

#[test]
fn a_rollback_of_the_prune_brings_the_root_back_with_its_image_and_names_the_open_rebuild() {
    for progress in ALL {
        for is_set_aside in [false, true] {
            let (mut site, witness) = rebuilding(progress);
            let image = usize::from(progress == Progress::Unreported);
            let mut tried = Tried::default();
            tried.apply(&mut site, "");
            if is_set_aside {
                site.settle();
            }
            let left = tried.roll_back(&mut site).concat();
            let is_known_as_done = is_set_aside && progress == Progress::Unreported;
            assert_eq!(left.contains("rebuild was interrupted"), !is_known_as_done, "{progress:?}: {left}");
            site.settle();
            assert_has_root(&site, "instance/a", image, &witness);

            site.apply(&declared(&site, 1));
            assert_has_root(&site, "instance/a", 1, &witness);
        }
    }
}

#[test]
fn a_rollback_of_a_later_apply_leaves_the_rebuild_of_an_earlier_one() {
    for progress in ALL {
        for has_had_its_turn in [false, true] {
            let (mut site, witness) = rebuilding(progress);
            let second = declared(&site, 1);
            let mut tried = Tried::default();
            tried.apply(&mut site, &second.replace("name: a,", "name: a, description: later,"));
            if has_had_its_turn {
                site.settle();
            }
            assert_eq!(tried.roll_back(&mut site), [""; 0]);
            site.settle();
            assert_eq!(site.world.object("instance/a").spec.text("description"), "");
            assert_has_root(&site, "instance/a", 1, &witness);
        }
    }
}

#[test]
fn after_the_rollback_of_an_apply_that_cancelled_a_rebuild_its_manifest_plans_it_again() {
    let (mut site, witness) = rebuilding(Progress::Waiting);
    let [first, second] = [0, 1].map(|image| declared(&site, image));
    let mut tried = Tried::default();
    tried.apply(&mut site, &first);
    site.settle();
    assert!(tried.roll_back(&mut site).concat().contains("rebuild was interrupted"));
    site.settle();
    assert_has_root(&site, "instance/a", 0, &witness);
    site.apply(&second);
    assert_has_root(&site, "instance/a", 1, &witness);
}
