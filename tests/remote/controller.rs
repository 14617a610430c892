//! `seedbed watch` as the controller of a server.

use rustix::process::{Pid, Signal, kill_process};

use crate::server::{Server, assert_has, eventually, with};

fn cpu(server: &Server) -> String {
    server.try_on(1, "lxc profile get web limits.cpu").1.trim().to_owned()
}

fn manifest(cpu: u32) -> String {
    format!("profiles:\n- {{name: web, config: {{limits.cpu: {cpu}}}}}\n")
}

/// Creates the pool `data` by hand.
fn create_pool(server: &Server) {
    for member in (1..=server.members()).filter(|_| server.is_clustered()) {
        server.sh(&format!("lxc storage create data dir --target node{member}"));
    }
    server.sh("lxc storage create data dir");
}

#[test]
fn a_controller_follows_its_directory_repairs_drift_and_prunes() {
    with(|server| {
        server.sh("mkdir site");
        server.write("site/a.yaml", &(manifest(1) + "- {name: old}\n"));
        // With this interval, only an event can lead to a repair.
        let _watch =
            server.spawn("watch.log", "watch site --source site --prune --interval 1h --listen 127.0.0.1:9100");
        eventually("the first set", || server.read("watch.log").contains("applied 2 objects"));
        server.sh("lxc profile set web limits.cpu=9");
        eventually("the repair", || server.read("watch.log").contains("repaired profile/web, which root had changed"));
        server.write("site/a.yaml", &manifest(2));
        eventually("the second set", || cpu(server) == "2" && !server.has("/1.0/profiles/old"));
        assert_has(
            &server.sh("curl -sf 127.0.0.1:9100/metrics"),
            &["seedbed_watch_active 1", "seedbed_watch_repaired_objects_total 1"],
        );
        assert_has(&server.seedbed(5, "remote release"), &["stop it first"]);

        server.write("site/a.yaml", "profiles:\n- {name: web, config: {limits.cpuu: 3}}\n");
        eventually("it is unhealthy", || server.sh("curl -s 127.0.0.1:9100/healthz").contains("refused"));
        server.sh("lxc profile delete web");
        eventually("the last good set is repaired", || cpu(server) == "2");

        server.seedbed(0, "hold profile/web --for 1h --reason testing");
        assert_has(&server.seedbed(0, "status profile/web"), &["profile/web is held until", "testing"]);
        server.write("site/a.yaml", &(manifest(4) + "- {name: later}\n"));
        eventually("the third set", || server.has("/1.0/profiles/later"));
        assert_eq!(cpu(server), "2");
        server.seedbed(0, "hold release profile/web");
        eventually("the end of the hold", || cpu(server) == "4");
        eventually("it is healthy", || server.sh("curl -s 127.0.0.1:9100/healthz") == "ok\n");
    });
}

#[test]
fn a_controller_that_starts_with_invalid_manifests_says_that_it_repairs_nothing() {
    with(|server| {
        server.sh("mkdir site; echo 'profils: []' >site/a.yaml");
        let _watch = server.spawn("watch.log", "watch site");
        eventually("the warning", || server.read("watch.log").contains("drift is not repaired"));
    });
}

