//! `seedbed init` without a file.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use super::terminal::Terminal;
use super::{get, run, says, token, with_machines};
use crate::book::Page;
use crate::lab::{Lab, Node, exists};

#[test]
fn questions_form_a_cluster_and_join_it_by_fingerprint_and_by_token() {
    with_machines(3, |lab| {
        lab.start_all();
        first(lab);
        by_fingerprint(lab);
        by_token(lab);
        lab.nodes[0].wait_members(3, "Online");
    });
}

fn directory(lab: &Lab, name: &str) -> String {
    let path = lab.dir.path().join(name);
    fs::create_dir(&path).expect("a directory");
    path.display().to_string()
}

fn first(lab: &Lab) {
    let (node, source, taken) = (&lab.nodes[0], directory(lab, "disk1"), lab.write("taken", "mine"));
    let saved = format!("{taken}.yaml");
    let terminal = Terminal::start(node, &["init"]).talk(&[
        ("use clustering?", "maybe"),
        ("type yes or no", "yes"),
        ("Name of this member", "node_1"),
        ("only letters", "node1"),
        ("[default=10.93.0.1:8443]", "10.93.0.9"),
        ("cannot listen on 10.93.0.9:8443", ""),
        ("joining an existing cluster?", "no"),
        ("create a storage pool?", ""),
        ("Name of the storage pool", "data"),
        ("Its driver", "tape"),
        ("there is no driver", ""),
        ("Its directory", "relative"),
        ("not an absolute path", source.as_str()),
        ("create a network bridge?", ""),
        ("[default=lxdbr0]", "eth0"),
        ("exists already", ""),
        ("IPv4", "10.77.0.300/24"),
        ("invalid", "10.77.0.1/24"),
        ("IPv6", "none"),
        ("Trust password", "sekret"),
        ("again", "sekrit"),
        ("differ", "sekret"),
        ("again", "sekret"),
        ("File to save", taken.as_str()),
        ("cannot create", saved.as_str()),
        ("Apply it now?", ""),
    ]);
    let screen = terminal.end(0);
    assert!(screen.contains("storage_pools:") && screen.contains("node1 has formed a cluster"), "{screen}");
    assert!(!screen.contains("sekret"), "{screen}");
    assert_eq!(fs::metadata(&saved).expect("saved").permissions().mode() & 0o777, 0o600);
    says(node, &format!("init --preseed {saved}"), 0, "Nothing to do");
    assert_eq!(get(node, "profiles/default")["devices"]["eth0"]["network"], "lxdbr0");
}

fn joining(node: &Node, name: &str) -> Terminal {
    Terminal::start(node, &["init"]).talk(&[("clustering?", "y"), ("Name", name), ("IP address", ""), ("joining", "y")])
}

fn by_fingerprint(lab: &Lab) {
    let (node, source) = (&lab.nodes[1], directory(lab, "disk2"));
    let fingerprint = format!("Fingerprint of the cluster: {}\r\n", run(&lab.nodes[0], "cluster fingerprint"));
    joining(node, "node2").talk(&[("Address of a member", "10.93.0.1"), (fingerprint.as_str(), "")]).end(5);
    let terminal = joining(node, "node1").talk(&[
        ("Address of a member", "10.93.0.3"),
        ("invalid", "10.93.0.1"),
        (fingerprint.as_str(), "yes"),
        ("Trust password", "guess"),
        ("not the cluster's trust password", "sekret"),
        ("already has a member with name", "node2"),
        ("source of the storage pool data", "/srv/nowhere"),
        ("doesn't exist", source.as_str()),
        ("File to save", ""),
        ("Apply it now?", "yes"),
    ]);
    assert!(!terminal.end(0).contains("sekret"));
    assert_eq!(get(node, "storage-pools/data?target=node2")["config"]["source"], source.as_str());
}

fn by_token(lab: &Lab) {
    let (node, token) = (&lab.nodes[2], token(lab, "node3"));
    let saved = lab.dir.path().join("node3.yaml").display().to_string();
    let terminal = joining(node, "other").talk(&[
        ("or a join token", &token[..40]),
        ("the join token is incomplete", token.as_str()),
        ("made for node3", ""),
        ("source of the storage pool data", ""),
        ("File to save", saved.as_str()),
        ("Apply it now?", "no"),
    ]);
    terminal.end(0);
    Terminal::start(node, &["cluster", "join", &token]).talk(&[("source of the storage pool data", "\u{4}")]).end(3);
    assert!(!exists(node, "cluster.crt"), "nothing is changed before the last answer");
    says(node, &format!("init --preseed {saved}"), 0, "node3 has joined");
}

#[test]
fn a_single_server_is_set_up_by_options_or_by_the_default_answers() {
    with_machines(3, |lab| {
        lab.start_imagined();
        says(&lab.nodes[0], "init --minimal --storage-backend zfs", 64, "need --auto");
        Page::section("docs/operating/init.md", "Without questions").run_rest(lab);
        assert_eq!(get(&lab.nodes[1], "storage-pools/default")["config"]["size"], "8GiB");
        assert_eq!(run(&lab.nodes[1], "config get core.https_address"), "10.93.0.2:8443");
        let questions = [
            "clustering",
            "pool?",
            "Name",
            "driver",
            "directory",
            "bridge?",
            "Name",
            "IPv4",
            "IPv6",
            "clients",
            "save",
            "Apply",
        ];
        Terminal::start(&lab.nodes[2], &["init"]).talk(&questions.map(|question| (question, ""))).end(0);
        for node in &lab.nodes {
            assert_eq!(get(node, "profiles/default")["devices"]["root"]["pool"], "default");
            assert_eq!(get(node, "networks/lxdbr0")["status"], "Created");
        }
    });
}

#[test]
fn options_name_the_port_and_the_disk() {
    with_machines(1, |lab| {
        lab.start_imagined();
        let (node, storage) = (&lab.nodes[0], "--storage-backend btrfs --storage-create-device /dev/vdc");
        run(node, &format!("init --auto --network-address 10.93.0.1 --network-port 9443 {storage}"));
        assert_eq!(run(node, "config get core.https_address"), "10.93.0.1:9443");
        assert_eq!(run(node, "storage get default source"), "/dev/vdc");
    });
}
