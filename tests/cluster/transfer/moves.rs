//! Instances that move to other members, or are copied there.

use std::time::Duration;

use seedbed_fake::Faults;
use serde_json::json;

use super::{ODD_FILES, described, pool, refused, root, run, sh, stored, with_cluster};
use crate::instances::{furnish, lacking};
use crate::lab::{Lab, Node, exists, wait_for, with_three};
use seedbed_test_support::skip;

const LIST: &str = "list --format csv --columns nsLS";

#[test]
fn an_instance_moves_and_is_copied_with_all_of_its_files_and_snapshots() {
    with_cluster(|lab| {
        let [one, two, three] = lab.nodes.as_slice() else { panic!("three nodes") };
        run(lab, &["init busybox c1 --target node1 --config security.protection.delete=true"]);
        sh(root(one, "c1"), &format!("{ODD_FILES}; mknod whiteout c 0 0; truncate -s 100G ../vast"));
        let before = described(root(one, "c1"));
        let address = "exec c1 -- cat /sys/class/net/eth0/address";
        let hwaddr = run(lab, &["snapshot c1 early", "start c1", "exec c1 -- sh -c 'echo late > /notes'", address]);
        refused(lab, "move c1 --target node2", "it is running: stop it first");
        for target in ["node1", "node2"] {
            let copied = run(lab, &[&format!("copy c1 c2 --target {target}"), "file pull c2/notes -"]);
            assert_eq!(
                (
                    copied.as_str(),
                    run(lab, &["config unset c2 security.protection.delete", "delete c2", "exec c1 -- echo runs"])
                        .as_str()
                ),
                ("late", "runs")
            );
        }

        assert_eq!(run(lab, &["stop c1 --force", "move c1 --target node2", LIST]), "c1,STOPPED,node2,1");
        assert_eq!(described(root(two, "c1")), before);
        assert!(root(two, "c1").join("../rendered.json").exists(), "its templates are not rendered again");
        assert_eq!(sh(root(two, "c1"), "stat -c '%s %b' vast"), "107374182400 0\n", "holes stay holes");
        assert_eq!((stored(one).as_str(), exists(one, "containers/c1")), ("", false));
        assert_eq!(run(lab, &["start c1", address]), hwaddr);
        assert_eq!(run(lab, &["exec c1 -- cat /notes"]), "late");

        one.run_ok(&["apply", &lab.write("pool.yaml", "storage_pools: [{name: fast, driver: btrfs}]")]);
        run(lab, &["copy c1/early c3 --target node3", "stop c1 --force"]);
        assert_eq!((described(root(three, "c3")), root(three, "c3").join("notes").exists()), (before, false));
        three.run_ok(&["copy", "c1", "c4", "--target", "node1", "--storage", "fast"]);
        two.run_ok(&["move", "c4", "--target", "node3"]);
        assert_eq!(run(lab, &["rename c4 c5", "start c5", "exec c5 -- cat /notes"]), "late");
        assert_eq!(run(lab, &["restore c5 early", "exec c5 -- sh -c 'test ! -e /notes && cat /odd/plain'"]), "one");
        assert_eq!(stored(three), "containers/c3", "c5 is in the other pool");

        backups_hold_an_instance_and_its_first_start_stays_pending(lab);
        a_move_that_fails_goes_back(lab);
        a_manifest_moves_an_instance(lab);
        shifted_owners_arrive_as_the_container_sees_them(lab);
    });
}