#[test]
fn a_controller_reads_the_profiles_that_events_name_and_all_of_them_at_its_interval() {
    with(|server| {
        let others: String = (10..30).map(|n| format!("- {{name: p{n}, config: {{user.n: n{n}}}}}\n")).collect();
        create_pool(server);
        server.sh("mkdir site; lxc profile device add default root disk path=/ pool=data");
        server.write("site/a.yaml", &(manifest(1) + &others));
        let watch = server.spawn("watch.log", "watch site --source site --prune --interval 1h");
        let count = |text: &str| server.read("watch.log").matches(text).count();
        let repairs_web = || {
            let before = count("repaired profile/web");
            server.sh("lxc profile set web limits.cpu=9");
            eventually("the repair", || count("repaired profile/web") > before);
        };
        let value = || server.get("/1.0/profiles/p10")["config"]["user.n"].clone();
        let change_without_event = || {
            let query = "UPDATE profiles_config SET value = 'silent' WHERE value = 'n10'";
            server.write("sql.json", &serde_json::json!({"database": "global", "query": query}).to_string());
            server.sh("lxc query --request POST /internal/sql --data \"$(cat sql.json)\"");
        };
        eventually("the first set", || count("applied 21 objects") == 1);
        repairs_web();
        change_without_event();
        repairs_web();
        // Only LXD 5.0 lists profiles slowly.
        if server.get("/1.0")["environment"]["server"] == "lxd" {
            assert_eq!(value(), "silent");
        }
        server.sh("lxc project create other");
        eventually("a whole read after another kind of event", || value() == "n10");

        // No event of a profile reports its users.
        server.sh("lxc init --empty c1 --profile default --profile p29");
        repairs_web();
        server.write("site/a.yaml", &(manifest(2) + &others.replace("- {name: p29, config: {user.n: n29}}\n", "")));
        eventually("the second set", || cpu(server) == "2");
        repairs_web();
        assert!(server.has("/1.0/profiles/p29"));
        server.sh("lxc delete c1");
        eventually("the late deletion", || !server.has("/1.0/profiles/p29"));

        kill_process(Pid::from_child(&watch.0), Signal::TERM).expect("a signal");
        eventually("its end", || count("You have stopped watching") == 1);
        let _watch = server.spawn("next.log", "watch site --source site --interval 3s");
        eventually("its first round", || server.read("next.log").contains("nothing to change"));
        change_without_event();
        eventually("a whole read in spite of constant events", || {
            server.sh("lxc profile set default user.time=$(date +%s%N)");
            value() == "n10"
        });
    });
}

#[test]
fn a_controller_reads_secrets_again_and_its_repairs_neither_prune_nor_interrupt() {
    with(|server| {
        server.sh("mkdir site; printf old-password > password; echo A=1 > vars");
        let app =
            format!("- {{name: app, config: {{environment.DB: 'file:{}'}}}}\n", server.path("password").display());
        let network = "networks: [{name: br0, config: {ipv4.address: 10.9.0.1/24, ipv6.address: none}}]\n";
        server.write("site/a.yaml", &format!("{}{app}{network}", manifest(1)));
        let _watch = server
            .spawn("watch.log", "watch site --source site --prune --vars vars --interval 1s --listen 127.0.0.1:9100");
        let logs = |text: &str| eventually(text, || server.read("watch.log").contains(text));
        let password = || server.sh("lxc profile get app environment.DB").trim().to_owned();
        let repairs_web = || {
            server.sh("lxc profile set web limits.cpu=9");
            eventually("the repair", || cpu(server) == "1");
        };
        logs("applied 3 objects");
        server.sh("printf new-password > next; mv next password");
        eventually("the new password", || password() == "new-password");

        server.sh("mv password away");
        logs("cannot resolve the secret of `environment.DB` of profile/app");
        repairs_web();
        assert_eq!(password(), "new-password");
        server.sh("mv away password");
        eventually("it is healthy", || server.sh("curl -s 127.0.0.1:9100/healthz") == "ok\n");

        server.sh("lxc profile create extra; lxc network set br0 ipv4.address=10.9.1.1/24");
        server.seedbed(0, "adopt profile/extra --source site");
        logs("not repaired, as something would stop: network/br0");
        repairs_web();
        assert_eq!(server.get("/1.0/networks/br0")["config"]["ipv4.address"], "10.9.1.1/24");
        assert_has(&server.sh("curl -sf 127.0.0.1:9100/metrics"), &["seedbed_watch_unrepaired_objects 1"]);
        server.sh("lxc network set br0 ipv4.address=10.9.0.1/24");
        repairs_web();
        assert!(server.has("/1.0/profiles/extra"), "only the apply of a set prunes");

        // What the apply of a set could not prune is pruned by a later round.
        server.seedbed(0, "hold profile/app --for 1h --reason testing");
        server.write("vars", "no variable\n");
        server.write("site/a.yaml", &format!("{}{network}", manifest(1)));
        logs("vars, line 1");
        repairs_web();
        server.sh("echo A=1 > next; mv next vars");
        eventually("the second set", || !server.has("/1.0/profiles/extra"));
        assert!(server.has("/1.0/profiles/app"));
        server.seedbed(0, "hold release profile/app");
        eventually("the late deletion", || !server.has("/1.0/profiles/app"));
        let log = server.read("watch.log");
        assert!(!log.contains("-password") && log.matches("something would stop").count() == 1, "{log}");
    });
}

