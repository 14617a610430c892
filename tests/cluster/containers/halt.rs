//! The halt of a machine, as the unit `seedbed-containers` performs it, and the start that follows.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use super::{TIMEOUT, run, sh, with_members};
use crate::lab::{Lab, wait_for};

/// Notes in a shared file when it is asked to stop, and when it has. With `/stubborn` it goes on.
const INIT: &str = "#!/bin/sh
read -r name < /proc/sys/kernel/hostname
trap 'echo $name begins >> /log; sleep 1; [ -e /stubborn ] || { echo $name ends >> /log; exit; }' USR2 PWR
echo > /dev/ready
while :; do sleep 1000 & wait $!; done
";

fn listed(lab: &Lab) -> String {
    run(lab, "list --format csv --columns ns").replace('\n', " ")
}

#[test]
fn containers_stop_in_order_without_a_quorum_and_start_again() {
    with_members(3, |lab| {
        let (init, log) = (lab.write("init", INIT), lab.write("log", ""));
        fs::set_permissions(&log, PermissionsExt::from_mode(0o666)).expect("set");
        run(lab, &format!("profile device add default log disk source={log} path=/log"));
        for (name, keys) in [("app", "--ephemeral"), ("db", "--config boot.stop.priority=-1"), ("web", "")] {
            run(lab, &format!("init busybox {name} --target node1 {keys}"));
            run(lab, &format!("file delete {name}/sbin/init"));
            run(lab, &format!("file push {init} {name}/sbin/init --mode 755"));
            run(lab, &format!("start {name}"));
            sh(lab, name, "until [ -e /dev/ready ]; do sleep 1; done");
        }
        run(lab, "init busybox off --target node1");
        run(lab, "config set web boot.stop.priority=5 boot.host_shutdown_timeout=3");
        sh(lab, "web", "echo > /stubborn");
        run(lab, "pause db");
        let halt = ["daemon", "--stop-containers"];
        let refused = lab.nodes[0].run(&halt);
        assert!(String::from_utf8_lossy(&refused.stderr).contains("stop it first"), "{refused:?}");
        assert_eq!(listed(lab), "app,RUNNING db,FROZEN off,STOPPED web,RUNNING");

        lab.nodes[1].kill9();
        lab.nodes[2].kill9();
        lab.nodes[0].stop();
        let begun = std::time::Instant::now();
        lab.nodes[0].run_ok(&halt);
        assert!((5..25).contains(&begun.elapsed().as_secs()), "{:?}", begun.elapsed());
        assert_eq!(
            fs::read_to_string(&log).expect("the log"),
            "web begins\napp begins\napp ends\ndb begins\ndb ends\n"
        );

        lab.start_all();
        wait_for("what ran", TIMEOUT, || listed(lab) == "app,RUNNING db,FROZEN off,STOPPED web,RUNNING");
        wait_for("the end of the boot", TIMEOUT, || lab.nodes[0].run(&["drift"]).status.success());
        let status = lab.nodes[0].run_ok(&["status"]);
        assert!(!status.contains("drifted"), "{status}");
    });
}

#[test]
fn a_start_that_fails_after_a_boot_is_shown_and_retried() {
    with_members(1, |lab| {
        run(lab, "launch busybox c1");
        let init = lab.nodes[0].state_dir.join("storage-pools/data/containers/c1/rootfs/sbin/init");
        lab.nodes[0].stop();
        lab.nodes[0].run_ok(&["daemon", "--stop-containers"]);
        fs::rename(&init, init.with_extension("away")).expect("moved");
        lab.start_all();
        let status = || String::from_utf8_lossy(&lab.nodes[0].run(&["status"]).stdout).into_owned();
        wait_for("the failure", TIMEOUT, || status().contains("/sbin/init"));
        wait_for("a second attempt", TIMEOUT, || lab.nodes[0].log().matches("an attempt failed").count() > 1);
        assert!(!status().contains("drifted"), "{}", status());
        fs::rename(init.with_extension("away"), &init).expect("moved");
        lab.nodes[0].wait_status("/1.0/instances/c1", "Running");
    });
}
