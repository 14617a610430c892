//! Moves of instances and volumes between pools.

use crate::server::{Server, assert_has, with};

pub fn site(name: &str, (pool, member): (&str, &str), volume: &str) -> String {
    format!(
        "storage_pools: [{{name: one, driver: dir}}, {{name: two, driver: dir}}]
storage_volumes: [{{name: v, {volume}}}]
instances: [{{name: {name}, image: tiny, state: running, devices: {{root: {{type: disk, path: /, pool: {pool}}}}}, {member}}}]"
    )
}

/// Creates the site with a witness in the root, and one in the configuration of the volume.
pub fn furnish(server: &Server, name: &str, manifest: &str) {
    server.import_image("tiny");
    server.apply(manifest, "");
    server.sh(&format!(
        "lxc exec {name} -- sh -c 'echo kept >/witness'; lxc storage volume set one v user.witness=kept
        lxc query -X POST --wait /1.0/storage-pools/one/volumes/custom/v/snapshots -d '{{\"name\": \"s1\"}}'"
    ));
}

#[test]
fn a_root_and_a_volume_move_to_another_pool_with_their_data() {
    with(|server| {
        furnish(server, "pooled", &site("pooled", ("one", ""), "pool: one"));
        let shown = server.apply(&site("pooled", ("two", ""), "pool: two, renamed_from: one/v"), "");
        assert_has(&shown, &["restarts the instance, to move it to the pool two"]);
        assert_has(&server.sh("lxc exec pooled -- cat /witness; lxc storage volume list two"), &["kept", "pooled"]);
        assert_eq!(server.sh("lxc storage volume get two v user.witness").trim(), "kept");
        assert!(server.has("/1.0/storage-pools/two/volumes/custom/v/snapshots/s1"));
        assert!(!server.has("/1.0/storage-pools/one/volumes/custom/v"));
        server.seedbed(0, "drift");
    });
}

#[test]
fn a_move_is_refused_until_the_backups_that_it_would_delete_are_gone() {
    with(|server| {
        let member = if server.is_clustered() { "members: {node2: {}}" } else { "" };
        furnish(server, "staged", &site("staged", ("one", member), &format!("pool: one, {member}")));
        let stage =
            |path: &str| server.sh(&format!("lxc query --wait -X POST -d '{{\"name\": \"b1\"}}' {path}/backups"));
        stage("/1.0/instances/staged");
        stage("/1.0/storage-pools/one/volumes/custom/v");
        server
            .write("site.yaml", &site("staged", ("two", member), &format!("pool: two, renamed_from: one/v, {member}")));
        let shown = server.seedbed(1, "apply site.yaml");
        assert_has(&shown, &["SB085", "cannot keep staged backups through a move, and it has `b1`"]);
        let deletions: Vec<&str> = shown.lines().filter_map(|line| Some(line.split_once(" query ")?.1)).collect();
        assert_eq!(deletions.len(), 2, "{shown}");
        for deletion in deletions {
            server.sh(&format!("lxc query {deletion}"));
        }
        server.seedbed(0, "apply site.yaml");
        assert!(server.has("/1.0/storage-pools/two/volumes/custom/v"));
    });
}