#[test]
fn objects_that_keep_failing_or_ending_are_backed_off_and_the_others_are_repaired() {
    with(|server| {
        server.import_image("tiny");
        create_pool(server);
        server.sh("mkdir site; lxc profile device add default root disk path=/ pool=data");
        server.write("site/a.yaml", &(manifest(1) + "instances: [{name: steady, image: tiny, state: running}]\n"));
        let _watch = server.spawn("watch.log", "watch site --interval 1h --listen 127.0.0.1:9100");
        let count = |text: &str| server.read("watch.log").matches(text).count();
        let is_running = || server.get("/1.0/instances/steady")["status"] == "Running";
        eventually("the first set", || count("applied 2 objects") == 1);

        let refused =
            "instances: [{name: app, image: tiny, devices: {d: {type: disk, source: /srv/later, path: /srv}}}]\n";
        server.write("next.yaml", &format!("{}---\n{refused}", server.read("site/a.yaml").replace("cpu: 1", "cpu: 2")));
        server.sh("mv next.yaml site/a.yaml");
        eventually("two more attempts", || count("the same failure for instance/app") >= 2);
        assert_eq!((cpu(server).as_str(), count("+ instance/app"), count("repaired profile/web")), ("2", 1, 0));
        assert_has(&server.sh("curl -s 127.0.0.1:9100/healthz"), &["failed"]);
        server.sh("lxc stop --force steady");
        eventually("the start of the other instance", is_running);
        server.sh("for srv in srv*; do mkdir $srv/later; done");
        eventually("the rest of the set", || count("is now applied completely") == 1);
        assert!(server.has("/1.0/instances/app"));

        // The delay doubles with each start, until an end falls into it.
        let mut starts = 0;
        eventually("the backoff of an instance that keeps ending", || {
            // A stop before the controller has read the instance back would count as a failed start.
            if count("repaired instance/steady") > starts {
                starts += 1;
                server.sh("lxc stop --force steady");
            }
            count("instance/steady keeps ending") > 0
        });
        eventually("its next start", is_running);
        server.sh("lxc stop --force steady; lxc profile set web limits.cpu=9");
        eventually("the repair of the profile", || cpu(server) == "2");
    });
}

#[test]
fn the_status_shows_drift_hints_can_be_typed_and_name_the_right_daemon() {
    with(|server| {
        server.apply(
            &(manifest(1) + "- {name: gone}\n- {name: fine, config: {user.note: 'see: seedbed status'}}\n"),
            "--source site",
        );
        assert!(!server.seedbed(0, "status").contains("drift"));
        server.sh("lxc profile set web limits.cpu=9; lxc profile delete gone; lxc profile unset fine user.note");
        let drifted =
            ["profile/web has drifted: config.limits.cpu", "profile/gone has drifted: it was deleted", "3 drifted"];
        assert_has(&server.seedbed(0, "status"), &drifted);
        assert_has(&server.seedbed(0, "status --problems"), &drifted);
        assert!(!server.seedbed(0, "status profile/default").contains("drift"));
        let status = server.seedbed(0, "status profile/web --format json");
        let status: serde_json::Value = serde_json::from_str(&status).expect("JSON");
        assert_eq!((status["drift"][0]["found"].as_str(), status["drift"].get(1)), (Some("9"), None));

        let typed = |output: &str, lead: &str| {
            let command = output.lines().find_map(|line| line.split_once(lead)).expect(output).1;
            assert!(command.ends_with(" --remote local") && command.matches("--remote").count() == 1, "{output}");
            server.try_on(1, command).0
        };
        assert_eq!(typed(&server.seedbed(0, "status"), "To see the values: "), 2);
        assert_eq!(typed(&server.seedbed(1, "status profile/none"), "list all objects: "), 0);
        assert_eq!(typed(&server.seedbed(0, "hold profile/web --for 1h --reason testing"), "To end it: "), 0);
        let plan = server.seedbed(2, "plan site.yaml --source site");
        assert!(plan.contains("see: seedbed status") && !plan.contains("status --remote"), "{plan}");
        server.seedbed(0, "protect profile/web");
        server.write("rest.yaml", "profiles: [{name: fine}, {name: new}]");
        let plan = server.seedbed(2, "plan rest.yaml --source site --prune");
        assert_eq!(typed(&plan, "to remove the protection: "), 0);

        let _watch = server.spawn("watch.log", "watch site.yaml --source site --interval 1s");
        eventually("the first set", || server.read("watch.log").contains("applied"));
        server.kill_member(1);
        let hint = if server.is_incus { "Incus is not running" } else { "LXD is not running" };
        eventually(hint, || server.read("watch.log").contains(hint));
        assert!(!server.read("watch.log").contains("seedbed daemon"));
    });
}

