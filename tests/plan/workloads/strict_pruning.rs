//! `prune: strict`.

use seedbed::plan::{Action, Mode};

use super::{SITE, applied, with_source};
use crate::world::manifest;

fn strict(site: &str) -> String {
    site.replace("delete: allow", "delete: allow, prune: strict")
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
