//! The verdict of a trial that moves an instance, and the time for which a trial watches others.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_kinds::records::trial::Trial;
use seedbed_model::{
    Command, Condition, Config, Key, Placement, PlacementPhase, PlacementPolicy, PlacementReport, Report, Timestamp,
};
use seedbed_plan::{ApplyVerdict, OpenApply, TrialClock};
use seedbed_plan::{Mode, add_witnesses};
use serde_json::json;

use super::{applied, instance_on, with_source_on};
use crate::world::{World, manifest, name};
use seedbed_kinds::instance::LAST_POWER;
use std::time::Duration;

fn verdict(world: &World) -> ApplyVerdict {
    let record = world.state().get(&Trial::key("site")).expect("a trial");
    let trial = OpenApply::of(record.clone()).expect("it is open");
    trial.judge(TrialClock::default(), (&BTreeSet::new(), world.state()), &|_| false)
}

fn report_from_new_member(world: &mut World, inputs: &str) {
    let instance = world.object("instance/db");
    let entry = PlacementReport {
        key: instance.key.clone(),
        uid: instance.uid,
        member: name("node2"),
        generation: instance.generation,
        phase: Some(PlacementPhase::Created),
        condition: Condition::ready(Timestamp(3)),
        computed: BTreeMap::new(),
        inputs: inputs.to_owned(),
    };
    world.commit(&Command::Report(Report { at: Timestamp(3), entries: vec![entry] }));
}

#[test]
fn a_trial_stays_open_until_the_new_member_has_taken_a_moved_instance_over() {
    let (mut world, sync_policy) = with_source_on(3);
    applied(&mut world, &sync_policy, &instance_on("db", "node1"));
    world.apply_as(&sync_policy, &manifest(&instance_on("db", "node2")), Mode::Declarative);
    let trial = json!({"source": "site", "applies": ["move"], "keys": [Key::new("instance", "db")]});
    world.put(&Trial::key("site"), PlacementPolicy::Record, trial);

    report_from_new_member(&mut world, Placement::MOVING);
    assert!(world.object("instance/db").is_moving());
    assert_eq!(verdict(&world), ApplyVerdict::Open);

    world.report(&name("node1"), PlacementPhase::Created);
    assert!(world.object("instance/db").awaits_takeover());
    assert_eq!(verdict(&world), ApplyVerdict::Open);

    report_from_new_member(&mut world, "");
    assert!(matches!(verdict(&world), ApplyVerdict::Passed(..)), "{:?}", verdict(&world));
}

/// How long a trial watches an instance with a health check, after another instance has changed from one device to another.
fn watch_time_after(old_device: &str, new_device: &str) -> Duration {
    let site = |device: &str| {
        format!(
            "storage_pools: [{{name: data, driver: dir}}]
profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]
instances: [{{name: web, health: {{tcp: 80}}}}, {{name: router, devices: {{{device}}}}}]"
        )
    };
    let (mut world, sync_policy) = with_source_on(1);
    applied(&mut world, &sync_policy, &site(old_device));
    world.learn("instance/web", "node1", Config::from([(LAST_POWER, "RUNNING")]));
    let plan = world.plan_as(&sync_policy, &manifest(&site(new_device)), Mode::Declarative).expect("a plan");
    let mut trial = Trial { source: "site".to_owned(), ..Trial::default() };
    add_witnesses(&mut trial, &plan, world.state());
    assert!(trial.witnesses.contains(&Key::new("instance", "web")), "{trial:?}");
    trial.watch_time
}

#[test]
fn a_changed_interface_is_watched_also_with_a_dot_in_its_name() {
    let nic = |name: &str, parent: &str| format!("{name}: {{type: nic, nictype: macvlan, parent: {parent}}}");
    let usual = watch_time_after(&nic("vlan100", "eth1"), &nic("vlan100", "eth2"));
    assert!(usual > Duration::ZERO);
    assert_eq!(watch_time_after(&nic("vlan.100", "eth1"), &nic("vlan.100", "eth2")), usual);

    let before = nic("vlan", "eth1");
    let after = format!("{before}, vlan.spare: {{type: none}}");
    assert_eq!(watch_time_after(&before, &after), Duration::ZERO, "the new device is no part of `vlan`");
}
