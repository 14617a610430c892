//! What went wrong with authorization and projects in LXD and Incus, tried here.

use serde_json::json;

use super::{Remote, admin, query, refused, with_projects, with_projects_on};
use crate::lab::Lab;

const NO_ACCESS: &str = "no access to the project \"bank\"";

#[test]
fn cve_2026_34179_a_restricted_certificate_does_not_change_itself() {
    with_projects(|lab| {
        let shop = Remote::tenant(lab, "shop");
        let path = shop.certificate();
        let before = shop.get(&path);
        for change in [json!({"type": "server"}), json!({"restricted": false}), json!({"projects": ["bank"]})] {
            let reason = if change["type"].is_string() { "type cannot be changed" } else { "may only be renewed" };
            shop.refused(&query("PATCH", &path, &change), reason);
            shop.refused(&query("PUT", &path, &change), reason);
        }
        assert_eq!(shop.get(&path), before);
    });
}

#[test]
fn cve_2026_55621_and_55622_nothing_is_copied_from_or_moved_to_a_foreign_project() {
    with_projects(|lab| {
        admin(lab, "init busybox vault --project bank");
        admin(lab, "storage volume create data vault --project bank");
        let shop = Remote::tenant(lab, "shop");
        shop.ok("init busybox web");
        for (collection, mut source) in [
            ("instances", json!({"type": "copy", "source": "vault"})),
            ("containers", json!({"type": "copy", "source": "vault"})),
            ("storage-pools/data/volumes/custom", json!({"type": "copy", "pool": "data", "name": "vault"})),
            ("storage-pools/data/volumes/custom", json!({"pool": "data", "name": "vault"})),
        ] {
            source["project"] = json!("bank");
            let body = json!({"name": "loot", "source": source});
            shop.refused(&query("POST", &format!("/1.0/{collection}?project=shop"), &body), NO_ACCESS);
        }
        let offered = json!({"name": "loot", "source": {"type": "migration", "secrets": {"source_project": "bank"}}});
        shop.refused(&query("POST", "/1.0/storage-pools/data/volumes/custom?project=shop", &offered), NO_ACCESS);
        let moved = json!({"migration": true, "project": "bank"});
        shop.refused(&query("POST", "/1.0/instances/web?project=shop", &moved), NO_ACCESS);
        let nameless = json!({"name": "loot", "source": ["copy", "", "", "", "vault", "bank"]});
        shop.refused(&query("POST", "/1.0/instances?project=shop", &nameless), "must be an object");
    });
}

#[test]
fn ghsa_mfwv_x733_9446_operations_of_other_projects_are_not_found() {
    with_projects(|lab| {
        let shop = Remote::tenant(lab, "shop");
        admin(lab, "launch busybox vault --project bank --target node2");
        admin(lab, "cluster add node4");
        assert_eq!(shop.ok("operation list --format csv"), "");
        let all = lab.nodes[0].get("/1.0/operations?project=bank").expect("operations");
        let paths: Vec<_> = ["success", "running"].iter().flat_map(|it| all[it].as_array().expect("some")).collect();
        assert!(paths.len() >= 3, "one of each of two members, and the token: {all}");
        for path in paths.iter().filter_map(|path| path.as_str()) {
            for request in [path.to_owned(), format!("{path}/wait?timeout=1"), format!("{path} -X DELETE")] {
                shop.refused(&format!("query {request}"), "Operation not found");
            }
        }
    });
}

#[test]
fn cve_2026_48751_a_snapshot_brings_back_nothing_that_is_forbidden_by_now() {
    with_projects(|lab| {
        admin(lab, "init busybox web -c security.nesting=true --project shop");
        admin(lab, "snapshot web then --project shop");
        admin(lab, "config unset web security.nesting --project shop");
        admin(lab, "project set shop restricted=true");
        refused(lab, "copy web web2 --project shop", "restricted.snapshots");
        refused(lab, "restore web then --project shop", "nesting is forbidden");
        refused(lab, "copy web/then web2 --project shop", "nesting is forbidden");
    });
}

#[test]
fn cve_2026_62940_and_62941_what_a_move_a_copy_or_an_import_brings_along_is_restricted() {
    with_projects(|lab| {
        admin(lab, "project set shop restricted=true");
        admin(lab, "init --empty nested -c security.nesting=true");
        let backup = lab.dir.path().join("backup.tar").display().to_string();
        admin(lab, &format!("export nested {backup}"));
        refused(lab, &format!("import {backup} --project shop"), "nesting is forbidden");
        let copy = json!({"name": "nested", "source": {"type": "copy", "source": "nested", "project": "default"}});
        refused(lab, &query("POST", "/1.0/instances?project=shop", &copy), "nesting is forbidden");

        admin(lab, "init --empty web --project shop --target node1");
        let moved = json!({"migration": true, "config": {"security.nesting": "true"}});
        admin(lab, &query("POST", "/1.0/instances/web?project=shop&target=node2", &moved));
        assert_eq!(admin(lab, "list --project shop -f csv -c nL,security.nesting"), "web,node2,\nexit 0\n");
    });
}

#[test]
fn cve_2026_62313_containers_are_isolated_without_asking_for_it() {
    with_projects_on(Lab::start_all, "rootfs", |lab| {
        admin(lab, "project set shop restricted=true restricted.containers.privilege=isolated");
        let [one, other] = ["c1", "c2"].map(|name| {
            admin(lab, &format!("launch busybox {name} --project shop --target node1"));
            let map = admin(lab, &format!("exec {name} --project shop -- cat /proc/self/uid_map"));
            let numbers: Vec<u64> = map.split_whitespace().map_while(|word| word.parse().ok()).collect();
            numbers[1]..numbers[1] + numbers[2]
        });
        assert!(one.end <= other.start || other.end <= one.start, "{one:?} and {other:?}");
    });
}
