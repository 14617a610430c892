//! What becomes of containers when their daemon, their machine or their membership ends.

use std::fs;
use std::path::Path;
use std::time::Duration;

use serde_json::json;

use super::{TIMEOUT, call, init_of, run, serve, sh, with_members};
use crate::lab::{Lab, Node, exists, wait_for};
use crate::lxc::lxc;

const PROXY: &str = "web proxy listen=tcp:127.0.0.1:8080 connect=tcp:127.0.0.1:80";

fn runs(pid: u32) -> bool {
    Path::new(&format!("/proc/{pid}/ns/net")).exists()
}

fn answers(node: &Node) -> bool {
    node.get("/1.0/instances").is_some()
}

/// lxd#4398, lxd#1223, lxd#8577, lxd#3371: containers died with the daemon, or the next one could not enter or stop them.
#[test]
fn a_container_survives_fifty_kills_of_its_daemon() {
    with_members(1, |lab| {
        run(lab, "storage volume create data home");
        run(lab, "launch busybox c1 --config limits.processes=100");
        run(lab, &format!("config device add c1 {PROXY}"));
        let init = init_of(lab, "c1");
        serve(init, "127.0.0.1:80");
        for turn in 0..50 {
            // Each kill comes at another moment of a change of three devices.
            let devices = json!({
                "home": {"type": "disk", "pool": "data", "source": "home", "path": format!("/srv/{turn}")},
                "lan": {"type": "nic", "network": "br7", "name": format!("lan{turn}"), "limits.max": "9Mbit"},
                "door": {"type": "proxy", "listen": format!("tcp:127.0.0.1:{}", 9000 + turn), "connect": "tcp:127.0.0.1:80"},
            });
            let node = &mut lab.nodes[0];
            let mut instance = node.get("/1.0/instances/c1").expect("it is there");
            for (name, device) in devices.as_object().expect("devices") {
                instance["devices"][name] = device.clone();
            }
            let (status, answer) = node.request("PUT", "/1.0/instances/c1", Some(&instance));
            assert_eq!(status, 202, "{answer}");
            std::thread::sleep(Duration::from_millis(3 * turn));
            node.kill9();
            node.start();
            wait_for("the next daemon", TIMEOUT, || answers(node));
            assert_eq!(init_of(lab, "c1"), init, "turn {turn}");
        }
        run(lab, "config set c1 user.look=again");
        let node = &lab.nodes[0];
        let has = sh(lab, "c1", "echo $(ls /sys/class/net; busybox grep -o \"/srv/[0-9]*\" /proc/mounts)");
        assert_eq!((has.as_str(), node.shell("tc qdisc").matches("rate 9Mbit").count()), ("eth0 lan49 lo /srv/49", 2));
        let is_open =
            |port: &u16| call(node.pid(), &format!("127.0.0.1:{port}"), "hi").is_ok_and(|it| it.ends_with("hi"));
        assert_eq!((9000..9050).chain([8080]).filter(is_open).collect::<Vec<_>>(), [9049, 8080]);
        let mut open = node.spawn(&["exec", "c1", "--", "sh", "-c", "echo > /begun; sleep 1000"]);
        wait_for("the program", TIMEOUT, || Path::new(&format!("/proc/{init}/root/begun")).exists());
        run(lab, "restart c1");
        drop(open.stdin.take());
        assert!(!open.wait().expect("it ends").success() && !runs(init));
    });
}

/// Asks for something, and starts the daemon anew whenever it has died, until all is done. Returns the steps after which it died.
fn through_crashes(lab: &mut Lab, line: &str) -> String {
    let steps = lab.nodes[0].state_dir.join("crashed-steps");
    fs::write(&steps, "").expect("emptied");
    let said = lxc(lab, &lab.nodes[0], line);
    let node = &mut lab.nodes[0];
    wait_for(&format!("a crash in `lxc {line}`: {said}"), TIMEOUT, || node.has_died());
    wait_for(&format!("the end of `lxc {line}`"), TIMEOUT, || {
        if node.has_died() {
            node.start_mortal("new-step");
        }
        answers(node) && node.run(&["status"]).status.success()
    });
    fs::read_to_string(steps).expect("the steps")
}

