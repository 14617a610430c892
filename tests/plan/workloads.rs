//! Instances and volumes as desired state: where they go, what a change reaches, and when their data may be pruned.

mod hazards;
mod interfaces;
mod reach;
mod rename_hints;
mod start_order;
mod strict_pruning;
mod successions;
mod takeovers;
mod trials;

use seedbed_kinds::instance::{LAST_POWER, PowerState};
use seedbed_manifest::{self as manifest, EmitOptions};
use seedbed_model::{Canary, Config, Key, PlacementPolicy, Severity, SyncPolicy};
use seedbed_plan::requests::{ApiRequest, Stamp, set_power};
use seedbed_plan::{self as plan, Action, Mode, Plan};
use serde_json::json;

use crate::impacts::with_users;
use crate::world::{World, manifest};

const SHOP: &str = include_str!("../../examples/three-tier.yaml");
const POOL: &str = "storage_pools: [{name: data, driver: dir}]\n";

fn applied(world: &mut World, sync_policy: &SyncPolicy, text: &str) -> Plan {
    let plan = world.apply_as(sync_policy, &manifest(text), Mode::Declarative);
    world.settle();
    plan
}

fn shop() -> World {
    let mut world = World::with_members(3);
    applied(&mut world, &SyncPolicy::default(), SHOP);
    world
}

fn keys(plan: &Plan, action: Action) -> Vec<String> {
    plan.changes.iter().filter(|change| change.action == action).map(|change| change.key.to_string()).collect()
}

#[test]
fn a_declaration_stands_for_a_volume_on_each_of_its_members() {
    for (members, expected) in
        [("{}", "1"), ("{node2: {}}", "2"), ("{node2: {}, node3: {}}", "23"), ("{'*': {}}", "123")]
    {
        let mut world = World::with_members(3);
        let text = |members: &str| format!("{POOL}storage_volumes: [{{name: a, pool: data, members: {members}}}]");
        let created = keys(&applied(&mut world, &SyncPolicy::default(), &text(members)), Action::Create);
        let on: String =
            created.iter().filter_map(|key| key.strip_prefix("storage-volume/data/custom/a@node")).collect();
        assert_eq!(on, expected);
        for again in [members, "{}"] {
            assert!(applied(&mut world, &SyncPolicy::default(), &text(again)).is_empty(), "{members}, then {again}");
        }
        let exported = manifest::emit(&plan::export(world.state()).desired, &EmitOptions::default());
        let copy = applied(&mut World::with_members(3), &SyncPolicy::default(), &exported);
        assert_eq!(keys(&copy, Action::Create), created, "{exported}");
    }
}

#[test]
fn an_instance_goes_where_its_declared_volume_is() {
    assert!(shop().object("instance/db").placements.contains_key("node3"));
}

#[test]
fn what_is_for_a_member_that_has_not_joined_waits_for_it() {
    let members = "cluster: {enabled: true, members: {node2: {address: '10.0.0.2:8443'}}}";
    let text = format!("{POOL}storage_volumes: [{{name: a, pool: data, members: {{node2: {{}}}}}}]\n{members}");
    let plan = applied(&mut World::with_members(1), &SyncPolicy::default(), &text);
    assert_eq!(keys(&plan, Action::Create), ["storage-pool/data"]);
    assert!(plan.notes.iter().any(|note| note.message.contains("a@node2 is not created")), "{:?}", plan.notes);
}

