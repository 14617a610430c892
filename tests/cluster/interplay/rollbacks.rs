//! Rollbacks of renames, moves and rebuilds.

use super::{apply, back_up, has_backup, import_images, submit};
use crate::lab::with_simulated;

#[test]
fn a_volume_keeps_its_snapshots_and_backups_through_a_rename_a_move_and_their_rollback() {
    with_simulated(|lab| {
        lab.sh(0, "seedbed storage create fast dir", &[]);
        let back = apply(lab, "storage_volumes: [{name: a, pool: data}]", &[]);
        lab.sh(0, "seedbed storage volume snapshot data a marker", &[]);
        back_up(lab, "/1.0/storage-pools/data/volumes/custom/a");
        apply(lab, "storage_volumes: [{name: b, pool: data, renamed_from: a}]", &[]);
        apply(lab, "storage_volumes: [{name: c, pool: fast, renamed_from: b}]", &[]);
        assert!(has_backup(lab, "/1.0/storage-pools/fast/volumes/custom/c"));
        lab.sh(0, &format!("{back}; seedbed storage volume list data"), &["moves from", "a/marker"]);
        assert!(has_backup(lab, "/1.0/storage-pools/data/volumes/custom/a"));
    });
}

#[test]
fn no_hint_deletes_an_instance_whose_data_a_chain_or_a_rollback_keeps() {
    with_simulated(|lab| {
        let back = apply(lab, "instances: [{name: a}, {name: b}]", &[]);
        let chain = "instances: [{name: b, renamed_from: a}, {name: c, renamed_from: b}]";
        let hint = ["first only instance/b to instance/c"];
        assert!(!submit(lab, (1, "apply"), chain, &hint).contains("instance delete"));
        let between = apply(lab, "instances: [{name: c, renamed_from: b}]", &[]);
        apply(lab, chain, &["renamed from instance/a"]);
        assert!(!lab.sh(1, &back, &["one apply at a time"]).contains("delete"));
        lab.sh(0, &format!("{between}; {back}"), &["renamed from instance/b", "renamed from instance/c"]);
    });
}

#[test]
fn declared_and_manual_forwards_follow_the_rename_of_their_network_and_its_rollback() {
    with_simulated(|lab| {
        let site = |name: &str, more: &str| {
            let network = format!("networks: [{{name: {name}, config: {{ipv4.address: 10.8.0.1/24}}{more}}}]");
            format!("{network}\nnetwork_forwards: [{{network: {name}, name: 192.0.2.1}}]")
        };
        let forwards =
            |name: &str| lab.nodes[0].get(&format!("/1.0/networks/{name}/forwards"))?.as_array().map(Vec::len);
        let back = apply(lab, &site("old", ""), &[]);
        lab.nodes[0].request(
            "POST",
            "/1.0/networks/old/forwards",
            Some(&serde_json::json!({"listen_address": "192.0.2.2"})),
        );
        apply(lab, &site("new", ", renamed_from: old"), &[]);
        assert_eq!(forwards("new"), Some(2));
        lab.until("seedbed status");
        lab.sh(0, &back, &["renamed from network/new"]);
        assert_eq!(forwards("old"), Some(2));

        // A rollback also renames what a source owns.
        lab.sh(0, "mkdir site; cp a.yaml site; seedbed source add site --path $PWD/site --allow-raw", &[]);
        let owned = |name: &str, more: &str| {
            lab.write("site/a.yaml", &site(name, more));
            lab.until("seedbed apply site --source site && seedbed status");
            format!("seedbed apply --revision {}", super::revision(lab))
        };
        let back = owned("new", ", renamed_from: old");
        owned("newer", ", renamed_from: new");
        lab.sh(0, &back, &["renamed from network/newer"]);
        assert_eq!(forwards("new"), Some(2));
    });
}

