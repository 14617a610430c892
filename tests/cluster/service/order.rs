//! `after`, `count` and `spread`.

use super::{answering, pull, with_image};
use crate::book::with_cluster;
use crate::interplay::{apply, import_images, submit};
use crate::lab::Lab;

fn with_members(test: impl FnOnce(&Lab)) {
    with_cluster(3, "fake", |lab| {
        let base = "storage_pools: [{name: data, driver: dir}]
profiles: [{name: default, devices: {root: {type: disk, path: /, pool: data}}}]";
        apply(lab, base, &[]);
        import_images(lab, &["box"]);
        test(lab);
    });
}

#[test]
fn an_instance_starts_when_the_one_on_another_member_is_healthy() {
    with_members(|lab| {
        let site = |status| {
            let web = "{name: web, image: box, state: running, after: [db], members: {node1: {}}}";
            format!("instances: [{web}, {{name: db, members: {{node2: {{}}}}, {}}}]", answering(status))
        };
        submit(lab, (4, "apply"), &site(503), &["db", "503"]);
        lab.until("seedbed status | grep 'web.*db'");
        lab.sh(0, "seedbed list web -f csv", &["STOPPED"]);
        lab.sh(1, "seedbed start web", &["db", "seedbed start web --ignore-after"]);
        lab.sh(0, "seedbed start web --ignore-after; seedbed restart web --ignore-after", &[]);
        lab.sh(1, "seedbed restart web", &["db"]);
        apply(lab, &site(200), &[]);
        lab.sh(0, "seedbed list web -f csv", &["RUNNING"]);
    });
}

#[test]
fn counted_instances_are_spread_and_deleted_only_with_permission() {
    with_members(|lab| {
        let site = |fields: &str| format!("instances: [{{name: web, image: box, spread: member, {fields}}}]");
        apply(lab, "instances: [{name: other, count: 4, image: box, members: {node2: {}}}]", &[]);
        lab.sh(0, "mkdir site; seedbed source add site --path site --prune; seedbed source suspend site --for 1h", &[]);
        let command = "apply --source site --prune";
        submit(lab, (0, command), &site("count: 2"), &[]);
        submit(lab, (0, command), &site("count: 3"), &["1 to create, nothing to delete"]);
        lab.sh(0, "seedbed list web -f csv | grep -o 'node[123]' | sort | xargs", &["node1 node2 node3"]);
        submit(lab, (0, command), &site("count: 2"), &["web-3 is no longer declared, but stays"]);
        submit(lab, (0, command), &site("count: 3, delete: allow"), &[]);
        submit(lab, (0, command), &site("count: 2, delete: allow"), &["1 to delete"]);
        assert!(!lab.sh(0, "seedbed list web -f csv", &["web-1", "web-2"]).contains("web-3"));
    });
}

#[test]
fn the_files_of_an_instance_wait_for_a_new_one_that_it_starts_after() {
    with_image(|lab| {
        let site = |text: &str, more: &str| {
            let files = format!("files: {{/conf: {{content: {text}, on_change: ['true']}}}}");
            let first = format!("{{name: web-1, {}}}", answering(200));
            format!("instances: [{{name: proxy, image: box, state: running, after: [web], {files}}}, {first}, {more}]")
        };
        let second = |status| format!("{{name: web-2, {}}}", answering(status));
        apply(lab, &site("one", ""), &[]);
        submit(lab, (4, "apply"), &site("two", &second(500)), &["web-2"]);
        assert_eq!(pull(lab, "proxy/conf"), "one");
        apply(lab, &site("two", &second(200)), &[]);
        assert_eq!(pull(lab, "proxy/conf"), "two");
    });
}

#[test]
fn some_instances_of_a_count_are_enough_where_a_number_says_so() {
    with_image(|lab| {
        let servers = format!("instances: [{{name: web-1, {}}}, {{name: web-2, {}}}]", answering(200), answering(500));
        submit(lab, (4, "apply"), &servers, &[]);
        lab.until("seedbed status instance/web-1");
        let proxy = |after| format!("instances: [{{name: proxy, image: box, after: ['{after}']}}]");
        submit(lab, (1, "plan"), &proxy("web:0"), &["a number from 1 to 100"]);
        for (after, code) in [("web", 1), ("web:2", 1), ("web:1", 0)] {
            apply(lab, &proxy(after), &[]);
            lab.sh(code, "seedbed start proxy", &[]);
        }
    });
}

#[test]
fn a_rollback_follows_a_rename_by_hand_in_an_entry_with_a_number() {
    with_image(|lab| {
        let site = |text: &str| {
            format!(
                "instances: [{{name: db, image: box, description: {text}}}, \
                 {{name: web, image: box, description: {text}, after: ['db:1']}}]"
            )
        };
        apply(lab, &site("one"), &[]);
        apply(lab, &site("two"), &[]);
        lab.sh(0, "seedbed rename db sql && seedbed rollback", &[]);
        lab.sh(0, "seedbed export instance/web", &["description: one", "sql:1"]);
    });
}

#[test]
fn a_failed_trial_moves_back_an_instance_that_waits_for_another() {
    with_members(|lab| {
        let site = |status, member: &str| {
            let web = format!("{{name: web, image: box, state: running, after: [db], members: {{{member}: {{}}}}}}");
            format!("instances: [{web}, {{name: db, members: {{node1: {{}}}}, {}}}]", answering(status))
        };
        apply(lab, &site(200, "node2"), &[]);
        submit(lab, (4, "apply"), &site(503, "node2"), &[]);
        let said = submit(lab, (1, "apply --rollback=6s"), &site(503, "node3"), &["it starts after instance/db"]);
        assert!(!said.contains("was not rolled back"), "{said}");
        lab.until("seedbed list web -f csv | grep node2");
    });
}

#[test]
fn a_rollback_after_a_restore_undoes_the_move_of_a_forgotten_apply() {
    with_members(|lab| {
        let site = |member: &str| format!("instances: [{{name: web, image: box, members: {{{member}: {{}}}}}}]");
        apply(lab, &site("node2"), &[]);
        lab.sh(0, "seedbed backup database old.tar", &[]);
        apply(lab, &site("node3"), &[]);
        lab.sh(0, "seedbed restore --database old.tar --yes", &[]);
        lab.until("seedbed status && seedbed rollback");
        lab.sh(0, "seedbed list web -f csv", &["node2"]);
    });
}
