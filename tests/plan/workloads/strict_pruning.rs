//! `prune: strict`.

use seedbed_model::{Change, Command, Timestamp, Write};
use seedbed_plan::{Action, Mode};

use super::{POOL, SITE, applied, instance_on, keys, with_source, with_source_on};
use crate::world::{World, manifest};

fn strict(site: &str) -> String {
    site.replace("delete: allow", "delete: allow, prune: strict")
}

fn remove_member(world: &mut World, member: &str) {
    let changes = vec![Change::ForgetMember { member: member.into() }];
    let (request, by) = ("loss".to_owned(), "test".to_owned());
    world.commit(&Command::Write(Write { request, at: Timestamp(1), by, origin: None, expect: Vec::new(), changes }));
}

#[test]
fn no_new_object_replaces_a_strict_one_however_it_is_applied() {
    for mode in ["override", "merge", "if-not-present", "ignore"] {
        let (mut world, sync_policy) = with_source();
        applied(&mut world, &sync_policy, SITE);
        let site = strict(&SITE.replace("delete: allow", &format!("delete: allow, apply: {mode}")));
        applied(&mut world, &sync_policy, &site);
        assert!(world.plan_as(&sync_policy, &manifest(&site), Mode::Declarative).expect(mode).is_empty(), "{mode}");
        for (from, to) in [
            ("name: db", "name: other, ephemeral: true"),
            ("name: db", "name: other, renamed_from: ''"),
            ("db, project: red", "other"),
            ("orders, pool: data, project: red", "sales, pool: fast"),
        ] {
            match world.plan_as(&sync_policy, &manifest(&SITE.replace(from, to)), Mode::Declarative) {
                Ok(plan) => {
                    assert!(mode == "ignore" && plan.changes.iter().all(|it| it.action != Action::Delete), "{to}")
                }
                Err(errors) => assert!(format!("{errors:?}").contains("has `prune: strict`"), "{mode}: {errors:?}"),
            }
        }
    }
}

#[test]
fn a_strict_object_is_renamed_pruned_by_itself_or_replaced_once_it_is_normal() {
    let (mut world, sync_policy) = with_source();
    assert!(applied(&mut world, &sync_policy, &strict(SITE)).notes.iter().all(|it| it.code != "SB078"));
    let without_instance = SITE.split("instances").next().expect("a start").to_owned() + "profiles: [{name: new}]";
    for (before, after, deleted) in [
        (strict(SITE), SITE.replace("name: db", "name: other, renamed_from: db"), 0),
        (strict(SITE), without_instance, 1),
        (SITE.to_owned(), SITE.replace("name: db", "name: other, ephemeral: true"), 1),
    ] {
        applied(&mut world, &sync_policy, &before);
        let plan = world.plan_as(&sync_policy, &manifest(&after), Mode::Declarative).expect(&after);
        assert_eq!(plan.changes.iter().filter(|it| it.action == Action::Delete).count(), deleted, "{after}");
    }
}

#[test]
fn a_strict_volume_that_was_lost_with_its_member_begins_again_on_another() {
    let (mut world, sync_policy) = with_source_on(3);
    let site = |fields: &str| {
        strict(&format!("{POOL}storage_volumes: [{{name: orders, pool: data, delete: allow, {fields}}}]"))
    };
    applied(&mut world, &sync_policy, &site("members: {node2: {}}"));
    let moved = manifest(&site("members: {node1: {}}, renamed_from: ''"));
    assert!(world.plan_as(&sync_policy, &moved, Mode::Declarative).is_err());

    remove_member(&mut world, "node2");
    let plan = world.plan_as(&sync_policy, &moved, Mode::Declarative).expect("a plan");
    assert_eq!(keys(&plan, Action::Create), ["storage-volume/data/custom/orders@node1"]);
}

#[test]
fn a_strict_instance_that_lost_the_destination_of_its_move_is_not_replaced() {
    let (mut world, sync_policy) = with_source_on(3);
    applied(&mut world, &sync_policy, &strict(&instance_on("db", "node1")));
    world.apply_as(&sync_policy, &manifest(&strict(&instance_on("db", "node2"))), Mode::Declarative);
    remove_member(&mut world, "node2");
    let instance = world.object("instance/db");
    assert!(instance.is_lost() && instance.is_moving());

    let replaced = manifest(&instance_on("other, renamed_from: ''", "node3"));
    let errors = world.plan_as(&sync_policy, &replaced, Mode::Declarative).expect_err("a refusal");
    assert!(format!("{errors:?}").contains("has `prune: strict`"), "{errors:?}");
}
