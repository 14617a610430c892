//! Instances as people use them, through any of three members: with LXD's own client and with ours. Twice their machines
//! only imagine them, and once they are real.

use std::path::Path;
use std::time::Duration;

use serde_json::Value;

use crate::lab::{Lab, exists, wait_for, with_three};
use crate::lxc::{lxc, ok};
use seedbed_test_support::skip;

/// What instances need.
pub const FURNITURE: &str = "
storage_pools:
- {name: data, driver: dir}
networks:
- {name: br7, config: {ipv4.address: 10.77.0.1/24, ipv6.address: none}}
profiles:
- name: default
  devices:
    root: {type: disk, path: /, pool: data}
    eth0: {type: nic, name: eth0, network: br7}
";

/// Builds an image of busybox, whose first program ends when it is asked to.
pub const IMAGE: &str = r#"set -e
mkdir -p image/rootfs && cd image
for dir in bin sbin etc dev proc sys tmp run root var mnt srv; do mkdir rootfs/$dir; done
cp /bin/busybox rootfs/bin/
for program in sh sleep cat echo ls id pwd true false hostname kill; do ln -s busybox rootfs/bin/$program; done
echo 'root:x:0:0:root:/root:/bin/sh' > rootfs/etc/passwd
echo 'root:x:0:' > rootfs/etc/group
cat > rootfs/sbin/init <<'END'
#!/bin/sh
trap 'exit 0' USR2 PWR
while :; do sleep 1000 & wait $!; done
END
chmod 755 rootfs/sbin/init
printf 'architecture: %s\ncreation_date: 1700000000\nproperties: {os: Busybox}\n' "$(uname -m)" > metadata.yaml
tar -I 'gzip -1' -cf ../busybox.tar.gz metadata.yaml rootfs
"#;

/// Forms a cluster of machines that have been started, with all that instances need. Returns the file of an image.
pub fn furnish(lab: &Lab) -> String {
    let members = lab.list(&["node1", "node2", "node3"]);
    for node in &lab.nodes {
        node.run_ok(&["init", "--preseed", &members]);
    }
    lab.nodes[0].wait_members(3, "Online");
    equip(lab)
}

/// The same for a cluster that is formed, or for a single server.
pub fn equip(lab: &Lab) -> String {
    lab.nodes[0].run_ok(&["apply", &lab.write("furniture.yaml", FURNITURE)]);
    let (dir, script) = (lab.dir.path(), lab.write("image.sh", IMAGE));
    let said = lab.nodes[0].shell(&format!("cd {} && sh {script}", dir.display()));
    assert!(said.is_empty(), "{said}");
    dir.join("busybox.tar.gz").display().to_string()
}

/// The first of these programs that this machine does not have.
pub fn lacking<'a>(programs: &[&'a str]) -> Option<&'a str> {
    programs.iter().find(|program| !Path::new("/usr/bin").join(program).exists()).copied()
}

