//! The verdict of a trial that moves an instance.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_kinds::records::trial::Trial;
use seedbed_model::{
    Command, Condition, Key, Placement, PlacementPhase, PlacementPolicy, PlacementReport, Report, Timestamp,
};
use seedbed_plan::Mode;
use seedbed_plan::{ApplyVerdict, OpenApply};
use serde_json::json;

use super::{applied, instance_on, with_source_on};
use crate::world::{World, manifest, name};

fn verdict(world: &World) -> ApplyVerdict {
    let record = world.state().get(&Trial::key("site")).expect("a trial");
    let trial = OpenApply::of(record.clone()).expect("it is open");
    trial.judge(false, (&BTreeSet::new(), world.state()), &|_| false)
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
