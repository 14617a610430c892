//! Instances and volumes in other pools and projects and under other names, and copies that follow their source.

use serde_json::json;

use super::{ODD_FILES, described, refused, root, run, sh, stored, with_cluster};
use crate::lab::Lab;

const LIST: &str = "list --all-projects -f csv -c enbLS";

fn add_pool(lab: &Lab) {
    lab.nodes[0].run_ok(&["apply", &lab.write("pool.yaml", "storage_pools: [{name: other, driver: dir}]")]);
}

/// The hardware address and the file `/notes` of an instance, which runs for that.
fn inside(lab: &Lab, name: &str) -> String {
    let read = format!("exec {name} -- cat /sys/class/net/eth0/address /notes");
    let said = run(lab, &[&format!("start {name}"), &read]);
    run(lab, &[&format!("stop --force {name}")]);
    said
}

#[test]
fn an_instance_changes_pools_and_stays_itself() {
    with_cluster(|lab| {
        add_pool(lab);
        let one = &lab.nodes[0];
        run(lab, &["init busybox c1 --target node1", "config device override c1 eth0 ipv4.address=10.77.0.9"]);
        sh(root(one, "c1"), &format!("echo kept > notes; {ODD_FILES}"));
        let (files, before) = (described(root(one, "c1")), inside(lab, "c1"));
        run(lab, &["snapshot c1 early", r#"query --wait -X POST -d '{"name": "b"}' /1.0/instances/c1/backups"#]);

        run(lab, &["start c1"]);
        refused(lab, "move c1 --storage other", "is running: stop it first");
        run(lab, &["config set c1 security.protection.delete=true"]);
        assert!(one.run_exit(&["delete", "c1", "--force"], 1).contains("Nothing was stopped or deleted"));
        assert_eq!(run(lab, &["list c1 --format csv --columns s"]), "RUNNING");
        run(lab, &["stop --force c1"]);
        refused(lab, "move c1 --storage other", "is protected");
        run(lab, &["config unset c1 security.protection.delete"]);
        refused(lab, "move c1 --storage data", "in that pool and project already");
        refused(lab, "move c1 --storage nowhere", "not found");

        assert_eq!(run(lab, &["move c1 --storage other", LIST]), "default,c1,other,node1,1");
        assert_eq!((inside(lab, "c1"), stored(one)), (before.clone(), String::new()));
        assert_eq!(one.get("/1.0/instances/c1/backups"), Some(json!(["/1.0/instances/c1/backups/b"])));
        assert_eq!(
            run(lab, &["restore c1 early", "move c1 c2 --storage data --instance-only", LIST]),
            "default,c2,data,node1,0"
        );
        assert_eq!(described(root(one, "c2")), files);

        run(lab, &["init busybox taken --target node1", "query --wait -X DELETE /1.0/instances/c2/backups/b"]);
        refused(lab, "move c2 taken --target node2", "already in use");
        assert_eq!(run(lab, &["delete taken", "move c2 c3 --target node2", LIST]), "default,c3,data,node2,0");
        assert_eq!(inside(lab, "c3"), before);

        // A device node is not sent to another member.
        sh(root(&lab.nodes[1], "c3"), "mknod srv/disk b 8 0");
        let away = r#"query --wait -X POST -d '{"migration": true, "pool": "other"}' '/1.0/instances/c3?target=node3'"#;
        refused(lab, away, "instance/c3 stays as it was");
        assert_eq!((run(lab, &[LIST]).as_str(), inside(lab, "c3")), ("default,c3,data,node2,0", before));
    });
}

#[test]
fn instances_and_volumes_change_projects() {
    with_cluster(|lab| {
        run(
            lab,
            &["project create shop -c features.profiles=false", "init busybox c1 --target node1", "snapshot c1 s"],
        );
        sh(root(&lab.nodes[0], "c1"), "echo kept > notes");
        let before = inside(lab, "c1");
        run(lab, &["copy c1 c2 --target-project shop", "copy c1/s c3 --target-project shop --target node2"]);
        let copied = inside(lab, "c2 --project shop");
        assert!(copied.ends_with("kept") && copied != before, "a copy has another address: {copied}");
        refused(lab, "move c1 c2 --target-project shop", "already exists");
        let all = run(lab, &["move c1 --target-project shop", LIST]);
        assert_eq!(all, "shop,c1,data,node1,1\nshop,c2,data,node1,1\nshop,c3,data,node2,0");
        assert_eq!(inside(lab, "c1 --project shop"), before);
        add_pool(lab);
        lab.nodes[1].run_ok(&["move", "c3", "--project", "shop", "--target-project", "default", "--storage", "other"]);
        lab.nodes[2].run_ok(&["copy", "c1", "c2", "--refresh", "--project", "shop"]);
        assert_eq!(run(lab, &["list -f csv -c nbL"]), "c3,other,node2");
        assert_eq!(inside(lab, "c2 --project shop"), copied);

        let volumes = |project: &str| {
            run(lab, &[&format!("storage volume list data type=custom -f csv -c n --project {project}")])
        };
        run(
            lab,
            &[
                "storage volume create data home user.a=1",
                "storage volume copy data/home data/copy --target-project shop",
            ],
        );
        run(lab, &["storage volume move data/home data/home --target-project shop"]);
        assert_eq!([volumes("default"), volumes("shop")], ["", "copy\nhome"]);
        assert_eq!(run(lab, &["storage volume get data home user.a --project shop"]), "1");
    });
}

#[test]
fn a_copy_is_refreshed() {
    with_cluster(|lab| {
        run(lab, &["launch busybox c1 --target node1", "exec c1 -- sh -c 'echo first > /notes'"]);
        run(lab, &["copy c1 c2 --refresh --target node2", "snapshot c2 own"]);
        let before = inside(lab, "c2");
        assert!(before.ends_with("first"), "{before}");
        run(lab, &["snapshot c1 new", "exec c1 -- sh -c 'echo second > /notes'", "start c2"]);
        refused(lab, "copy c1 c2 --refresh", "is running: stop it first");
        run(lab, &["stop --force c2"]);
        refused(lab, "copy c1 c2 --refresh --instance-only", "would lose its snapshots");
        refused(lab, "copy c2 c2 --refresh", "from itself");
        assert_eq!(run(lab, &["copy c1 c2 --refresh", LIST]), "default,c1,data,node1,1\ndefault,c2,data,node2,1");
        assert_eq!(inside(lab, "c2"), before.replace("first", "second"));
        assert_eq!(run(lab, &["restore c2 new", "file pull c2/notes -"]), "first");
        run(lab, &["delete --force c1"]);
    });
}

#[test]
fn the_keys_of_a_root_go_with_snapshots_copies_and_backups() {
    with_cluster(|lab| {
        add_pool(lab);
        let key = |volume: &str| run(lab, &[&format!("storage volume get data container/{volume} user.a")]);
        run(lab, &["init busybox c1 --storage other", "config device set c1 root size=1GiB"]);
        run(lab, &["storage volume set other container/c1 user.a=early", "snapshot c1 s", "config set c1 user.b=1"]);
        run(lab, &["storage volume set other container/c1 user.a=late"]);
        refused(lab, "storage volume set other container/c1 size=2GiB", "set `size` on the root disk");
        refused(lab, "storage volume show data container/c1", "not found");
        let (snapshot, described) =
            ("/1.0/storage-pools/other/volumes/container/c1/snapshots/s", json!({"description": "mine"}));
        assert_eq!(lab.nodes[0].request("PATCH", snapshot, Some(&described)).0, 200);

        let backup = lab.dir.path().join("c1.tgz").display().to_string();
        run(lab, &["copy c1 c2 --storage data", "copy c1/s c3 --storage data", &format!("export c1 {backup}")]);
        // The pool of the backup is gone, so that of the default profile takes its place.
        run(lab, &["delete c1", "storage delete other", &format!("import {backup} c4")]);
        assert_eq!(["c2", "c2/s", "c3", "c4", "c4/s"].map(key), ["late", "early", "early", "late", "early"]);
        assert!(run(lab, &["storage volume list data -f csv -c tnd"]).contains("container (snapshot),c4/s,mine"));
        run(lab, &["restore c4 s"]);
        assert_eq!(key("c4"), "early");
    });
}

#[test]
fn only_a_person_moves_an_instance_to_a_namesake_of_its_volume_and_is_told() {
    with_cluster(|lab| {
        run(lab, &["storage volume create data v --target node1", "storage volume create data v --target node2"]);
        run(lab, &["init busybox c1 --target node2", "config device add c1 v disk pool=data source=v path=/srv"]);
        assert_eq!(run(lab, &["cluster evacuate node2 --force", "list c1 -f csv -c L"]), "node2");
        lab.sh(0, "seedbed move c1 --target node1", &["without the files of storage-volume/data/custom/v@node2"]);
    });
}
