//! Backups, images of instances, and volumes between members.

use std::time::Duration;

use serde_json::json;

use super::{ODD_FILES, described, pool, refused, root, run, sh, stored, with_cluster};
use crate::lab::{Lab, Node, exists, wait_for};

/// The files that the members keep of backups.
pub fn files_left(lab: &Lab) -> String {
    sh(lab.dir.path(), "find node? -maxdepth 2 -path '*/backups/*'")
}

#[test]
fn an_instance_comes_back_from_its_backup_and_from_its_image() {
    with_cluster(|lab| {
        let ([one, two, three], dir) = ([0, 1, 2].map(|at| &lab.nodes[at]), lab.dir.path().display());
        run(lab, &["init busybox c1 --target node2 --config user.when=early"]);
        sh(root(two, "c1"), ODD_FILES);
        let before = described(root(two, "c1"));
        run(
            lab,
            &["snapshot c1 early", "config set c1 user.when=007", "start c1", "exec c1 -- sh -c 'echo late > /notes'"],
        );
        run(lab, &[&format!("export c1 {dir}/c1.tar.gz")]);
        refused(lab, &format!("import {dir}/c1.tar.gz"), "already exists");
        run(lab, &[&format!("import {dir}/c1.tar.gz c2 --storage data")]);
        assert_eq!(described(root(one, "c2")), before);
        assert_eq!(run(lab, &["start c2", "exec c2 -- cat /notes"]), "late");
        assert_eq!(run(lab, &["config get c2 user.when"]), "007");
        assert_eq!(
            run(lab, &["restore c2 early", "exec c2 -- sh -c 'test ! -e /notes'", "config get c2 user.when"]),
            "early"
        );

        let alone = format!("{dir}/alone.tar");
        let said = three.run_exit(&["backup", "export", "c1", &alone, "--no-snapshots", "--compression", "none"], 0);
        assert!(said.contains("warning: instance/c1 is running"), "{said}");
        one.run_ok(&["backup", "import", &alone, "c3", "--target", "node3"]);
        assert_eq!((stored(three).as_str(), &described(root(three, "c3"))), ("containers/c3", &before));
        assert_eq!(files_left(lab), "");

        assert!(one.run_exit(&["publish", "c1"], 1).contains("stop it"));
        run(lab, &["publish c1/early --alias early release=first --compression none", "init early c4 --target node3"]);
        assert_eq!((described(root(three, "c4")), root(three, "c4").join("notes").exists()), (before, false));
        let shown = run(lab, &["image show early"]);
        assert!(shown.contains("os: Busybox") && shown.contains("release: first"), "{shown}");
        one.run_ok(&["publish", "c3", "--alias", "ours"]);
        // With the files of c3, in the same second and without a property of its own it would be the same image.
        assert_eq!(
            run(lab, &["publish c1 --force --alias late release=last", "launch late c5", "exec c5 -- cat /notes"]),
            "late"
        );
        each_format_is_recognised(lab, &format!("{dir}/c1.tar.gz"));
        only_what_nobody_needs_is_cleaned_up(lab);
    });
}

fn each_format_is_recognised(lab: &Lab, export: &str) {
    lab.sh(0, &format!("seedbed backup database db.tar; seedbed backup verify {export}"), &["is an export"]);
    lab.sh(
        1,
        &format!("head -c -6 {export} >cut.tgz; seedbed backup verify cut.tgz"),
        &["the export cut.tgz cannot be used"],
    );
    for command in ["backup restore", "restore --database"] {
        lab.sh(1, &format!("seedbed {command} {export}"), &["seedbed backup import"]);
    }
    for command in ["restore", "import"] {
        lab.sh(1, &format!("seedbed backup {command} db.tar"), &["seedbed restore --database db.tar"]);
    }
    lab.sh(1, "mkdir -p r/keys r/snapshots; touch r/config; seedbed backup verify r/", &["restic repository"]);
}