#[test]
fn data_is_pruned_only_where_the_last_declaration_allowed_it() {
    let mut world = World::with_members(3);
    world.put(&Key::new("source", "site"), PlacementPolicy::Record, json!({"path": "/srv", "config": {}}));
    let sync_policy = SyncPolicy { source: Some("site".to_owned()), prune: Some(10), ..SyncPolicy::default() };
    let text = SHOP.replace("protect: true", "delete: allow");
    applied(&mut world, &sync_policy, &text);
    applied(&mut world, &sync_policy, &text.replace("delete: allow, members: {node2", "members: {node2"));
    let on = |member: &str| {
        format!("storage_volumes:\n- {{name: a, pool: data, delete: allow, members: {{{member}: {{}}}}}}")
    };
    let mut other = World::with_members(2);
    other.put(&Key::new("source", "site"), PlacementPolicy::Record, json!({"path": "/srv", "config": {}}));
    for (volumes, deleted) in [
        (on("node1"), 0),
        (on("node2").replace("a, pool", "a, renamed_from: '', pool").replace("{node2", "{node1: {}, node2"), 0),
        (String::new(), 2),
    ] {
        assert_eq!(
            keys(&applied(&mut other, &sync_policy, &format!("{POOL}{volumes}")), Action::Delete).len(),
            deleted,
            "{volumes}"
        );
    }
    let plan = applied(&mut world, &sync_policy, POOL);
    assert_eq!(keys(&plan, Action::Delete), ["instance/web1"]);
    let notes: Vec<&str> = plan.notes.iter().map(|note| note.message.as_str()).collect();
    for (what, why) in [("instance/web2", "`delete: allow`"), ("storage-volume/", "instance/db uses it")] {
        assert!(notes.iter().any(|note| note.starts_with(what) && note.contains(why)), "{notes:#?}");
    }
}

#[test]
fn a_change_names_the_instances_that_it_reaches_and_those_that_need_a_restart() {
    let mut world = shop();
    world.learn("instance/web1", "node1", Config::from([(LAST_POWER, "RUNNING")]));
    world.learn("instance/web2", "node2", Config::from([(LAST_POWER, "STOPPED")]));
    for (from, to, instances, restarted) in [
        ("UPSTREAM: app", "UPSTREAM: other", 2, vec!["web1"]),
        ("512MiB", "1GiB", 4, vec![]),
        ("ipv6.address: none", "ipv6.address: none\n    bridge.mtu: 1400", 4, vec![]),
    ] {
        let plan = world.plan(&manifest(&SHOP.replace(from, to)), Mode::Declarative).expect("a plan");
        let change = with_users(&world, plan).changes.remove(0);
        assert_eq!(change.used_by.iter().filter(|key| key.kind.as_str() == "instance").count(), instances, "{to}");
        assert_eq!(change.restart_needed.iter().map(|key| key.name.as_str()).collect::<Vec<_>>(), restarted, "{to}");
    }
}

#[test]
fn waves_go_over_instances_and_what_a_person_asks_of_one_waits_for_none() {
    let mut world = shop();
    let sync_policy =
        SyncPolicy { canary: Some(Canary { waves: "node1,1".to_owned(), max_failures: 0 }), ..SyncPolicy::default() };
    world.apply_as(
        &sync_policy,
        &manifest(&SHOP.replace("delete: allow", "config: {limits.cpu: 1}")),
        Mode::Declarative,
    );
    let waits = |world: &World| {
        world.object("instance/web2").management.waves.as_ref().is_some_and(|it| it.kept.contains_key("node2"))
    };
    assert!(waits(&world));
    let (key, World { liveness, here, .. }) = (Key::new("instance", "web2"), &world);
    let stamp = Stamp { request: "stop".to_owned(), at: liveness.at, by: "test".to_owned() };
    let stop =
        set_power(&ApiRequest { state: world.state(), liveness, here, key: &key, stamp }, PowerState::Stopped, None);
    world.commit(&stop.expect("it is stopped"));
    assert!(!waits(&world));
}

fn with_source() -> (World, SyncPolicy) {
    with_source_on(1)
}

fn with_source_on(members: u64) -> (World, SyncPolicy) {
    let mut world = World::with_members(members);
    world.put(&Key::new("source", "site"), PlacementPolicy::Record, json!({"path": "/srv", "config": {}}));
    (world, SyncPolicy { source: Some("site".to_owned()), prune: Some(10), ..SyncPolicy::default() })
}

