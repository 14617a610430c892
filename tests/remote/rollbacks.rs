//! `apply --revision`.

use crate::server::{Server, assert_has, with};

const BASE: &str = "storage_pools: [{name: data, driver: dir}]\n";

#[test]
fn a_rollback_restores_values_names_and_secrets_and_keeps_data() {
    with(|server| {
        let site =
            |profile: &str, more: &str| format!("{BASE}profiles: [{{name: web, config: {{{profile}}}}}]\n{more}");
        let first = site("user.v: one, user.token: hush-one", "storage_volumes: [{name: old, pool: data}]");
        server.apply(&first, "");
        server.sh("lxc storage volume set data old user.witness=kept");
        let renamed = "storage_volumes: [{name: new, renamed_from: old, pool: data}]\nnetwork_acls: [{name: added}]";
        server.apply(&site("user.v: two, user.w: x, user.token: hush-two", renamed), "");
        let inventory = server.get("/1.0/profiles/seedbed-inventory").to_string();
        let shown = server.seedbed(0, "apply --revision 1");
        assert!(!inventory.contains("hush-") && !shown.contains("hush-"), "{shown}");
        assert_eq!(
            server.get("/1.0/profiles/web")["config"],
            serde_json::json!({"user.v": "one", "user.token": "hush-one"})
        );
        assert_eq!(server.sh("lxc storage volume get data old user.witness").trim(), "kept");
        assert!(!server.has("/1.0/network-acls/added"));
        server.write("first.yaml", &first);
        server.seedbed(0, "plan first.yaml");
        server.seedbed(0, "drift");

        server.apply(&format!("{BASE}storage_volumes: [{{name: later, pool: data}}]"), "");
        assert_has(&server.seedbed(0, "apply --revision 1"), &["later", "may contain data"]);
        assert_has(&server.seedbed(1, "apply --revision 99"), &["no revision 99"]);
        server
            .sh("lxc storage volume delete data later; SEEDBED_CONF=$PWD/elsewhere seedbed --remote local rollback 2");
        assert_eq!(server.get("/1.0/profiles/web")["config"]["user.token"], "hush-two");
    });
}

#[test]
fn a_client_warns_of_what_it_cannot_guarantee() {
    with(|server| {
        let site = |text: &str| {
            format!("storage_pools: [{{name: data, driver: dir}}]\nprofiles: [{{name: p, description: {text}}}]")
        };
        server.sh("lxc project create shop; lxc profile create seedbed-inventory --project shop");
        let first = site("one") + "\nstorage_volumes: [{name: v, pool: data, delete: allow}]";
        assert_has(&server.apply(&first, "--source site"), &["recorded in the project shop"]);
        server.apply(&site("two"), "--source site");
        assert_has(&server.seedbed(0, "rollback"), &["a controller of the source `site`"]);
        assert!(!server.apply(&site("one"), "--source site --prune").contains("recreated by hand"));
        assert_has(&server.apply("config: {core.remote_token_expiry: 5m}", ""), &["`m` means months"]);
    });
}

#[test]
fn a_renamed_volume_keeps_its_name_in_a_rollback_while_another_volume_has_the_earlier_name() {
    with(|server| {
        let site =
            |volumes: &str| format!("storage_pools: [{{name: data, driver: dir}}]\nstorage_volumes: [{volumes}]");
        server.apply(&site("{name: old, pool: data}"), "");
        server.sh("lxc storage volume set data old user.kept=yes");
        server.apply(&site("{name: new, renamed_from: old, pool: data}"), "");
        server.apply(&site("{name: new, pool: data}, {name: old, pool: data}"), "");
        assert_has(&server.seedbed(0, "apply --revision 1"), &["it keeps the name storage-volume/data/custom/new"]);
        server.sh("lxc storage volume show data new | grep user.kept");
        server.sh("lxc storage volume delete data old");
        server.seedbed(0, "apply --revision 1");
        server.sh("lxc storage volume show data old | grep user.kept");
    });
}