#[test]
fn a_daemon_that_dies_after_every_step_of_a_life_finishes_it_and_leaves_nothing() {
    with_members(1, |lab| {
        let dir = lab.nodes[0].state_dir.display();
        // The image stays, and its fingerprint may begin like the name of a container.
        let files = "find containers storage-pools networks -path '*/c[123]*' -not -path '*/images/*' 2>/dev/null";
        let traces = format!("cd {dir}; {files}; ls /sys/class/net; ss -Htln");
        let before = lab.nodes[0].shell(&traces);
        lab.nodes[0].kill9();
        lab.nodes[0].start_mortal("new-step");
        lab.nodes[0].wait_ready();
        for (line, step, listed) in [
            ("init busybox c1", "reserve its addresses", "c1,STOPPED,0"),
            ("start c1", "start it", "c1,RUNNING,0"),
            ("config set c1 limits.processes=50", "change its limits", "c1,RUNNING,0"),
            (&format!("config device add c1 {PROXY}"), "bring its devices up to date", "c1,RUNNING,0"),
            ("snapshot c1 s", "while it is frozen", "c1,RUNNING,1"),
            ("restore c1 s", "force it to stop", "c1,RUNNING,1"),
            ("pause c1", "freeze it", "c1,FROZEN,1"),
            ("start c1", "resume it", "c1,RUNNING,1"),
            ("stop c1", "stop it", "c1,STOPPED,1"),
            ("copy c1 c2", "root: ", "c1,STOPPED,1\nc2,STOPPED,1"),
            ("delete c1", "release its addresses", "c2,STOPPED,1"),
            ("rename c2 c3", "its earlier name", "c3,STOPPED,1"),
            ("delete c3/s", "root: ", "c3,STOPPED,0"),
            ("start c3", "start it", "c3,RUNNING,0"),
            ("stop c3 --force", "force it to stop", "c3,STOPPED,0"),
            ("delete c3", "remove it", ""),
        ] {
            let steps = through_crashes(lab, line);
            assert!(steps.contains(step), "lxc {line}\n{steps}");
            assert_eq!(run(lab, "list --format csv --columns nsS"), listed, "lxc {line}\n{steps}");
        }
        assert_eq!(lab.nodes[0].shell(&traces), before);
    });
}

/// lxd#1209, lxd#1628: the API did not answer until all containers had started.
#[test]
fn containers_start_with_their_machine_by_priority_and_the_api_does_not_wait() {
    with_members(1, |lab| {
        let all = [
            ("app", "boot.autostart.priority=5 --config boot.autostart.delay=1"),
            ("cache", "boot.autostart=true"),
            ("db", "boot.autostart.priority=9 --config boot.autostart.delay=500"),
            ("off", "boot.autostart=false --config boot.autostart.priority=7"),
        ];
        let inits = all.map(|(name, keys)| {
            run(lab, &format!("launch busybox {name} --config {keys}"));
            (name, init_of(lab, name))
        });
        // A restart of the machine: nothing runs, and nothing is known of how it ended.
        let node = &mut lab.nodes[0];
        node.kill9();
        for (name, init) in inits {
            node.shell(&format!("kill -9 {init}"));
            let file = |file: &str| node.state_dir.join(format!("containers/{name}/{file}"));
            let monitor =
                fs::read_to_string(file("run")).ok().and_then(|it| it.split_whitespace().nth(1)?.parse().ok());
            wait_for("the end of its engine", TIMEOUT, || !runs(monitor.expect("a process")));
            fs::remove_file(file("ended")).expect("it has ended");
        }
        node.start();
        node.wait_status("/1.0/instances/db", "Running");
        run(lab, "launch busybox new");
        let running = || run(lab, "list status=running --format csv --columns n").replace('\n', " ");
        assert_eq!(running(), "db new");
        run(lab, "config unset db boot.autostart.delay");
        lab.nodes[0].wait_status("/1.0/instances/cache", "Running");
        assert_eq!(running(), "app cache db new");
        let started_at = |name: &str| {
            fs::metadata(lab.nodes[0].state_dir.join(format!("containers/{name}/run")))
                .and_then(|it| it.modified())
                .expect("a time")
        };
        assert!(started_at("app") + Duration::from_secs(1) <= started_at("cache"));
    });
}

#[test]
fn an_instance_of_an_offline_member_is_in_error_and_stops_when_the_member_learns_of_its_removal() {
    with_members(3, |lab| {
        run(lab, "launch busybox c1 --target node3");
        let init = init_of(lab, "c1");
        lab.cable(3, "down");
        let status = || String::from_utf8_lossy(&lab.nodes[0].run(&["status"]).stdout).into_owned();
        wait_for("its silence", TIMEOUT, || status().contains("node3 has been silent"));
        assert_eq!(run(lab, "list --format csv --columns ns"), "c1,ERROR");
        // Whoever had tried to reach it would tell of a time limit instead.
        for line in [
            "exec c1 true",
            "stop c1",
            "snapshot c1",
            "file pull c1/etc/passwd -",
            "config set c1 user.a=b",
            "init busybox c2 --target node3",
        ] {
            let said = lxc(lab, &lab.nodes[0], line);
            let has_reason = ["is offline", "is down", "does not answer"].iter().any(|reason| said.contains(reason));
            assert!(said.ends_with("exit 1\n") && said.contains("node3") && has_reason, "lxc {line}\n{said}");
        }
        run(lab, "cluster remove node3 --force --yes");
        assert!(runs(init), "to lose the cluster is no reason to stop");
        lab.cable(3, "up");
        wait_for("the end of the container", TIMEOUT, || !runs(init));
        assert!(exists(&lab.nodes[2], "storage-pools/data/containers/c1/rootfs/sbin/init"), "its files stay");
    });
}
