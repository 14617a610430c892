//! The hint of SB078 for a declaration that stands for several objects.

use seedbed_plan::{Action, Mode};

use super::{POOL, applied, with_source_on};
use crate::world::manifest;

/// Returns the first hint of each error for `renamed`, and checks that `corrected` renames both objects.
fn hints(site: &str, renamed: &str, corrected: &str) -> Vec<String> {
    let (mut world, sync_policy) = with_source_on(2);
    applied(&mut world, &sync_policy, &format!("{POOL}{site}"));
    let mut plan = |site: &str| world.plan_as(&sync_policy, &manifest(&format!("{POOL}{site}")), Mode::Declarative);
    let actions: Vec<Action> = plan(corrected).expect(corrected).changes.iter().map(|it| it.action).collect();
    assert_eq!(actions, [Action::Update; 2], "{corrected}");
    let errors = plan(renamed).expect_err(renamed).into_iter().filter(|it| it.is_error());
    errors.map(|it| it.help[0].clone()).collect()
}

#[test]
fn a_volume_on_all_members_is_renamed_without_naming_a_member() {
    let site = |fields: &str| format!("storage_volumes: [{{{fields}, pool: data, members: {{'*': {{}}}}}}]");
    let said = hints(&site("name: a"), &site("name: b"), &site("name: b, renamed_from: data/a"));
    assert_eq!(said, ["to keep the data, declare storage-volume/data/custom/b with: renamed_from: data/a"; 2]);
}

#[test]
fn the_instances_of_a_count_are_paired_by_their_numbers() {
    let site = |instances: &[&str]| {
        let root = "profiles: [], devices: {root: {type: disk, path: /, pool: data}}";
        format!("instances: [{}]", instances.iter().map(|it| format!("{{{it}, {root}}},")).collect::<String>())
    };
    let singly = site(&["name: www-1, renamed_from: web-1", "name: www-2, renamed_from: web-2"]);
    let hint = |number| {
        format!(
            "to keep the data, declare the instances of the `count` singly for one apply, \
             instance/www-{number} with: renamed_from: web-{number}"
        )
    };
    let counted = site(&["name: web, count: 2"]);
    assert_eq!(hints(&counted, &site(&["name: www, count: 2"]), &singly), [hint(1), hint(2)]);
    let said = hints(&counted, &site(&["name: www-1", "name: www-2"]), &singly);
    assert_eq!(said[1], "to keep the data, declare instance/www-2 with: renamed_from: web-2");
}

#[test]
fn one_new_volume_is_offered_the_data_of_only_one_earlier_volume() {
    let (mut world, sync_policy) = with_source_on(2);
    let site = |fields: &str| format!("{POOL}storage_volumes: [{{{fields}, pool: data, delete: allow}}]");
    applied(&mut world, &sync_policy, &site("name: a, members: {'*': {}}"));
    let refused = world.plan_as(&sync_policy, &manifest(&site("name: b, members: {node2: {}}")), Mode::Declarative);
    let mut said: Vec<String> =
        refused.expect_err("a refusal").into_iter().filter(|it| it.is_error()).map(|it| it.help[0].clone()).collect();
    said.sort();
    let expected = [
        "to keep the data, declare storage-volume/data/custom/a@node1 again: \
         storage-volume/data/custom/b@node2 can get the data of only one object",
        "to keep the data, declare storage-volume/data/custom/b@node2 with: renamed_from: data/a@node2",
    ];
    assert_eq!(said, expected);
}
