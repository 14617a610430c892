//! Custom volumes as people use them, through any of three members: with LXD's own client and with ours, on imagined machines and
//! on real ones.

use crate::instances::{furnish, lacking};
use crate::lab::{exists, with_three};
use crate::lxc::{lxc, ok};
use seedbed_test_support::skip;

#[test]
fn lxds_own_client_and_ours_manage_volumes_through_any_member() {
    if let Some(program) = lacking(&["lxc", "busybox"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client and busybox-static)"));
    }
    with_three(|lab| {
        lab.start_imagined();
        let image = furnish(lab);
        ok(lab, &lab.nodes[0], &format!("image import {image} --alias busybox"));
        for (node, line, expected) in [
            (0, "storage volume create data home --target node2", "Storage volume home created"),
            (2, "storage volume create data home", "Storage volume home created"),
            (1, "storage volume list data --format csv", "custom,home,,filesystem,0,node3"),
            (0, "storage volume set data home user.owner=me --target node2", ""),
            (2, "storage volume show data home --target node2", "user.owner: me"),
            (1, "storage volume delete data home --target node3", "Storage volume home deleted"),
            (0, "init busybox c1 --target node2", "Creating c1"),
            (2, "storage volume attach data home c1 /home", ""),
            (0, "config device show c1", "source: home"),
            (1, "storage volume list data --format csv", "container,c1,,filesystem,1,node2"),
            (0, "storage volume detach data home c1", ""),
        ] {
            let said = ok(lab, &lab.nodes[node], line);
            assert!(said.contains(expected), "lxc {line}\n{said}");
        }
        let [one, two, three] = lab.nodes.as_slice() else { panic!("three nodes") };
        one.run_ok(&["storage", "volume", "create", "data", "home", "--target", "node1", "user.owner=you"]);
        let several = lxc(lab, three, "storage volume show data home");
        assert!(several.contains("Please target a specific member: node1, node2"), "{several}");
        assert_eq!(
            three.run_ok(&["storage", "volume", "get", "data", "home", "user.owner", "--target", "node1"]),
            "you\n"
        );
        two.run_ok(&["storage", "volume", "attach", "data", "home", "c1", "/home"]);
        let used = one.run_exit(&["storage", "volume", "delete", "data", "home", "--target", "node2"], 5);
        assert!(used.contains("used by instance/c1"), "{used}");
        two.run_ok(&["storage", "volume", "detach", "data", "home", "c1"]);
        for node in ["node1", "node2"] {
            three.run_ok(&["storage", "volume", "delete", "data", "home", "--target", node]);
        }
        let left = one.run_ok(&["storage", "volume", "list", "data", "--format", "json"]);
        assert!(left.contains("c1") && !left.contains("home"), "{left}");
    });
}

#[test]
fn a_real_volume_outlives_the_containers_that_it_is_attached_to() {
    if let Some(program) = lacking(&["lxc", "lxc-start", "busybox"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client, lxc and busybox-static)"));
    }
    with_three(|lab| {
        lab.start_all();
        let image = furnish(lab);
        let refused = lxc(lab, &lab.nodes[0], "storage volume create data limited size=10MiB");
        assert!(refused.contains("cannot limit a volume to 10MiB"), "{refused}");
        for (node, line, expected) in [
            (0, format!("image import {image} --alias busybox"), "Image imported with fingerprint"),
            (1, "storage volume create data home --target node3".to_owned(), ""),
            (0, "init busybox c1 --target node3".to_owned(), ""),
            (0, "storage volume attach data home c1 /srv".to_owned(), ""),
            (1, "start c1".to_owned(), ""),
            (0, "exec c1 -- sh -c 'echo to be done > /srv/notes'".to_owned(), ""),
            (2, "delete c1 --force".to_owned(), ""),
            (0, "init busybox c2 --target node3".to_owned(), ""),
            (1, "storage volume attach data home c2 /mnt".to_owned(), ""),
            (2, "start c2".to_owned(), ""),
            (0, "exec c2 -- cat /mnt/notes".to_owned(), "to be done"),
        ] {
            let said = ok(lab, &lab.nodes[node], &line);
            assert!(said.contains(expected), "lxc {line}\n{said}");
        }
        let used = lxc(lab, &lab.nodes[0], "storage volume delete data home");
        assert!(used.contains("used by instance/c2"), "{used}");
        ok(lab, &lab.nodes[0], "delete c2 --force");
        let volume = "storage-pools/data/custom/default_home";
        assert!(exists(&lab.nodes[2], volume));
        ok(lab, &lab.nodes[0], "storage volume delete data home");
        assert!(!exists(&lab.nodes[2], volume), "nothing is left of it");
    });
}

