//! How clients become trusted, and what a restricted one can reach.

use std::time::Duration;

use serde_json::json;

use super::{Remote, admin, query, refused, token, with_projects};
use crate::lab::wait_for;

#[test]
fn a_token_admits_one_client_as_it_was_invited_and_a_password_any() {
    with_projects(|lab| {
        let [ann, eve] = ["ann", "eve"].map(|name| Remote { lab, name });
        let first = token(lab, "--name ann --restricted --projects shop");
        assert!(admin(lab, "config trust list-tokens").contains("ann"));
        assert!(!admin(lab, "cluster list-tokens").contains("ann"));
        ann.ok(&format!("remote add cloud {first}"));
        let own = &ann.get("cloud:/1.0/certificates?recursion=1")[0];
        assert_eq!(json!([own["name"], own["restricted"], own["projects"]]), json!(["ann", true, ["shop"]]));

        let ours = |line: &str| lab.nodes[0].run_ok(&line.split(' ').collect::<Vec<_>>());
        let revoked = ours("config trust add --name eve --projects shop");
        assert!(ours("config trust list-tokens").contains("eve"));
        ours("config trust revoke-token eve");
        admin(lab, "config set core.remote_token_expiry=1S core.trust_password=sesame");
        let expired = token(lab, "--name eve");
        wait_for("its expiry", Duration::from_secs(60), || !ours("config trust list-tokens").contains("eve"));
        for spent in [first, revoked, expired] {
            eve.refused(&format!("remote add cloud {}", spent.trim()), "used or revoked, or has expired");
        }
        refused(lab, "config trust add --name eve --restricted --projects none", "not found");
        eve.refused("remote add cloud 10.93.0.2 --accept-certificate --password wrong", "not authorized");
        eve.ok("remote add cloud 10.93.0.2 --accept-certificate --password sesame");
        assert!(eve.ok("cluster list cloud:").contains("node3"));

        let certificate = ann.get("cloud:/1.0/certificates")[0].as_str().expect("a path").to_owned();
        admin(lab, &format!("query -X DELETE {certificate}"));
        admin(lab, &format!("config trust add {}/ann/client.crt --type metrics", lab.dir.path().display()));
        assert!(ann.ok("query cloud:/1.0/metrics").contains("seedbed_raft_term"));
        ann.refused("project list cloud:", "not authorized");
    });
}

#[test]
fn a_restricted_client_works_in_its_project_and_reaches_nothing_else() {
    with_projects(|lab| {
        admin(lab, "init busybox vault --project bank");
        let (shop, bank) = (Remote::tenant(lab, "shop"), Remote::tenant(lab, "bank"));
        shop.ok("launch busybox web --target node2");
        assert!(shop.ok("exec web -- hostname").contains("web"));
        shop.ok(&format!("file push {} web/notes", lab.write("notes", "{no JSON")));
        for line in ["snapshot web", "copy web/snap0 web2", "profile create small", "storage volume create data home"] {
            shop.ok(line);
        }
        let backup = lab.dir.path().join("backup.tar").display().to_string();
        shop.ok("move web2 --target node3");
        shop.ok(&format!("export web2 {backup} --compression none"));
        shop.ok(&format!("import {backup} web3"));
        shop.ok("storage volume snapshot data home");
        assert_eq!(shop.get("/1.0/projects"), json!(["/1.0/projects/shop"]));
        assert_eq!(shop.get("/1.0/certificates").as_array().map(Vec::len), Some(1));
        assert_eq!(shop.get("/1.0")["config"], json!({}));
        let pool = shop.get("/1.0/storage-pools/data?target=node1");
        assert_eq!(pool["config"], json!({}));
        assert!(pool["used_by"].as_array().expect("users").iter().all(|it| it.to_string().contains("project=shop")));
        for line in [
            "list --project bank",
            "list --all-projects",
            "exec vault --project bank -- id",
            "project show bank",
            "project set shop limits.cpu=9",
            "project create mine",
            "image delete busybox",
            "publish web2",
            "network create br9",
            "storage delete data",
            "config set user.owner=me",
            "config trust add --name friend",
            "cluster add node4",
            "query '/1.0/events?project=bank'",
            "query /1.0/seedbed/objects",
            "query /1.0/metrics",
            "query '/1.0/instances?project=&project=bank&project=shop'",
            "query '/1.0/instances/web/later-route?project=shop'",
        ] {
            shop.refused(line, "not authorized");
        }
        bank.ok("profile show default");
        bank.refused("profile set default user.owner=me", "no access to the project \"default\"");
    });
}

#[test]
fn a_restricted_client_hears_of_its_project_for_as_long_as_it_has_it() {
    with_projects(|lab| {
        let (tenant, events) = (Remote::tenant(lab, "default"), lab.write("events", ""));
        let mut monitor =
            lab.nodes[2].spawn_program(&["sh", "-c", &format!("exec {} > {events}", tenant.command("monitor"))]);
        let (heard, mut round) = (|| std::fs::read_to_string(&events).expect("events"), 0);
        wait_for("the monitor", Duration::from_secs(60), || {
            round += 1;
            admin(lab, &format!("profile create p{round}"));
            heard().contains("profile-created")
        });
        for line in
            ["project create hidden", "cluster add hidden", "init busybox hidden --project bank", "profile delete p1"]
        {
            admin(lab, line);
        }
        wait_for("the last event", Duration::from_secs(60), || heard().contains("profile-deleted"));
        assert!(!heard().contains("hidden"), "{}", heard());

        admin(lab, &query("PATCH", &tenant.certificate(), &json!({"projects": ["shop"]})));
        wait_for("the end of the stream", Duration::from_secs(60), || monitor.try_wait().is_ok_and(|it| it.is_some()));
        monitor.wait().expect("its end");
        tenant.refused("list", "not authorized");
        tenant.ok("list --project shop");
    });
}
