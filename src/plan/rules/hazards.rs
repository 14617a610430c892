//! Warnings for changes that are valid, but are unlikely to work as intended.

use super::effective;
use crate::change::PlannedChange;
use crate::overlay::Overlay;
use seedbed_kinds::Resource as _;
use seedbed_kinds::device::hazards;
use seedbed_kinds::instance::{InstanceSpec, expanded};
use seedbed_kinds::network::{Network, fan_subnet_of};
use seedbed_kinds::network_forward::{NetworkForward, NetworkForwardSpec};
use seedbed_kinds::storage_pool::FIND;
use seedbed_model::{Change, ClusterState, Code, Finding, Key, Put};

/// The warnings of the changes.
pub fn check(changes: &[(PlannedChange, Change)], state: &ClusterState) -> Vec<Finding> {
    let all: Vec<&Change> = changes.iter().map(|(_, change)| change).collect();
    let puts: Vec<&Put> =
        changes.iter().filter_map(|(_, it)| if let Change::Put(put) = it { Some(put) } else { None }).collect();
    let mut warnings = Vec::from_iter(contested_disk(&puts, state));
    warnings.extend(puts.iter().filter_map(|put| distant_target(put, state)));
    // Most plans are spared a copy of the state.
    if puts.iter().map(|it| &it.spec).chain(state.objects.values().map(|it| &it.spec)).any(hazards::may_have) {
        warnings.extend(of_instances(&all, state));
    }
    warnings
}

/// One warning for each hazard that instances gain, however many inherit it.
fn of_instances(changes: &[&Change], state: &ClusterState) -> Vec<Finding> {
    let after = Overlay::before_removals(state, changes.iter().copied());
    let mut gained: Vec<(Finding, Key, usize)> = Vec::new();
    for key in effective::reached(changes, state) {
        let known = of_instance(&key, state);
        for warning in of_instance(&key, after.state()).into_iter().filter(|it| !known.contains(it)) {
            match gained.iter_mut().find(|(it, ..)| *it == warning) {
                Some((.., others)) => *others += 1,
                None => gained.push((warning, key.clone(), 0)),
            }
        }
    }
    let named = |(warning, first, others): (Finding, Key, usize)| {
        let others = if others > 0 { format!(" and {others} more") } else { String::new() };
        Finding { message: format!("{first}{others}: {}", warning.message), ..warning }
    };
    gained.into_iter().map(named).collect()
}

fn of_instance(key: &Key, state: &ClusterState) -> Vec<Finding> {
    let Some(spec) = state.get(key).and_then(|it| it.spec.read::<InstanceSpec>().ok()) else { return Vec::new() };
    let all = expanded(key, &spec, state);
    let mut warnings = hazards::captured_ports(&all.devices, state);
    warnings.extend(hazards::confined_systemd(&all.config).filter(|_| !spec.image.is_empty()));
    warnings.extend(hazards::startup_snapshots(&all.config));
    warnings
}

/// The replies of a target on another member of a fan do not pass the forward.
fn distant_target(forward: &Put, state: &ClusterState) -> Option<Finding> {
    let (key, member) = (&forward.key, forward.placements.keys().next()?);
    let (name, _) = NetworkForward::split(key)?;
    let subnet = fan_subnet_of(state.get(&Key::in_project(Network::KIND, &key.project, name))?, member)?;
    let spec: NetworkForwardSpec = forward.spec.read().ok()?;
    let mut targets = spec.ports.iter().map(|it| it.target_address.as_str()).chain(spec.config.value("target_address"));
    let target = targets.find(|it| it.parse().is_ok_and(|address| !subnet.contains(address)))?;
    let text = format!(
        "{key}: the target {target} is not in {subnet}, the part of the fan on {member}; place the forward on the member of the target"
    );
    Some(Code::InvalidForward.warning(text))
}

/// A filter takes any empty disk, even one that another new pool names.
fn contested_disk(puts: &[&Put], state: &ClusterState) -> Option<Finding> {
    let mut sources = Vec::new();
    for put in puts.iter().filter(|it| state.get(&it.key).is_none()) {
        sources
            .extend(put.placements.iter().filter_map(|(member, own)| Some((&put.key, member, own.value("source")?))));
    }
    sources.iter().filter(|(.., source)| source.starts_with(FIND)).find_map(|(pool, member, _)| {
        let (other, _, disk) = sources.iter().find(|(_, on, source)| on == member && source.starts_with("/dev/"))?;
        let text =
            format!("{pool}: {other} needs {disk} on {member}, and the filter may take that disk; apply {other} first");
        Some(Code::InvalidSource.warning(text))
    })
}
