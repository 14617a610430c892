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
