//! The names under `after`, when the instances that they mean are renamed.

use seedbed_model::{Change, Command, Key, SyncPolicy, Write};
use seedbed_plan::requests::{ApiRequest, Stamp, rename_instance};
use seedbed_plan::{Mode, Plan, read_set};

use super::{applied, with_source};
use crate::world::{World, manifest};

const BASE: &str = "
storage_pools: [{name: data, driver: dir}]
profiles: [{name: default, devices: {root: {type: disk, path: /, pool: data}}}]
";
const RENAMED: &str = "{name: sql, renamed_from: db}";

fn apply(world: &mut World, instances: &str) -> Plan {
    applied(world, &SyncPolicy::default(), &format!("{BASE}instances: [{instances}]"))
}

fn world_with(instances: &str) -> World {
    let mut world = World::with_members(1);
    apply(&mut world, instances);
    world
}

fn after(world: &World, name: &str) -> Vec<String> {
    let names = world.object(&format!("instance/{name}")).spec.0.get("after").cloned();
    names.map(|names| serde_json::from_value(names).expect("a list")).unwrap_or_default()
}

fn rename_by_hand(world: &mut World, from: &str, to: &str) {
    let key = Key::new("instance", from);
    let stamp = Stamp { request: to.to_owned(), at: world.liveness.at, by: "test".to_owned() };
    let state = world.state().part(&|known| read_set::of_rename(&key, to, known));
    let request = ApiRequest { state: &state, liveness: &world.liveness, here: &world.here, key: &key, stamp };
    let command = rename_instance(&request, to).expect("another name");
    world.commit(&command);
    world.settle();
}

#[test]
fn an_after_that_no_declaration_decides_follows_a_rename() {
    for (mode, web, name) in [
        ("merge", "", "web"),
        ("merge", "{name: web, apply: merge}", "web"),
        ("merge", "{name: www, renamed_from: web, apply: merge}", "www"),
        ("if-not-present", "{name: web, apply: if-not-present, after: [sql]}", "web"),
    ] {
        let mut world = world_with(&format!("{{name: db}}, {{name: web, apply: {mode}, after: [db]}}"));
        let plan = apply(&mut world, &format!("{RENAMED}, {web}"));
        assert_eq!(after(&world, name), ["sql"], "{web}");
        let fields = plan.changes.iter().flat_map(|it| &it.fields).filter(|it| it.path == "after");
        let shown: Vec<_> = fields.map(|it| (it.before.as_deref(), it.after.as_deref())).collect();
        assert_eq!(shown, [(Some("db"), Some("sql"))], "{web}");
        assert!(apply(&mut world, &format!("{RENAMED}, {web}")).is_empty(), "{web}");
    }
}

#[test]
fn an_after_that_leaves_its_declaration_with_the_rename_is_removed() {
    let mut world = world_with("{name: db}, {name: web, after: [db]}");
    apply(&mut world, &format!("{RENAMED}, {{name: web}}"));
    assert!(after(&world, "web").is_empty());
}

#[test]
fn an_export_leaves_out_the_names_of_deleted_instances_and_changes_nothing() {
    for (names, left) in [("[db]", None), ("[db, app]", Some(serde_json::json!(["app"])))] {
        let mut world = world_with(&format!("{{name: db}}, {{name: app}}, {{name: web, after: {names}}}"));
        let changes = vec![Change::Forget { key: Key::new("instance", "db") }];
        world.commit(&Command::Write(Write {
            request: "delete".to_owned(),
            at: Default::default(),
            by: "test".to_owned(),
            origin: None,
            expect: Vec::new(),
            changes,
        }));
        let exported = seedbed_plan::export(world.state()).desired;
        assert_eq!(exported.objects[&Key::new("instance", "web")].spec.0.get("after"), left.as_ref());
        let plan = world.plan(&exported, Mode::Declarative).expect("a plan");
        assert!(plan.changes.iter().all(|change| change.fields.is_empty()), "{:#?}", plan.changes);
    }
}

#[test]
fn an_after_of_another_manifest_stays_with_a_warning() {
    let mut world = world_with("{name: db}, {name: web, after: [db]}");
    let plan = world.plan(&manifest(&format!("instances: [{RENAMED}]")), Mode::Declarative).expect("a plan");
    assert_eq!(plan.changes.len(), 1);
    let warning = plan.notes.iter().find(|it| it.code == "SB090").expect("a warning");
    assert!(warning.message.starts_with("instance/web") && format!("{warning:?}").contains("after: [sql]"));
}

#[test]
fn a_rename_by_hand_changes_the_after_of_other_instances() {
    let mut world = world_with("{name: db}, {name: app, count: 2}, {name: web, after: [db, app]}");
    rename_by_hand(&mut world, "db", "sql");
    assert_eq!(after(&world, "web"), ["sql", "app"]);
    rename_by_hand(&mut world, "app-1", "blue");
    assert_eq!(after(&world, "web"), ["sql", "app", "blue"]);
    rename_by_hand(&mut world, "app-2", "green");
    assert_eq!(after(&world, "web"), ["sql", "green", "blue"]);
}

#[test]
fn a_rename_by_hand_leaves_the_after_that_a_source_declares() {
    let (mut world, of_source) = with_source();
    apply(&mut world, "{name: db}");
    applied(&mut world, &of_source, "instances: [{name: web, after: [db]}]");
    rename_by_hand(&mut world, "db", "sql");
    assert_eq!(after(&world, "web"), ["db"]);
}
