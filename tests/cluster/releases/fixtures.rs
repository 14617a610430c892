//! What earlier releases have stored still opens, with every object: see tests/fixtures/README.md.

use std::fs;
use std::time::Duration;

use seedbed_kinds::hold;
use seedbed_model::Key;
use serde_json::{Value, json};

use crate::lab::{Lab, Node, wait_for, with};
use crate::maintenance::upgrade;

const RELEASES: [&str; 6] = [FORMAT_0, "a5b9871b", "47866fb4", "6b3c8e9a", "0e951351", "de69ab36"];
/// The release without instances, volumes and backups.
const FORMAT_0: &str = "bc97785";
const SECRET_VARIABLE: &str = "environment.DB_PASSWORD";
pub const TIMEOUT: Duration = Duration::from_secs(90);

pub fn fixture(release: &str, name: &str) -> String {
    format!("{}/tests/fixtures/{release}/{name}", env!("CARGO_MANIFEST_DIR"))
}

/// Unpacks an archive of state directories, and returns what was recorded with them.
pub fn unpack(lab: &Lab, archive: &str) -> Value {
    let dir = lab.dir.path();
    let line = format!("chmod 711 . && tar --numeric-owner --xattrs --xattrs-include='*' -xf {archive}");
    let out = lab.nodes[0].type_in(dir, &line);
    assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
    serde_json::from_slice(&fs::read(dir.join("recorded.json")).expect("the record")).expect("JSON")
}

/// Starts a daemon at the recorded path and time, so that holds, tokens and saved plans have not expired.
fn start(node: &mut Node, recorded: &Value) {
    start_on("linux", node, recorded);
}

pub fn start_on(host: &str, node: &mut Node, recorded: &Value) {
    let skew = recorded["time"].as_i64().expect("a time") + 60 - jiff::Timestamp::now().as_second();
    let script = format!(
        "mount -t tmpfs none /dev/shm; mount -t tmpfs none /var/lib; mkdir /var/lib/seedbed
        mkdir -p {0}; mount --bind {0} /var/lib/seedbed
        export 'LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1' FAKETIME={skew:+} FAKETIME_DONT_FAKE_MONOTONIC=1
        exec \"$0\" daemon --host {host}",
        node.state_dir.display()
    );
    node.start_as(&["sh", "-ec", &script], &[]);
}

/// Whether `now` has everything that `then` has. A later release may add fields.
pub fn keeps(now: &Value, then: &Value) -> bool {
    match then.as_object() {
        Some(fields) => fields.iter().all(|(name, value)| keeps(&now[name], value)),
        None => now == then,
    }
}

/// A recorded object without what a running daemon updates by itself.
fn lasting(object: &Value) -> Value {
    let mut object = object.clone();
    let remove = |value: &mut Value, names: &[&str]| {
        value.as_object_mut().into_iter().for_each(|fields| fields.retain(|name, _| !names.contains(&name.as_str())));
    };
    // Format 0 wrote the key of a held object differently.
    if object["key"]["kind"] == "hold" && object["rollout"].is_string() {
        let held: Key = object["spec"]["key"].as_str().expect("a text").parse().expect("a key");
        (object["key"]["name"], object["spec"]["key"]) = (json!(hold::name_of(&held)), json!(held.to_string()));
    }
    // Since a5b9871b this route hides the variable. `opens_release` reads it through the profile's own.
    for field in ["spec", "applied"] {
        object.pointer_mut(&format!("/{field}/config")).into_iter().for_each(|it| remove(it, &[SECRET_VARIABLE]));
    }
    match object["key"]["kind"].as_str() {
        Some("source-status" | "webhook-status") => return json!({"key": object["key"], "uid": object["uid"]}),
        Some("member") => {
            remove(&mut object["spec"], &["api_extensions", "extensions_digest", "version", "schema", "schema_min"])
        }
        _ => {}
    }
    remove(&mut object, &["generation", "updated_at", "referred", "phase", "rollout"]);
    for placement in object["placements"].as_object_mut().into_iter().flat_map(|all| all.values_mut()) {
        *placement = json!({"config": placement["config"]});
    }
    object
}

