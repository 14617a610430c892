//! What cannot be read is unknown, and what fails halfway is finished by the next apply.

mod interruptions;

use crate::server::{assert_has, with};

#[test]
fn an_apply_that_fails_halfway_says_what_is_left() {
    with(|server| {
        let manifest = "projects: [{name: shop}]
storage_pools: [{name: data, driver: dir, description: mine, members: {'*': {source: /srv/later}}}]
profiles: [{name: web}]";
        server.write("site.yaml", manifest);
        let output = server.seedbed(1, "apply site.yaml");
        assert_has(
            &output,
            &["cannot create storage-pool/data", "done: project/shop, profile/web", "not done: storage-pool/data"],
        );
        // In a cluster, the pool is left as errored.
        let created = if server.is_clustered() { "failed: 4 created" } else { "failed: 3 created" };
        assert_has(&server.seedbed(0, "history"), &[created]);
        server.sh("for srv in srv*; do mkdir $srv/later; done");
        server.apply(manifest, "");
        let pool = server.get("/1.0/storage-pools/data");
        assert_eq!((pool["status"].as_str(), pool["description"].as_str()), (Some("Created"), Some("mine")));
    });
}

#[test]
fn an_apply_goes_on_past_a_failure_which_stays_in_the_status_and_erases_no_history() {
    with(|server| {
        server.import_image("tiny");
        let manifest = |profiles: &str, instances: &str| {
            format!(
                "storage_pools: [{{name: data, driver: dir}}]
profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}, {profiles}]
instances: [{instances} {{name: onward, image: tiny, state: running}}]\n"
            )
        };
        server.write("site.yaml", &manifest("{name: old}", ""));
        server.seedbed(0, "apply site.yaml --source site --reason first");
        let instances = "{name: heir, image: tiny, devices: {d: {type: disk, pool: data, source: bad, path: /srv}}},
  {name: app, image: tiny, devices: {d: {type: disk, source: /no/such/place, path: /srv}}},";
        server.write("site.yaml", &(manifest("", instances) + "storage_volumes: [{name: bad, pool: data}]"));
        // The directory of the volume is taken.
        server.sh("for pool in node*/storage-pools/data; do mkdir -p $pool/custom/default_bad; done");
        for _ in 0..3 {
            server.sh("lxc stop --force onward");
            let output = server.seedbed(1, "apply site.yaml --source site --prune");
            assert_has(&output, &["cannot create storage-volume/data/custom/bad", "also: cannot create instance/app"]);
            assert_has(&output, &["done: instance/onward", "held back by a failure: instance/heir and profile/old"]);
        }
        let history = server.seedbed(0, "history");
        assert_has(&history, &["first", "(3 times)"]);
        assert_has(
            &server.seedbed(4, "status"),
            &["instance/app", "custom/bad", "the last apply has failed: cannot create"],
        );
        assert!(!server.sh("lxc profile show seedbed-inventory").contains("/no/such"));
        let export = server.seedbed(0, "export --with-sources");
        assert!(!export.contains("name: app") && !export.contains("name: bad"), "{export}");
        server.apply(&manifest("{name: old}", ""), "--source site --prune");
        server.seedbed(0, "status");

        // Without a source, only a manifest with the object says anything about it.
        let mine = |more: &str| format!("instances: [{{name: mine, image: tiny{more}}}]");
        server.apply(&mine(""), "");
        server.write("site.yaml", &mine(", devices: {d: {type: disk, source: /no/such, path: /mnt}}"));
        server.seedbed(1, "apply site.yaml");
        server.apply("profiles: [{name: unrelated}]", "");
        assert_has(&server.seedbed(4, "status"), &["instance/mine"]);
        server.apply(&mine(""), "");
        server.seedbed(0, "status");
        server.write("site.yaml", "storage_volumes: [{name: bad, pool: data}]");
        server.seedbed(1, "apply site.yaml");
        assert_has(&server.apply(&mine(""), ""), &["an earlier apply could not create storage-volume/data/custom/bad"]);
        server.seedbed(0, "status");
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
        for (record, cause) in [("{\"format\":4}", "a newer version"), ("{", "EOF")] {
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
        // Incus 7 checks the instances first, and saves nothing.
        if server.product == "incus7" {
            assert_has(&server.seedbed(1, "apply site.yaml"), &["cannot update profile/default", "done: nothing"]);
            return assert_has(&server.seedbed(2, "plan site.yaml"), &["devices.gone"]);
        }
        assert_has(&server.seedbed(1, "apply site.yaml"), &["cannot update profile/default", "still saved"]);
        assert_has(&server.seedbed(0, "history"), &["failed: 1 "]);
        assert_has(&server.seedbed(0, "plan site.yaml"), &["nothing to change"]);
    });
}

#[test]
fn the_address_of_a_server_changes_last_and_what_was_done_is_listed() {
    with(|server| {
        let name = if server.is_incus { "ci" } else { "--name ci" };
        // The members of a cluster keep the address that they have for it.
        let port = if server.is_clustered() { 8443 } else { 8444 };
        server.sh(&format!(
            "lxc config set core.https_address=10.86.0.1:{port}
            seedbed remote add prod 10.86.0.1:{port} --token $(lxc config trust add {name} --quiet | tail -n 1)"
        ));
        server.write("site.yaml", "config: {core.https_address: '10.86.0.1:8445'}\nprofiles: [{name: web}]");
        let (code, output) = server.try_on(1, "seedbed apply site.yaml --source site --remote prod");
        if code != 0 {
            assert_eq!(code, 4, "{output}");
            assert_has(&output, &["done: profile/web", "`core.https_address` was changed last"]);
        }
        assert_has(&server.seedbed(0, "plan site.yaml --source site"), &["nothing to change"]);
        assert!(!server.seedbed(0, "history").contains("unfinished"));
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
