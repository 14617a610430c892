//! No container is stopped for a copy that is bound to fail, and none stays stopped for one that has failed.

use serde_json::{Value, json};

use super::{Destination, MIGRATE, furnish, on_first};
use crate::server::{Server, assert_has, eventually, with};

/// An init that ends only once `/go` exists.
const SLOW_INIT: &str =
    "#!/bin/sh\ntrap 'touch /asked; until [ -e /go ]; do sleep 0.1; done; rm -f /go; exit 0' USR2 PWR
touch /ready; while :; do sleep 1000 & wait $!; done\n";

/// A restricted project with the root disk of `default`.
fn restricted(server: &Server, name: &str, keys: &str) {
    server.sh(&format!(
        "lxc project create {name} -c features.images=false -c restricted=true {keys}
        lxc profile device add default root disk path=/ pool=data --project {name}"
    ));
}

/// The status of all containers of the source, and when they were started.
fn runs(server: &Server) -> Vec<(String, Value, Value)> {
    let all = server.get("/1.0/instances?recursion=1&all-projects=true");
    let run =
        |it: &Value| (format!("{} {}", it["project"], it["name"]), it["status"].clone(), it["last_used_at"].clone());
    let mut all: Vec<_> = all.as_array().expect("a list").iter().map(run).collect();
    all.sort_by(|one, other| one.0.cmp(&other.0));
    all
}

fn report(new: &Destination<'_>, code: i32, options: &str) -> Value {
    serde_json::from_str(&new.migrate(code, &format!("{options} --format json 2>/dev/null"))).expect("JSON")
}

#[test]
fn the_dry_run_finds_what_would_be_refused_and_nothing_is_stopped_for_it() {
    with(|server| {
        furnish(server);
        let target = on_first(server);
        restricted(server, "team", "");
        restricted(server, "lab", "-c restricted.backups=allow -c restricted.snapshots=allow");
        server.sh(&format!(
            "snap() {{ lxc query -X POST --wait -d \"{{\\\"name\\\": \\\"$2\\\"}}\" \"/1.0/instances/$1/snapshots?project=$3\"; }}
            lxc launch busybox web --project team; lxc launch busybox old --project lab; snap old early lab
            lxc project unset lab restricted.snapshots; lxc init busybox odd; snap odd timed default
            lxc storage volume create data a {target}; lxc storage volume create data b size=50MiB {target}
            lxc init busybox db {target}; for it in a b; do lxc storage volume attach data $it db $it /srv/$it; done; lxc start db
            lxc launch busybox app -c image.type=oci"
        ));
        // The API refuses such a name, and a schedule whose pattern has a time zone makes it.
        let query = "UPDATE instances_snapshots SET name = 'a+b' WHERE name = 'timed'";
        server.write("rename.json", &json!({"database": "global", "query": query}).to_string());
        server.sh("lxc query -X POST -d \"$(cat rename.json)\" /internal/sql");
        let (before, new) = (runs(server), Destination::start(server));

        let ahead = new.migrate(1, "--dry-run --stop");
        let (left, rest) = ahead.split_once("Refused until this is corrected:").expect(&ahead);
        let (refused, copied) = rest.split_once("To be copied:").expect(&ahead);
        assert_has(left, &["instance/app: it is an OCI container"]);
        assert_has(&ahead, &["error: the migration would refuse"]);
        assert_has(
            refused,
            &["instance/team:web: its project forbids backups", "project set team restricted.backups=allow"],
        );
        assert_has(refused, &["instance/lab:old: it has snapshots", "instance/odd: its snapshot `a+b`"]);
        assert_has(refused, &["storage-volume/data/custom/b: storage-pool/data has the driver dir"]);
        assert_has(copied, &["instance/db: not yet: it needs storage-volume/data/custom/b", "custom/a: not yet: "]);

        // The planner has the last word on what the user has written.
        server.write("migration/more.yaml", "instances: [{name: app, profiles: [default]}]");
        server.sh("lxc init busybox late; echo 'instances: [{name: late, profiles: []}]' > migration/late.yaml");
        let failed = report(&new, 1, "--stop --start")["failed"].take();
        assert_eq!(failed.as_object().map(serde_json::Map::len), Some(6), "{failed}");
        assert_has(&failed["instance/late"].to_string(), &["root"]);
        server.sh("lxc delete late; rm migration/late.yaml migration/more.yaml");
        assert_eq!((runs(server), new.get("/1.0/instances?all-projects=true")), (before, json!([])));

        server.sh("lxc project set team restricted.backups=allow; sed -i '/size: 50MiB/d' migration/workloads.yaml");
        assert_has(&new.migrate(1, "--stop"), &["instance/db: copied", "instance/team:web: copied"]);
    });
}

