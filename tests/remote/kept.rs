//! Data that an apply sets aside, its ways back, and `protect` against the server's own client.

use serde_json::{Value, json};

use crate::server::{Server, assert_has, eventually, with};

const OWNER: &str = "--source site --prune --max-deletes 20";
const BASE: &str = "storage_pools: [{name: data, driver: dir, delete: allow}]\n";
const ROOT: &str = "root: {type: disk, path: /, pool: data}";

/// A database with a volume, a profile, and a fixed address in its own network.
fn database(name: &str) -> String {
    format!(
        "{BASE}networks: [{{name: br-kept, config: {{ipv4.address: 10.93.0.1/24, ipv6.address: none}}}}]
profiles: [{{name: db, devices: {{{ROOT}}}}}]
storage_volumes: [{{name: orders, pool: data, delete: allow}}]
instances:
- name: {name}
  image: tiny
  state: running
  delete: allow
  profiles: [db]
  config: {{user.token: hush-token}}
  devices:
    eth0: {{type: nic, network: br-kept, ipv4.address: 10.93.0.9}}
    data: {{type: disk, path: /srv, pool: data, source: orders}}
"
    )
}

fn stopped(fields: &str) -> String {
    format!("{BASE}instances: [{{name: app, delete: allow, rebuild: allow, devices: {{{ROOT}}}, {fields}}}]\n")
}

fn kept(server: &Server) -> Vec<Value> {
    serde_json::from_str(&server.seedbed(0, "kept list -f json")).expect("a list")
}

fn id_of(server: &Server, kind: &str) -> String {
    let found =
        kept(server).into_iter().find(|item| item["instance"].as_str().is_some_and(|key| key.starts_with(kind)));
    found.expect("kept data")["id"].as_str().expect("an id").to_owned()
}

fn volatile(server: &Server, instance: &str, key: &str) -> String {
    server.sh(&format!("lxc config get {instance} volatile.{key}"))
}

