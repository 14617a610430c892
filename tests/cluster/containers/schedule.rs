//! Snapshots that nobody asks for one by one.

use super::{TIMEOUT, refused, run, with_members};
use crate::lab::wait_for;

#[test]
fn a_schedule_makes_snapshots_with_the_names_and_the_expiry_that_the_keys_say() {
    with_members(1, |lab| {
        run(lab, "init busybox c1");
        run(lab, "init busybox c2 --config snapshots.schedule.stopped=true");
        run(lab, "launch busybox c3");
        run(
            lab,
            "profile set default 'snapshots.schedule=@yearly, * * * * *' snapshots.pattern=n%d-auto snapshots.expiry=1d",
        );
        run(lab, "storage volume create data home 'snapshots.schedule=* * * * *'");
        // What else is wrong with an instance costs it no snapshot.
        refused(lab, "config device add c3 lost disk source=/nowhere path=/srv", "/nowhere");
        // A daemon looks when it starts: nobody has to wait for the next minute.
        lab.nodes[0].kill9();
        lab.nodes[0].start();
        let snapshot =
            |instance: &str, name: &str| lab.nodes[0].get(&format!("/1.0/instances/{instance}/snapshots/{name}"));
        wait_for("the snapshots", TIMEOUT, || snapshot("c2", "n0-auto").and(snapshot("c3", "n0-auto")).is_some());
        let of_volume = "/1.0/storage-pools/data/volumes/custom/home/snapshots/snap0";
        wait_for("that of the volume", TIMEOUT, || lab.nodes[0].get(of_volume).is_some());
        assert_eq!(snapshot("c1", "n0-auto"), None, "it is not running");
        run(lab, "snapshot c1");
        run(lab, "snapshot c1 --no-expiry");
        let expires = |instance, name| snapshot(instance, name).expect("there")["expires_at"] != "0001-01-01T00:00:00Z";
        assert!(expires("c3", "n0-auto") && expires("c1", "n0-auto") && !expires("c1", "n1-auto"));
    });
}