#[test]
fn a_copy_that_fails_starts_its_original_again() {
    with(|server| {
        furnish(server);
        let target = on_first(server);
        // Neither the owners of files nor the paths of a member are known beforehand. Only the source has `/srv/bulk1`.
        restricted(server, "team", "-c restricted.backups=allow");
        server.sh(&format!(
            "lxc launch busybox app --project team; lxc exec app --project team -- chown 200000 /root
            lxc storage volume create data home {target}; lxc init busybox web {target}
            lxc storage volume attach data home web home /srv; lxc config device add web bulk disk source=/srv/bulk1 path=/mnt
            lxc start web"
        ));
        let new = Destination::start(server);
        let all_run = || runs(server).iter().all(|(_, status, _)| status == "Running");

        let ended = report(&new, 1, "--stop --start");
        assert_eq!(ended["restarted"], json!(["instance/web", "instance/team:app"]), "{ended}");
        assert_has(&ended["failed"].to_string(), &["start the copy", "security.idmap.size=327680"]);
        assert_has(&ended["notes"].to_string(), &["must exist on its member: /srv/bulk1"]);
        assert_has(&ended["waiting"]["storage-volume/data/custom/home"].to_string(), &["its copy was deleted"]);
        assert!(all_run() && new.get("/1.0/instances?all-projects=true") == json!([]));

        // The source fails within an operation, whose cause Incus sends with the status 200.
        server.sh("lxc stop app --project team; lxc exec web -- sh -c 'echo later > /srv/file'
            rm -rf node1/backups/custom; touch node1/backups/custom");
        let failed = new.migrate(1, "--stop --start");
        assert_has(&failed, &["make a backup on the source", "not a directory", "instance/web runs on the source"]);
        assert_eq!(server.get("/1.0/instances/web")["status"], "Running");

        server.sh("rm node1/backups/custom; sed -i s,/srv/bulk1,/usr/share, migration/workloads.yaml");
        assert_has(&new.migrate(1, "--stop --start"), &["instance/web: copied"]);
        assert_eq!(new.run("exec web -- cat /srv/file"), "later\n");
        assert_eq!(server.get("/1.0/instances/web")["status"], "Stopped");
        assert_eq!(server.get("/1.0/instances/app?project=team")["status"], "Stopped");
    });
}

#[test]
fn a_signal_starts_the_original_again_and_a_killed_run_is_resumed() {
    with(|server| {
        furnish(server);
        server.write("init", SLOW_INIT);
        let target = on_first(server);
        server
            .sh(&format!("lxc init busybox web {target}; lxc file push init web/sbin/init --mode 755; lxc start web"));
        let (new, root) = (Destination::start(server), server.path("node1/storage-pools/data/containers/web/rootfs"));
        let appears = |name: &str| eventually(name, || std::fs::remove_file(root.join(name)).is_ok());

        for signal in ["TERM", "KILL"] {
            appears("ready");
            let mut run = server.spawn_program("run.out", &format!("{MIGRATE} --stop --start"));
            appears("asked");
            server.sh(&format!("kill -{signal} {}", run.0.id()));
            eventually("the signal has arrived", || {
                signal == "KILL" || server.read("run.out").contains("starting it again")
            });
            std::fs::write(root.join("go"), "").expect("a file");
            let code = run.0.wait().expect("its end").code();
            if signal == "TERM" {
                assert_has(
                    &server.read("run.out"),
                    &["the migration was interrupted", "instance/web runs on the source"],
                );
                assert_eq!((code, &server.get("/1.0/instances/web")["status"]), (Some(4), &json!("Running")));
            }
        }
        eventually("it has stopped", || server.get("/1.0/instances/web")["status"] == "Stopped");
        assert_has(&new.migrate(0, "--stop --start"), &["instance/web: copied"]);
        assert_eq!(new.get("/1.0/instances/web")["status"], "Running");
        assert_eq!(server.get("/1.0/instances/web")["status"], "Stopped");
    });
}
