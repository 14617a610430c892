//! Warnings for changes that are valid, but are unlikely to work as intended.

use super::references::add_object;
use super::{addresses, effective};
use crate::change::PlannedChange;
use crate::headline::some_of;
use crate::overlay::Overlay;
use seedbed_kinds::Resource as _;
use seedbed_kinds::device::hazards;
use seedbed_kinds::instance::{InstanceSpec, expanded};
use seedbed_kinds::network::{Network, fan_subnet_of};
use seedbed_kinds::network_forward::{NetworkForward, NetworkForwardSpec};
use seedbed_kinds::profile::is_heritable;
use seedbed_kinds::storage_pool::FIND;
use seedbed_model::{
    Change, ClusterState, Code, Config, Finding, Key, MemberName, PartialState, Put, ReadSet, read_bool,
};

const TOKEN_EXPIRIES: [&str; 2] = ["cluster.join_token_expiry", "core.remote_token_expiry"];

/// The warnings of the changes that hold for LXD and Incus too.
pub fn of_any_product(changes: &[(PlannedChange, Change)], state: &ClusterState) -> Vec<Finding> {
    let of_server = changes.iter().filter(|(planned, _)| planned.key == Key::server()).flat_map(|(it, _)| &it.fields);
    let tokens = of_server.filter_map(|it| lasting_tokens(it.path.config_key()?, it.after.as_deref()?));
    puts(changes).into_iter().filter_map(|put| wiped_disks(put, state)).chain(tokens).collect()
}

fn puts(changes: &[(PlannedChange, Change)]) -> Vec<&Put> {
    changes.iter().filter_map(|(_, it)| if let Change::Put(put) = it { Some(put) } else { None }).collect()
}

/// The warnings of the changes of a Seedbed cluster.
pub fn check(changes: &[(PlannedChange, Change)], state: &ClusterState) -> Vec<Finding> {
    let all: Vec<&Change> = changes.iter().map(|(_, change)| change).collect();
    let puts = puts(changes);
    let mut warnings = Vec::from_iter(contested_disk(&puts, state));
    warnings.extend(puts.iter().filter_map(|put| distant_target(put, state)));
    warnings.extend(of_any_product(changes, state));
    // Most plans are spared a copy of the state.
    if puts.iter().map(|it| &it.spec).chain(state.objects.values().map(|it| &it.spec)).any(hazards::may_have) {
        warnings.extend(of_instances(&all, state));
    }
    warnings
}

/// The warning for a server key that makes tokens last for months. In most other durations, that unit means minutes.
pub fn lasting_tokens(name: &str, value: &str) -> Option<Finding> {
    let count = value.split(' ').find_map(|part| part.strip_suffix('m')).filter(|_| TOKEN_EXPIRIES.contains(&name))?;
    Some(Code::AmbiguousInput.warning(format!("in `{name}`, `m` means months; for minutes, write {count}M")))
}

/// The read set of [`of_stored`].
pub fn read_set(key: &Key, known: &PartialState) -> ReadSet {
    let mut reads = ReadSet { keys: [key.clone()].into(), kinds: [Key::MEMBER.into()].into(), ..ReadSet::default() };
    if let Some(instance) = known.state.get(key) {
        addresses::read_neighbours(&mut reads, instance, &known.state);
    }
    for instance in known.state.objects.values().filter(|it| effective::is_instance(&it.key)) {
        let profiles = instance.references.iter().filter(|it| is_heritable(it));
        profiles.for_each(|profile| add_object(&mut reads, profile));
    }
    reads
}

/// The addresses and ports that an instance takes from others, for a request that has stored it without a plan.
pub fn of_stored(key: &Key, state: &ClusterState) -> Vec<String> {
    let Some(instance) = state.get(key).filter(|_| effective::is_instance(key)) else { return Vec::new() };
    let mut warnings = addresses::duplicates(instance, state);
    let devices = addresses::all_devices(instance, state);
    warnings.extend(hazards::captured_ports(&devices, state).iter().map(|it| format!("{key}: {}", it.message)));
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

/// A restore of the database removes `source.wipe` from all pools, and the next apply may set it again.
fn wiped_disks(pool: &Put, state: &ClusterState) -> Option<Finding> {
    let wipes = |own: &Config| own.value("source.wipe").and_then(read_bool) == Some(true);
    let stored = |member: &MemberName| Some(&state.get(&pool.key)?.placements.get(member)?.config);
    let disks = some_of(pool.placements.iter().filter(|(_, own)| wipes(own)).filter_map(|(member, own)| {
        let disk = own.value("source")?;
        let is_known = stored(member).is_some_and(|it| wipes(it) && it.value("source") == Some(disk));
        (!is_known).then(|| format!("{disk} on {member}"))
    }));
    (!disks.is_empty()).then(|| {
        let text = format!("{}: `source.wipe` erases {disks}, unless the member has this pool already", pool.key);
        Code::InvalidSource.warning(text)
    })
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
