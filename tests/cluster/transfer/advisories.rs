//! Hostile backups and requests, after the advisories of LXD and Incus. One daemon is enough for them.

use serde_json::{Value, json};

use super::backups::files_left;
use super::{refused, run, sh, stored};
use crate::instances::lacking;
use crate::lab::{Lab, with};
use seedbed_test_support::skip;

const FURNITURE: &str = "
storage_pools: [{name: data, driver: dir}]
profiles: [{name: default, devices: {root: {type: disk, path: /, pool: data}}}]
projects:
- name: shop
  config: {restricted: 'true', restricted.snapshots: allow, features.profiles: 'false', features.storage.volumes: 'true'}
";

/// Runs a test, after which nothing may be in the directory `outside`, and no backup may be left.
fn with_daemon(test: impl FnOnce(&Lab)) {
    if lacking(&["lxc"]).is_some() {
        return skip("LXD's client is needed (Debian package lxd-client)");
    }
    with(&["10.93.0.1"], |lab| {
        lab.start_all();
        lab.nodes[0].run_ok(&["apply", &lab.write("furniture.yaml", FURNITURE)]);
        sh(lab.dir.path(), "mkdir outside");
        test(lab);
        assert_eq!(sh(lab.dir.path(), "ls -A outside") + &files_left(lab), "");
    });
}

fn harmless() -> Value {
    json!({"name": "c1", "type": "container", "config": {"container": {"profiles": ["default"]}}})
}

fn with_root_of_the_machine() -> Value {
    json!({"name": "early", "profiles": ["default"], "devices": {"all": {"type": "disk", "source": "/", "path": "/mnt"}}})
}

/// Makes `b.tar`, in whose directory `backup` the script has run. Returns the command that imports it.
fn import(lab: &Lab, index: &Value, script: &str) -> String {
    lab.write("index.yaml", &index.to_string());
    let begin = "OUT=$PWD/outside; rm -rf backup; mkdir -p backup/container/rootfs; mv index.yaml backup";
    sh(
        lab.dir.path(),
        &format!("{begin}; (cd backup; {script}); tar --sort=name -cf b.tar backup --transform s/_too//"),
    );
    format!("import {}/b.tar --project shop", lab.dir.path().display())
}

#[track_caller]
fn leaves_nothing(lab: &Lab, line: &str, reason: &str) {
    refused(lab, line, reason);
    assert_eq!(run(lab, &["list --all-projects --format csv"]) + &stored(&lab.nodes[0]), "");
}

#[test]
fn an_imported_container_gets_the_ids_that_the_owners_of_its_files_need() {
    with_daemon(|lab| {
        let map = r#"[{"Isuid":true,"Isgid":true,"Hostid":1000000,"Nsid":0,"Maprange":1000000000}]"#;
        let mut index = harmless();
        index["config"]["container"]["config"] = json!({ "volatile.idmap.next": map });
        for (owner, count) in [(65_535, ""), (100_000, "196608")] {
            let script = format!("touch container/rootfs/file; chown {owner} container/rootfs/file");
            let import = import(lab, &index, &script).replace("--project shop", "--storage data");
            assert_eq!(run(lab, &[&import, "config get c1 security.idmap.size"]), count);
            run(lab, &["delete c1"]);
        }
    });
}

#[test]
fn cve_2026_34178_the_description_that_is_checked_is_the_one_that_is_used() {
    with_daemon(|lab| {
        let hostile = json!({ "container": with_root_of_the_machine() });
        let second = format!("echo '{hostile}' > container/backup.yaml");
        leaves_nothing(lab, &import(lab, &json!({"name": "c1", "config": hostile}), ":"), "in this project");
        leaves_nothing(lab, &import(lab, &json!({"name": "c1"}), &second), "in this project");
        assert_eq!(run(lab, &[&import(lab, &harmless(), &second), "config device show c1 --project shop"]), "{}");
    });
}

#[test]
fn cve_2026_9640_an_imported_snapshot_brings_nothing_that_the_project_forbids() {
    with_daemon(|lab| {
        let mut index = harmless();
        (index["snapshots"], index["config"]["snapshots"]) = (json!(["early"]), json!([with_root_of_the_machine()]));
        run(lab, &[&import(lab, &index, "mkdir -p snapshots/early/rootfs")]);
        refused(lab, "restore c1 early --project shop", "in this project");
        let copy = lab.nodes[0].run_exit(&["copy", "c1/early", "c2", "--project", "shop"], 1);
        assert!(copy.contains("in this project"), "{copy}");
    });
}

#[test]
fn cve_2026_40251_and_40197_snapshots_that_do_not_fit_the_index_are_refused() {
    with_daemon(|lab| {
        for (listed, described, reason) in [
            (json!(["a", "b"]), json!([{"name": "a"}]), "does not describe its snapshot `b`"),
            (json!(["a"]), json!([null]), "cannot be read"),
            (json!(["a", "a"]), json!([{"name": "a"}]), "twice"),
            (json!(["../../a"]), json!([{"name": "../../a"}]), "does not describe"),
            (json!(["a"]), json!([{"name": "a"}]), "it has no `backup/snapshots/a`"),
        ] {
            let mut index = harmless();
            (index["snapshots"], index["config"]["snapshots"]) = (listed, described);
            leaves_nothing(lab, &import(lab, &index, ":"), reason);
        }
        let volume = json!({"name": "v", "type": "custom", "config": {"volume": {}, "volume_snapshots": [null]}});
        leaves_nothing(
            lab,
            &import(lab, &volume, ":").replacen("import", "storage volume import data", 1),
            "cannot be read",
        );
    });
}