fn instance_on(name: &str, member: &str) -> String {
    let root = "devices: {root: {type: disk, path: /, pool: data}}";
    format!("{POOL}instances: [{{name: {name}, members: {{{member}: {{}}}}, delete: allow, {root}}}]")
}

const SITE: &str = "storage_pools: [{name: data, driver: dir}, {name: fast, driver: dir}]
projects: [{name: red}]
storage_volumes: [{name: orders, pool: data, project: red, delete: allow}]
instances: [{name: db, project: red, delete: allow, profiles: [], devices: {root: {type: disk, path: /, pool: data}}}]";

#[test]
fn a_removal_that_looks_like_a_rename_or_a_move_is_refused_with_a_hint() {
    let (mut world, sync_policy) = with_source();
    applied(&mut world, &sync_policy, SITE);
    for (from, to, hint) in [
        ("name: orders", "name: sales", "renamed_from: data/orders@node1"),
        ("name: db", "name: database", "renamed_from: db"),
        ("name: db", "name: database, config: {limits.cpu: 2}", "renamed_from: db"),
        ("db, project: red", "db", "import it into the other project"),
        ("name: db", "name: other, renamed_from: bd, ephemeral: true", "renamed_from: db"),
    ] {
        let refused = world.plan_as(&sync_policy, &manifest(&SITE.replace(from, to)), Mode::Declarative);
        let errors: Vec<_> = refused.expect_err(to).into_iter().filter(|finding| finding.is_error()).collect();
        assert!(errors.len() == 1 && errors[0].code == "SB078" && format!("{errors:?}").contains(hint), "{errors:?}");
    }
}

#[test]
fn a_rename_with_other_changes_gets_a_warning() {
    let (mut world, sync_policy) = with_source();
    applied(&mut world, &sync_policy, SITE);
    for (to, expected) in [("name: other", 1), ("name: other, renamed_from: ''", 0)] {
        let site = SITE.replace("name: db", to).replace("/, pool: data", "/, pool: fast");
        let plan = world.plan_as(&sync_policy, &manifest(&site), Mode::Declarative).expect(to);
        let notes = plan.notes.iter().filter(|it| it.code == "SB078" && it.message.ends_with("renamed_from: db"));
        assert_eq!(notes.filter(|it| it.severity == Severity::Warning).count(), expected, "{:?}", plan.notes);
    }
}

#[test]
fn a_pruning_source_warns_of_renames_when_it_may_first_delete_data() {
    let (mut world, sync_policy) = with_source();
    let changed = SITE.replace("name: db", "name: db, description: new");
    for (site, expected) in [(SITE.replace(", delete: allow", "").as_str(), 0), (SITE, 1), (&changed, 0)] {
        let notes = applied(&mut world, &sync_policy, site).notes;
        let of_db = notes.iter().filter(|it| it.code == "SB078" && it.message.contains("instance/red:db"));
        assert_eq!(of_db.count(), expected, "{notes:?}");
    }
}

#[test]
fn every_deletion_of_data_is_named_and_counted() {
    let (mut world, sync_policy) = with_source();
    applied(&mut world, &sync_policy, SITE);
    let rest = manifest(SITE.split("storage_volumes").next().expect("a start"));
    let plan = world.plan_as(&sync_policy, &rest, Mode::Declarative).expect("a plan");
    let text = with_users(&world, plan).render(&plan::RenderOptions::plain("site"));
    assert!(text.contains("2 to delete (2 with data)"), "{text}");
    assert_eq!(text.matches("! deletes its files and snapshots on node1").count(), 2, "{text}");
}