fn only_what_nobody_needs_is_cleaned_up(lab: &mut Lab) {
    let (all, one) = ("/1.0/instances/c3/backups", &lab.nodes[0]);
    for post in [json!({"name": "first"}), json!({"name": "old", "expires_at": "2020-01-01T00:00:00Z"})] {
        let (_, begun) = one.request("POST", all, Some(&post));
        let ended = one.get(&format!("/1.0/operations/{}/wait", begun["id"].as_str().expect("an operation")));
        assert_eq!(ended.expect("its end")["status"], "Success");
    }
    let rename =
        |to: &str| format!(r#"query --wait -X POST -d '{{"name": "{to}"}}' /1.0/instances/other/backups/first"#);
    run(lab, &["rename c3 other"]);
    refused(lab, &rename("first"), "already exists");
    refused(lab, &rename("a/b"), "without slashes");
    run(lab, &[&rename("kept")]);
    refused(lab, &rename("again"), "Instance backup not found");
    run(lab, &["rename other c3"]);
    lab.nodes[2].kill9();
    sh(&lab.nodes[2].state_dir, "echo half > backups/cut-off");
    lab.nodes[2].start();
    lab.nodes[2].wait_ready();
    wait_for("one backup with its record", Duration::from_secs(90), || files_left(lab).lines().count() == 2);
    assert!(!exists(&lab.nodes[2], "backups/cut-off"));
    assert_eq!(lab.nodes[2].get(all), Some(json!([format!("{all}/kept")])));
}

#[test]
fn a_volume_is_exported_imported_copied_and_moved_between_members() {
    with_cluster(|lab| {
        let ([one, two, three], dir) = ([0, 1, 2].map(|at| &lab.nodes[at]), lab.dir.path().display());
        let files = |node: &Node, name: &str| pool(node).join(format!("custom/default_{name}/files"));
        let volume = |line: &str| run(lab, &[&format!("storage volume {line}")]);
        volume("create data home user.owner=me --target node2");
        sh(files(two, "home"), &format!("chown 9:9 .; {ODD_FILES}"));
        let before = described(files(two, "home"));
        volume("snapshot data home early");
        sh(files(two, "home"), "touch late");

        volume(&format!("export data home {dir}/home.tar.gz"));
        volume(&format!("import data {dir}/home.tar.gz a --target node3"));
        refused(lab, &format!("import {dir}/home.tar.gz"), "cannot be imported: it has the type `custom`");
        one.run_ok(&["storage", "volume", "export", "data", "home", &format!("{dir}/b"), "--compression", "bzip2"]);
        one.run_ok(&["storage", "volume", "import", "data", &format!("{dir}/b"), "b"]);
        volume("copy data/home data/c --target node2 --destination-target node1");
        one.run_ok(&["storage", "volume", "copy", "data/home", "data/d", "--destination-target", "node1"]);
        two.run_ok(&["storage", "volume", "move", "data/d", "data/d", "--destination-target", "node3"]);
        volume("move data/home data/home --target node2 --destination-target node3");
        volume("rename data home e");
        assert_eq!((stored(two).as_str(), files(one, "d").exists(), files_left(lab).as_str()), ("", false, ""));
        for (node, name) in [(three, "a"), (one, "b"), (one, "c"), (three, "d"), (three, "e")] {
            assert_eq!(sh(files(node, name), "stat -c %u .; ls"), "9\nlate\nodd\n", "{name}");
            assert_eq!(volume(&format!("get data {name} user.owner")), "me");
            volume(&format!("restore data {name} early"));
            assert_eq!(
                (&described(files(node, name)), files(node, name).join("late").exists()),
                (&before, false),
                "{name}"
            );
        }
        run(lab, &[r#"query --wait -X POST -d '{"name": "staged"}' /1.0/storage-pools/data/volumes/custom/b/backups"#]);
        let said = one.run_exit(&["storage", "volume", "move", "data/b", "data/b", "--destination-target", "node3"], 0);
        assert!(said.contains("(staged) stay on node1"), "{said}");
    });
}
