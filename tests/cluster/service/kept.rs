//! Data that is kept, and the ways in which it comes back. A snapshot or a template stands for the files of a simulated volume.

use super::{answering, with_image};
use crate::interplay::{apply, submit};
use crate::lab::{Lab, with_three};

const VOLUME: &str = "storage_volumes: [{name: orders, pool: data, delete: allow}]";
const DB: &str =
    "{name: db, image: box, state: running, delete: allow, secrets: [user.pin], config: {user.pin: '4711'},
    devices: {orders: {type: disk, pool: data, source: orders, path: /srv}}}";
const DB_ID: &str = "$(seedbed kept list -f csv | grep ,instance/db, | cut -d, -f1)";

/// Syncs a set with `web`, which answers with this status, and optionally with the database.
#[track_caller]
fn push(lab: &Lab, status: u16, has_db: bool) {
    let (volume, db) = if has_db { (VOLUME, DB) } else { ("", "") };
    lab.write("next", &format!("{volume}\ninstances: [{{name: web, {}}}, {db}]", answering(status)));
    lab.sh(i32::from(status == 500), "mv next site.yaml; seedbed source sync site", &[]);
}

fn follow(lab: &Lab) {
    lab.write("site.yaml", "profiles: [{name: first}]");
    lab.sh(0, "seedbed source add site --path site.yaml --prune --rollback", &[]);
    push(lab, 200, true);
    lab.sh(0, "seedbed snapshot db witness; seedbed storage volume snapshot data orders witness", &[]);
}

/// A snapshot can be copied only if its files are there.
#[track_caller]
fn assert_is_back(lab: &Lab) {
    until_kept(lab, 0);
    lab.until("seedbed list -f csv | grep db,RUNNING");
    lab.sh(0, "seedbed copy db/witness a; seedbed storage volume copy data/orders/witness data/a", &[]);
    lab.sh(0, "seedbed delete a; seedbed storage volume delete data a", &[]);
    assert!(!lab.sh(0, "seedbed export --with-sources", &["user.pin"]).contains("'4711'"));
}

/// Waits until the cluster has so many records, all of them at rest.
#[track_caller]
fn until_kept(lab: &Lab, count: usize) {
    lab.until(&format!("[ \"$(seedbed kept list -f csv | cut -d, -f4 | tr -d '\\n')\" = '{}' ]", "Kept".repeat(count)));
}

#[test]
fn the_data_of_a_passed_trial_stays_for_a_week_and_returns_by_a_revert() {
    with_image(|lab| {
        follow(lab);
        push(lab, 204, false);
        until_kept(lab, 2);
        lab.sh(1, "seedbed info db", &["not found"]);
        let until = lab.sh(0, "date +%s -d $(seedbed kept list -f csv | grep ,instance/db, | cut -d, -f9)", &[]);
        let seconds_left = until.trim().parse::<i64>().expect("a time") - jiff::Timestamp::now().as_second();
        assert!((167 * 3600..=168 * 3600).contains(&seconds_left), "{seconds_left}");
        push(lab, 200, true);
        assert_is_back(lab);
    });
}

#[test]
fn the_data_of_a_confirmed_apply_stays_and_goes_with_its_pool() {
    with_image(|lab| {
        lab.sh(0, "mkdir site; seedbed source add site --path $PWD/site; seedbed source suspend site --for 1h", &[]);
        let command = "apply --source site --prune";
        let pools = "storage_pools: [{name: one, driver: dir}, {name: two, driver: dir, delete: allow}]";
        let volumes = "storage_volumes: [{name: a, pool: one, delete: allow}, {name: b, pool: two, delete: allow}]";
        submit(lab, (0, command), &format!("{pools}\n{volumes}"), &[]);
        submit(lab, (0, &format!("{command} --confirm 1h")), pools, &[]);
        until_kept(lab, 2);
        lab.sh(5, "seedbed storage delete one", &["seedbed kept delete a-"]);
        lab.sh(0, "seedbed confirm", &[]);

        lab.until("seedbed storage delete one");
        until_kept(lab, 1);
        submit(lab, (0, command), "profiles: [{name: last}]", &["it has the kept data b-"]);
        lab.sh(0, "seedbed storage delete two", &[]);
        until_kept(lab, 0);
        lab.sh(1, "seedbed storage show two", &["not found"]);
    });
}

#[test]
fn the_data_of_a_confirmed_apply_goes_with_its_member() {
    with_three(|lab| {
        lab.form();
        lab.sh(0, "mkdir site; seedbed source add site --path $PWD/site; seedbed source suspend site --for 1h", &[]);
        let command = "apply --source site --prune";
        let pool = "storage_pools: [{name: data, driver: dir}]";
        let volume = "storage_volumes: [{name: a, pool: data, delete: allow, members: {node3: {}}}]";
        submit(lab, (0, command), &format!("{pool}\n{volume}"), &[]);
        submit(lab, (0, &format!("{command} --confirm 1h")), pool, &[]);
        until_kept(lab, 1);
        lab.sh(5, "seedbed cluster remove node3 --yes", &["seedbed kept delete a-"]);
        lab.sh(0, "seedbed confirm; find node3/storage-pools", &["kept."]);

        lab.until("seedbed cluster remove node3 --yes");
        until_kept(lab, 0);
        assert!(!lab.sh(0, "find node3", &[]).contains("kept."));
    });
}

