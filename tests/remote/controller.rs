//! `seedbed watch` as the controller of a server.

use rustix::process::{Pid, Signal, kill_process};

use crate::server::{Server, assert_has, eventually, with};

fn cpu(server: &Server) -> String {
    server.try_on(1, "lxc profile get web limits.cpu").1.trim().to_owned()
}

fn manifest(cpu: u32) -> String {
    format!("profiles:\n- {{name: web, config: {{limits.cpu: {cpu}}}}}\n")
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
        server.write("site/a.yaml", &(manifest(4) + "- {name: later}\n"));
        eventually("the third set", || server.has("/1.0/profiles/later"));
        assert_eq!(cpu(server), "2");
        server.seedbed(0, "hold release profile/web");
        eventually("the end of the hold", || cpu(server) == "4");
        eventually("it is healthy", || server.sh("curl -s 127.0.0.1:9100/healthz") == "ok\n");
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