#[test]
fn the_first_apply_is_rolled_back_and_a_remaining_manual_change_is_named() {
    with(|server| {
        server.sh("lxc profile set default limits.memory=512MiB");
        server.apply("profiles: [{name: default, config: {limits.memory: 2GiB}}, {name: web}]", "");
        assert_has(&server.seedbed(0, "rollback"), &["2GiB -> 512MiB"]);
        assert_eq!(server.get("/1.0/profiles/default")["config"]["limits.memory"], "512MiB");
        assert!(!server.has("/1.0/profiles/web"));
        server.apply("profiles: [{name: web, config: {limits.cpu: 2}}]", "");
        server.sh("lxc profile set web limits.cpu=8");
        assert_has(&server.seedbed(0, "rollback 3"), &["profile/web has drifted: config.limits.cpu"]);
    });
}

#[test]
fn the_rollback_of_a_rename_deletes_the_user_that_the_same_apply_has_created() {
    with(|server| {
        let site = |names: &str| format!("{BASE}storage_volumes: [{{{names}, pool: data}}]\n");
        server.apply(&site("name: old"), "");
        server.sh("lxc storage volume set data old user.witness=kept");
        let user = "profiles: [{name: user, devices: {data: {type: disk, pool: data, source: new, path: /data}}}]";
        server.apply(&(site("name: new, renamed_from: old") + user), "");
        assert_has(&server.seedbed(0, "history show 2"), &["renamed_from: (none) -> storage-volume/data/custom/old"]);
        assert_has(&server.seedbed(0, "apply --revision 1"), &["1 to delete"]);
        server.sh("lxc storage volume show data old | grep user.witness");
        assert!(!server.has("/1.0/profiles/user"));
    });
}

#[test]
fn the_rollback_of_a_network_with_a_new_forward_has_one_hint_that_works() {
    let Some(server) = Server::start_as("lxd-1") else { return };
    let network = |names: &str| format!("networks: [{{{names}, config: {{ipv6.address: none}}}}]\n");
    let forward = "network_forwards: [{name: 192.0.2.1, network: new}]";
    server.apply(&network("name: old"), "");
    server.apply(&(network("name: new, renamed_from: old") + forward), "");
    let shown = server.seedbed(1, "apply --revision 1");
    assert_has(&shown, &["cannot roll back to revision 1", "delete its forwards"]);
    assert_eq!(shown.matches("error[").count(), 1, "{shown}");
    server.sh("lxc network forward delete new 192.0.2.1");
    server.seedbed(0, "apply --revision 1");
    assert!(server.has("/1.0/networks/old"));
}

#[test]
fn an_instance_that_was_renamed_by_hand_is_rolled_back_under_its_new_name() {
    with(|server| {
        let root = "devices: {root: {type: disk, path: /, pool: data}}";
        for version in ["one", "two"] {
            server.apply(&format!("{BASE}instances: [{{name: x, config: {{user.v: {version}}}, {root}}}]"), "");
        }
        server.sh("lxc move x y");
        assert_has(&server.seedbed(0, "apply --revision 1"), &["it keeps the name instance/y"]);
        assert_eq!(server.sh("lxc config get y user.v").trim(), "one");
        assert!(!server.has("/1.0/instances/x"));
        server.sh("lxc move y x");
        assert_has(&server.try_on(1, "seedbed --remote local drift").1, &["instance/x", "user.v"]);
    });
}

#[test]
fn a_rollback_removes_what_a_merge_has_added_and_keeps_what_a_person_has() {
    with(|server| {
        server.apply("profiles: [{name: p, config: {user.a: a}}]", "");
        server.apply("profiles: [{name: p, config: {user.b: b}, devices: {d: {type: none}}}]", "--merge");
        server.sh("lxc profile set p user.own=own");
        server.seedbed(0, "rollback");
        let profile = server.get("/1.0/profiles/p");
        assert_eq!(profile["config"], serde_json::json!({"user.a": "a", "user.own": "own"}));
        assert_eq!(profile["devices"], serde_json::json!({}));
    });
}

#[test]
fn a_change_of_only_a_secret_or_of_a_merged_value_is_rolled_back() {
    with(|server| {
        for (key, marks, option) in [("user.plain", "", "--merge"), ("user.token", "user.token", "")] {
            let site = |value: &str| format!("profiles: [{{name: p, secrets: [{marks}], config: {{{key}: {value}}}}}]");
            server.apply(&site("one"), "");
            server.apply(&site("two"), option);
            server.seedbed(0, "rollback");
            assert_eq!(server.get("/1.0/profiles/p")["config"][key], "one", "{key}");
        }
    });
}
