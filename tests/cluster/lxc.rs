//! LXD's own client, version 5.0.2 of Debian, against real daemons: it uses what the extensions of the server promise.

use std::path::Path;
use std::time::Duration;

use crate::lab::{Lab, Node, wait_for, with_three};

/// Runs LXD's client on a machine: what it said, and `exit N` after it.
pub fn lxc(lab: &Lab, node: &Node, line: &str) -> String {
    let (home, dir) = (lab.dir.path().display(), node.state_dir.display());
    node.shell(&format!("export LXD_CONF={home}/lxc LXD_DIR={dir}; lxc {line} </dev/null 2>&1; echo exit $?"))
}

/// The same for what must succeed.
pub fn ok(lab: &Lab, node: &Node, line: &str) -> String {
    let said = lxc(lab, node, line);
    assert!(said.ends_with("exit 0\n"), "{}: lxc {line}\n{said}", node.name);
    said
}

#[test]
fn lxds_own_client_manages_a_cluster_through_any_member() {
    if !Path::new("/usr/bin/lxc").exists() {
        return seedbed_test_support::skip("LXD's client is needed (Debian package lxd-client)");
    }
    with_three(|lab| {
        lab.form();
        let [one, two, three] = lab.nodes.as_slice() else { panic!("three nodes") };
        let events = lab.dir.path().join("events.txt");
        let monitor = format!(
            "LXD_CONF={}/lxc LXD_DIR={} exec lxc monitor --all-projects > {}",
            lab.dir.path().display(),
            three.state_dir.display(),
            events.display()
        );
        let mut monitor = three.spawn_program(&["sh", "-c", &monitor]);
        let heard = || std::fs::read_to_string(&events).unwrap_or_default();
        wait_for("the monitor to listen", Duration::from_secs(90), || {
            lab.sh(0, "lxc profile create probe; lxc profile delete probe", &[]);
            heard().contains("profile-created")
        });
        for node in ["node1", "node2", "node3"] {
            ok(lab, one, &format!("storage create data dir --target {node}"));
            ok(lab, two, &format!("network create br7 --target {node}"));
        }
        ok(lab, two, "storage create data dir");
        ok(lab, one, "network create br7 ipv4.address=10.77.0.1/24 ipv6.address=none");
        ok(lab, one, "storage set data rsync.bwlimit 1MB");
        for (line, expected) in [
            ("storage list", "data"),
            ("storage show data", "status: Created"),
            ("storage info data", "total space"),
            ("network list", "br7"),
            ("network show br7", "10.77.0.1/24"),
            ("network info br7", "MAC address"),
            ("network list-leases br7", "HOSTNAME"),
            ("profile create web", "Profile web created"),
            ("profile set web limits.cpu 2", ""),
            ("profile show web", "limits.cpu"),
            ("profile rename web www", "Profile web renamed to www"),
            ("project create shop", "Project shop created"),
            ("profile list --project shop", "default"),
            ("project rename shop store", "Project shop renamed to store"),
            ("project delete store", "Project store deleted"),
            ("cluster list", "node3"),
            ("cluster show node2", "server_name: node2"),
            ("cluster set node2 user.rack 7", ""),
            ("cluster add node4", "join token"),
            ("operation list", "TOKEN"),
            ("cluster list-tokens", "node4"),
            ("cluster revoke-token node4", "deleted"),
            ("config set user.owner me", ""),
            ("config show", "user.owner: me"),
            ("config show --target node3", "core.https_address: 10.93.0.3:8443"),
            ("config trust list", "FINGERPRINT"),
            ("info", "server_event_mode: full-mesh"),
            ("profile delete www", "Profile www deleted"),
            ("network delete br7", "Network br7 deleted"),
            ("storage delete data", "Storage pool data deleted"),
        ] {
            let said = ok(lab, two, line);
            assert!(said.contains(expected), "lxc {line}\n{said}");
        }
        wait_for("the last event", Duration::from_secs(90), || heard().contains("storage-pool-deleted"));
        for action in ["storage-pool-created", "profile-renamed", "project-renamed", "config-updated"] {
            assert_eq!(heard().matches(&format!("action: {action}")).count(), 1, "{action}\n{}", heard());
        }
        // An operation of the member that the client asked, heard by one that listens elsewhere.
        assert!(heard().contains("description: Renaming project"), "{}", heard());
        monitor.kill().expect("the end of the monitor");
        monitor.wait().expect("the end of the monitor");
    });
}
