//! The MAC addresses of instances, as plans guard and announce them.

use seedbed_model::SyncPolicy;
use seedbed_plan::{ConsequenceKind, Mode};

use super::applied;
use crate::impacts::with_users;
use crate::world::{World, manifest};

const BASE: &str = "
storage_pools: [{name: data, driver: dir}]
networks:
- {name: lan, type: bridge, config: {ipv4.address: 10.7.8.1/24, ipv6.address: none}}
- {name: uplink, type: physical, members: {'*': {parent: eth1}}}
profiles:
- {name: default, devices: {root: {type: disk, path: /, pool: data}}}
- {name: wired, devices: {wan: {type: nic, network: uplink}}}
";
const HWADDR: &str = "hwaddr: '02:00:00:00:27:31'";

fn world_with(instances: &str) -> World {
    let mut world = World::with_members(2);
    applied(&mut world, &SyncPolicy::default(), &format!("{BASE}instances: [{instances}]"));
    world
}

fn instance(fields: &str, member: &str, nic: &str) -> String {
    format!("{{{fields}, members: {{{member}: {{}}}}, devices: {{eth0: {{type: nic, network: lan, {nic}}}}}}}")
}

#[test]
fn a_mac_address_that_another_instance_of_the_member_keeps_is_refused() {
    let mut world = world_with(&instance("name: web", "node1", HWADDR));
    let mut plan = |instances: &[String]| {
        world.plan(&manifest(&format!("instances: [{}]", instances.join(", "))), Mode::Declarative)
    };
    let taker = instance("name: db", "node1", HWADDR);
    let findings = plan(std::slice::from_ref(&taker)).expect_err("web keeps it");
    assert_eq!(findings[0].code, "SB081", "{findings:#?}");
    plan(&[instance("name: db", "node2", HWADDR)]).expect("each member has a bridge of its own");
    plan(&[taker, instance("name: web", "node1", "")]).expect("web releases it");
}

#[test]
fn a_merged_declaration_does_not_release_a_mac_address_by_leaving_it_out() {
    let mut world = world_with(&instance("name: web, apply: merge", "node1", HWADDR));
    let giver = instance("name: www, renamed_from: web, apply: merge", "node1", "");
    let text = format!("instances: [{giver}, {}]", instance("name: db", "node1", HWADDR));
    let findings = world.plan(&manifest(&text), Mode::Declarative).expect_err("www keeps it");
    assert!(findings[0].code == "SB081" && format!("{findings:?}").contains("`apply: merge`"), "{findings:#?}");
    let released = text.replacen("network: lan, ", "network: lan, hwaddr: ''", 1);
    world.plan(&manifest(&released), Mode::Declarative).expect("an empty value releases it");
}

#[test]
fn a_move_names_the_physical_interfaces_that_get_another_mac_address() {
    let own = |keys: &str| format!("devices: {{wan: {{type: nic, {keys}}}}}");
    for (fields, is_named) in [
        (own("nictype: physical, parent: eth1"), true),
        (own("network: uplink"), true),
        ("profiles: [default, wired]".to_owned(), true),
        (own(&format!("nictype: physical, parent: eth1, {HWADDR}")), false),
        (own("nictype: macvlan, parent: eth1"), false),
        (own("network: lan"), false),
    ] {
        let web = |member: &str| format!("{{name: web, members: {{{member}: {{}}}}, {fields}}}");
        let mut world = world_with(&web("node1"));
        let plan = world.plan(&manifest(&format!("instances: [{}]", web("node2"))), Mode::Declarative).expect("a move");
        let plan = with_users(&world, plan);
        let replaced = plan.consequences.iter().filter(|it| it.kind == ConsequenceKind::InterfaceReplaced);
        let expected = is_named.then_some("the physical interface `wan` gets the MAC address of its parent on node2");
        assert_eq!(replaced.map(|it| it.message.as_str()).collect::<Vec<_>>(), Vec::from_iter(expected), "{fields}");
    }
}