#[test]
fn a_pruned_instance_and_its_volume_return_whole_by_a_revert_a_rollback_and_a_restore() {
    with(|server| {
        server.import_image("tiny");
        server.apply(&database("kept-db"), OWNER);
        server.sh("lxc exec kept-db -- sh -c 'echo root >/witness; echo volume >/srv/witness'");
        server.sh(r#"lxc query --wait -X POST /1.0/instances/kept-db/snapshots -d '{"name": "before"}'"#);
        let identity = || ["uuid", "eth0.hwaddr", "cloud-init.instance-id"].map(|key| volatile(server, "kept-db", key));
        let before = identity();
        let assert_whole = || {
            assert_eq!(server.sh("lxc exec kept-db -- cat /witness /srv/witness"), "root\nvolume\n");
            assert!(server.has("/1.0/instances/kept-db/snapshots/before"));
            assert_eq!((identity(), kept(server).len()), (before.clone(), 0));
            assert_eq!(server.get("/1.0/instances/kept-db")["config"].get("user.seedbed.kept"), None);
        };

        assert_has(&server.apply(BASE, OWNER), &["they are kept for 7d"]);
        for path in ["instances/kept-db", "profiles/db", "networks/br-kept", "storage-pools/data/volumes/custom/orders"]
        {
            assert!(!server.has(&format!("/1.0/{path}")), "{path}");
        }
        let aside = server.get(&format!("/1.0/instances/seedbed-kept-{}", id_of(server, "instance")));
        assert_eq!((&aside["status"], &aside["config"]["boot.autostart"]), (&json!("Stopped"), &json!("false")));
        assert_has(&server.seedbed(0, "status"), &["kept data: 2 items"]);
        server.seedbed(0, "drift");
        let shown =
            server.seedbed(0, "export --with-sources") + &server.get("/1.0/profiles/seedbed-inventory").to_string();
        assert!(!shown.contains("name: seedbed-kept") && !shown.contains("hush"), "{shown}");
        assert_has(&server.apply(&database("kept-db"), OWNER), &["gets the kept data"]);
        assert_whole();

        server.apply(BASE, OWNER);
        server.sh("SEEDBED_CONF=$PWD/other seedbed --remote local rollback");
        assert_whole();
        server.seedbed(0, "drift");

        let site = database("kept-db");
        server.apply(&site[..site.find("storage_volumes").expect("a section")], OWNER);
        let id = id_of(server, "instance");
        server.seedbed(0, &format!("kept restore {id} --as kept-copy"));
        assert_eq!(server.sh("lxc file pull kept-copy/witness -"), "root\n");
        for name in ["kept-copy", "seedbed-kept-x"] {
            assert_has(&server.seedbed(5, &format!("kept restore {id} --as {name}")), &["taken or reserved"]);
        }
        assert_has(&server.seedbed(0, &format!("kept restore {id}")), &["orders", "instance/kept-db"]);
        assert_whole();
    });
}

#[test]
fn only_recorded_data_is_destroyed_and_only_after_its_time() {
    with(|server| {
        server.import_image("tiny");
        let with_time = |time: &str, site: &str| format!("config: {{storage.keep_deleted: '{time}'}}\n{site}");
        server.apply(&stopped("image: tiny"), OWNER);
        server.apply(BASE, OWNER);
        let id = id_of(server, "instance");
        assert_has(&server.apply("profiles: [{name: default}]", OWNER), &["storage-pool/data", "kept data"]);
        server.seedbed(0, &format!("kept delete {id} --yes"));
        assert_eq!(server.get("/1.0/instances"), json!([]));
        server.seedbed(0, "rollback 2");
        assert_has(&server.seedbed(5, "rollback 1"), &["finds no kept data for instance/app", "--yes"]);
        server.seedbed(0, "rollback 1 --yes");

        server.apply(&with_time("1s", &stopped("image: tiny")), OWNER);
        assert_has(&server.seedbed(0, "export --with-sources"), &["storage.keep_deleted: 1s"]);
        server.sh("lxc init --empty seedbed-kept-theirs -s data");
        server.apply(&with_time("1s", BASE), OWNER);
        eventually("the end of its time", || {
            server.seedbed(0, &format!("apply site.yaml {OWNER}"));
            server.get("/1.0/instances") == json!(["/1.0/instances/seedbed-kept-theirs"])
        });
        assert_has(&server.seedbed(1, "kept delete theirs --yes"), &["leaves it alone"]);
        server.sh("lxc delete seedbed-kept-theirs");

        for site in [stopped("image: tiny"), BASE.to_owned()] {
            server.apply(&with_time("0", &site), OWNER);
        }
        assert_eq!(server.get("/1.0/instances"), json!([]));
    });
}

#[test]
fn a_rebuild_keeps_the_earlier_root_and_follows_the_user_data() {
    with(|server| {
        ["tiny", "newer"].into_iter().for_each(|alias| server.import_image(alias));
        let site =
            |image: &str| stopped(&format!("image: {image}, config: {{volatile.eth0.hwaddr: '00:16:3e:00:00:09'}}"));
        let pool = "node1/storage-pools/data/containers/app/rootfs";
        let root = || server.sh(&format!("cat {pool}/etc/alias {pool}/witness 2>/dev/null || true"));
        server.apply(&site("tiny"), "");
        server.sh("echo mine | lxc file push - app/witness; lxc config set app user.own=1");
        server.apply(&site("newer"), "");
        assert_eq!((root(), server.sh("lxc config get app user.own")), ("newer\n".to_owned(), "1\n".to_owned()));
        server.apply(&site("tiny"), "");
        assert_eq!(root(), "tiny\nmine\n");
        server.seedbed(0, &format!("kept restore {}", id_of(server, "instance")));
        assert_eq!(root(), "newer\n");
        server.seedbed(0, &format!("kept restore {}", id_of(server, "instance")));
        assert_eq!(root(), "tiny\nmine\n");

        server.apply(&site("newer").replace("name: app", "name: next, renamed_from: app"), "");
        server.seedbed(0, "rollback");
        assert_eq!(root(), "tiny\nmine\n");

        let seeded = |data: &str| {
            let instance = stopped("image: tiny, profiles: [seed], rebuild_on: [cloud-init.user-data]");
            format!("{instance}profiles: [{{name: seed, config: {{cloud-init.user-data: '#!/bin/{data}'}}}}]")
        };
        server.apply(&seeded("true").replace(", rebuild_on: [cloud-init.user-data]", ""), "");
        server.apply(&seeded("true"), "");
        assert_eq!(root(), "tiny\nmine\n");
        assert_has(&server.apply(&seeded("false"), ""), &["1 rebuilt"]);
        assert_eq!(root(), "tiny\n");
        server.seedbed(0, "rollback");
        assert_eq!(root(), "tiny\nmine\n");
        server.write("site.yaml", &seeded("true"));
        server.seedbed(0, "plan site.yaml");
    });
}

#[test]
fn a_root_that_cannot_start_is_replaced_without_a_start() {
    with(|server| {
        server.import_image("tiny");
        server.sh("rm image/rootfs/sbin/init; tar -C image -cf hollow.tar metadata.yaml rootfs");
        server.sh("lxc image import hollow.tar --alias hollow");
        let site = |image: &str| stopped(&format!("image: {image}, state: running")).replace("app", "kept-app");
        server.apply(&site("tiny"), "");
        server.sh("lxc exec kept-app -- touch /witness");
        server.write("bad.yaml", &site("hollow"));
        assert_has(&server.seedbed(1, "apply bad.yaml --rollback"), &["the apply was rolled back"]);
        server.sh("lxc exec kept-app -- test -e /witness");
        for way_back in ["rollback", "apply site.yaml"] {
            assert_has(&server.seedbed(1, "apply bad.yaml"), &["its earlier one is kept as kept-app-"]);
            server.seedbed(0, way_back);
            server.sh("lxc exec kept-app -- test -e /witness");
        }
    });
}

#[test]
fn a_plan_says_where_kept_data_is_in_the_way() {
    with(|server| {
        server.import_image("tiny");
        let site = |instances: &str| {
            let features = "features.images: false, features.profiles: false";
            format!(
                "{BASE}projects: [{{name: shop, config: {{limits.instances: 1, {features}}}}}]\ninstances: [{instances}]"
            )
        };
        let instance =
            |name: &str| format!("{{name: {name}, project: shop, image: tiny, delete: allow, devices: {{{ROOT}}}}}");
        server.apply(&site(&instance("first")), OWNER);
        server.apply(&site(""), OWNER);
        server.write("site.yaml", &site(&instance("second")));
        assert_has(
            &server.seedbed(1, &format!("plan site.yaml {OWNER}")),
            &["would exceed its limits.instances", "kept delete"],
        );
        assert_has(&server.apply(BASE, OWNER), &["project/shop is no longer declared, but stays: it has kept data"]);
        server.apply(&site(&instance("first")), OWNER);
        server.write("site.yaml", &site(&instance("seedbed-kept-mine")));
        assert_has(&server.seedbed(1, &format!("plan site.yaml {OWNER}")), &["gives such names to kept data"]);
    });
}

#[test]
fn a_rollback_leaves_the_limit_that_its_kept_data_needs() {
    with(|server| {
        server.import_image("tiny");
        let site = |names: &[&str]| {
            let config = format!("limits.instances: {}, features.images: false, features.profiles: false", names.len());
            let instance = |name: &&str| {
                format!("{{name: {name}, project: shop, image: tiny, delete: allow, devices: {{{ROOT}}}}}")
            };
            let instances = names.iter().map(instance).collect::<Vec<_>>().join(", ");
            format!("{BASE}projects: [{{name: shop, config: {{{config}}}}}]\ninstances: [{instances}]")
        };
        server.apply(&site(&["first"]), OWNER);
        server.apply(&site(&["first", "second"]), OWNER);
        server.write("site.yaml", &site(&["first"]));
        assert_has(&server.seedbed(1, &format!("plan site.yaml {OWNER}")), &["raise the limit for this apply"]);

        // The first rollback sets the instance aside, and the second finds it kept.
        for warning in ["no room for its new data", "no room for its kept data"] {
            assert_has(&server.seedbed(0, "rollback 1"), &[warning]);
            assert_has(&server.seedbed(0, "kept list"), &["second"]);
            assert_eq!(server.sh("lxc project get shop limits.instances").trim(), "2");
        }
    });
}

#[test]
fn the_client_of_the_server_deletes_no_protected_instance_or_volume() {
    with(|server| {
        server.import_image("tiny");
        let site = |protect: bool| {
            let volume = format!("storage_volumes: [{{name: orders, pool: data, protect: {protect}}}]");
            stopped(&format!("image: tiny, protect: {protect}")) + &volume
        };
        let deletions = ["lxc delete app", "lxc storage volume delete data orders"];
        let assert_refused = || deletions.iter().for_each(|line| assert_ne!(server.try_on(1, line).0, 0, "{line}"));
        server.apply(&site(true), "");
        assert_refused();
        server.seedbed(0, "drift");
        let exported = server.seedbed(0, "export");
        assert!(!exported.contains("security.protection") && !exported.contains("seedbed"), "{exported}");
        server.sh("lxc config unset app security.protection.delete");
        server.seedbed(0, "apply site.yaml");
        assert_refused();

        server.apply(&site(false), "");
        server.seedbed(0, "protect instance/app storage-volume/data/custom/orders");
        assert_refused();
        server.seedbed(0, "remote release");
        assert_eq!(server.sh("lxc config get user.seedbed.key").trim(), "");
        deletions.iter().for_each(|line| drop(server.sh(line)));
    });
}

#[test]
fn a_volume_that_no_profile_can_guard_is_not_called_protected() {
    with(|server| {
        let site = |protect: bool| {
            format!(
                "{BASE}projects: [{{name: shop, config: {{features.profiles: false}}}}]
storage_volumes: [{{name: orders, project: shop, pool: data, protect: {protect}}}]"
            )
        };
        server.write("site.yaml", &site(true));
        assert_has(&server.seedbed(1, "apply site.yaml"), &["cannot be protected", "features.profiles"]);
        assert!(!server.has("/1.0/projects/shop"));
        server.apply(&site(false), "");
        assert_has(&server.seedbed(1, "protect storage-volume/shop:data/custom/orders"), &["cannot be protected"]);
    });
}