#[test]
fn with_a_time_of_zero_a_commit_prunes_for_good_when_it_passes_its_trial() {
    with_image(|lab| {
        lab.sh(0, "seedbed config set storage.keep_deleted=0", &[]);
        follow(lab);
        push(lab, 500, false);
        assert_is_back(lab);
        push(lab, 204, false);
        until_kept(lab, 0);
        lab.sh(1, "seedbed info db", &["not found"]);
    });
}

#[test]
fn pruned_data_returns_by_a_revert_by_a_command_and_by_a_rollback() {
    with_image(|lab| {
        lab.sh(1, "seedbed config set storage.keep_deleted=7", &["from 1s to 365d"]);
        lab.sh(0, "seedbed config set storage.keep_deleted=7d", &[]);
        follow(lab);
        let prune = |status| {
            push(lab, status, false);
            until_kept(lab, 2);
        };
        prune(201);
        lab.sh(0, "seedbed status", &["kept data: 2 items"]);
        push(lab, 200, true);
        assert_is_back(lab);
        prune(202);
        lab.sh(
            0,
            &format!("seedbed kept restore {DB_ID} --as old && seedbed kept export {DB_ID} >/dev/null && seedbed info old && seedbed delete old"),
            &["witness"],
        );
        until_kept(lab, 2);
        lab.sh(0, &format!("seedbed kept restore {DB_ID}"), &["custom/orders", "instance/db"]);
        assert_is_back(lab);
        push(lab, 200, true);
        prune(203);
        lab.sh(0, "seedbed rollback", &["from_kept"]);
        assert_is_back(lab);
    });
}

#[test]
fn kept_data_expires_and_a_deletion_by_hand_keeps_nothing() {
    with_image(|lab| {
        lab.sh(0, "seedbed config set storage.keep_deleted=1h; seedbed storage create spare dir", &[]);
        let overwrite = "seedbed storage volume restore spare a snap0";
        lab.sh(
            0,
            &format!("seedbed storage volume create spare a; seedbed storage volume snapshot spare a; {overwrite}"),
            &[],
        );
        lab.sh(
            0,
            &format!("seedbed config set storage.keep_deleted=1s; {overwrite}; seedbed storage volume delete spare a"),
            &[],
        );
        until_kept(lab, 1);
        lab.sh(5, "seedbed storage delete spare", &["seedbed kept delete a-"]);
        lab.sh(
            0,
            "seedbed kept delete --yes $(seedbed kept list -f csv | cut -d, -f1); seedbed storage delete spare",
            &[],
        );
    });
}

#[test]
fn a_rebuild_is_undone_without_its_image() {
    with_image(|lab| {
        let site = |image: &str| format!("instances: [{{name: db, image: {image}, rebuild: allow}}]");
        apply(lab, &site("box"), &[]);
        lab.sh(0, "lxc config template create db witness", &[]);
        submit(lab, (0, "apply --confirm 10m"), &site("crate"), &[]);
        lab.sh(1, "lxc config template list db | grep witness", &[]);
        lab.sh(0, "seedbed image delete box; seedbed confirm --revert", &[]);
        lab.until("lxc config template list db | grep witness");
        until_kept(lab, 1);
        submit(lab, (0, "plan"), &site("box"), &[]);
    });
}

#[test]
fn a_rollback_keeps_protection_manual_edits_and_the_hold_of_a_renamed_instance() {
    with_image(|lab| {
        let site = |version: u8, status| {
            let web = answering(status).replace("failures: 1", "failures: 100");
            format!("instances: [{{name: db, config: {{user.v: '{version}', limits.cpu: '1'}}}}, {{name: web, {web}}}]")
        };
        apply(lab, &site(1, 200), &[]);
        lab.write("trial.yaml", &site(2, 500));
        let script = "seedbed apply trial.yaml --rollback=20s &
            timeout 20 sh -c 'until seedbed config get db user.v | grep 2; do sleep 0.2; done'
            seedbed config set db limits.cpu=2; seedbed protect instance/db; wait $!";
        lab.sh(1, script, &["rolled back"]);
        assert_eq!(lab.sh(0, "seedbed config get db user.v; seedbed config get db limits.cpu", &[]), "1\n2\n");
        lab.sh(5, "seedbed delete db", &["protected"]);

        lab.sh(0, "seedbed protect instance/db --off", &[]);
        let back = apply(lab, &site(3, 200), &[]);
        apply(lab, &site(4, 200), &[]);
        lab.sh(
            0,
            "seedbed hold instance/db --for 1h --reason work; seedbed rename db orders; seedbed hold list",
            &["instance/orders"],
        );
        lab.sh(0, &back, &["it keeps the name instance/orders"]);
        assert_eq!(lab.sh(0, "seedbed config get orders user.v", &[]), "3\n");
        lab.sh(1, "seedbed info db", &["not found"]);
    });
}

#[test]
fn an_older_database_keeps_a_rebuilt_root_and_data_that_has_returned() {
    with_image(|lab| {
        let site = |image: &str| format!("instances: [{{name: app, image: {image}, rebuild: allow}}]");
        lab.sh(0, "seedbed config set storage.keep_deleted=7d", &[]);
        apply(lab, &site("box"), &[]);
        follow(lab);
        push(lab, 201, false);
        until_kept(lab, 2);
        lab.sh(0, "seedbed backup database old.tar; seedbed config set storage.keep_deleted=0", &[]);
        push(lab, 200, true);
        apply(lab, &site("crate"), &[]);
        until_kept(lab, 0);
        lab.sh(0, "seedbed restore --database old.tar --yes", &[]);
        lab.until("seedbed config get storage.keep_deleted | grep 7d");
        assert_is_back(lab);
        submit(lab, (0, "plan"), &site("crate"), &[]);
    });
}