#[test]
fn cve_2026_48749_and_48752_no_link_of_a_backup_leads_to_the_machine() {
    with_daemon(|lab| {
        for (script, reason) in [
            ("rmdir container/rootfs; ln -s $OUT container/rootfs", "leads out of itself"),
            ("ln -s $OUT container/templates", "neither a file nor a directory"),
            ("ln -s /etc/shadow container/metadata.yaml", "neither a file nor a directory"),
            ("ln -sf /etc/shadow index.yaml", "is not a file"),
            ("cd container/rootfs; ln -s $OUT a; mkdir a_too; touch a_too/file", "two entries"),
            ("touch a; ln a container/rootfs/a", "a hard link leads out"),
        ] {
            leaves_nothing(lab, &import(lab, &harmless(), script), reason);
        }
        let line = import(
            lab,
            &harmless(),
            "ln -s $OUT/file container/backup.yaml; ln -s $OUT container/exec-output; mknod container/rootfs/disk b 8 0",
        );
        run(lab, &[&line]);
        assert_eq!(sh(super::pool(&lab.nodes[0]), "ls containers/shop_c1; find . -type b"), "rootfs\n");
    });
}

#[test]
fn cve_2026_28384_and_48755_the_name_of_a_compression_is_no_command() {
    with_daemon(|lab| {
        let dir = lab.dir.path().display();
        run(lab, &["init --empty c1", "storage volume create data v"]);
        for command in
            [format!("touch {dir}/outside/file"), format!("zstd -o {dir}/outside/file"), "gzip -9".to_owned()]
        {
            for line in
                [format!("export c1 {dir}/x"), format!("storage volume export data v {dir}/x"), "publish c1".to_owned()]
            {
                refused(lab, &format!("{line} --compression '{command}'"), "choose gzip, bzip2 or none");
            }
        }
    });
}

#[test]
fn cve_2026_55621_and_55622_nothing_is_copied_out_of_another_project() {
    with_daemon(|lab| {
        run(lab, &["init --empty c1 -c security.nesting=true"]);
        // An administrator may name another project, but gets nothing past the restrictions of this one.
        refused(lab, "copy c1 loot --target-project shop", "nesting is forbidden");
        refused(lab, "move c1 --target-project shop", "nesting is forbidden");
        let publish = json!({"source": {"type": "instance", "name": "c1", "project": "default"}});
        assert_eq!(lab.nodes[0].request("POST", "/1.0/images?project=shop", Some(&publish)).0, 404);
        let as_member = json!({"of": "instance/c1", "uid": 1, "part": "alone"});
        assert_eq!(lab.nodes[0].request("POST", "/internal/volumes", Some(&as_member)).0, 403);
    });
}

#[test]
fn a_backup_that_was_cut_off_between_two_files_is_refused() {
    with_daemon(|lab| {
        let line = import(lab, &harmless(), ":");
        // Three directories, and the index with its header.
        sh(lab.dir.path(), "truncate -s $((5 * 512)) b.tar");
        leaves_nothing(lab, &line, "its end is missing");
    });
}

#[test]
fn a_backup_may_have_more_snapshots_than_the_log_has_entries() {
    with_daemon(|lab| {
        let (mut index, names) = (harmless(), Vec::from_iter((1..=60).map(|number| format!("s{number}"))));
        index["config"]["snapshots"] = names.iter().map(|name| json!({ "name": name })).collect();
        index["snapshots"] = json!(names);
        run(lab, &[&import(lab, &index, "mkdir -p $(seq -f snapshots/s%g 60)"), "snapshot c1 new --project shop"]);
        assert_eq!(sh(super::pool(&lab.nodes[0]), "ls containers-snapshots/shop_c1 | wc -l"), "61\n");
    });
}

#[test]
fn a_backup_fills_neither_the_memory_nor_more_than_its_project_may_have() {
    with_daemon(|lab| {
        let line = import(lab, &harmless(), ":");
        let mut bomb = tar::Builder::new(Vec::new());
        bomb.append_pax_extensions([("SCHILY.xattr.user.x", vec![0; 1_000_000].as_slice())]).expect("in memory");
        bomb.append_dir("backup/container/rootfs", lab.dir.path()).expect("in memory");
        std::fs::write(lab.dir.path().join("one"), bomb.get_ref()).expect("written");
        // Three directories and the index, and then the same directory again and again.
        sh(lab.dir.path(), "gzip one; (head -c $((5 * 512)) b.tar | gzip; cat $(yes one.gz | head -300)) > bomb");
        leaves_nothing(lab, &line.replace("b.tar", "bomb"), "would fill the memory");
        run(lab, &["project set shop limits.disk=1KiB"]);
        leaves_nothing(lab, &import(lab, &harmless(), ":"), "larger than limits.disk");
    });
}