/// Commits a file in the repository `repo`, and returns its URL.
fn commit_file(server: &Server, path: &str, text: &str) -> String {
    server.sh("git init -q repo; mkdir -p repo/site");
    server.write(&format!("repo/{path}"), text);
    server.sh("git -C repo add .; git -C repo -c user.name=a -c user.email=a@example.org commit -qm change");
    format!("file://{}", server.path("repo").display())
}

#[test]
fn files_in_the_middle_of_a_git_operation_are_neither_applied_nor_saved() {
    with(|server| {
        commit_file(server, "site/a.yaml", &manifest(1));
        server.write("empty.yaml", "profiles: []");
        server.sh("git -C repo bisect start");
        for command in ["apply repo/site", "apply empty.yaml --overlay repo/site", "plan repo/site --out site.plan"] {
            assert_has(&server.seedbed(5, command), &["git is in the middle of a bisection"]);
        }
        server.seedbed(2, "plan repo/site");
        server.sh("git -C repo bisect reset");
        server.seedbed(0, "apply repo/site");
    });
}

#[test]
fn a_commit_reads_only_the_secrets_that_its_controller_grants() {
    with(|server| {
        server.sh(
            "mkdir private granted; echo hush >private/token; echo open >granted/db; ln -s ../private granted/link",
        );
        let file = |path: &str| format!("file:{}", server.path(path).display());
        let follow = |reference: &str, grants: &str| {
            let profile =
                format!("profiles: [{{name: app, secrets: [user.note], config: {{user.note: '{reference}'}}}}]");
            let url = commit_file(server, "site/a.yaml", &profile);
            server.try_on(
                1,
                &format!("TOKEN=hush DB=named seedbed --remote local watch site --git {url} --once {grants}"),
            )
        };
        let grants = "--secrets-dir granted --allow-env DB";
        for (reference, grants) in [
            (file("private/token"), ""),
            ("env:TOKEN".to_owned(), ""),
            (file("granted/link/token"), grants),
            (file("granted/../private/token"), grants),
            ("env:TOKEN".to_owned(), grants),
        ] {
            let (code, said) = follow(&reference, grants);
            assert!(code != 0 && said.contains("may not be used here"), "{reference}: {said}");
            assert!(!server.has("/1.0/profiles/app"), "{reference}");
        }
        for (reference, value) in [(file("granted/db"), "open"), ("env:DB".to_owned(), "named")] {
            let (code, said) = follow(&reference, grants);
            assert_eq!(code, 0, "{said}");
            assert_eq!(server.sh("lxc profile get app user.note").trim(), value);
        }
    });
}

#[test]
fn the_variables_come_from_the_commit_and_not_from_an_older_checkout() {
    with(|server| {
        commit_file(server, "site/a.yaml", "profiles: [{name: web, config: {limits.cpu: '${CPUS}'}}]");
        let url = commit_file(server, "prod.env", "CPUS=4");
        server.write("prod.env", "CPUS=1");
        server.seedbed(0, &format!("watch site --env-file prod.env --git {url} --once"));
        assert_eq!(cpu(server), "4");
    });
}

