//! Renames, moves, rebuilds and restarts by manifest, as plans show them.

use seedbed_kinds::instance::LAST_POWER;
use seedbed_model::{Config, SyncPolicy};
use seedbed_plan::{Action, ConsequenceKind, Mode, Plan};

use super::{applied, keys};
use crate::impacts::with_users;
use crate::world::{World, manifest};

const SITE: &str = "
storage_pools: [{name: data, driver: dir}, {name: fast, driver: dir}]
networks: [{name: lan, type: bridge, config: {ipv4.address: 10.7.8.1/24, ipv6.address: none}}]
storage_volumes: [{name: orders, pool: data, members: {node2: {}}}]
profiles:
- name: base
  config: {environment.MODE: one}
  devices: {root: {type: disk, path: /, pool: data}, eth0: {type: nic, network: lan}}
instances:
- {name: web, profiles: [base], state: running, members: {node1: {}}}
- {name: db, profiles: [base], state: running, devices: {srv: {type: disk, pool: data, source: orders, path: /srv}}}
";

fn site() -> World {
    let mut world = World::with_members(3);
    applied(&mut world, &SyncPolicy::default(), SITE);
    world.learn("instance/web", "node1", Config::from([(LAST_POWER, "RUNNING")]));
    world.learn("instance/db", "node2", Config::from([(LAST_POWER, "RUNNING")]));
    world
}

fn shown(world: &mut World, text: &str) -> Plan {
    let plan = world.plan(&manifest(text), Mode::Declarative).unwrap_or_else(|findings| panic!("{findings:#?}"));
    with_users(world, plan)
}

#[test]
fn a_rename_is_one_change_that_deletes_nothing_and_is_planned_once() {
    let renames = [
        SITE.replace("name: web,", "name: www, renamed_from: web,"),
        SITE.replace("orders", "sales").replace("name: sales,", "name: sales, renamed_from: orders,"),
        SITE.replace("base", "common").replace("name: common", "name: common\n  renamed_from: base"),
        SITE.replace("lan", "back").replace("name: back,", "name: back, renamed_from: lan,"),
    ];
    for text in renames {
        let mut world = site();
        let plan = shown(&mut world, &text);
        assert!(keys(&plan, Action::Create).is_empty() && keys(&plan, Action::Delete).is_empty(), "{text}");
        let n_renamed = plan.consequences.iter().filter(|it| it.kind == ConsequenceKind::Renamed).count();
        assert_eq!(n_renamed, 1, "{text}");
        applied(&mut world, &SyncPolicy::default(), &text);
        assert!(shown(&mut world, &text).is_empty(), "{text}");
    }
}

#[test]
fn a_volume_with_another_pool_is_moved() {
    let text =
        SITE.replace("orders, pool: data", "orders, pool: fast").replace("pool: data, source", "pool: fast, source");
    let plan = shown(&mut site(), &text);
    assert!(keys(&plan, Action::Create).is_empty(), "{plan:#?}");
    let moved = plan.consequences.iter().find(|it| it.kind == ConsequenceKind::Moved).expect("a move");
    assert!(moved.message.contains("data/custom/orders") && moved.key.name.starts_with("fast/"), "{moved:?}");
}

#[test]
fn a_rename_onto_an_object_that_stays_declared_is_refused() {
    let text = format!("{SITE}- {{name: www, renamed_from: web, profiles: [base]}}\n");
    let findings = site().plan(&manifest(&text), Mode::Declarative).expect_err("web is still declared");
    assert_eq!(findings[0].code, "SB083", "{findings:#?}");
}

#[test]
fn only_instances_that_allow_it_are_restarted() {
    let text = SITE.replace("MODE: one", "MODE: two").replace("name: web,", "name: web, restart: allow,");
    let plan = shown(&mut site(), &text);
    let restarted: Vec<&str> =
        plan.changes.iter().filter(|it| it.restarts.contains("instance")).map(|it| it.key.name.as_str()).collect();
    let text = plan.render(&seedbed_plan::RenderOptions { title: "", width: 120, paint: &|_, text| text.to_owned() });
    assert!(restarted.contains(&"web") && !restarted.contains(&"db"), "{text}");
    assert!(text.contains("1 restarted"), "{text}");
    assert!(text.contains("config.environment.MODE: one -> two"), "a variable that is no secret is shown:\n{text}");
}

#[test]
fn a_rename_that_cannot_be_meant_is_refused() {
    let web = "- {name: web, profiles: [base], state: running, members: {node1: {}}}\n";
    let cases = [
        (SITE.replace(web, "").replace("name: db,", "name: db, renamed_from: web,"), "both exist"),
        (
            SITE.replace("name: web,", "name: web, renamed_from: db,")
                .replace("name: db,", "name: db, renamed_from: web,"),
            "swap",
        ),
        (
            SITE.replace(web, &["a", "b"].map(|it| web.replace("web,", &format!("{it}, renamed_from: web,"))).concat()),
            "both renamed",
        ),
    ];
    for (text, why) in cases {
        let findings = site().plan(&manifest(&text), Mode::Declarative).expect_err(why);
        assert!(findings.iter().any(|it| it.code == "SB083" && it.message.contains(why)), "{findings:#?}");
    }
}

#[test]
fn the_hint_to_replace_a_running_instance_stops_it() {
    let text = SITE.replace("- {name: db,", "# ").replace("name: web,", "name: web, renamed_from: db,");
    let findings = format!("{:?}", site().plan(&manifest(&text), Mode::Declarative).expect_err("both exist"));
    assert!(findings.contains("seedbed delete --force web"), "{findings}");
}

#[test]
fn an_earlier_name_that_matches_nothing_and_a_secret_without_a_value_are_noted() {
    let plan = shown(
        &mut site(),
        &format!("{SITE}- {{name: new, renamed_from: wep, secrets: [user.typo], profiles: [base]}}"),
    );
    assert_eq!(plan.notes.iter().map(|note| note.code.as_str()).collect::<Vec<_>>(), ["SB083", "SB193"]);
}
