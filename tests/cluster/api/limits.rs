//! The limits and restrictions of projects.

use serde_json::json;

use super::{Remote, admin, query, refused, with_projects};

#[test]
fn limits_hold_for_instances_volumes_profiles_and_manifests() {
    with_projects(|lab| {
        admin(lab, "project set bank limits.memory=1GiB limits.instances=2");
        refused(lab, "init busybox c1 --project bank", "needs limits.memory");
        refused(lab, "init busybox c1 --project bank -c limits.memory=1%", "as a fixed amount");
        admin(lab, "profile set default limits.memory=400MiB");
        admin(lab, "init busybox c1 --project bank");
        admin(lab, "copy c1 c2 --project bank");
        admin(lab, "rename c2 c3 --project bank");
        for (line, reason) in [
            ("copy c1 c4 --project bank -c limits.memory=64MiB", "limits.instances of the project bank is 2"),
            ("config set c1 limits.memory=700MiB --project bank", "limits.memory of the project bank"),
            ("profile set default limits.memory=600MiB", "limits.memory of the project bank"),
            ("profile unset default limits.memory", "needs limits.memory"),
            ("project set bank limits.containers=1", "is 1, and 2 would be used"),
            ("project set bank limits.cpu=4", "needs limits.cpu"),
        ] {
            refused(lab, line, reason);
        }
        let info = admin(lab, "project info bank --format csv");
        assert!(info.contains("INSTANCES,2,2") && info.contains("MEMORY,1.00GiB,800.00MiB"), "{info}");
        let manifest = lab.write("more.yaml", "instances:\n- {name: c9, project: bank, image: busybox}\n");
        for verb in ["plan", "apply"] {
            let said = lab.nodes[1].run_exit(&[verb, &manifest], 1);
            assert!(said.contains("limits.instances"), "{said}");
        }

        lab.nodes[0].run_ok(&["storage", "create", "fast", "btrfs"]);
        admin(lab, "project set shop limits.disk=30MiB");
        refused(lab, "storage volume create fast v1 --project shop", "needs a size");
        refused(lab, "init busybox c1 --project shop", "needs a size");
        admin(lab, "storage volume create fast v1 size=20MiB --project shop");
        refused(lab, "storage volume create fast v2 size=20MiB --project shop --target node2", "limits.disk of");
        admin(lab, "storage volume delete fast v1 --project shop");
        admin(lab, "storage volume create fast v2 size=20MiB --project shop --target node2");
    });
}

#[test]
fn of_requests_to_all_members_at_once_only_as_many_pass_as_fit() {
    with_projects(|lab| {
        admin(lab, "project set shop limits.instances=4");
        let create = |number: usize| {
            let body = json!({"name": format!("c{number}"), "source": {"type": "none"}});
            lab.nodes[number % 3].request("POST", "/1.0/instances?project=shop", Some(&body)).0
        };
        let mut answers: Vec<u16> = std::thread::scope(|scope| {
            let clients: Vec<_> = (0..18).map(|number| scope.spawn(move || create(number))).collect();
            clients.into_iter().map(|client| client.join().expect("an answer")).collect()
        });
        answers.sort_unstable();
        assert_eq!(answers, [[202; 4].as_slice(), &[400; 14]].concat());
    });
}

#[test]
fn restrictions_hold_for_what_is_inherited_for_members_and_for_backups() {
    with_projects(|lab| {
        admin(lab, "cluster group create edge");
        admin(lab, "cluster group assign node3 edge");
        admin(lab, "project set bank restricted=true restricted.cluster.groups=edge restricted.images.servers=a.test");
        admin(lab, "project set bank restricted.devices.disk=allow restricted.devices.disk.paths=/srv");
        admin(lab, "profile create nested");
        admin(lab, "profile set nested security.nesting=true");
        let bank = Remote::tenant(lab, "bank");
        bank.ok("init busybox c1");
        bank.ok("storage volume create data home");
        assert_eq!(bank.ok("list --format csv --columns L"), "node3\n");
        bank.refused("init busybox c2 --target node3", "cluster member targeting");
        bank.refused("profile add c1 nested", "nesting is forbidden");
        bank.refused("config device add c1 etc disk source=/srv/../etc path=/mnt", "not allowed");
        for (path, key) in [
            ("instances/c1/backups", "restricted.backups"),
            ("instances/c1/snapshots", "restricted.snapshots"),
            ("storage-pools/data/volumes/custom/home/backups", "restricted.backups"),
            ("storage-pools/data/volumes/custom/home/snapshots", "restricted.snapshots"),
        ] {
            bank.refused(&query("POST", &format!("/1.0/{path}?project=bank"), &json!({"name": "x"})), key);
        }
        let remote = json!({"source": {"type": "image", "alias": "x", "protocol": "simplestreams", "server": "https://127.0.0.1"}});
        let pull = query("POST", "/1.0/instances?project=bank", &remote);
        bank.refused(&pull, "no access to the project \"default\"");
        refused(lab, &pull, "restricted.images.servers");
        refused(lab, "init busybox c2 --project bank --target node1", "may not use the member node1");
        refused(lab, "profile set default security.nesting=true", "nesting is forbidden");
        refused(lab, "project set bank restricted.storage-pools.access=other", "may not use the storage pool data");
    });
}