pub fn stored(node: &Node) -> Vec<Value> {
    let mut state = None;
    wait_for("the objects", TIMEOUT, || {
        state = node.get("/1.0/seedbed/objects");
        state.is_some()
    });
    state.and_then(|state| state["objects"].as_array().cloned()).expect("a list")
}

fn assert_has_all(node: &Node, recorded: &Value, is_expected: impl Fn(&Value) -> bool) {
    let count = recorded["objects"].as_array().expect("a list").len();
    assert!(count > 25, "only {count} objects were recorded");
    assert_has_objects(node, recorded, is_expected);
}

/// The member has the recorded objects, and no others.
pub fn assert_has_objects(node: &Node, recorded: &Value, is_expected: impl Fn(&Value) -> bool) {
    let (now, then) = (stored(node), recorded["objects"].as_array().expect("a list"));
    let then: Vec<Value> = then.iter().map(lasting).collect();
    for then in then.iter().filter(|object| is_expected(object)) {
        let found = now.iter().find(|object| object["key"] == then["key"]).unwrap_or(&Value::Null);
        assert!(keeps(found, then), "{} has\n{found}\nin the place of\n{then}", node.name);
    }
    let is_new = |object: &&Value| then.iter().all(|then| then["key"] != object["key"]);
    let new: Vec<&Value> = now.iter().filter(is_new).map(|object| &object["key"]).collect();
    // A webhook gets its status with its first delivery.
    assert!(new.iter().all(|key| key["kind"] == "webhook-status" || !is_expected(&json!({"key": key}))), "{new:?}");
}

/// The audit log and the history end with what the release has shown, hashes included.
pub fn assert_has_past(node: &Node, recorded: &Value) {
    for list in ["audit", "history"] {
        let now = node.get(&format!("/1.0/seedbed/{list}")).expect("a list");
        for then in recorded[list].as_array().into_iter().flatten() {
            let found = now.as_array().expect("a list").iter().find(|entry| entry["revision"] == then["revision"]);
            assert!(found.is_some_and(|found| keeps(found, then)), "{list} of {}: {found:?} for {then}", node.name);
        }
    }
}

/// Opens the state directories of every release, compares the objects, and uses them.
fn opens(kind: &str, end: &str, more: impl Fn(&Lab, &str)) {
    RELEASES.into_iter().for_each(|release| opens_release(release, (kind, end), |_| (), |lab, _| more(lab, release)));
}

fn opens_release(release: &str, (kind, end): (&str, &str), before: fn(&Lab), more: impl Fn(&mut Lab, &Value)) {
    let count = if kind == "single" { 1 } else { 3 };
    with(&["10.93.0.1", "10.93.0.2", "10.93.0.3", "10.93.0.4"][..=count], |lab| {
        let recorded = unpack(lab, &fixture(release, &format!("{kind}-{end}.tar.xz")));
        before(lab);
        lab.nodes[..count].iter_mut().for_each(|node| start(node, &recorded));
        let (members, one) = (&lab.nodes[..count], &lab.nodes[0]);
        members.iter().for_each(Node::wait_ready);
        wait_for("a quorum", TIMEOUT, || one.run(&["audit", "verify"]).status.success());
        for node in members {
            assert_has_all(node, &recorded, |_| true);
            assert_has_past(node, &recorded);
            wait_for("the bridge", TIMEOUT, || node.shell("ip -o addr show dev br7").contains("10.77.0.1/24"));
        }
        assert_eq!(one.run_ok(&["profile", "get", "web", SECRET_VARIABLE, "--project", "shop"]), "hidden\n");
        assert_eq!(upgrade(one)["level"], 4);
        if release != FORMAT_0 {
            assert_eq!(one.run_ok(&["file", "pull", "c1/notes", "-"]), "after the snapshot");
            one.run_ok(&["restore", "c1", "first"]);
            assert_eq!(one.run_ok(&["file", "pull", "c1/notes", "-"]), "before the snapshot");
            one.run_ok(&["storage", "volume", "restore", "data", "home", "first"]);
        }
        one.run_ok(&["apply", &fixture(release, &format!("{kind}.plan"))]);
        one.run_ok(&["apply", "--plan", "later"]);
        assert!(one.get("/1.0/profiles/planned").is_some() && one.get("/1.0/profiles/saved").is_some());
        more(lab, &recorded);
    });
}

