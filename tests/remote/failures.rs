//! What cannot be read is unknown, and what fails halfway is finished by the next apply.

use crate::server::{assert_has, with};

#[test]
fn an_apply_that_fails_halfway_says_what_is_left() {
    with(|server| {
        let manifest = "projects: [{name: shop}]
storage_pools: [{name: data, driver: dir, description: mine, members: {'*': {source: /srv/later}}}]
profiles: [{name: web}]";
        server.write("site.yaml", manifest);
        let output = server.seedbed(1, "apply site.yaml");
        assert_has(&output, &["cannot create storage-pool/data", "done: project/shop", "not done: storage-pool/data"]);
        assert_has(&server.seedbed(0, "history"), &["failed: 1 created"]);
        server.sh("for srv in srv*; do mkdir $srv/later; done");
        server.apply(manifest, "");
        let pool = server.get("/1.0/storage-pools/data");
        assert_eq!((pool["status"].as_str(), pool["description"].as_str()), (Some("Created"), Some("mine")));
    });
}

#[test]
fn a_server_that_does_not_answer_is_unknown() {
    with(|server| {
        server.write("site.yaml", "profiles: [{name: web}]");
        server.kill_member(1);
        for command in ["plan site.yaml", "apply site.yaml", "drift", "export", "status", "validate site.yaml"] {
            assert_has(&server.seedbed(4, command), &["the state of local is unknown"]);
        }
    });
}

#[test]
fn an_inventory_that_cannot_be_read_is_never_overwritten() {
    with(|server| {
        server.apply("profiles: [{name: web}]", "");
        for (record, cause) in [("{\"format\":2}", "a newer version"), ("{", "EOF")] {
            server.sh(&format!("lxc profile set seedbed-inventory 'user.seedbed.record={record}'"));
            assert_has(&server.seedbed(5, "apply site.yaml"), &[cause, "seedbed remote release"]);
        }
        server.seedbed(0, "remote release");
        server.seedbed(0, "apply site.yaml");
    });
}

#[test]
fn a_profile_that_the_server_has_saved_with_an_error_counts_as_done() {
    with(|server| {
        server.import_image("tiny");
        let manifest = |devices: &str| {
            format!(
                "storage_pools: [{{name: data, driver: dir}}]
profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}, {devices}}}}}]
instances: [{{name: saved, image: tiny, state: running}}]"
            )
        };
        server.apply(&manifest(""), "");
        server.write("site.yaml", &manifest("gone: {type: disk, path: /mnt, source: /srv/missing}"));
        assert_has(&server.seedbed(1, "apply site.yaml"), &["cannot update profile/default", "still saved"]);
        assert_has(&server.seedbed(0, "history"), &["failed: 1 "]);
        assert_has(&server.seedbed(0, "plan site.yaml"), &["nothing to change"]);
    });
}

#[test]
fn a_command_for_seedbed_clusters_says_so_when_it_fails() {
    with(|server| {
        for command in ["top", "undelete profile/a", "rebuild tiny a"] {
            let (code, output) = server.try_on(1, &format!("seedbed --remote local {command}"));
            assert_ne!(code, 0, "{output}");
            assert_has(&output, &["this command is made for a Seedbed cluster"]);
        }
    });
}
