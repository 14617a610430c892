//! An apply that gets a signal, or is killed, at a chosen step.

use rustix::process::{Pid, Signal, kill_process};

use crate::server::{Process, Server, assert_has, eventually, with};

const BASE: &str = "\
storage_pools: [{name: data, driver: dir}]
profiles:
- {name: default, devices: {root: {type: disk, path: /, pool: data}}}
";
const PRUNING: &str = "--source site --prune";

/// Makes the lock of applies last until then, in Unix seconds.
fn set_lock(server: &Server, until: u64) {
    server.sh(&format!(
        "for lock in $(lxc profile list --format csv | cut -d, -f1 | grep seedbed-lock); do
           lxc profile set $lock 'user.seedbed.record={{\"holder\":\"ann\",\"until\":{until}}}'
         done"
    ));
}

fn signal(apply: &Process, signal: Signal) {
    kill_process(Pid::from_child(&apply.0), signal).expect("a signal");
}

/// Starts an apply of three instances, and returns when the server is starting the second. That lasts while the file `hold` exists.
fn apply_until_second(server: &Server, more: &str) -> Process {
    let dir = server.path("");
    server.write(
        "gate",
        &format!("#!/bin/sh\ncd {}; touch reached; while [ -e hold ]; do sleep 0.1; done\n", dir.display()),
    );
    server.sh("chmod +x gate; touch hold; rm -f reached; printf sesame > secret");
    let instance = |name: &str, config: &str| {
        format!(
            "- {{name: {name}, image: tiny, state: running, delete: allow, secrets: [user.code], config: {{user.code: 'file:{}secret', {config}}}}}\n",
            dir.display()
        )
    };
    let gate = format!("raw.lxc: lxc.hook.pre-start={}", server.path("gate").display());
    let instances = [instance("cut1", ""), instance("cut2", &gate), instance("cut3", "")].concat();
    server.write("site.yaml", &format!("{BASE}{more}instances:\n{instances}"));
    let apply = server.spawn("apply.log", &format!("apply site.yaml {PRUNING}"));
    eventually("the start of the second", || server.path("reached").exists());
    apply
}

#[test]
fn what_an_interrupted_or_killed_apply_has_created_has_its_owner_and_its_secret_marks() {
    with(|server| {
        server.import_image("tiny");
        let instances = || server.live("lxc list --format csv --columns ns");
        let mut apply = apply_until_second(server, "");
        eventually("it reports its wait", || server.read("apply.log").contains("to start instance/cut2"));
        signal(&apply, Signal::TERM);
        eventually("it has seen the signal", || server.read("apply.log").contains("Interrupted"));
        server.sh("rm hold");
        assert_eq!(apply.0.wait().expect("its end").code(), Some(4));
        assert_has(
            &server.read("apply.log"),
            &["was interrupted", "instance/cut1 and instance/cut2", "not done: instance/cut3"],
        );
        assert_eq!(instances(), "cut1,RUNNING\ncut2,RUNNING\n");
        assert_has(&server.seedbed(0, "history"), &["unfinished: "]);
        assert!(!server.apply(BASE, PRUNING).contains("for the lock"));
        assert_eq!(instances(), "");

        drop(apply_until_second(server, ""));
        assert!(!server.seedbed(0, "export --with-sources").contains("sesame"));
        server.sh("lxc init tiny cut3");
        server.write("site.yaml", BASE);
        set_lock(server, u64::from(u32::MAX));
        let mut apply = server.spawn("apply.log", &format!("apply site.yaml {PRUNING}"));
        eventually("it waits for the start", || server.read("apply.log").contains("operation on instance/cut2"));
        server.sh("rm hold");
        eventually("it waits for the lock", || server.read("apply.log").contains("the lock of another apply (ann)"));
        set_lock(server, 0);
        assert!(apply.0.wait().expect("its end").success(), "{}", server.read("apply.log"));
        assert_eq!(instances(), "cut3,STOPPED\n");
        assert_has(&server.seedbed(0, "history"), &["unfinished: 2 created"]);
    });
}