#[test]
fn a_single_server_opens_after_a_clean_stop_and_imports_a_backup_of_an_instance() {
    opens("single", "clean", |lab, release| {
        let node = &lab.nodes[0];
        if release == FORMAT_0 {
            return uses_records_of_format_0(node);
        }
        node.run_ok(&["backup", "import", &fixture(release, "instance.tar.gz"), "again"]);
        assert_eq!(node.get("/1.0/instances/again").expect("imported")["config"]["user.note"], "two\nlines");
        assert_eq!(node.run_ok(&["file", "pull", "again/notes", "-"]), "after the snapshot");
        node.run_ok(&["restore", "again", "first"]);
        assert_eq!(node.run_ok(&["file", "pull", "again/notes", "-"]), "before the snapshot");
    });
}

fn uses_records_of_format_0(node: &Node) {
    // Both spellings of a key find the entries of both formats.
    for key in ["profile/shop/web", "profile/shop:web"] {
        let entries = node.get(&format!("/1.0/seedbed/audit?object={key}")).expect("entries").to_string();
        assert!(entries.contains("\"profile/shop/web\"") && entries.contains("\"profile/shop:web\""), "{entries}");
    }
    assert!(node.run_exit(&["network", "delete", "br7"], 5).contains("in use"));
    node.run_ok(&["hold", "release", "profile/shop:spare"]);
    node.run_ok(&["source", "sync", "site"]);
    let history = node.get("/1.0/seedbed/history").expect("the history");
    let first = history.as_array().and_then(|applies| applies.last()).expect("an apply")["revision"].to_string();
    let processors = || node.run_ok(&["profile", "get", "web", "limits.cpu", "--project", "shop"]);
    assert_eq!(processors(), "4\n");
    node.run_ok(&["apply", "--revision", &first, "--yes"]);
    assert_eq!(processors(), "3\n");
}

#[test]
fn a_single_server_opens_after_a_power_cut() {
    opens("single", "power-cut", |lab, _| assert!(lab.nodes[0].get("/1.0/profiles/late4").is_some()));
}

/// Joins the fourth machine with a password or a token.
fn join(lab: &mut Lab, recorded: &Value, secret: &str) {
    start(&mut lab.nodes[3], recorded);
    lab.nodes[3].wait_ready();
    let certificate = json!(fs::read_to_string(lab.nodes[0].state_dir.join("cluster.crt")).expect("a certificate"));
    let cluster = format!(
        "cluster: {{enabled: true, server_name: node4, server_address: '10.93.0.4:8443', \
         cluster_address: '10.93.0.2:8443', cluster_certificate: {certificate}, cluster_password: '{secret}'}}"
    );
    lab.nodes[3].run_ok(&["init", "--preseed", &lab.write("join.yaml", &cluster)]);
    lab.nodes[0].wait_members(4, "Online");
    lab.nodes[0].run_ok(&["audit", "verify"]);
}

#[test]
fn a_member_of_format_0_that_has_only_its_log_gets_the_audit_chain_of_the_others_and_the_password_admits() {
    let empty_state = |lab: &Lab| {
        let line = "for file in node3/database/state.db*; do : >$file; done; : >node3/database/state.open";
        assert!(lab.nodes[0].type_in(lab.dir.path(), line).status.success());
    };
    opens_release(FORMAT_0, ("cluster", "clean"), empty_state, |lab, recorded| join(lab, recorded, "sekret"));
}

