//! The replicas, kept data, restic repositories and open trials of the releases are still of use: see tests/fixtures/record.

use serde_json::{Value, json};

use super::fixtures::{TIMEOUT, assert_has_objects, assert_has_past, fixture, keeps, start_on, stored, unpack};
use crate::lab::{Lab, wait_for, with};

const RELEASES: [&str; 3] = ["6b3c8e9a", "0e951351", "de69ab36"];

/// Runs a test on the unpacked archive of each release, with what was recorded in it and the name of the release.
fn with_each_release(addresses: &[&str], archive: &str, test: impl Fn(&mut Lab, Value)) {
    for release in RELEASES {
        println!("{archive} of {release}");
        with(addresses, |lab| {
            let mut recorded = unpack(lab, &fixture(release, archive));
            recorded["release"] = json!(release);
            test(lab, recorded);
        });
    }
}

/// Starts the first member, which is the only voter, and compares all that it has stored.
fn open(lab: &mut Lab, host: &str, recorded: &Value) {
    start_on(host, &mut lab.nodes[0], recorded);
    assert_is_whole(lab, recorded);
}

fn assert_is_whole(lab: &Lab, recorded: &Value) {
    lab.nodes[0].wait_ready();
    lab.until("seedbed audit verify | grep -w whole");
    assert_has_objects(&lab.nodes[0], recorded, |_| true);
    assert_has_past(&lab.nodes[0], recorded);
}

/// Compares the rows of a list with those that the release has printed, and returns them. A `varying` field only keeps its type.
fn assert_prints(lab: &Lab, recorded: &Value, command: &str, varying: &[&str]) -> Vec<Value> {
    let out = lab.nodes[0].type_in(lab.dir.path(), &format!("seedbed {command} -f json"));
    let now: Vec<Value> = serde_json::from_slice(&out.stdout).expect("rows");
    let then = recorded["printed"][command].as_array().expect("recorded rows").clone();
    assert_eq!(now.len(), then.len(), "{command}: {now:?}");
    for (now, mut then) in now.iter().zip(then) {
        for name in varying {
            assert_eq!(std::mem::discriminant(&now[name]), std::mem::discriminant(&then[name]), "{name} of {now}");
            then[name] = now[name].clone();
        }
        assert!(keeps(now, &then), "{command} prints\n{now}\nin the place of\n{then}");
    }
    now
}

/// The file `notes` of a custom volume on the first member. Only the daemon has the pool mounted.
fn notes_of_volume(lab: &Lab, name: &str) -> String {
    let pool = format!("/proc/{}/root/var/lib/seedbed/storage-pools/data", lab.nodes[0].pid());
    std::fs::read_to_string(format!("{pool}/custom/default_{name}/files/notes")).expect("the notes")
}

#[track_caller]
fn assert_db_has(lab: &Lab, notes: &str) {
    assert_eq!(lab.sh(0, "seedbed file pull db/notes -", &[]), notes);
    assert_eq!(notes_of_volume(lab, "home"), notes);
}

#[track_caller]
fn assert_kept_has(lab: &Lab, id: &str, notes: &str) {
    for (option, path) in [("", "kept/rootfs/notes"), ("--volume data/home", "kept/notes")] {
        assert_eq!(lab.sh(0, &format!("seedbed kept export {id} {option} | tar -xO {path}"), &[]), notes);
    }
}

fn with_replicas(test: impl Fn(&mut Lab, &Value)) {
    with_each_release(&["10.93.0.1", "10.93.0.2"], "replicas.tar.xz", |lab, recorded| {
        // A kernel mounts only one btrfs with a given UUID, and another test may have its copy mounted.
        lab.sh(0, "for disk in node?/disks/data.img; do btrfstune -f -u $disk; done", &[]);
        start_on("linux", &mut lab.nodes[0], &recorded);
        test(lab, &recorded);
    });
}

/// Runs the second member until the level is raised. It lacks its pool meanwhile, so it sends no newer replica.
fn raise_level(lab: &mut Lab, recorded: &Value) {
    lab.sh(0, "mv node2/disks/data.img unplugged.img", &[]);
    start_on("linux", &mut lab.nodes[1], recorded);
    lab.nodes[0].wait_ready();
    lab.nodes[1].kill9();
    lab.sh(0, "mv unplugged.img node2/disks/data.img", &[]);
}

#[test]
fn a_replica_is_promoted_as_the_release_has_left_it() {
    with_replicas(|lab, recorded| {
        if recorded["release"] != "de69ab36" {
            raise_level(lab, recorded);
        }
        assert_is_whole(lab, recorded);
        lab.until("seedbed file pull web/etc/motd -");
        // node2 is off, so no round can replace the replica first.
        lab.until("seedbed failover list -f csv | grep 'instance/db.* old'");
        lab.sh(0, "seedbed failover db --yes", &["node2 keeps its data aside"]);
        // Since 0e951351, a daemon that stops gives its standby one more round.
        let notes = if recorded["release"] == "6b3c8e9a" { "replicated" } else { "after the last round" };
        assert_db_has(lab, notes);
        lab.sh(0, "seedbed restore db first; seedbed file pull db/notes -", &["in the snapshot"]);

        let id = lab.sh(0, "seedbed kept list -f csv | grep ,Pending, | cut -d, -f1", &[]);
        start_on("linux", &mut lab.nodes[1], recorded);
        lab.until("[ $(seedbed kept list -f csv | grep -c ,Kept,) = 2 ]");
        assert_kept_has(lab, id.trim(), "after the last round");
    });
}

