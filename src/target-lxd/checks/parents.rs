//! Physical networks whose parent interface a running instance has taken from the host. A server cannot write them.

use std::collections::BTreeMap;

use super::reached::whole;
use crate::mapping::instance::STATE;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::{Instance, PowerState, power};
use seedbed_model::{Change, ClusterState, Code, Config, Finding, Key, MemberName, Object, Put};
use seedbed_plan::{Action, Overlay, Plan, PlannedChange};

const PHYSICAL: &str = "physical";

/// An error for each such network that a plan creates or changes. `writes` are those of the plan.
pub fn taken(plan: &Plan, writes: &BTreeMap<Key, Change>, state: &ClusterState) -> Vec<Finding> {
    let of_change = |change: &PlannedChange| {
        let Some(Change::Put(network)) = writes.get(&change.key) else { return None };
        if network.spec.text("type") != PHYSICAL {
            return None;
        }
        let after = Overlay::after(state, writes.values()).into_state();
        Some(Finding { place: change.at.clone(), ..refusal(network, state, &after)? })
    };
    let written = plan.changes.iter().filter(|change| matches!(change.action, Action::Create | Action::Update));
    written.filter_map(of_change).collect()
}

/// An instance that returns the interface in the same plan is no obstacle: a failed apply continues with the network.
fn refusal(network: &Put, before: &ClusterState, after: &ClusterState) -> Option<Finding> {
    network.placements.iter().find_map(|(member, own)| {
        let config = network.spec.config().overlaid(own);
        let parent = config.value("parent")?;
        let keeps_it = |next: &Object| {
            next.spec.text(STATE) != PowerState::Stopped.word() && has_interface(next, member, parent, after)
        };
        let mut running = before.of_kind(Instance::KIND).filter(|instance| power::is_up(instance));
        let holder = running.find(|instance| {
            has_interface(instance, member, parent, before) && after.get(&instance.key).is_some_and(keeps_it)
        })?;
        let text = format!(
            "{} cannot be written: {} has taken its parent interface {parent} from {member}",
            network.key, holder.key
        );
        Some(Code::NotAppliedToLxd.error(text).helping("stop that instance for the apply, or remove its device"))
    })
}

fn has_interface(instance: &Object, member: &MemberName, name: &str, state: &ClusterState) -> bool {
    // With a VLAN, the instance gets an interface of its own.
    let is_it = |device: &Config| {
        device.value("nictype") == Some(PHYSICAL)
            && device.value("parent") == Some(name)
            && device.value("vlan").is_none()
    };
    instance.assigned().any(|(own, _)| own == member) && whole(instance, state).devices.values().any(is_it)
}