#[test]
fn lxds_own_client_uses_instances_through_any_member() {
    if let Some(program) = lacking(&["lxc", "busybox"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client and busybox-static)"));
    }
    with_three(|lab| {
        lab.start_imagined();
        let image = furnish(lab);
        let notes = lab.write("notes", "to be done\n");
        for (node, line, expected) in [
            (1, format!("image import {image} --alias busybox"), "Image imported with fingerprint"),
            (0, "launch busybox c1 --target node2".to_owned(), "Starting c1"),
            (2, "list --format csv --columns nsL".to_owned(), "c1,RUNNING,node2"),
            (2, "list c --all-projects".to_owned(), "| default | c1"),
            (0, "exec c1 -- hostname".to_owned(), "c1"),
            (2, "exec c1 --cwd /srv --user 7 -- id".to_owned(), "uid=7"),
            (1, format!("file push {notes} c1/notes"), ""),
            (0, "file pull c1/notes -".to_owned(), "to be done"),
            (0, "info c1".to_owned(), "Status: RUNNING"),
            (1, "config set c1 limits.memory=512MiB".to_owned(), ""),
            (2, "config show c1 --expanded".to_owned(), "limits.memory: 512MiB"),
            (0, "console c1 --show-log".to_owned(), "c1 has started"),
            (1, "snapshot c1".to_owned(), ""),
            (2, "snapshot c1 before".to_owned(), ""),
            (0, "config set c1 limits.memory=1GiB".to_owned(), ""),
            (1, "restore c1 before".to_owned(), ""),
            (2, "config show c1".to_owned(), "limits.memory: 512MiB"),
            (0, "list --format csv --columns sS".to_owned(), "RUNNING,2"),
            (1, "rename c1/before c1/earlier".to_owned(), ""),
            (2, "delete c1/snap0".to_owned(), ""),
            (0, "info c1".to_owned(), "| earlier |"),
            (0, "pause c1".to_owned(), ""),
            (1, "list --format csv --columns s".to_owned(), "FROZEN"),
            (2, "start c1".to_owned(), ""),
            (0, "restart c1 --force".to_owned(), ""),
            (2, "stop c1".to_owned(), ""),
            (0, "list --format csv --columns s".to_owned(), "STOPPED"),
            (1, "copy c1 c3".to_owned(), ""),
            (2, "copy c1/earlier c4 --config user.owner=me".to_owned(), ""),
            (0, "list --format csv --columns nsLS".to_owned(), "c3,STOPPED,node2,1\nc4,STOPPED,node2,0\n"),
            (2, "rename c3 c5".to_owned(), ""),
            (0, "move c5 c6".to_owned(), ""),
            (2, "info c6".to_owned(), "| earlier |"),
            (1, "delete c4 c6".to_owned(), ""),
            (1, "start c1".to_owned(), ""),
            (0, "delete c1 --force".to_owned(), ""),
            (2, "init busybox c2 --ephemeral".to_owned(), "Creating c2"),
            (1, "start c2".to_owned(), ""),
            (0, "stop c2".to_owned(), ""),
            (2, "list --format csv".to_owned(), "exit 0"),
        ] {
            let said = ok(lab, &lab.nodes[node], &line);
            assert!(said.contains(expected), "lxc {line}\n{said}");
        }
        assert_eq!(lab.nodes[1].get("/1.0/instances"), Some(Value::Array(Vec::new())), "the ephemeral one went, too");
    });
}

#[test]
fn lxds_own_client_places_instances_on_groups_of_members() {
    if let Some(program) = lacking(&["lxc", "busybox"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client and busybox-static)"));
    }
    with_three(|lab| {
        lab.start_imagined();
        let image = furnish(lab);
        for (node, line, expected) in [
            (0, format!("image import {image} --alias busybox"), "Image imported with fingerprint"),
            (0, "cluster group create ssd".to_owned(), "ssd created"),
            (1, "cluster group assign node3 default,ssd".to_owned(), ""),
            (2, "cluster group list".to_owned(), "| ssd "),
            (0, "cluster group show ssd".to_owned(), "- node3"),
            (1, "launch busybox c1 --target @ssd".to_owned(), "Starting c1"),
            (0, "list --format csv --columns nL".to_owned(), "c1,node3"),
            (2, "cluster group remove node3 ssd".to_owned(), ""),
            (1, "cluster show node3".to_owned(), "groups:\n- default\n"),
            (0, "cluster group delete ssd".to_owned(), "ssd deleted"),
        ] {
            let said = ok(lab, &lab.nodes[node], &line);
            assert!(said.contains(expected), "lxc {line}\n{said}");
        }
        let [one, two, _] = lab.nodes.as_slice() else { panic!("three nodes") };
        one.run_ok(&["apply", &lab.write("groups.yaml", "cluster_groups: [{name: rack1, members: [node1, node2]}]")]);
        two.run_ok(&["cluster", "group", "assign", "node3", "default,rack1"]);
        let shown = one.run_ok(&["cluster", "group", "show", "rack1"]);
        assert!(["node1", "node2", "node3"].iter().all(|member| shown.contains(member)), "{shown}");
        two.run_ok(&["apply", &lab.write("none.yaml", "cluster_groups: [{name: rack1, members: []}]")]);
        let shown = one.run_ok(&["cluster", "group", "show", "rack1"]);
        assert!(shown.contains("node3") && !shown.contains("node1"), "node3 names the group itself: {shown}");
    });
}

#[test]
fn exec_has_the_exit_code_of_its_program_without_a_leader() {
    if let Some(program) = lacking(&["busybox"]) {
        return skip(&format!("{program} is needed (Debian package busybox-static)"));
    }
    with_three(|lab| {
        lab.start_imagined();
        let image = furnish(lab);
        lab.nodes[0].run_ok(&["image", "import", &image, "--alias", "busybox"]);
        lab.nodes[0].run_ok(&["launch", "busybox", "c1", "--target", "node1"]);
        lab.nodes[1].kill9();
        lab.nodes[2].kill9();
        let node = &lab.nodes[0];
        wait_for("the loss of the leader", Duration::from_secs(30), || node.run(&["list"]).status.code() == Some(4));
        node.run_exit(&["exec", "c1", "--", "true"], 0);
        node.run_exit(&["exec", "c1", "--", "false"], 1);
    });
}