#[test]
fn the_rollback_of_a_rebuild_rebuilds_while_that_is_allowed() {
    with_simulated(|lab| {
        import_images(lab, &["one", "two"]);
        let back = apply(lab, "instances: [{name: a, image: one}]", &[]);
        let image = || lab.sh(0, "seedbed config get a volatile.base_image", &[]);
        let (first, allowed) = (image(), "instances: [{name: a, image: two, rebuild: allow}]");
        apply(lab, allowed, &[]);
        apply(lab, "instances: [{name: a, image: two}]", &[]);
        lab.sh(1, &back, &["declare it with `rebuild: allow`"]);
        assert_ne!(image(), first);
        apply(lab, allowed, &[]);
        lab.sh(0, &back, &["1 rebuilt"]);
        assert_eq!(image(), first);
        submit(lab, (0, "plan"), "instances: [{name: a, image: one}]", &[]);

        // No hint stops an instance for a rebuild that will be refused.
        let other = "instances: [{name: a, image: two}]";
        submit(lab, (1, "plan"), other, &["seedbed stop a"]);
        lab.sh(0, "seedbed protect instance/a", &[]);
        assert!(!submit(lab, (1, "plan"), other, &["it is protected"]).contains("seedbed stop"));
    });
}

#[test]
fn an_instance_of_the_revision_stays_although_it_was_deleted_and_made_again() {
    with_simulated(|lab| {
        let back = apply(lab, "instances: [{name: a}]", &[]);
        lab.sh(0, "seedbed delete a", &[]);
        apply(lab, "instances: [{name: a}]\nprofiles: [{name: new}]", &[]);
        let script = format!("seedbed snapshot a marker; {back}; seedbed info a");
        lab.sh(0, &script, &["1 to delete", "instance/a was deleted manually and created again", "marker"]);
    });
}

#[test]
fn the_rollback_of_a_rename_deletes_the_users_that_the_same_apply_has_created() {
    with_simulated(|lab| {
        let site = |names: &str| format!("networks: [{{{names}}}]\nstorage_volumes: [{{{names}, pool: data}}]\n");
        let devices = "eth0: {type: nic, network: new}, data: {type: disk, pool: data, source: new, path: /data}";
        let forward = "network_forwards: [{network: new, name: 192.0.2.1}]";
        let renamed = site("name: new, renamed_from: old");
        let with_users = format!("{renamed}{forward}\nprofiles: [{{name: user, devices: {{{devices}}}}}]\n");
        let back = apply(lab, &site("name: old"), &[]);
        lab.sh(0, "seedbed storage volume snapshot data old marker", &[]);
        apply(lab, &with_users, &[]);
        let shown = lab.sh(0, &format!("seedbed history show {}", super::revision(lab)), &["-> network/old"]);
        assert!(!shown.contains("ipv4.address"), "{shown}");
        lab.sh(0, &format!("{back}; seedbed storage volume list data"), &["2 to delete", "old/marker"]);
        submit(lab, (0, "plan"), &site("name: old"), &[]);
        let exists = |path: &str| lab.nodes[0].get(path).is_some();
        assert!(!exists("/1.0/profiles/user") && !exists("/1.0/networks/new"));

        // A new instance may have data, so its deletion is left to the user.
        let back = format!("seedbed apply --revision {}", super::revision(lab));
        apply(lab, &format!("{with_users}instances: [{{name: a, profiles: [default, user]}}]"), &[]);
        let shown = lab.sh(1, &back, &["instance/a cannot be deleted: it may contain data"]);
        assert!(!shown.contains("one apply at a time"), "{shown}");
        lab.sh(0, &format!("seedbed delete --force a; {back}"), &["renamed from network/new"]);

        // It stays, and refuses nothing, if it uses nothing that is renamed.
        apply(lab, "profiles: [{name: own}]\ninstances: [{name: b, profiles: [default, own]}]", &[]);
        lab.sh(0, "seedbed rollback", &["instance/b cannot be deleted: it may contain data"]);
        assert!(exists("/1.0/instances/b") && exists("/1.0/profiles/own"));
    });
}