#[test]
fn data_that_is_recreated_after_a_killed_apply_is_not_pruned() {
    with(|server| {
        server.import_image("tiny");
        server.apply(&format!("{BASE}storage_volumes: [{{name: adopted, pool: data}}]"), "");
        let volumes = ["same", "created", "adopted"].map(|it| format!("- {{name: {it}, pool: data, delete: allow}}\n"));
        drop(apply_until_second(server, &format!("storage_volumes:\n{}", volumes.concat())));
        server.sh("rm hold; lxc delete --force cut1; lxc init tiny cut1
            for name in created adopted; do lxc storage volume delete data $name; lxc storage volume create data $name; done");
        set_lock(server, 0);
        server.apply(BASE, PRUNING);
        let left = server.live("lxc storage volume list data --format csv | cut -d, -f2 | sort");
        assert_eq!(left, "adopted\ncreated\ncut1\n");
    });
}

#[test]
fn an_instance_that_a_killed_apply_has_stopped_runs_again_whatever_the_manifest_says() {
    with(|server| {
        server.import_image("tiny");
        // The guest ignores this signal, so a stop lasts until the test ends the guest.
        let manifest = |name: &str| {
            format!("{BASE}instances: [{{{name}, image: tiny, config: {{raw.lxc: lxc.signal.halt=SIGWINCH}}}}]")
        };
        let renamed = manifest("name: moved, renamed_from: deaf");
        server.apply(&manifest("name: deaf"), "");
        server.sh("lxc start deaf");
        for (next, name) in [(manifest("name: deaf"), "deaf"), (BASE.to_owned(), "deaf"), (renamed.clone(), "moved")] {
            server.write("site.yaml", &renamed);
            server.write("apply.log", "");
            let apply = server.spawn("apply.log", "apply site.yaml");
            eventually("the stop", || server.read("apply.log").contains("to stop instance/moved"));
            drop(apply);
            server.try_on(1, "lxc exec deaf -- poweroff -f");
            eventually("its end", || server.get("/1.0/instances/deaf")["status"] == "Stopped");
            assert_has(&server.seedbed(4, "status"), &["an apply has stopped it", "was killed"]);
            set_lock(server, 0);
            server.apply(&next, "");
            assert_eq!(server.live("lxc list --format csv --columns ns"), format!("{name},RUNNING\n"));
            server.seedbed(0, "status");
        }
    });
}

#[test]
fn an_inventory_of_any_size_is_written_in_requests_below_a_mebibyte() {
    with(|server| {
        let long = "k".repeat(200);
        let config: serde_json::Value = (0..250).map(|key| (format!("user.{long}{key}"), "1")).collect();
        let profiles: Vec<_> =
            (0..20).map(|it| serde_json::json!({"name": format!("p{it}"), "config": config})).collect();
        server.write("site.json", &serde_json::json!({ "profiles": profiles }).to_string());
        server.seedbed(0, "apply site.json --source site");
        let sizes = || -> Vec<usize> {
            let record = server.get("/1.0/profiles/seedbed-inventory");
            record["config"].as_object().expect("keys").values().map(|it| it.to_string().len()).collect()
        };
        assert!(sizes().iter().sum::<usize>() > 1 << 20 && sizes().iter().all(|size| *size < 1 << 20), "{:?}", sizes());
        // Release 47866fb4 refuses every format but the first, so it cannot overwrite the parts.
        assert_has(&server.sh("lxc profile get seedbed-inventory user.seedbed.record"), &["\"format\":2"]);
        server.apply("profiles: [{name: small}]", "--source site --prune --max-deletes 20");
        assert!(!server.has("/1.0/profiles/p19") && sizes().len() == 1);
        assert_has(&server.sh("lxc profile get seedbed-inventory user.seedbed.record"), &["\"format\":1"]);
    });
}