#[test]
fn our_own_commands_use_instances_through_any_member() {
    if let Some(program) = lacking(&["busybox"]) {
        return skip(&format!("{program} is needed (Debian package busybox-static)"));
    }
    with_three(|lab| {
        lab.start_imagined();
        let image = furnish(lab);
        let [one, two, three] = lab.nodes.as_slice() else { panic!("three nodes") };
        two.run_ok(&["image", "import", &image, "--alias", "busybox"]);
        let told = one.run_exit(&["launch", "busybox", "c1", "--target", "node3"], 0);
        assert!(told.contains("c1 is running on node3"), "{told}");
        let listed = || {
            let all: Value = serde_json::from_str(&two.run_ok(&["list", "--format", "json"])).expect("JSON");
            all.as_array()
                .expect("a list")
                .iter()
                .map(|it| format!("{} {}", it["name"], it["status"]))
                .collect::<String>()
        };
        assert_eq!(listed(), r#""c1" "Running""#);
        let echoed = two.run_with(&["exec", "c1", "--", "cat"], "hello");
        assert_eq!((echoed.status.code(), String::from_utf8_lossy(&echoed.stdout).as_ref()), (Some(0), "hello"));
        one.run_exit(&["exec", "c1", "--", "false"], 1);
        let notes = lab.write("notes", "to be done\n");
        one.run_ok(&["file", "push", &notes, "c1/srv/", "--create-dirs"]);
        assert_eq!(two.run_ok(&["file", "pull", "c1/srv/notes", "-"]), "to be done\n");
        two.run_ok(&["file", "delete", "c1/srv/notes"]);
        assert!(one.run_ok(&["info", "c1"]).contains("node3"));
        for (command, status) in
            [("pause", "Frozen"), ("start", "Running"), ("restart", "Running"), ("stop", "Stopped")]
        {
            three.run_ok(&[command, "c1"]);
            assert_eq!(listed(), format!(r#""c1" "{status}""#), "{command}");
        }
        one.run_ok(&["snapshot", "c1", "before"]);
        three.run_ok(&["rename", "c1/before", "earlier"]);
        two.run_ok(&["restore", "c1", "earlier"]);
        one.run_ok(&["copy", "c1/earlier", "c2"]);
        three.run_ok(&["rename", "c2", "c3"]);
        two.run_ok(&["delete", "c3"]);
        assert!(one.run_ok(&["info", "c1"]).contains("earlier"));
        two.run_ok(&["snapshot", "c1", "earlier", "--delete"]);
        assert!(!one.run_ok(&["info", "c1"]).contains("earlier"));
        one.run_ok(&["start", "c1"]);
        let refused = one.run(&["delete", "c1"]);
        assert!(!refused.status.success() && String::from_utf8_lossy(&refused.stderr).contains("--force"));
        one.run_ok(&["delete", "c1", "--force"]);
        assert_eq!(listed(), "");
    });
}

#[test]
fn real_containers_run_on_the_members_that_have_them() {
    if let Some(program) = lacking(&["lxc", "lxc-start", "busybox"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client, lxc and busybox-static)"));
    }
    with_three(|lab| {
        lab.start_all();
        let image = furnish(lab);
        for (node, line, expected) in [
            (0, format!("image import {image} --alias busybox"), "Image imported with fingerprint"),
            (1, "launch busybox c1 --target node3".to_owned(), "Starting c1"),
            (0, "list --format csv --columns nsL".to_owned(), "c1,RUNNING,node3"),
            (
                0,
                "exec c1 -- sh -c 'hostname; id -u; ls -d /sys/class/net/eth0'".to_owned(),
                "c1\n0\n/sys/class/net/eth0\n",
            ),
            (0, "exec c1 -- sh -c 'echo to be done > /tmp/notes'".to_owned(), ""),
            (1, "file pull c1/tmp/notes -".to_owned(), "to be done"),
            (2, "snapshot c1 before".to_owned(), ""),
            (0, "exec c1 -- sh -c 'echo done > /tmp/notes'".to_owned(), ""),
            (1, "restore c1 before".to_owned(), ""),
        ] {
            let said = ok(lab, &lab.nodes[node], &line);
            assert!(said.contains(expected), "lxc {line}\n{said}");
        }
        let said = lxc(lab, &lab.nodes[1], "exec c1 -- sh -c 'echo out; echo err >&2; exit 7'");
        assert!(said.contains("out\n") && said.contains("err\n") && said.ends_with("exit 7\n"), "{said}");
        // An exec that waited for its background job would return only after the file exists.
        ok(lab, &lab.nodes[0], "exec c1 -- sh -c '(sleep 600; echo > /tmp/ended) & echo begun'");
        ok(lab, &lab.nodes[0], "exec c1 -- sh -c '[ ! -e /tmp/ended ]'");

        lab.nodes[2].kill9();
        lab.nodes[2].start();
        lab.nodes[2].wait_ready();
        lab.nodes[0].wait_members(3, "Online");
        let notes = ok(lab, &lab.nodes[0], "exec c1 -- cat /tmp/notes");
        assert!(notes.contains("to be done"), "it has outlived its daemon: {notes}");
        for line in [
            "stop c1",
            "start c1",
            "restart c1",
            "stop c1",
            "copy c1/before c2",
            "rename c1 c3",
            "start c2",
            "start c3",
        ] {
            ok(lab, &lab.nodes[1], line);
        }
        for name in ["c2", "c3"] {
            let notes = ok(lab, &lab.nodes[0], &format!("exec {name} -- cat /tmp/notes"));
            assert!(notes.contains("to be done"), "{name} has the files of c1: {notes}");
        }
        ok(lab, &lab.nodes[1], "delete c2 c3 --force");
        for name in ["c1", "c2", "c3"] {
            assert!(!exists(&lab.nodes[2], &format!("containers/{name}")), "nothing is left of {name}");
        }
    });
}

/// What udhcpc runs when it has an address.
const LEASE: &str = r#"#!/bin/sh
[ "$1" = bound ] || exit 0
busybox ip address add "$ip/$mask" dev "$interface"
echo "nameserver $dns" > /etc/resolv.conf
"#;

#[test]
fn real_containers_get_the_addresses_of_their_devices_and_find_each_other_by_name() {
    if let Some(program) = lacking(&["lxc", "lxc-start", "busybox"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client, lxc and busybox-static)"));
    }
    with_three(|lab| {
        // The DHCP server is not root, and a scratch directory is closed to others.
        lab.nodes[0].shell(&format!("chmod 711 {}", lab.dir.path().display()));
        lab.start_all();
        let image = furnish(lab);
        let lease = lab.write("lease", LEASE);
        let ask = |name: &str| format!("exec {name} -- busybox udhcpc -i eth0 -n -q -s /bin/lease");
        for (node, line, expected) in [
            (0, format!("image import {image} --alias busybox"), "Image imported with fingerprint"),
            (0, "launch busybox c1 --target node3".to_owned(), "Starting c1"),
            (1, "init busybox c2 --target node3".to_owned(), "Creating c2"),
            (1, "config device override c2 eth0 ipv4.address=10.77.0.50".to_owned(), "overridden for c2"),
            (0, "start c2".to_owned(), ""),
            (0, format!("file push {lease} c1/bin/lease --mode 755"), ""),
            (0, format!("file push {lease} c2/bin/lease --mode 755"), ""),
            (0, ask("c1"), ""),
            (2, ask("c2"), ""),
            (1, "exec c2 -- busybox ip address show eth0".to_owned(), "inet 10.77.0.50/24"),
        ] {
            let said = ok(lab, &lab.nodes[node], &line);
            assert!(said.contains(expected), "lxc {line}\n{said}");
        }
        let found = lxc(lab, &lab.nodes[0], "exec c1 -- busybox nslookup c2");
        assert!(found.contains("10.77.0.50"), "{found}");
        let outside = lxc(lab, &lab.nodes[0], "config device set c2 eth0 ipv4.address=10.78.0.50");
        assert!(outside.contains("not within network"), "{outside}");
        assert!(exists(&lab.nodes[2], "networks/br7/dnsmasq.hosts/c2"));
        ok(lab, &lab.nodes[1], "delete c2 --force");
        assert!(!exists(&lab.nodes[2], "networks/br7/dnsmasq.hosts/c2"), "its address is free again");
    });
}
