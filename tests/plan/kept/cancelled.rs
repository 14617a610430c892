//! A recovery of the database cancels a deletion, however far the member is.

use seedbed_kinds::data::KeptRecord;
use seedbed_plan::kept::cancelled;

use super::site::Site;

#[test]
fn a_pruned_object_has_its_files_again_whether_or_not_they_were_set_aside() {
    for section in ["instances: [{name: a, image: IMAGE", "storage_volumes: [{name: a, pool: data"] {
        for is_set_aside in [false, true] {
            let mut site = Site::new(0, "storage.keep_deleted: 7d");
            let image = format!("'{}'", site.images[0]);
            site.apply(&format!("{}, delete: allow}}]", section.replace("IMAGE", &image)));
            let before = site.witnesses();
            let plan = site.plan("").expect("a plan");
            site.commit(plan.write_parts(), &plan.losses(site.world.state())).expect("it is admitted");
            if is_set_aside {
                assert!(site.work(false) && site.work(false));
                assert_ne!(site.witnesses(), before);
            }

            let state = &mut site.world.ledger.state;
            let changed = state.objects.values().find_map(|object| cancelled::deletion(object, state));
            state.objects.extend(changed.expect("a deletion").map(|object| (object.key.clone(), object)));
            site.settle();
            assert_eq!(site.witnesses(), before, "{section}");
            assert_eq!(site.failure, "");
            assert_eq!(KeptRecord::all(site.world.state()).count(), 0);
        }
    }
}