#[test]
fn a_change_that_instances_cannot_bear_is_refused_with_all_obstacles_at_once() {
    let site = |profile: &str, pool: &str, subnet: &str| {
        format!(
            "storage_pools: [{{name: data, driver: dir}}, {{name: fast, driver: dir}}]
networks: [{{name: br0, type: bridge, config: {{ipv4.address: {subnet}.1/24, ipv6.address: none}}}}]
profiles:
- name: default
  config: {{{profile}}}
  devices:
    root: {{type: disk, path: /, pool: {pool}}}
    eth0: {{type: nic, network: br0, ipv4.address: 10.1.0.9}}\n"
        )
    };
    let mut world = World::with_members(1);
    // The instances are of another manifest, so that only the read set brings them into the plan.
    applied(&mut world, &SyncPolicy::default(), &site("", "data", "10.1.0"));
    applied(&mut world, &SyncPolicy::default(), "instances: [{name: a}, {name: b}]");
    for (text, obstacles) in [
        (
            site("security.protection.start: true, raw.idmap: both 1000", "data", "10.1.0"),
            vec!["`raw.idmap`", "`security.protection.start`"],
        ),
        (site(r#"environment.TLS_KEY: "hunter2\nmore""#, "data", "10.1.0"), vec!["line break"]),
        (site("", "fast", "10.1.0"), vec!["cannot move to `fast`"]),
        ("networks: [{name: br0, type: bridge, config: {ipv4.address: 10.2.0.1/24}}]".to_owned(), vec!["not within"]),
    ] {
        let findings = world.plan(&manifest(&text), Mode::Declarative).expect_err(&text);
        let errors: Vec<&str> = findings.iter().filter(|it| it.code == "SB080").map(|it| it.message.as_str()).collect();
        assert_eq!(errors.len(), obstacles.len(), "{findings:#?}");
        for (error, obstacle) in errors.iter().zip(obstacles) {
            assert!(error.starts_with("instance/a, instance/b could not start") && error.contains(obstacle), "{error}");
        }
        assert!(!format!("{findings:?}").contains("hunter2"));
    }
}

#[test]
fn an_instance_that_is_broken_already_can_be_stopped_and_repaired_and_a_new_one_is_refused() {
    let mut world = World::with_members(1);
    let profile = "profiles: [{name: default, devices: {root: {type: disk, path: /, pool: data}}}]";
    applied(
        &mut world,
        &SyncPolicy::default(),
        &format!("{POOL}{profile}\ninstances: [{{name: web1, state: running}}]"),
    );
    let config = json!({"security.syscalls.deny": "ptrace", "raw.idmap": "both 1000"});
    let root = json!({"type": "disk", "path": "/", "pool": "data"});
    world.put(
        &Key::new("profile", "default"),
        PlacementPolicy::Record,
        json!({"config": config, "devices": {"root": root}}),
    );
    let new = world.plan(&manifest("instances: [{name: c}]"), Mode::Declarative).expect_err("it inherits them");
    assert_eq!(new.iter().filter(|finding| finding.code == "SB080").count(), 2, "{new:#?}");
    for text in [
        "instances: [{name: web1, state: stopped}]",
        "profiles: [{name: default, config: {security.syscalls.deny: ''}}]",
    ] {
        assert_eq!(world.apply(&manifest(text), Mode::Merge).changes.len(), 1, "{text}");
    }
}

#[test]
fn an_address_of_two_instances_is_found_without_a_cluster() {
    let nic = |address: &str| format!("devices: {{eth0: {{type: nic, network: br0, {address}}}}}");
    let (ipv4, node1, node2) = ("ipv4.address: 10.0.0.5", "members: {node1: {}},", "members: {node2: {}},");
    for (one, other, (here, there), count) in [
        (ipv4, ipv4, ("", node2), 1),
        (ipv4, ipv4, (node1, node1), 1),
        (ipv4, ipv4, (node1, node2), 0),
        ("ipv4.address: none", "ipv4.address: none", ("", ""), 0),
        ("ipv6.address: 'fd00::5'", "ipv6.address: 'FD00:0::5'", ("", ""), 1),
        ("hwaddr: '00:16:3e:00:00:0a'", "hwaddr: '00:16:3E:00:00:0A'", ("", ""), 1),
    ] {
        let text = format!("instances:\n- {{name: a, {here} {}}}\n- {{name: b, {there} {}}}", nic(one), nic(other));
        let loaded = manifest::load(&[manifest::Source::new("site.yaml", &text)], &manifest::Options::default());
        assert_eq!(loaded.findings.iter().filter(|finding| finding.code == "SB081").count(), count, "{text}");
    }
}

#[test]
fn power_over_the_host_is_marked() {
    let mut world = World::with_members(1);
    let site = format!(
        "{POOL}profiles: [{{name: k8s, config: {{security.privileged: true, raw.lxc: ''}}, devices: {{
          root: {{type: disk, path: /, pool: data}}, kmsg: {{type: unix-char, path: /dev/kmsg}}}}}}]"
    );
    let plan = world
        .plan(&manifest(&site), Mode::Declarative)
        .expect("a plan")
        .with_users(&seedbed_model::ClusterState::default());
    let marks: Vec<&str> = plan.consequences.iter().map(|it| it.message.as_str()).collect();
    let expected = [
        "`security.privileged` makes the root of an instance that of the host",
        "the device `kmsg` gives a device of the host to an instance",
    ];
    assert_eq!(marks, expected);
}