#[test]
fn a_full_disk_is_not_the_fault_of_a_commit() {
    with(|server| {
        commit_file(server, "site/a.yaml", &manifest(1));
        let url = commit_file(server, "notes.txt", &"x".repeat(2_000_000));
        let watch = format!("XDG_STATE_HOME=$PWD/small seedbed --remote local watch site --git {url} --once");
        let (code, said) = server
            .try_on(1, &format!("mkdir small; unshare -m sh -c 'mount -t tmpfs -o size=1m tmpfs small; {watch}'"));
        assert!(code != 0 && said.contains("cannot check the commit out"), "{said}");
        server.sh(&watch);
    });
}

#[test]
fn of_two_controllers_one_acts_and_the_other_takes_over() {
    with(|server| {
        let commit = |cpu: u32| {
            server.write("repo/site/a.yaml", &manifest(cpu));
            server.sh("git -C repo add .; git -C repo -c user.name=a -c user.email=a@example.org commit -qm change");
        };
        server.sh("git init -q repo; mkdir repo/site");
        commit(1);
        let arguments = format!("watch site --git file://{} --interval 1s", server.path("repo").display());
        let start = |log: &'static str, word: &str| {
            let watch = server.spawn(log, &arguments);
            eventually(word, || server.read(log).contains(word));
            watch
        };
        let (first, second) = (start("1.log", "applied 1 object"), start("2.log", "standing by"));
        commit(2);
        eventually("the second commit", || server.read("1.log").matches("applied 1 object").count() == 2);
        assert!(!server.read("2.log").contains("applied"));
        assert_has(&server.seedbed(0, "history"), &["commit "]);

        drop(first);
        commit(3);
        eventually("the takeover after a crash", || cpu(server) == "3");
        let _third = start("3.log", "standing by");
        let mut second = second;
        kill_process(Pid::from_child(&second.0), Signal::TERM).expect("a signal");
        assert!(second.0.wait().expect("its end").success());
        commit(4);
        eventually("the takeover after a stop", || cpu(server) == "4");
    });
}

#[test]
fn a_controller_that_was_stopped_does_not_undo_a_rollback() {
    with(|server| {
        server.sh("mkdir site");
        server.write("site/a.yaml", &manifest(1));
        let mut watch = server.spawn("first.log", "watch site --source site");
        eventually("the first set", || cpu(server) == "1");
        server.write("site/a.yaml", &manifest(2));
        eventually("the second set", || server.read("first.log").matches("applied 1 object").count() == 2);
        kill_process(Pid::from_child(&watch.0), Signal::TERM).expect("a signal");
        watch.0.wait().expect("its end");

        assert_has(&server.seedbed(0, "rollback"), &["Source site is suspended", "seedbed source resume site"]);
        assert_has(&server.seedbed(0, "source list"), &["Suspended", "no controller is running"]);
        let mut watch = server.spawn("second.log", "watch site --source site");
        eventually("its report", || {
            server.seedbed(0, "source show site").contains("it changes nothing; after a rollback, revert")
        });
        assert_eq!(cpu(server), "1");
        kill_process(Pid::from_child(&watch.0), Signal::TERM).expect("a signal");
        watch.0.wait().expect("its end");

        assert_has(&server.seedbed(5, "watch site --source site --once"), &["is suspended", "source resume site"]);
        assert_eq!(cpu(server), "1");
        assert_has(&server.seedbed(0, "source resume site"), &["resumed, but nothing follows it now"]);
        assert_has(&server.seedbed(1, "source resume site"), &["no controller of this server has reported"]);
        let _watch = server.spawn("third.log", "watch site --source site");
        eventually("the second set again", || cpu(server) == "2");
    });
}