#[test]
fn replication_goes_on_and_kept_data_is_read_and_deleted() {
    with_replicas(|lab, recorded| {
        start_on("linux", &mut lab.nodes[1], recorded);
        assert_is_whole(lab, recorded);
        lab.until("seedbed failover list && seedbed file pull db/notes -");
        assert_has_objects(&lab.nodes[1], recorded, |_| true);
        assert_prints(lab, recorded, "failover list", &["age_ms"]);
        let kept = assert_prints(lab, recorded, "kept list", &[]);
        let id = kept[0]["id"].as_str().expect("an id");
        assert_kept_has(lab, id, "kept");
        lab.sh(0, &format!("seedbed kept delete {id} --yes"), &[]);
        assert!(!lab.sh(0, "seedbed kept list", &[]).contains(id));

        lab.sh(0, "seedbed failover db --yes", &["no data was lost"]);
        assert_db_has(lab, "after the last round");
    });
}

#[test]
fn backups_are_listed_verified_restored_and_continued() {
    with_each_release(&["10.93.0.1"], "backups.tar.xz", |lab, recorded| {
        open(lab, "linux", &recorded);
        assert_prints(lab, &recorded, "backup status", &[]);
        let backups = assert_prints(lab, &recorded, "backup list db", &[]);
        lab.until("seedbed file pull db/notes -");
        assert_db_has(lab, "not backed up");
        lab.sh(0, "seedbed backup verify db", &["is intact"]);
        lab.sh(0, &format!("seedbed backup restore db --overwrite --backup {}", backups[0]["id"]), &[]);
        assert_db_has(lab, "first");
        lab.sh(0, "seedbed backup create db; [ $(seedbed backup list db -f csv | grep -c instance/db) = 3 ]", &[]);
    });
}

#[test]
fn an_empty_server_restores_from_the_repositories_alone() {
    with_each_release(&["10.93.0.1"], "backups.tar.xz", |lab, recorded| {
        lab.sh(0, "mv node1 lost; mkdir node1; mv lost/restic node1", &[]);
        start_on("linux", &mut lab.nodes[0], &recorded);
        lab.nodes[0].wait_ready();
        // The targets, the pool and the profile. The new server must not add a backup of its own database.
        let edit = "/^storage_volumes/,$d; s/name: near/&, database_schedule: \"@never\"/";
        lab.sh(0, &format!("sed '{edit}' node1/restic/site.yaml | seedbed apply -"), &[]);
        lab.sh(0, "seedbed backup restore db; seedbed backup restore --volume data/mail", &[]);
        assert_db_has(lab, "second");
        assert_eq!(notes_of_volume(lab, "mail"), "first");
        assert_eq!(lab.nodes[0].get("/1.0/instances/db").expect("restored")["config"]["user.pin"], "hidden");
        assert!(!lab.sh(0, "seedbed export instance/db", &["user.pin"]).contains("hidden"));
        lab.sh(0, "seedbed backup pull --database --file db.tar; seedbed backup verify db.tar", &["is intact"]);
    });
}

fn verdict(lab: &Lab, trial: &str) -> Value {
    let record = stored(&lab.nodes[0]).into_iter().find(|it| it["key"] == json!({"kind": "trial", "name": trial}));
    record.expect("the trial")["spec"]["verdict"].clone()
}

#[test]
fn an_open_trial_passes_with_a_healthy_instance_and_is_rolled_back_at_its_deadline() {
    let (of_user, of_source) = (("applied", "apply"), ("followed", "source-site"));
    for ((healthy, passing), (unhealthy, failing)) in [(of_user, of_source), (of_source, of_user)] {
        with_each_release(&["10.93.0.1"], "trials.tar.xz", |lab, recorded| {
            open(lab, "fake", &recorded);
            lab.until(&format!("echo open >port; seedbed file push port {healthy}/ports/81"));
            wait_for("a passed trial", TIMEOUT, || verdict(lab, passing) == "passed");
            assert_eq!(verdict(lab, failing), Value::Null);

            lab.nodes[0].stop();
            let deadline = recorded["time"].as_i64().expect("a time") + 3600;
            start_on("fake", &mut lab.nodes[0], &json!({"time": deadline}));
            wait_for("a complete rollback", TIMEOUT, || verdict(lab, failing)["rolled_back"]["left"] == json!([]));
            for (name, port) in [(healthy, 81), (unhealthy, 80)] {
                lab.until(&format!("seedbed file pull {name}/etc/token - | grep -x token-{port}"));
                assert_eq!(lab.sh(0, &format!("seedbed config get {name} user.port"), &[]), format!("{port}\n"));
            }
        });
    }
}

#[test]
fn pruned_data_returns_by_a_command_and_by_the_rollback_of_an_unconfirmed_apply() {
    for release in &RELEASES[1..] {
        with(&["10.93.0.1"], |lab| {
            let recorded = unpack(lab, &fixture(release, "kept.tar.xz"));
            open(lab, "linux", &recorded);
            assert_eq!(assert_prints(lab, &recorded, "kept list", &[]).len(), 2);
            lab.sh(0, "seedbed confirm --revert", &[]);
            lab.until("seedbed file pull db/notes -");
            lab.sh(0, "seedbed kept restore $(seedbed kept list -f csv | grep custom/home | cut -d, -f1)", &[]);
            assert_db_has(lab, "pruned");
        });
    }
}