const ROOT: &str = "root: {type: disk, path: /, pool: data}";

#[test]
fn instances_that_inherit_one_mac_address_get_a_warning_only_on_one_member() {
    for (member, expected) in [("node1", 1), ("node2", 0)] {
        let text = format!(
            "{POOL}networks: [{{name: br0}}]
profiles: [{{name: default, devices: {{{ROOT}, eth0: {{type: nic, network: br0, hwaddr: '02:00:00:aa:bb:01'}}}}}}]
instances: [{{name: a, members: {{node1: {{}}}}}}, {{name: b, members: {{{member}: {{}}}}}}]"
        );
        let notes = applied(&mut World::with_members(2), &SyncPolicy::default(), &text).notes;
        assert_eq!(notes.iter().filter(|it| it.message.contains("inherit the same MAC")).count(), expected);
    }
}

#[test]
fn an_instance_keeps_its_root_when_its_image_leaves_the_declaration() {
    let (mut world, image) = (World::with_members(1), "a".repeat(64));
    world.put(&Key::new("image", &image), PlacementPolicy::Record, json!({"architecture": ""}));
    let text = |more: &str| format!("{POOL}instances: [{{name: a, rebuild: allow, devices: {{{ROOT}}}{more}}}]");
    applied(&mut world, &SyncPolicy::default(), &text(&format!(", image: {image}")));
    assert_eq!(keys(&applied(&mut world, &SyncPolicy::default(), &text("")), Action::Adopt), ["instance/a"]);
    assert_eq!(world.object("instance/a").spec.text("image"), image);
}

#[test]
fn a_new_instance_keeps_only_the_volume_on_its_own_member_from_being_pruned() {
    for (member, deleted) in [("node1", vec![]), ("node2", vec!["storage-volume/data/custom/a@node1"])] {
        let mut world = World::with_members(2);
        world.put(&Key::new("source", "site"), PlacementPolicy::Record, json!({"path": "/srv", "config": {}}));
        let sync_policy = SyncPolicy { source: Some("site".to_owned()), prune: Some(10), ..SyncPolicy::default() };
        let on =
            |members| format!("{POOL}storage_volumes: [{{name: a, pool: data, delete: allow, members: {members}}}]");
        applied(&mut world, &sync_policy, &on("{node1: {}, node2: {}}"));
        let devices = "{root: {type: disk, path: /, pool: data}, a: {type: disk, path: /a, pool: data, source: a}}";
        let user = format!("\ninstances: [{{name: db, image: box, members: {{{member}: {{}}}}, devices: {devices}}}]");
        assert_eq!(keys(&applied(&mut world, &sync_policy, &(on("{node2: {}}") + &user)), Action::Delete), deleted);
    }
}
