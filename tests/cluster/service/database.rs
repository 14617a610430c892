//! A restore of the database decides nothing, and a member's new name changes no id.

use super::{answering, with_image};
use crate::interplay::{apply, revision, submit};
use crate::lab::Lab;

const WEB: &str = "{name: web, image: box}";
const DATA: &str = "storage_volumes: [{name: orders, pool: data, delete: allow}]
instances: [{name: web, image: box}, {name: db, image: box, state: running, delete: allow}]";

fn push(lab: &Lab, manifest: &str) {
    lab.write("next", manifest);
    lab.sh(0, "mv next site.yaml; seedbed source sync site", &[]);
}

fn follow(lab: &Lab, manifest: &str) {
    lab.write("site.yaml", manifest);
    lab.sh(0, "seedbed source add site --path site.yaml --prune; seedbed source sync site", &[]);
}

fn restore(lab: &Lab, parts: &[&str]) {
    lab.sh(0, "seedbed restore --database old.tar --yes", parts);
    lab.until("seedbed source list");
}

#[test]
fn a_trial_in_the_backup_is_not_repeated() {
    with_image(|lab| {
        let site = |version: u8, status: u16| {
            let web = answering(status).replace("failures: 1", "failures: 100");
            format!("instances: [{{name: web, config: {{user.v: '{version}'}}, {web}}}]")
        };
        apply(lab, &site(1, 200), &[]);
        lab.write("trial.yaml", &site(2, 500));
        let script = "seedbed apply trial.yaml --rollback=6s &
            timeout 20 sh -c 'until seedbed config get web user.v | grep 2; do sleep 0.1; done'
            seedbed backup database old.tar; wait $!";
        lab.sh(1, script, &["rolled back"]);
        restore(lab, &["on trial are kept"]);
        assert_eq!(lab.sh(0, "sleep 8; seedbed config get web user.v", &[]), "2\n");
    });
}

#[test]
fn protection_rules_and_owners_stay_as_they_are() {
    with_image(|lab| {
        follow(lab, DATA);
        lab.sh(0, "seedbed backup database old.tar; seedbed protect instance/db", &[]);
        lab.sh(0, "seedbed adopt storage-volume/data/custom/orders@$(uname -n | sed s,[._],-,g) --release", &[]);
        lab.sh(0, "seedbed source suspend site --for 1h; seedbed config set storage.keep_deleted=7d", &[]);
        lab.sh(0, "seedbed profile create safe; lxc profile add web safe", &[]);
        lab.sh(0, "seedbed profile set safe security.protection.delete=true backups.keep=30", &[]);
        restore(lab, &["protection"]);
        let shown = "seedbed config get storage.keep_deleted; seedbed config get web backups.keep
            seedbed config get web security.protection.delete";
        assert_eq!(lab.sh(0, shown, &[]), "7d\n30\ntrue\n");
        lab.write("site.yaml", &format!("instances: [{WEB}]"));
        lab.sh(0, "seedbed source resume site; seedbed source sync site", &["it is protected"]);
        lab.sh(0, "seedbed info db; seedbed storage volume show data orders", &[]);
    });
}

#[test]
fn forgotten_data_is_kept_and_returns_with_its_declaration() {
    with_image(|lab| {
        follow(lab, &format!("instances: [{WEB}]"));
        lab.sh(0, "seedbed backup database old.tar", &[]);
        push(lab, &format!("{}\nstorage_pools: [{{name: new, driver: dir}}]", DATA.replace("pool: data", "pool: new")));
        lab.sh(0, "seedbed snapshot db witness; seedbed storage volume snapshot new orders witness", &[]);
        restore(lab, &["become kept data"]);
        lab.until("[ $(seedbed kept list -f csv | grep -c ,Kept,) = 2 ]");
        lab.sh(0, "seedbed source resume site; seedbed source sync site", &[]);
        lab.sh(0, "seedbed copy db/witness a; seedbed storage volume copy new/orders/witness new/a", &[]);
    });
}