#[test]
fn a_trial_that_an_outage_has_prevented_is_repeated_and_not_left_to_repairs() {
    with(|server| {
        server.sh("mkdir site");
        server.write("site/a.yaml", &(manifest(1) + "- {name: old}\n"));
        let _watch = server.spawn("watch.log", "watch site --source site --prune --rollback --interval 1s");
        let count = |text: &str| server.read("watch.log").matches(text).count();
        eventually("the first set", || count("applied 2 objects") == 1);

        // The lock keeps the controller between its plan and its commit, until the server ends.
        let record = serde_json::json!({"holder": "another", "until": 4_000_000_000_u64});
        server.sh(&format!(
            "lxc profile create seedbed-lock-9000; lxc profile set seedbed-lock-9000 user.seedbed.record='{record}'"
        ));
        server.write("site/a.yaml", &manifest(2));
        eventually("its commit", || count("for the lock of another apply") > 0);
        server.kill_member(1);
        eventually("the failure", || server.read("watch.log").contains("trying again"));
        server.start_member(1);
        eventually("the end of the lock", || server.try_on(1, "lxc profile delete seedbed-lock-9000").0 == 0);

        eventually("the second set", || server.read("watch.log").matches("applied 2 objects").count() == 2);
        assert_eq!(cpu(server), "2");
        assert!(!server.has("/1.0/profiles/old"));
        let log = server.read("watch.log");
        assert!(!log.contains("repaired profile/"), "{log}");
    });
}

#[test]
fn a_rollback_waits_for_a_controller_that_has_its_lease_and_no_report_yet() {
    with(|server| {
        server.apply(&manifest(1), "--source site");
        server.apply(&manifest(2), "--source site");
        let set_lease = |until: u64| {
            let record = serde_json::json!({"holder": "starting", "until": until});
            server.sh(&format!("lxc profile set seedbed-lock-watch-site-1 user.seedbed.record='{record}'"));
        };
        server.sh("lxc profile create seedbed-lock-watch-site-1");
        set_lease(4_000_000_000);

        let mut rollback = server.spawn("rollback.log", "rollback");
        eventually("the suspension", || server.read("rollback.log").contains("Source site is suspended"));
        assert_has(&server.try_on(1, "seedbed --remote local source show site").1, &["its controller has started"]);
        assert_eq!(cpu(server), "2");

        set_lease(0);
        assert!(rollback.0.wait().expect("its end").success());
        assert_eq!(cpu(server), "1");
    });
}

#[test]
fn a_resumed_controller_reads_its_repository_before_it_repairs_and_never_repairs_from_a_set_that_was_rolled_back() {
    with(|server| {
        let commit = |text: &str| {
            server.write("repo/site/a.yaml", text);
            server.sh("git -C repo add .; git -C repo -c user.name=a -c user.email=a@example.org commit -qm change");
        };
        server.sh("git init -q repo; mkdir repo/site");
        commit(&manifest(1));
        let arguments = format!("watch site --source site --git file://{}", server.path("repo").display());
        let _watch = server.spawn("watch.log", &arguments);
        eventually("the first commit", || server.read("watch.log").contains("applied 1 object"));

        server.seedbed(0, "source suspend site --for 1h");
        server.sh("lxc profile set web limits.cpu=2");
        commit(&manifest(2));
        server.seedbed(0, "source resume site");
        server.seedbed(0, "source sync site");
        assert!(!server.read("watch.log").contains("2 -> 1"), "{}", server.read("watch.log"));

        commit(&manifest(3));
        server.seedbed(0, "source sync site");
        server.seedbed(0, "rollback");
        let after_rollback = cpu(server);
        assert_ne!(after_rollback, "3");
        commit("profils: []\n");
        server.seedbed(0, "source resume site");
        assert_has(&server.seedbed(1, "source sync site"), &["drift is not repaired"]);
        assert_has(&server.seedbed(0, "source show site"), &["in force: nothing that it has read"]);
        // Only a second round shows that no repair was due after the first.
        server.seedbed(1, "source sync site");
        assert_eq!(cpu(server), after_rollback);

        commit(&manifest(4));
        server.seedbed(0, "source sync site");
        server.sh("lxc profile set web limits.cpu=9");
        eventually("a repair", || cpu(server) == "4");
    });
}
