//! What an object waits for in the work queue.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::bench::Bench;
use super::me;
use crate::Trigger;
use crate::task::Decider;
use seedbed_kinds as kinds;
use seedbed_model::{Key, PlacementPolicy};

#[test]
fn an_instance_waits_for_the_network_that_its_project_uses() {
    let (shop, mut bench) = ("shop".into(), Bench::new());
    let key = Key::in_project("instance", &shop, "web");
    let spec = json!({"profiles": [], "devices": {"eth0": {"type": "nic", "network": "br0"}}});
    bench.put(&key, PlacementPolicy::One, &spec);
    for (has_own, network) in
        [("false", Key::new("network", "br0")), ("true", Key::in_project("network", &shop, "br0"))]
    {
        let project = json!({"config": {"features.networks": has_own}});
        bench.put(&Key::new("project", "shop"), PlacementPolicy::Record, &project);
        let state = &bench.store.state;
        let decider = Decider {
            me: &me(),
            registry: kinds::find,
            state,
            as_of: state.revision,
            held: &BTreeSet::new(),
            is_unconfirmed: false,
            waves: BTreeMap::new(),
        };
        let task = decider.task(bench.object(&key), Trigger::Change).expect("memory can be read").expect("a task");
        let networks: Vec<&Key> = task.gates.needs.iter().filter(|need| need.kind == network.kind).collect();
        assert_eq!(networks, [&network]);
    }
}