fn backups_hold_an_instance_and_its_first_start_stays_pending(lab: &Lab) {
    let backups = "/1.0/instances/new/backups";
    run(
        lab,
        &["init busybox new --target node2", &format!(r#"query --wait -X POST -d '{{"name": "kept"}}' {backups}"#)],
    );
    refused(lab, "move new --target node3", "its backups would stay on node2 (kept)");
    run(lab, &[&format!("query --wait -X DELETE {backups}/kept"), "move new --target node3", "rename new newer"]);
    let trigger = "config get newer volatile.apply_template";
    assert_eq!([run(lab, &[trigger]), run(lab, &["start newer", trigger])], ["create", ""]);
    run(lab, &["delete newer --force"]);
}

fn a_move_that_fails_goes_back(lab: &Lab) {
    sh(root(&lab.nodes[1], "c1"), "mknod srv/disk b 8 0");
    refused(lab, "move c1 --target node1", "it stays on node2");
    assert_eq!(stored(&lab.nodes[0]), "", "nor is half of it left");
    assert_eq!(run(lab, &["start c1", "exec c1 -- cat /notes"]), "late");
}

fn a_manifest_moves_an_instance(lab: &Lab) {
    let apply = |member: &str, state: &str, code: i32| {
        let web = format!("instances: [{{name: web, image: busybox, state: {state}, members: {{{member}: {{}}}}}}]");
        lab.nodes[2].run_exit(&["apply", &lab.write("web.yaml", &web)], code)
    };
    apply("node1", "running", 0);
    run(lab, &["exec web -- sh -c 'echo kept > /notes'"]);
    assert!(apply("node3", "running", 0).contains("1 restarted"));
    apply("node3", "stopped", 0);
    apply("node2", "running", 0);
    assert_eq!(run(lab, &[&format!("{LIST} web")]), "web,RUNNING,node2,0");
    assert_eq!((run(lab, &["exec web -- cat /notes"]).as_str(), stored(&lab.nodes[0]).as_str()), ("kept", ""));
    lab.nodes[0].run_ok(&["plan", &lab.dir.path().join("web.yaml").to_string_lossy()]);
}

/// The root is made to look as it does on a file system that cannot translate owners.
fn shifted_owners_arrive_as_the_container_sees_them(lab: &Lab) {
    let acl = |user: &str| {
        format!("0x0200000001000600ffffffff02000400{user}04000400ffffffff10000400ffffffff20000400ffffffff")
    };
    let shift = r#"chown -hR 1048583:1048584 rootfs
        mark=$(getfattr --only-values -n trusted.seedbed . | sed 's/"inside"/{"machine":{"first":1048576,"count":65536}}/')
        setfattr -n trusted.seedbed -v "$mark" .
        setfattr rootfs/odd/plain -n system.posix_acl_access -v"#;
    sh(pool(&lab.nodes[2]).join("containers/c3"), &format!("{shift} {}", acl("09001000")));
    run(lab, &["move c3 --target node1"]);
    let found = sh(root(&lab.nodes[0], "c3"), "stat -c %u:%g odd/plain; getfattr -d -m - -e hex odd/plain");
    assert!(found.starts_with("7:8\n") && found.contains(&acl("09000000")), "{found}");
}

#[test]
fn a_move_outlives_the_death_of_either_member_and_nothing_runs_until_it_is_over() {
    if let Some(program) = lacking(&["lxc", "busybox"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client and busybox-static)"));
    }
    with_three(|lab| {
        lab.start_imagined();
        furnish(lab);
        run(lab, &["init --empty c1 --target node1", "snapshot c1 early"]);
        let slow = |node: &Node, step: &str| {
            std::fs::write(
                node.state_dir.join(Faults::SLOW_FILE),
                json!({ format!("{step} c1"): 600_000 }).to_string(),
            )
            .expect("written");
        };
        slow(&lab.nodes[1], "volumes.import");
        slow(&lab.nodes[0], "volumes.remove");
        let moved = lab.write("c1.yaml", "instances: [{name: c1, state: running, members: {node2: {}}}]");
        let mut apply = lab.nodes[2].spawn(&["apply", &moved]);
        for (index, step) in [(1, "root: get it from its last member"), (0, "root: remove it")] {
            wait_for(step, Duration::from_secs(90), || lab.nodes[index].log().contains(step));
            assert_eq!(lab.nodes[0].log().contains("root: remove it"), index == 0, "the source is kept until then");
            assert_eq!(run(lab, &[LIST]), "c1,STOPPED,node2,1");
            refused(lab, "start c1", "is moving");
            let node = &mut lab.nodes[index];
            node.kill9();
            slow(node, "nothing");
            node.start_with(&["--host", "fake"]);
            lab.nodes.iter().for_each(|node| node.wait_members(3, "Online"));
        }
        lab.nodes[2].wait_status("/1.0/instances/c1", "Running");
        apply.wait().expect("its end");
        run(lab, &["restore c1 early"]);
    });
}

#[test]
fn a_copy_survives_a_short_silence_of_its_member_and_fails_when_that_is_offline() {
    if let Some(program) = lacking(&["lxc", "busybox"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client and busybox-static)"));
    }
    with_three(|lab| {
        lab.start_imagined();
        furnish(lab);
        run(lab, &["init --empty c1 --target node1", "config set cluster.offline_threshold=11"]);
        let [one, _, three] = lab.nodes.as_slice() else { panic!("three nodes") };
        let slow = json!({"volumes.import c2": 9_000, "volumes.import c3": 600_000});
        std::fs::write(three.state_dir.join(Faults::SLOW_FILE), slow.to_string()).expect("written");
        let silence_during_copy = |name: &str| {
            let copy = one.spawn(&["copy", "c1", name, "--target", "node3"]);
            let step = format!("object=instance/{name} member=node3 step=root: copy it");
            wait_for(&step, Duration::from_secs(90), || three.log().contains(&step));
            // The operation polls its member every 300 ms.
            std::thread::sleep(Duration::from_secs(1));
            three.signal("STOP");
            copy
        };
        let copy = silence_during_copy("c2");
        std::thread::sleep(Duration::from_secs(4));
        three.signal("CONT");
        let ended = copy.wait_with_output().expect("its end");
        assert!(ended.status.success(), "{}", String::from_utf8_lossy(&ended.stderr));
        assert!(run(lab, &[LIST]).contains("c2,STOPPED,node3"));

        let ended = silence_during_copy("c3").wait_with_output().expect("its end");
        three.signal("CONT");
        let error = String::from_utf8_lossy(&ended.stderr);
        assert!(error.contains("member node3 has gone offline before it finished with instance/c3"), "{error}");
    });
}

#[test]
fn what_has_not_arrived_never_costs_the_original() {
    if let Some(program) = lacking(&["lxc", "busybox"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client and busybox-static)"));
    }
    with_three(|lab| {
        lab.start_imagined();
        furnish(lab);
        run(lab, &["init --empty c1 --target node1", "snapshot c1 early"]);
        let slow = json!({"volumes.import c1": 600_000, "volumes.import c2": 600_000});
        std::fs::write(lab.nodes[2].state_dir.join(Faults::SLOW_FILE), slow.to_string()).expect("written");
        let begin = |words: &[&str], step: &str| {
            let command = lab.nodes[0].spawn(words);
            wait_for(step, Duration::from_secs(90), || lab.nodes[2].log().contains(step));
            command
        };
        let mut copy = begin(&["copy", "c1", "c2", "--target", "node3"], "root: copy it");
        run(lab, &["delete c2"]);
        assert!(!copy.wait().expect("its end").success(), "a copy that was deleted on its way is none");

        let mut moving = begin(&["move", "c1", "--target", "node3"], "root: get it");
        lab.nodes[2].kill9();
        lab.nodes[0].run_ok(&["cluster", "remove", "node3", "--force", "--yes"]);
        assert!(!moving.wait().expect("its end").success());
        refused(lab, "start c1", "seedbed move c1 --target node1");
        lab.nodes[1].run_ok(&["move", "c1", "--target", "node1"]);
        assert_eq!(run(lab, &["restore c1 early", "start c1", LIST]), "c1,RUNNING,node1,1");
        assert_eq!(run(lab, &["stop c1", "move c1 --target @default", LIST]), "c1,STOPPED,node2,1");
    });
}