#[test]
fn kept_data_finds_its_volume_after_the_founding_of_a_cluster_and_after_a_rename() {
    with_image(|lab| {
        lab.sh(0, "seedbed config set storage.keep_deleted=7d", &[]);
        follow(lab, DATA);
        lab.sh(0, "seedbed storage volume snapshot data orders witness", &[]);
        lab.sh(0, "seedbed storage volume restore data orders witness", &[]);
        let cluster = "cluster: {enabled: true, server_name: paris}\nconfig: {core.https_address: '127.0.0.1:8443'}";
        submit(lab, (0, "init --preseed"), cluster, &[]);
        lab.until("seedbed kept restore $(seedbed kept list -f csv | grep ,Kept, | cut -d, -f1)");

        lab.sh(0, "seedbed backup database old.tar; seedbed cluster rename paris berlin", &[]);
        push(lab, &format!("instances: [{WEB}]"));
        lab.until("[ $(seedbed kept list -f csv | grep -c ,Kept,.*pruned) = 2 ]");
        restore(lab, &[]);
        lab.until("seedbed storage volume copy data/orders/witness data/a");
    });
}

#[test]
fn moved_and_ephemeral_data_is_found_again() {
    with_image(|lab| {
        apply(lab, DATA, &[]);
        let before = "seedbed project create shop features.profiles=false features.images=false; seedbed stop db
            seedbed snapshot db witness; seedbed backup database old.tar";
        let after = "seedbed storage create new dir; seedbed storage volume move data/orders new/orders
            seedbed move web -s new; seedbed move db --target-project shop; seedbed launch box job -e";
        lab.sh(0, &format!("{before}\n{after}"), &[]);
        restore(lab, &[]);
        lab.until("[ $(seedbed kept list -f csv | grep -c ,Kept,.*forgotten) = 2 ]");
        lab.sh(0, "seedbed delete db; seedbed kept list -f csv | grep forgotten | cut -d, -f1 >ids", &[]);
        lab.sh(0, "for id in $(cat ids); do seedbed kept restore $id; done; seedbed stop job; seedbed info job", &[]);
        lab.sh(0, "seedbed copy db/witness a --project shop; seedbed storage volume show new orders", &[]);
        lab.until("seedbed status");
    });
}

#[test]
fn a_rebuild_that_waits_in_the_backup_is_cancelled() {
    with_image(|lab| {
        let site = |image: &str, status: u16| {
            let fields = answering(status).replace("box", image);
            format!("instances: [{{name: web, count: 2, rebuild: allow, {fields}}}]")
        };
        apply(lab, &site("box", 200), &[]);
        submit(lab, (4, "apply"), &site("crate", 500), &[]);
        lab.sh(0, "seedbed backup database old.tar; lxc config template create web-2 witness", &[]);
        restore(lab, &["instance/web-2 keeps its files"]);
        apply(lab, &site("crate", 200).replace("count: 2", "count: 1"), &[]);
        lab.sh(0, "sleep 4; lxc config template list web-2", &["witness"]);
        submit(lab, (2, "plan"), &site("crate", 200), &["1 rebuilt"]);
    });
}

