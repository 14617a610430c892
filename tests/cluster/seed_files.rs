//! The two example files of the project's founding document, as they are printed: only the certificate differs.

use serde_json::json;

use crate::lab::{Lab, exists, with};

const BOOTSTRAP: &str = include_str!("seed/bootstrap.yaml");
const JOIN: &str = include_str!("seed/join.yaml");

/// The addresses that the files name; the third machine joins with the second's file under its own name.
const ADDRESSES: [&str; 3] = ["10.55.60.171", "10.55.60.155", "10.55.60.156"];

/// What the document's `sed` command prints for `server.crt`.
fn server_certificate(lab: &Lab, number: usize) -> String {
    let file = lab.nodes[number].state_dir.join("server.crt");
    lab.nodes[number].shell(&format!(r"sed ':a;N;$!ba;s/\n/\n\n/g' {}", file.display()))
}

fn join_text(lab: &Lab, number: usize) -> String {
    let elided = JOIN.split_once("-----BEGIN").and_then(|(_, rest)| rest.split_once("-----END CERTIFICATE-----\n"));
    let (body, _) = elided.expect("the printed certificate");
    let printed = format!("-----BEGIN{body}-----END CERTIFICATE-----\n");
    let text = JOIN.replace(&printed, &server_certificate(lab, 0));
    text.replace("10.55.60.155", &lab.nodes[number].address).replace("node2", &lab.nodes[number].name)
}

fn form(lab: &mut Lab) {
    lab.start_all();
    let out = lab.nodes[0].run_with(&["init", "--preseed"], BOOTSTRAP);
    assert!(out.status.success(), "bootstrap: {}", String::from_utf8_lossy(&out.stderr));
    for number in 1..lab.nodes.len() {
        let out = lab.nodes[number].run_with(&["init", "--preseed"], &join_text(lab, number));
        assert!(out.status.success(), "join: {}", String::from_utf8_lossy(&out.stderr));
    }
}

#[test]
fn the_printed_files_form_a_cluster_with_pool_bridge_and_profile_everywhere() {
    with(&ADDRESSES, |lab| {
        form(lab);
        for node in &lab.nodes {
            node.wait_members(3, "Online");
            node.wait_status("/1.0/storage-pools/default", "Created");
            node.wait_status("/1.0/networks/lxdbr0", "Created");
            let profile = node.get("/1.0/profiles/default").expect("the profile");
            assert_eq!(profile["devices"]["eth0"]["parent"], "lxdbr0");
            assert!(exists(node, "storage-pools/default"), "{} has no pool directory", node.name);
            let shown = node.shell("ip -o addr show dev lxdbr0");
            assert!(shown.contains("192.168.100.14/24"), "{}: {shown}", node.name);
        }
    });
}

#[test]
fn running_any_of_the_files_again_changes_nothing() {
    with(&ADDRESSES, |lab| {
        form(lab);
        lab.nodes[0].wait_members(3, "Online");
        let before = lab.nodes[0].settled_entries();
        let out = lab.nodes[0].run_with(&["init", "--preseed"], BOOTSTRAP);
        assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
        for number in [1, 2] {
            let out = lab.nodes[number].run_with(&["init", "--preseed"], &join_text(lab, number));
            assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
        }
        lab.nodes[0].assert_not_written(before, "the same files again");
    });
}

#[test]
fn a_join_file_that_disagrees_is_refused_with_every_difference_and_can_be_mended() {
    with(&ADDRESSES, |lab| {
        lab.start_all();
        assert!(lab.nodes[0].run_with(&["init", "--preseed"], BOOTSTRAP).status.success());
        let right = join_text(lab, 1);
        let wrong = right.replace("driver: dir", "driver: btrfs").replace("192.168.100.14/24", "192.168.100.15/24");
        let out = lab.nodes[1].run_with(&["init", "--preseed"], &wrong);
        let talk = String::from_utf8_lossy(&out.stderr).into_owned();
        assert_ne!(out.status.code(), Some(0), "{talk}");
        let place = |value: &str| {
            let at = |line: &str| Some(line.find(value)? + 1);
            let mut lines = wrong.lines().enumerate();
            let found = lines.find_map(|(number, line)| Some(format!("(-:{}:{})", number + 1, at(line)?)));
            found.expect("the value stands in the file")
        };
        let places = [place("btrfs"), place("192.168.100.15/24")];
        let values = ["storage-pool/default", "btrfs", "network/lxdbr0", "192.168.100.15/24", "192.168.100.14/24"];
        for part in values.into_iter().chain(places.iter().map(String::as_str)) {
            assert!(talk.contains(part), "`{part}` is missing in:\n{talk}");
        }
        lab.nodes[0].wait_members(1, "Online");
        let out = lab.nodes[1].run_with(&["init", "--preseed"], &right);
        assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
        lab.nodes[0].wait_members(2, "Online");
    });
}

#[test]
fn a_wrong_password_leaves_both_sides_as_they_were() {
    with(&ADDRESSES[..2], |lab| {
        lab.start_all();
        assert!(lab.nodes[0].run_with(&["init", "--preseed"], BOOTSTRAP).status.success());
        let right = join_text(lab, 1);
        let wrong = right.replace("cluster_password: sekret", "cluster_password: guess");
        let before = lab.nodes[0].get("/1.0/certificates");
        let out = lab.nodes[1].run_with(&["init", "--preseed"], &wrong);
        let talk = String::from_utf8_lossy(&out.stderr).into_owned();
        assert_ne!(out.status.code(), Some(0), "{talk}");
        assert!(!talk.contains("guess"), "the password is in the message: {talk}");
        assert_eq!(lab.nodes[0].get("/1.0/certificates"), before);
        let config = lab.nodes[1].get("/1.0").expect("the joiner's configuration");
        assert_eq!(config["config"].get("core.https_address"), None, "the joiner kept an address");
        let out = lab.nodes[1].run_with(&["init", "--preseed"], &right);
        assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
    });
}