#[test]
fn a_pool_stays_until_its_volume_has_moved_out() {
    with_simulated(|lab| {
        let first = "storage_volumes: [{name: a, pool: data}]";
        let moved = "storage_pools: [{name: fast, driver: dir, delete: allow}]
storage_volumes: [{name: a, pool: fast, renamed_from: data/a}]";
        let back = apply(lab, first, &[]);
        lab.sh(0, "seedbed storage volume snapshot data a marker", &[]);
        apply(lab, moved, &[]);
        lab.sh(0, &back, &["moves from", "delete it afterwards: seedbed storage delete fast"]);
        lab.sh(0, "seedbed storage delete fast", &[]);

        // A source prunes the pool in a later round.
        lab.write("site.yaml", moved);
        let adopt = "seedbed apply site.yaml --source site; seedbed source sync site";
        lab.sh(0, &format!("seedbed source add site --path site.yaml --prune --allow-raw; {adopt}"), &[]);
        lab.until("seedbed status");
        lab.write("site.yaml", first);
        lab.until("seedbed source sync site; ! seedbed storage show fast");
        lab.sh(0, "seedbed storage volume list data", &["a/marker"]);
    });
}

#[test]
fn a_rollback_says_that_a_deleted_volume_returns_without_its_data() {
    with_simulated(|lab| {
        lab.sh(0, "mkdir site; seedbed source add site --path $PWD/site; seedbed source suspend site --for 1h", &[]);
        let (command, kept) = ("apply --source site --prune", "profiles: [{name: kept}]");
        submit(lab, (0, command), &format!("{kept}\nstorage_volumes: [{{name: a, pool: data, delete: allow}}]"), &[]);
        let back = format!("seedbed apply --revision {}", super::revision(lab));
        submit(lab, (0, &format!("{command} --confirm 1h")), kept, &["they are kept for 7d"]);
        lab.until("! seedbed storage volume show data a");
        lab.until("seedbed kept list | grep Kept");
        lab.sh(0, "seedbed kept delete --yes $(seedbed kept list -f csv | cut -d, -f1)", &[]);
        lab.sh(4, "seedbed confirm --revert", &["data/custom/a", "created again without it"]);
        submit(lab, (0, "apply --confirm 10m"), "profiles: [{name: unrelated}]", &[]);
        assert!(!lab.sh(0, "seedbed confirm --revert", &["Rolled back"]).contains("Not rolled back"));
        lab.sh(0, "seedbed confirm --dismiss", &[]);
        lab.until("seedbed status");
        submit(lab, (0, command), kept, &[]);
        lab.sh(5, &back, &["finds no kept data", "--yes"]);
        lab.sh(0, &format!("{back} --yes"), &["created again without it"]);
    });
}

#[test]
fn a_rollback_warns_that_an_instance_was_recreated_by_hand() {
    with_simulated(|lab| {
        let back = apply(lab, "instances: [{name: a, description: first}]", &[]);
        apply(lab, "instances: [{name: b, renamed_from: a}]", &[]);
        assert!(!lab.sh(0, &back, &[]).contains("gets only its settings"));
        apply(lab, "instances: [{name: a, description: second}]", &[]);
        lab.sh(0, "seedbed copy a twin; seedbed delete a; seedbed rename twin a", &[]);
        lab.sh(0, "seedbed rollback", &["instance/a was created since, and gets only its settings"]);
    });
}

#[test]
fn an_instance_that_was_made_and_deleted_by_hand_between_two_applies_does_not_return() {
    with_simulated(|lab| {
        let back = apply(lab, "storage_volumes: [{name: a, pool: data}]", &[]);
        apply(lab, "storage_volumes: [{name: b, pool: data, renamed_from: a}]", &[]);
        lab.sh(0, "seedbed instance create job; seedbed storage volume attach data b job disk /srv", &[]);
        apply(lab, "storage_volumes: [{name: c, pool: data, renamed_from: b}]", &["instance/job"]);
        lab.sh(0, &format!("seedbed delete job; {back}; seedbed storage volume show data a"), &[]);
        assert_eq!(lab.sh(0, "seedbed list -f csv", &[]), "");
    });
}
