//! The controller on a fake machine, and the loops on a real store.

mod bench;
mod controller;
mod gates;
mod guest;
mod inputs;
mod long_steps;
mod loops;

use std::collections::BTreeMap;

use serde_json::json;

use seedbed_model::{
    Assignment, Condition, Config, Generation, Key, MemberName, Object, Phase, Placement, PlacementPhase,
    PlacementPolicy, Revision, Spec, Timestamp,
};

const ME: &str = "node1";

fn me() -> MemberName {
    MemberName::from(ME)
}

fn pool_spec() -> Spec {
    let spec = json!({"driver": "dir", "config": {}});
    Spec(spec.as_object().expect("an object").clone())
}

/// A pool that has just gone live.
fn pool() -> Object {
    let placement = Placement {
        assignment: Assignment::Assigned,
        config: Config::default(),
        phase: PlacementPhase::Pending,
        observed: Generation(0),
        applied_generation: Generation(0),
        inputs: String::new(),
        condition: Condition::waiting(Timestamp(0)),
    };
    Object {
        uid: Revision(7),
        generation: Generation(1),
        phase: Phase::Creating,
        placement_policy: PlacementPolicy::Everywhere,
        spec: pool_spec(),
        placements: BTreeMap::from([(me(), placement)]),
        ..Object::blank(Key::new("storage-pool", "data"))
    }
}
