//! Our own commands for configuration, events, operations and warnings, and the filters of lists.

use std::io::{BufRead as _, BufReader};
use std::time::Duration;

use serde_json::{Value, json};

use super::{admin, with_projects};
use crate::lab::{Lab, wait_for};

fn seedbed(lab: &Lab, line: &str, code: i32) -> String {
    lab.nodes[0].run_exit(&line.split(' ').collect::<Vec<_>>(), code)
}

#[test]
fn instances_are_configured_and_watched_with_our_own_commands() {
    with_projects(|lab| {
        let mut monitor = lab.nodes[2].spawn(&["monitor", "--type", "lifecycle", "--all-projects", "--count", "1"]);
        BufReader::new(monitor.stderr.take().expect("piped")).read_line(&mut String::new()).expect("it listens");
        admin(lab, "init busybox c1 --target node2 --project bank");
        let heard = String::from_utf8(monitor.wait_with_output().expect("its end").stdout).expect("text");
        assert!(heard.contains("instance-created  /1.0/instances/c1?project=bank"), "{heard}");
        admin(lab, &format!("file push {} c1/notes --project bank", lab.write("notes", "to be done")));
        for (line, code, expected) in [
            ("config set c1 limits.cpu=2 user.a=b", 0, ""),
            ("config get c1 limits.cpu", 0, "2"),
            ("config unset c1 user.a", 0, ""),
            ("config unset c1 user.a", 1, "is not set"),
            ("config show c1 --expanded", 0, "network: br7"),
            ("config device set c1 eth0 ipv4.address=10.77.0.8", 1, "config device override c1 eth0"),
            ("config device override c1 eth0 ipv4.address=10.77.0.8", 0, ""),
            ("config device set c1 eth0 ipv4.address=10.77.0.9", 0, ""),
            ("config device get c1 eth0 ipv4.address", 0, "10.77.0.9"),
            ("config device unset c1 eth0 ipv4.address", 0, ""),
            ("config device add c1 srv disk source=/srv path=/srv", 0, ""),
            ("config device add c1 srv none", 1, "already"),
            ("config device remove c1 eth0", 0, ""),
            ("config device list c1 --format csv", 0, "eth0,nic,YES\nroot,disk,YES\nsrv,disk,NO"),
            ("config device show c1", 0, "source: /srv"),
            ("file pull c1/notes -", 0, "to be done"),
            ("operation list", 0, "Updating instance"),
        ] {
            let said = seedbed(lab, &format!("{line} --project bank"), code);
            assert!(said.contains(expected), "seedbed {line}\n{said}");
        }
        let all: Value = serde_json::from_str(&seedbed(lab, "operation list --project bank -f json", 0)).expect("JSON");
        let id = all[0]["id"].as_str().expect("an id");
        assert!(lab.nodes[2].run_ok(&["operation", "show", id]).contains("Creating instance"));
        assert!(seedbed(lab, &format!("operation wait {id}"), 0).contains("Success"));
        assert!(seedbed(lab, &format!("operation cancel {id}"), 1).contains("cancelled"));

        for (path, found) in [
            ("projects?filter=config.features.profiles+eq+false", "projects/bank"),
            ("profiles?all-projects=true&filter=project+eq+shop", "profiles/default?project=shop"),
            ("cluster/members?filter=server_name+eq+.*2", "cluster/members/node2"),
        ] {
            assert_eq!(lab.nodes[1].get(&format!("/1.0/{path}")), Some(json!([format!("/1.0/{found}")])));
        }
    });
}

#[test]
fn a_warning_lasts_as_long_as_its_cause_and_is_acknowledged_for_all_members() {
    with_projects(|lab| {
        admin(lab, "launch busybox c1 --target node2");
        let warnings = || lab.nodes[2].get("/1.0/warnings?recursion=1").expect("warnings");
        let wait =
            |status: Value| wait_for("the warning", Duration::from_secs(60), || warnings()[0]["status"] == status);
        admin(lab, "config set c1 security.nesting=true");
        wait(json!("new"));
        let uuid = warnings()[0]["uuid"].as_str().expect("a UUID").to_owned();
        assert!(admin(lab, &format!("warning show {uuid}")).contains("entity_url: /1.0/instances/c1"));
        assert!(seedbed(lab, "warning list", 0).contains(&uuid));
        seedbed(lab, &format!("warning acknowledge {uuid}"), 0);
        assert!(admin(lab, "warning list --all").contains("ACKNOWLEDGED"));
        admin(lab, "restart c1");
        wait(Value::Null);
        admin(lab, "config unset c1 security.nesting");
        wait(json!("new"));
        admin(lab, &format!("warning delete {uuid}"));
        wait(Value::Null);

        admin(lab, "config set cluster.offline_threshold=11");
        lab.nodes[2].kill9();
        wait_for("the next", Duration::from_secs(90), || {
            let all = lab.nodes[0].get("/1.0/warnings?recursion=1&filter=location+eq+node3");
            all.is_some_and(|all| all[0]["type"] == "Offline cluster member")
        });
    });
}
