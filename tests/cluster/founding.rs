//! One list of members makes one cluster, whatever happens to the member that is to form it.

use crate::lab::{Lab, with, with_three};

/// The disk of the first member is replaced, and the same command is typed again.
#[test]
fn the_first_of_a_list_that_comes_back_empty_founds_nothing() {
    with_three(|lab| {
        let file = lab.form();
        lab.nodes[0].kill9();
        lab.leader();
        let first = &mut lab.nodes[0];
        std::fs::remove_dir_all(&first.state_dir).expect("replace the disk");
        first.start();
        first.wait_ready();
        let told = lab.nodes[0].run_exit(&["init", "--preseed", &file], 5);
        assert!(told.contains("seedbed cluster replace node1") && !is_clustered(lab, 0), "{told}");
        lab.trust_password();
        let told = lab.nodes[0].run_exit(&["init", "--preseed", &file], 5);
        assert!(told.contains("node1") && told.contains("seedbed cluster remove node1 --force"), "{told}");
        assert!(!is_clustered(lab, 0), "a second cluster");
        lab.nodes[1].run_ok(&["cluster", "remove", "node1", "--force"]);
        let told = lab.nodes[0].run_exit(&["init", "--preseed", &file], 0);
        assert!(told.contains("joined"), "{told}");
        for node in &lab.nodes {
            node.wait_members(3, "Online");
        }
    });
}

/// Members that cannot be reached may be in a cluster: the first of the list does not guess.
#[test]
fn the_first_of_a_list_does_not_guess_what_members_that_are_silent_would_say() {
    with(&["10.93.0.1", "10.93.0.2"], |lab| {
        lab.start_all();
        lab.cable(2, "down");
        let file = lab.list(&["node1", "node2"]);
        let told = lab.nodes[0].run_exit(&["init", "--preseed", &file], 4);
        assert!(told.contains("node2") && told.contains("--new-cluster"), "{told}");
        assert!(!is_clustered(lab, 0), "a guess");
        lab.nodes[0].run_ok(&["init", "--preseed", "--new-cluster", &file]);
        lab.cable(2, "up");
        lab.nodes[1].run_ok(&["init", "--preseed", &file]);
        lab.nodes[0].wait_members(2, "Online");
    });
}

/// The explicit word is for those who do not answer, not against those who do.
#[test]
fn nobody_founds_a_second_cluster_beside_one_that_answers() {
    with_three(|lab| {
        lab.form();
        let first = &mut lab.nodes[0];
        first.kill9();
        std::fs::remove_dir_all(&first.state_dir).expect("replace the disk");
        first.start();
        first.wait_ready();
        lab.cable(3, "down");
        let file = lab.list(&["node1", "node2", "node3"]);
        let told = lab.nodes[0].run_exit(&["init", "--preseed", "--new-cluster", &file], 5);
        assert!(told.contains("node2"), "{told}");
        assert!(!is_clustered(lab, 0), "a second cluster");
    });
}

#[test]
fn the_first_of_a_list_is_the_one_that_is_written_first() {
    with(&["10.93.0.1", "10.93.0.2"], |lab| {
        lab.start_all();
        let file = lab.list(&["node2", "node1"]);
        let told = lab.nodes[0].run_exit(&["init", "--preseed", &file], 1);
        assert!(told.contains("node2 is the first of the list"), "{told}");
        let told = lab.nodes[1].run_exit(&["init", "--preseed", &file], 0);
        assert!(told.contains("node2 has formed a cluster"), "{told}");
        lab.nodes[0].run_ok(&["init", "--preseed", &file]);
        lab.nodes[0].wait_members(2, "Online");
    });
}

fn is_clustered(lab: &Lab, node: usize) -> bool {
    lab.nodes[node].get("/1.0/cluster").expect("the cluster")["enabled"] == true
}
