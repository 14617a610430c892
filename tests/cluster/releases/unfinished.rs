//! A cluster whose upgrade to level 4 was never finalized, with an apply that waits for its confirmation: see tests/fixtures/record.

use super::fixtures::{assert_has_objects, fixture, restore_onto_new_machine, start_on, stored, unpack};
use crate::book::Page;
use crate::lab::{Lab, with};

const THREE: [&str; 3] = ["10.93.0.1", "10.93.0.2", "10.93.0.3"];

/// The values of the key that only the apply has changed, and of the one that a person has changed since.
fn values(lab: &Lab) -> String {
    lab.sh(0, "seedbed profile get waits user.kept; seedbed profile get waits user.edited", &[])
}

fn assert_has_no_open_apply(lab: &Lab) {
    for object in stored(&lab.nodes[0]) {
        let kind = object["key"]["kind"].as_str().expect("a kind");
        assert!(!kind.ends_with("-written") && object["key"]["name"] != "pending", "{} is left", object["key"]);
    }
}

/// The rollback knows what the apply has written, and so spares the later edit.
pub fn assert_rolls_back(lab: &Lab) {
    lab.sh(0, "seedbed confirm --revert || true", &["user.edited"]);
    assert_eq!(values(lab), "before\nby-hand\n");
    assert_has_no_open_apply(lab);
}

#[test]
fn its_members_change_nothing_until_it_is_finalized_and_then_the_apply_is_still_open() {
    with(&THREE, |lab| {
        let recorded = unpack(lab, &fixture("de69ab36", "unfinished.tar.xz"));
        start_on("linux", &mut lab.nodes[0], &recorded);
        start_on("linux", &mut lab.nodes[1], &recorded);
        start_on("linux", &mut lab.nodes[2], &recorded);
        lab.until(
            "[ $(seedbed cluster upgrade -f csv | grep -c ',2,blocked: level 4 begins when it is finalized') = 3 ]",
        );
        lab.until("grep -q 'node1 is blocked, waiting for level 4 to be finalized' node1.log");
        lab.until("ip -o addr show dev br7 | grep 10.77.0.1/24");
        for refused in ["profile create new", "cluster add node5", "cluster upgrade --all --no-evacuate"] {
            lab.sh(4, &format!("seedbed {refused}"), &["is blocked"]);
        }
        assert_has_objects(&lab.nodes[0], &recorded, |_| true);

        Page::section("docs/operating/upgrading.md", "Clusters below level 4").run_rest(lab);
        assert_eq!(values(lab), "applied\nby-hand\n");
        assert_rolls_back(lab);
    });
}

#[test]
fn a_restore_of_its_database_keeps_the_apply_and_waits_for_no_lost_member() {
    with(&THREE[..1], |lab| {
        let recorded = unpack(lab, &fixture("de69ab36", "unfinished.tar.xz"));
        let effects = restore_onto_new_machine(lab, &fixture("de69ab36", "unfinished-database.tar.xz"), &recorded);
        assert!(effects.contains("The apply that waited to be confirmed is kept"), "{effects}");
        assert!(effects.contains("The cluster goes on at level 4"), "{effects}");
        assert_eq!(values(lab), "applied\nby-hand\n");
        assert_has_no_open_apply(lab);
    });
}