#[test]
fn a_directory_of_a_newer_format_is_refused_with_both_versions() {
    with(&["10.93.0.1"], |lab| {
        unpack(lab, &fixture("a5b9871b", "single-clean.tar.xz"));
        let node = &mut lab.nodes[0];
        let state = rusqlite::Connection::open(node.state_dir.join("database/state.db")).expect("a database");
        state.pragma_update(None, "user_version", 99).expect("a newer version");
        drop(state);
        node.start();
        node.wait_dead();
        let wanted =
            concat!("has version 99 of its tables, but seedbed ", env!("CARGO_PKG_VERSION"), " knows only version 2");
        assert!(node.log().contains(wanted), "{}", node.log());
    });
}

#[test]
fn three_members_open_after_a_clean_stop() {
    opens_release(
        FORMAT_0,
        ("cluster", "clean"),
        |_| (),
        |lab, recorded| {
            join(lab, recorded, recorded["token"].as_str().expect("a token"));
        },
    );
    for release in &RELEASES[1..] {
        opens_release(
            release,
            ("cluster", "clean"),
            |_| (),
            |lab, _| {
                assert_eq!(lab.nodes[2].run_ok(&["file", "pull", "c2/etc/motd", "-"]), "of the image\n");
            },
        );
    }
}

#[test]
fn three_members_open_after_a_power_cut() {
    opens("cluster", "power-cut", |lab, _| assert!(lab.nodes[2].get("/1.0/profiles/late4").is_some()));
}

/// Restores a compressed backup of the cluster as `node1` into an empty state directory, and starts that. Returns the report.
pub fn restore_onto_new_machine(lab: &mut Lab, backup: &str, recorded: &Value) -> String {
    let restore = "seedbed restore --database database.tar --as node1 --yes";
    let report = lab.sh(0, &format!("rm -r node1; mkdir node1; xz -dc {backup} >database.tar; {restore}"), &[]);
    start_on("fake", &mut lab.nodes[0], recorded);
    lab.nodes[0].wait_ready();
    report
}

#[test]
fn a_backup_of_the_database_runs_at_level_4_on_a_new_machine() {
    for release in &RELEASES[1..] {
        with(&["10.93.0.1"], |lab| {
            let recorded = unpack(lab, &fixture(release, "cluster-clean.tar.xz"));
            restore_onto_new_machine(lab, &fixture(release, "database.tar.xz"), &recorded);
            lab.until("seedbed profile set web user.restored=true --project shop");
            assert_eq!(upgrade(&lab.nodes[0])["level"], 4);
            let secret = format!("seedbed profile get web {SECRET_VARIABLE} --project shop");
            assert_eq!(lab.sh(0, &secret, &[]), "hidden\n");
            assert_eq!(lab.sh(0, "seedbed config get c1 user.note", &[]), "two\nlines\n");
        });
    }
}

#[test]
fn a_backup_of_the_database_is_verified_and_restored() {
    for release in RELEASES.into_iter().filter(|release| *release != FORMAT_0) {
        with(&["10.93.0.1"], |lab| {
            let recorded = unpack(lab, &fixture(release, "cluster-clean.tar.xz"));
            let (dir, node) = (lab.dir.path().to_owned(), &mut lab.nodes[0]);
            let restore = format!(
                "set -e; rm -r node1; xz -dc {} > database.tar; seedbed backup verify database.tar
                seedbed restore --database database.tar --inspect --state-dir node1",
                fixture(release, "database.tar.xz")
            );
            let out = node.type_in(&dir, &restore);
            assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
            start(node, &recorded);
            node.wait_ready();
            // A restore revokes tokens, suspends sources, halts evacuations, and forms a cluster of its own.
            let rewritten = ["token", "source", "evacuation", "cluster", "member", "recovery"];
            assert_has_all(node, &recorded, |object| !rewritten.iter().any(|kind| object["key"]["kind"] == *kind));
        });
    }
}