#[test]
fn real_volumes_have_snapshots_copies_and_other_names_and_pools() {
    if let Some(program) = lacking(&["lxc", "lxc-start", "busybox"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client, lxc and busybox-static)"));
    }
    with_three(|lab| {
        lab.start_all();
        let image = furnish(lab);
        lab.nodes[0].run_ok(&["storage", "create", "other", "dir"]);
        for (turn, (line, expected)) in [
            (format!("image import {image} --alias busybox").as_str(), "exit 0"),
            ("storage volume create data home --target node3", "exit 0"),
            ("init busybox c1 --target node3", "exit 0"),
            ("storage volume attach data home c1 /srv", "exit 0"),
            ("start c1", "exit 0"),
            ("exec c1 -- sh -c 'echo first > /srv/notes'", "exit 0"),
            ("storage volume snapshot data home", "exit 0"),
            ("storage volume rename data home/snap0 home/first", "exit 0"),
            ("storage volume list data --format csv", "custom (snapshot),home/first"),
            ("exec c1 -- sh -c 'echo second > /srv/notes'", "exit 0"),
            ("storage volume restore data home first", "stop instance/c1 first"),
            ("storage volume rename data home house", "used by instance/c1"),
            ("stop c1", "exit 0"),
            ("storage volume copy data/home data/now", "exit 0"),
            ("storage volume copy data/home/first other/then", "exit 0"),
            ("storage volume copy data/home data/now", "already exists"),
            ("storage volume detach data home c1", "exit 0"),
            ("storage volume rename data home house", "exit 0"),
            ("storage volume move data/house other/house", "exit 0"),
            ("storage volume restore other house first", "exit 0"),
            ("storage volume delete other house/first", "exit 0"),
            ("storage volume attach data now c1 /srv", "exit 0"),
            ("storage volume attach other then c1 /mnt", "exit 0"),
            ("storage volume attach other house c1 /var", "exit 0"),
            ("start c1", "exit 0"),
            // The restore that was refused has not happened later.
            ("exec c1 -- cat /srv/notes /mnt/notes /var/notes", "second\nfirst\nfirst\n"),
        ]
        .into_iter()
        .enumerate()
        {
            let said = lxc(lab, &lab.nodes[turn % 3], line);
            assert!(said.contains(expected), "lxc {line}\n{said}");
        }
        let ours = |line: &str| lab.nodes[0].run_ok(&format!("storage volume {line}").split(' ').collect::<Vec<_>>());
        for line in [
            "copy data/now data/a --volume-only",
            "snapshot data a",
            "rename data a/snap0 a/kept",
            "rename data a b",
            "move data/b other/c",
            "restore other c kept",
        ] {
            ours(line);
        }
        let used = lab.nodes[1].run(&["storage", "volume", "move", "data/now", "other/now"]);
        assert!(String::from_utf8_lossy(&used.stderr).contains("used by instance/c1"), "{used:?}");
        let listed = ours("list other --format csv");
        assert!(listed.contains("c/kept") && !listed.contains("/first"), "{listed}");
        for name in ["home", "house", "a", "b"] {
            for folder in ["custom", "custom-snapshots"] {
                assert!(
                    !exists(&lab.nodes[2], &format!("storage-pools/data/{folder}/default_{name}")),
                    "{folder} {name}"
                );
            }
        }
    });
}

#[test]
fn declared_volumes_are_applied_exported_and_watched_for_drift() {
    with_three(|lab| {
        lab.start_imagined();
        furnish(lab);
        let one = &lab.nodes[0];
        let text = "storage_volumes: [{name: cache, pool: data, config: {user.a: one}, members: {'*': {}}}]";
        let site = lab.write("site.yaml", text);
        for command in ["apply", "apply", "drift"] {
            let said = one.run_exit(&[command, &site], 0);
            assert!(!said.contains("not applied"), "{said}");
        }
        one.run_ok(&["storage", "volume", "snapshot", "data", "cache", "--target", "node2"]);
        one.run_ok(&["plan", &lab.write("export.yaml", &one.run_ok(&["export"]))]);
        one.run_ok(&["storage", "volume", "set", "data", "cache", "user.a=two", "--target", "node2"]);
        let drift = one.run_exit(&["drift", &site], 2);
        assert!(drift.contains("storage-volume/data/custom/cache@node2"), "{drift}");
        one.run_ok(&["apply", &site]);
        assert!(
            one.run_ok(&["storage", "volume", "list", "data"]).contains("cache/snap0"),
            "no apply takes a snapshot away"
        );
    });
}
