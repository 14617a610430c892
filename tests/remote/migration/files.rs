//! What a backup does not carry by itself: access control lists, high ids and holes. And version 2 of its format.

use std::fs;
use std::io::Read as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use rustix::fs::{XattrFlags, getxattr, setxattr};
use serde_json::{Value, json};

use super::{Destination, furnish, on_first};
use crate::server::{Server, assert_has, with};

const LISTS: [&str; 2] = ["system.posix_acl_access", "system.posix_acl_default"];
const THERE: &str = "node1/storage-pools/data/containers/web/rootfs";

/// `user::rw-, user:1000:rw-, user:1500000:r--, group::---, group:50:rw-, mask::rw-, other::---`, as it is on the disk of a
/// root that may be shifted. The second user is also within the range that the source shifts to.
fn list(root: &Path) -> Vec<u8> {
    let first = root.metadata().expect("a root").uid();
    let named = [(2_u8, 6_u8, first + 1000), (2, 4, first + 1_500_000), (4, 0, u32::MAX), (8, 6, first + 50)];
    let rules = [(1, 6, u32::MAX)].into_iter().chain(named).chain([(16, 6, u32::MAX), (32, 0, u32::MAX)]);
    let rules = rules.flat_map(|(tag, rights, id)| [[tag, 0, rights, 0], id.to_le_bytes()].concat());
    [2, 0, 0, 0].into_iter().chain(rules).collect()
}

#[track_caller]
fn assert_files_kept(server: &Server, name: &str) {
    let root = server.path(&format!("new/storage-pools/data/containers/{name}/rootfs"));
    for attribute in LISTS {
        let mut found = vec![0; 256];
        let length = getxattr(root.join("root/shared"), attribute, &mut *found).expect(attribute);
        assert_eq!(found[..length], list(&root), "{attribute}");
    }
    let first = root.metadata().expect("a root").uid();
    assert_eq!(root.join("root/own").metadata().expect("a file").uid() - first, 200_000);
    let (sparse, original) = (root.join("root/sparse"), server.path(THERE).join("root/sparse"));
    assert!(sparse.metadata().expect("a file").blocks() < 2000);
    assert!(fs::read(sparse).expect("the copy") == fs::read(original).expect("the original"));
}

/// A backup as `ConvertFormat` in LXD's `lxd/backup/backup_config_utils.go` describes it in version 2. An instance also lists
/// the volumes that it has attached.
fn write_second_version(server: &Server, from: &str, to: &str) {
    let backup = fs::read(server.path(from)).expect("a backup");
    let (mut archive, mut text) = (tar::Archive::new(&backup[..]), String::new());
    let mut first = archive.entries().expect("entries").next().expect("an index").expect("an entry");
    first.read_to_string(&mut text).expect("text");
    let rest = usize::try_from(first.raw_file_position() + first.size().next_multiple_of(512)).expect("a position");
    let mut index: Value = serde_saphyr::from_str(&text).expect("YAML");
    let mut old = index["config"].take();
    old["volume"]["snapshots"] = old["volume_snapshots"].take();
    index["config"] = match old["container"].is_null() {
        true => json!({"version": 2, "volumes": [old["volume"]]}),
        false => json!({
            "version": 2, "instance": old["container"], "snapshots": old["snapshots"], "pools": [old["pool"]],
            "volumes": [old["volume"], {"name": index["name"], "type": "custom", "config": {"user.owner": "other"}}],
        }),
    };
    let (mut header, mut text) = (first.header().clone(), index.to_string().into_bytes());
    header.set_size(text.len() as u64);
    header.set_cksum();
    text.resize(text.len().next_multiple_of(512), 0);
    fs::write(server.path(to), [header.as_bytes(), &text[..], &backup[rest..]].concat()).expect("written");
}

#[test]
fn access_lists_high_ids_and_holes_are_kept_and_both_formats_are_imported() {
    with(|server| {
        furnish(server);
        let target = on_first(server);
        server.sh(&format!(
            "lxc project set default limits.containers=7; lxc storage volume create data home user.owner=me {target}
            lxc launch busybox web {target}; lxc init busybox db {target}; lxc init busybox plain {target}
            lxc storage volume attach data home db home /srv; lxc start db
            lxc exec db -- sh -ec 'echo ours > /srv/own; chmod 600 /srv/own; chown 0:3000000 /srv/own'
            lxc exec web -- sh -ec 'cd /root; mkdir shared; echo mine > own; chmod 600 own; chown 200000:200000 own
                echo begin > sparse; echo middle | dd of=sparse bs=1000 seek=9000; truncate -s 20000001 sparse'
            mknod {THERE}/var/null c 1 3"
        ));
        for attribute in LISTS {
            let root = server.path(THERE);
            setxattr(root.join("root/shared"), attribute, &list(&root), XattrFlags::empty()).expect(attribute);
        }
        server.sh("lxc query -X POST --wait -d '{\"name\": \"early\"}' /1.0/instances/web/snapshots
            lxc query -X POST --wait -d '{\"name\": \"early\"}' /1.0/storage-pools/data/volumes/custom/home/snapshots");
        let new = Destination::start(server);

        let ahead = new.migrate(0, "--dry-run");
        assert!(ahead.contains("gets security.idmap.size") && !ahead.contains("project/default: "), "{ahead}");
        let done = new.migrate(0, "--stop --start");
        assert_has(
            &done,
            &["instance/web: it has got security.idmap.size=1572864", "2 device nodes, such as /var/null"],
        );
        assert_eq!(new.get("/1.0/projects/default")["config"]["limits.containers"], "7");
        assert_eq!(new.get("/1.0/instances/plain")["config"]["security.idmap.size"], Value::Null);
        assert_eq!(new.run("exec db -- sh -c 'stat -c %g /srv/own; cat /srv/own'"), "3000000\nours\n");
        new.run("plan migration");
        for lines in [&[][..], &["stop web", "restore web early", "start web"]] {
            lines.iter().for_each(|line| drop(new.run(line)));
            assert_eq!(new.run("exec web -- sh -c 'stat -c %u /root/own; cat /root/own'"), "200000\nmine\n");
            assert_files_kept(server, "web");
        }

        server.sh(&format!(
            "lxc export web web.tar --compression none; lxc storage volume export data home home.tar --compression none {target}"
        ));
        write_second_version(server, "web.tar", "web2.tar");
        write_second_version(server, "home.tar", "home2.tar");
        for (file, name) in [("web.tar", "first"), ("web2.tar", "second")] {
            new.run(&format!("backup import {file} {name}"));
            assert_files_kept(server, name);
            assert_eq!(new.get(&format!("/1.0/instances/{name}"))["config"]["security.idmap.size"], "1572864");
            assert_eq!(new.get(&format!("/1.0/instances/{name}/snapshots/early"))["name"], "early");
        }
        new.run("storage volume import data home2.tar again");
        assert_eq!(new.get("/1.0/storage-pools/data/volumes/custom/again")["config"]["user.owner"], "me");
        assert_eq!(new.get("/1.0/storage-pools/data/volumes/custom/again/snapshots").as_array().map(Vec::len), Some(1));
        assert_eq!(server.sh("find new/storage-pools/data/custom/*again -name own -printf %G"), "3000000");
    });
}