#[test]
fn a_certificate_of_somebody_else_is_refused_before_any_password_is_shown() {
    with(&ADDRESSES[..2], |lab| {
        lab.start_all();
        assert!(lab.nodes[0].run_with(&["init", "--preseed"], BOOTSTRAP).status.success());
        let right = join_text(lab, 1);
        let (ours, theirs) = (server_certificate(lab, 0), server_certificate(lab, 1));
        let out = lab.nodes[1].run_with(&["init", "--preseed"], &right.replace(&ours, &theirs));
        let talk = String::from_utf8_lossy(&out.stderr).into_owned();
        assert_ne!(out.status.code(), Some(0), "{talk}");
        assert!(talk.contains("certificate") && talk.contains("10.55.60.171:8443"), "{talk}");
        lab.nodes[0].wait_members(1, "Online");
        // The certificate that all members share is accepted, too.
        let shared = right.replace(&ours, &lab.nodes[0].certificate_doubled());
        let out = lab.nodes[1].run_with(&["init", "--preseed"], &shared);
        assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
    });
}

#[test]
fn a_create_after_definitions_for_some_members_names_the_others() {
    with(&ADDRESSES, |lab| {
        form(lab);
        let one = &lab.nodes[0];
        for create in [&["storage", "create", "data", "dir"][..], &["network", "create", "my-network"]] {
            let on = |member| one.run_ok(&[create, &["--target", member]].concat());
            on("node1");
            assert!(one.run_exit(create, 1).contains("not defined on nodes: node2, node3"));
            on("node2");
            assert!(one.run_exit(create, 1).contains("not defined on nodes: node3"));
            on("node3");
            one.run_ok(create);
        }
    });
}

/// The requests of `lxd init --preseed`: it creates the file's objects, and then asks to join.
#[test]
fn a_server_with_the_empty_objects_of_the_cluster_joins_through_the_api() {
    with(&ADDRESSES[..2], |lab| {
        lab.start_all();
        assert!(lab.nodes[0].run_with(&["init", "--preseed"], BOOTSTRAP).status.success());
        let (joiner, text) = (&lab.nodes[1], join_text(lab, 1));
        let objects = text.split_once("cluster:\n").expect("a cluster section").0;
        assert!(joiner.run_with(&["init", "--preseed"], objects).status.success());
        let join = |password: &str| {
            let body = json!({
                "enabled": true, "server_name": "node2", "cluster_address": "10.55.60.171:8443",
                "cluster_certificate": server_certificate(lab, 0), "cluster_password": password,
            });
            let (status, operation) = joiner.request("PUT", "/1.0/cluster", Some(&body));
            let Some(id) = operation["id"].as_str().filter(|_| status < 300) else { return operation.to_string() };
            let (_, ended) = joiner.request("GET", &format!("/1.0/operations/{id}/wait"), None);
            ended["err"].as_str().map_or_else(|| ended.to_string(), str::to_owned)
        };
        let refused = |password: &str, reason: &str| {
            let answer = join(password);
            assert!(answer.contains(reason), "{answer}");
            joiner.wait_status("/1.0/storage-pools/default", "Created");
            assert_eq!(joiner.get("/1.0/profiles/default").expect("the profile")["devices"]["root"]["pool"], "default");
        };
        refused("guess", "the cluster refuses this member");
        joiner.run_ok(&["storage", "volume", "create", "default", "data"]);
        refused("sekret", "objects of its own");
        joiner.run_ok(&["storage", "volume", "delete", "default", "data"]);
        joiner.run_ok(&["profile", "create", "mine"]);
        refused("sekret", "profile/mine");
        joiner.run_ok(&["profile", "delete", "mine"]);
        // This fails only after the joiner has removed its objects.
        lab.nodes[0].run_ok(&["network", "create", "taken", "ipv4.address=none", "ipv6.address=none"]);
        joiner.shell("ip link add taken type bridge");
        refused("sekret", "preflight");
        joiner.shell("ip link delete taken");
        assert_eq!(join("sekret"), "");
        joiner.wait_members(2, "Online");
        assert!(joiner.shell("ip -o addr show dev lxdbr0").contains("192.168.100.14/24"));
    });
}

#[test]
#[ignore = "needs the program `lxd`: make interop"]
fn the_real_lxd_init_forms_a_cluster_of_the_printed_files() {
    with(&ADDRESSES, |lab| {
        lab.start_all();
        for (number, node) in lab.nodes.iter().enumerate() {
            let text = if number == 0 { BOOTSTRAP.to_owned() } else { join_text(lab, number) };
            let line = format!("cat {} | lxd init --preseed", lab.write("preseed.yaml", &text));
            let out = node.type_in(lab.dir.path(), &line);
            assert!(out.status.success(), "{}: {}", node.name, String::from_utf8_lossy(&out.stderr));
        }
        for node in &lab.nodes {
            node.wait_members(3, "Online");
            node.wait_status("/1.0/storage-pools/default", "Created");
            assert!(node.shell("ip -o addr show dev lxdbr0").contains("192.168.100.14/24"), "{}", node.name);
        }
    });
}