#[test]
fn a_rebuild_that_a_restore_interrupts_leaves_the_earlier_image_on_record() {
    with_image(|lab| {
        let site = |image: &str| format!("instances: [{{name: web, image: {image}, rebuild: allow}}]");
        let image = "seedbed config get web volatile.base_image";
        apply(lab, &site("box"), &[]);
        lab.sh(0, &format!("{image} >first; seedbed backup database old.tar"), &[]);
        lab.sh(0, "lxc config template create web witness", &[]);
        lab.write("node1/fake-slow.json", r#"{"volumes.rebuild web": 600000}"#);
        submit(lab, (6, "apply --timeout 1s"), &site("crate"), &[]);
        lab.until(&format!("! {image} | cmp - first"));
        lab.write("node1/fake-slow.json", "{}");
        restore(lab, &["instance/web keeps its files"]);
        lab.until(&format!("{image} | cmp - first"));
        submit(lab, (2, "plan"), &site("crate"), &["1 rebuilt"]);
        lab.sh(0, "seedbed rollback; lxc config template list web", &["witness"]);
    });
}

#[test]
fn a_rollback_across_a_restore_undoes_the_renames_of_forgotten_applies() {
    with_image(|lab| {
        let site = |volume: &str, db: &str, origins: [&str; 2]| {
            let disk = format!("{{type: disk, pool: data, source: {volume}, path: /srv}}");
            format!(
                "storage_volumes: [{{name: {volume}, pool: data, {}}}]
instances: [{{name: {db}, image: box, {}}}, {{name: web, image: box, after: [{db}], devices: {{srv: {disk}}}}}]",
                origins[0], origins[1]
            )
        };
        let back = apply(lab, &site("orders", "db", ["", ""]), &[]);
        lab.sh(0, "lxc init box job; seedbed snapshot db witness; seedbed backup database old.tar", &[]);
        apply(lab, &site("sales", "sql", ["renamed_from: orders", "renamed_from: db"]), &[]);
        lab.sh(0, "seedbed rename job task", &[]);
        restore(lab, &["one entry of the history"]);
        lab.until("seedbed status");
        lab.sh(0, "seedbed history", &["3 changed", "kept by a restore of the database"]);
        apply(lab, "profiles: [{name: later}]", &[]);
        let said = lab.sh(0, &back, &[]);
        assert!(!said.contains("changed manually"), "{said}");
        assert_eq!(lab.sh(0, "seedbed list -f csv | cut -d, -f1 | xargs", &[]), "db task web\n");
        lab.sh(0, "seedbed export instance/web", &["source: orders", "- db"]);
        lab.sh(0, "seedbed copy db/witness a", &[]);
    });
}

#[test]
fn a_rollback_after_a_restore_undoes_the_rebuild_of_a_forgotten_apply() {
    with_image(|lab| {
        let site = |image: &str| format!("instances: [{{name: web, image: {image}, rebuild: allow}}]");
        let image = || lab.sh(0, "seedbed config get web volatile.base_image", &[]);
        apply(lab, &site("box"), &[]);
        let first = image();
        lab.sh(0, "seedbed backup database old.tar", &[]);
        apply(lab, &site("crate"), &[]);
        restore(lab, &["seedbed rollback"]);
        lab.until("seedbed status");
        assert_ne!(image(), first);
        lab.sh(0, "seedbed rollback", &[]);
        assert_eq!(image(), first);
    });
}

#[test]
fn a_restore_that_keeps_only_a_rename_by_hand_adds_nothing_to_the_history() {
    with_image(|lab| {
        apply(lab, &format!("instances: [{WEB}]"), &[]);
        let last = revision(lab);
        lab.sh(0, "seedbed backup database old.tar; seedbed rename web www", &[]);
        restore(lab, &[]);
        assert_eq!(revision(lab), last);
    });
}

#[test]
fn a_rollback_after_a_restore_is_refused_if_one_instance_has_the_name_of_another() {
    for [first, second] in [["a", "b"], ["b", "a"]] {
        with_image(|lab| {
            apply(lab, "instances: [{name: a, image: box}, {name: b, image: box}]", &[]);
            lab.sh(0, "seedbed backup database old.tar", &[]);
            apply(lab, &format!("instances: [{{name: x, image: box, renamed_from: {first}}}]"), &[]);
            apply(lab, &format!("instances: [{{name: {first}, image: box, renamed_from: {second}}}]"), &[]);
            restore(lab, &[]);
            lab.until("seedbed status");
            lab.sh(1, "seedbed rollback", &["nothing was changed", "renamed_from"]);
        });
    }
}

#[test]
fn a_rollback_after_a_restore_leaves_a_later_rename_by_hand() {
    with_image(|lab| {
        apply(lab, &format!("instances: [{WEB}]"), &[]);
        lab.sh(0, "seedbed backup database old.tar", &[]);
        apply(lab, "instances: [{name: www, image: box, renamed_from: web}]", &[]);
        lab.sh(0, "seedbed rename www shop", &[]);
        restore(lab, &[]);
        lab.until("seedbed status");
        lab.sh(0, "seedbed rollback", &["it keeps the name instance/shop"]);
    });
}
