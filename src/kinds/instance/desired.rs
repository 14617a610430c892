//! Translates an instance for its member into the container that the host is to have. Pure.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::PathBuf;
use std::str::FromStr;

use super::InstanceSpec;
use super::check::is_on;
use super::expand::{Expanded, expand};
use super::grants::granted;
use super::host_paths;
use super::names::{dns_name, host_name, hwaddr};
use super::networking::filters;
use super::networking::interfaces::{self, has_peer, is_bridged};
use super::networking::traffic::{self, Fault};
use super::settings::settings;
use super::volumes::is_required;
use crate::custom_volume::VolumeName;
use crate::data::OtherInstance;
use crate::data::machine_name;
use crate::device::unsupported::{ENVIRONMENT, unsupported};
use crate::registry::Local;
use crate::tables::value::{read_bool, read_size};
use seedbed_host::{
    Bandwidth, DesiredContainer, DesiredVolume, Device, DirectNic, Disk, DiskSource, HostError, IdRange, Limits, Mac,
    Nic, NicFilter, Reservation, VolumeId, VolumeKind,
};
use seedbed_model::{CollectMap as _, Condition, Config, Object, ReasonCode, suggest};

/// The reason of an instance whose root is in another storage pool than its root disk names.
pub const ROOT_ELSEWHERE: ReasonCode = ReasonCode::CannotChange;
/// The reasons for which no start can succeed until the declaration changes.
const OF_DECLARATIONS: [ReasonCode; 6] = [
    ReasonCode::NotGranted,
    ROOT_ELSEWHERE,
    ReasonCode::InvalidConfig,
    ReasonCode::RootMissing,
    ReasonCode::Unsupported,
    ReasonCode::VolumeMissing,
];

/// The condition with which its member has reported that an instance cannot start as it is declared.
pub fn start_obstacle(instance: &Object) -> Option<&Condition> {
    let mut conditions = instance.assigned().map(|(_, placement)| &placement.condition);
    conditions.find(|condition| ReasonCode::is_any(&condition.reason, &OF_DECLARATIONS))
}

/// The container of an instance. The machine chooses the numbers of its users.
///
/// # Errors
/// What this version does not have, and values that no container can have. Profiles may have changed since they were
/// checked.
pub fn desired(local: &Local<InstanceSpec>) -> Result<DesiredContainer, HostError> {
    let all = granted(expand(&local.spec, &local.inputs), &local.inputs, doing(local))?;
    let problems = unsupported(&all.config, &all.devices);
    if !problems.is_empty() {
        let causes: Vec<&str> = problems.iter().map(|problem| problem.message.as_str()).collect();
        // A device is invalid without its type or its source, so the whole device has to go.
        let mut parts: Vec<&str> = problems.iter().filter_map(|problem| Some(problem.path.get(1)?.as_str())).collect();
        parts.dedup();
        let hint = format!("leave `{}` out, in the instance or in its profile", parts.join("`, `"));
        return Err(HostError::permanent(doing(local), ReasonCode::Unsupported, causes.join("; ")).hinting(hint));
    }
    let interfaces = direct_nics(local, &all)?;
    let architecture = match local.spec.architecture.as_str() {
        "" => std::env::consts::ARCH,
        architecture => architecture,
    };
    let environment = all.config.iter().filter_map(|(name, value)| Some((name.strip_prefix(ENVIRONMENT)?, value)));
    let container = DesiredContainer {
        root: root_in(local, &all)?.id,
        ids: ids(local, &all.config)?,
        limits: limits(local, &all.config)?,
        environment: environment.map(|(name, value)| (name.to_owned(), value.clone())).collect_map(),
        devices: devices(local, &all)?,
        nesting: is_on(&all.config, "security.nesting"),
        architecture: architecture.to_owned(),
        ..bare(local)
    };
    let filters = nic_filters(local, &all, &container)?;
    Ok(DesiredContainer { settings: settings(local, all, &container, interfaces, filters), ..container })
}

fn nic_filters(
    local: &Local<InstanceSpec>,
    all: &Expanded,
    container: &DesiredContainer,
) -> Result<Vec<NicFilter>, HostError> {
    let filter = |(name, device): (String, Config)| {
        let Some(Device::Nic(nic)) = container.devices.get(&name) else { return None };
        let refused = |(key, why): Fault| invalid(local, &format!("{name}.{key}"), why);
        filters::filter(&local.key, &device, nic, &local.inputs).map_err(refused).transpose()
    };
    interfaces::resolved(all, &local.inputs).into_iter().filter_map(filter).collect()
}

/// The minimum that is needed to find and remove a container, whatever its settings are.
pub fn bare(local: &Local<InstanceSpec>) -> DesiredContainer {
    DesiredContainer { hostname: local.key.name.clone(), ..DesiredContainer::bare(machine_name(&local.key), local.uid) }
}

/// The minimum that is needed to find and remove the container of another instance.
pub fn bare_other(local: &Local<InstanceSpec>, other: &OtherInstance) -> DesiredContainer {
    DesiredContainer { name: other.name.clone(), uid: other.uid, ..bare(local) }
}

/// The volume with the root of an instance.
///
/// # Errors
/// When it has no root disk, or one with an impossible size.
pub fn root(local: &Local<InstanceSpec>) -> Result<DesiredVolume, HostError> {
    root_in(local, &expand(&local.spec, &local.inputs))
}

/// What the DHCP servers of its bridges are to keep for an instance.
///
/// # Errors
/// When an interface has an impossible address.
pub fn reservations(local: &Local<InstanceSpec>) -> Result<Vec<Reservation>, HostError> {
    let all = expand(&local.spec, &local.inputs);
    let nics = interfaces::resolved(&all, &local.inputs);
    let reservation = |(name, device): (&String, &Config)| {
        let Nic { bridge, hwaddr, .. } = nic(local, &all.config, (name, device))?;
        let mut own = device.clone();
        // LXD's word for an interface without an address of the family.
        own.retain(|_, value| value.as_str() != "none");
        let (ipv4, ipv6) = (parsed(local, &own, "ipv4.address")?, parsed(local, &own, "ipv6.address")?);
        Ok(Reservation { bridge, hwaddr, hostname: dns_name(&local.key), ipv4, ipv6 })
    };
    nics.iter().filter(|(_, device)| is_bridged(device)).map(reservation).collect()
}

/// The macvlan, physical and routed interfaces of an instance.
///
/// # Errors
/// When one has an impossible address.
fn direct_nics(local: &Local<InstanceSpec>, all: &Expanded) -> Result<BTreeMap<String, DirectNic>, HostError> {
    let mut found = BTreeMap::new();
    for (name, device) in interfaces::resolved(all, &local.inputs) {
        let direct = interfaces::direct(&device, nic(local, &all.config, (&name, &device))?);
        let direct = direct.map_err(|(key, why)| invalid(local, &format!("{name}.{key}"), why))?;
        found.extend(direct.map(|direct| (name, direct)));
    }
    Ok(found)
}

/// What is being done to an instance, for errors.
pub fn doing(local: &Local<InstanceSpec>) -> String {
    format!("create the instance `{}`", local.key.name)
}

fn root_in(local: &Local<InstanceSpec>, all: &Expanded) -> Result<DesiredVolume, HostError> {
    let root = all.roots().find_map(|root| Some((root.value("pool")?, root.value("size"))));
    let Some((pool, size)) = root else {
        return Err(HostError::permanent(doing(local), ReasonCode::RootMissing, "No root device could be found")
            .hinting("add one to its profile: root: {type: disk, path: /, pool: POOL}"));
    };
    let unreadable = |size: &str| invalid(local, "size", format!("`{size}` is not a size"));
    let size = size.map(|size| read_size(size).ok_or_else(|| unreadable(size))).transpose()?;
    let id = VolumeId { pool: pool.to_owned(), kind: VolumeKind::Container, name: machine_name(&local.key) };
    Ok(DesiredVolume { id, uid: local.uid, size })
}

fn ids(local: &Local<InstanceSpec>, config: &Config) -> Result<IdRange, HostError> {
    if is_on(config, "security.privileged") {
        return Ok(IdRange::MACHINE);
    }
    // The largest number would stand for the machine's own.
    let size = parsed::<u32>(local, config, "security.idmap.size")?.filter(|size| *size > IdRange::COUNT);
    Ok(match parsed::<u32>(local, config, "security.idmap.base")?.filter(|first| *first != 0) {
        Some(first) => IdRange { first, count: size.unwrap_or(IdRange::COUNT) },
        None => size.map_or(IdRange::ANY, |size| IdRange::any_of(size.min(u32::MAX - 1))),
    })
}

fn limits(local: &Local<InstanceSpec>, config: &Config) -> Result<Limits, HostError> {
    Ok(Limits {
        cpus: parsed(local, config, "limits.cpu")?,
        memory: parsed(local, config, "limits.memory")?,
        processes: parsed(local, config, "limits.processes")?,
    })
}

fn parsed<T>(local: &Local<InstanceSpec>, config: &Config, name: &str) -> Result<Option<T>, HostError>
where
    T: FromStr,
    T::Err: Display,
{
    let parsed = config.value(name).map(str::parse::<T>).transpose();
    parsed.map_err(|cause| invalid(local, name, cause))
}

fn invalid(local: &Local<InstanceSpec>, name: &str, cause: impl Display) -> HostError {
    HostError::permanent(doing(local), ReasonCode::InvalidConfig, format!("`{name}`: {cause}"))
        .hinting(format!("change `{name}`"))
}

fn devices(local: &Local<InstanceSpec>, all: &Expanded) -> Result<BTreeMap<String, Device>, HostError> {
    let nics = interfaces::resolved(all, &local.inputs);
    let (mut devices, mut limits) = (BTreeMap::new(), Vec::new());
    for (name, device) in &all.devices {
        let device = nics.get(name).unwrap_or(device);
        let refused = |(key, why): Fault| invalid(local, &format!("{name}.{key}"), why);
        let made = match device.value("type") {
            Some("nic") if has_peer(device) => {
                let nic = nic(local, &all.config, (name, device))?;
                let (ingress_bps, egress_bps) = traffic::rates_bps(device).map_err(refused)?;
                if ingress_bps.or(egress_bps).is_some() {
                    limits.push((format!("{name} (limits)"), Bandwidth { nic: nic.clone(), ingress_bps, egress_bps }));
                }
                Device::Nic(nic)
            }
            Some("proxy") => Device::Proxy(traffic::proxy(device, all).map_err(refused)?),
            Some("disk") if device.value("path") != Some("/") => Device::Disk(disk(local, device)?),
            Some(_) | None => continue,
        };
        devices.insert(name.clone(), made);
    }
    // Last, so that no device of the same name takes their place.
    devices.extend(limits.into_iter().map(|(name, limits)| (name, Device::Bandwidth(limits))));
    Ok(devices)
}

/// A [resolved](interfaces::resolved) interface.
fn nic(local: &Local<InstanceSpec>, config: &Config, (name, device): (&String, &Config)) -> Result<Nic, HostError> {
    let bridge = if is_bridged(device) { device.value("network").or_else(|| device.value("parent")) } else { Some("") };
    let Some(bridge) = bridge else { return Err(invalid(local, name, "it names neither a network nor a parent")) };
    let kept = |key: &str| config.value(&format!("volatile.{name}.{key}")).map(str::to_owned);
    let given = |key: &str| device.value(key).map(str::to_owned).or_else(|| kept(key));
    let container = machine_name(&local.key);
    let hwaddr = match given("hwaddr") {
        Some(text) => text.parse::<Mac>().map_err(|cause| invalid(local, "hwaddr", cause))?,
        None => hwaddr(local.spec.first_uid(local.uid), local.spec.first_name(&container), name),
    };
    Ok(Nic {
        name: device.value("name").unwrap_or_default().to_owned(),
        bridge: bridge.to_owned(),
        host_name: given("host_name").unwrap_or_else(|| host_name(local.uid, &container, name)),
        hwaddr,
        mtu: parsed(local, device, "mtu")?,
    })
}

fn disk(local: &Local<InstanceSpec>, device: &Config) -> Result<Disk, HostError> {
    let flag = |key: &str| device.value(key).and_then(read_bool);
    let required = is_required(device);
    let source = match VolumeName::attached(|key| device.value(key)) {
        Some(volume) => DiskSource::Volume(volume_id(local, volume, required)?),
        None => {
            let path = PathBuf::from(device.value("source").unwrap_or_default());
            DiskSource::Path {
                path,
                shift: flag("shift") == Some(true),
                refuses_links: host_paths::are_restricted(local),
            }
        }
    };
    // LXD takes a relative path, too.
    let path = format!("/{}", device.value("path").unwrap_or_default().trim_start_matches('/'));
    Ok(Disk { source, path, read_only: flag("readonly") == Some(true), required })
}

/// The volume of this member. The machine leaves out one that is missing and not required.
fn volume_id(local: &Local<InstanceSpec>, volume: VolumeName<'_>, required: bool) -> Result<VolumeId, HostError> {
    let input = local.inputs.iter().find(|input| VolumeName::of(&input.key) == Some(volume));
    if required && input.is_none_or(|input| input.content.is_none()) {
        let (VolumeName { pool, name }, member) = (volume, &local.member);
        let cause = format!("{member} has no volume `{name}` in the storage pool `{pool}`");
        return Err(HostError::permanent(doing(local), ReasonCode::VolumeMissing, cause).hinting(format!(
            "create it: {}",
            suggest!(
                "storage volume create {} {} --target {} {}",
                pool,
                name,
                member,
                local.key.project.option_words()
            )
        )));
    }
    Ok(volume.id(input.map_or(&local.key.project, |input| &input.key.project)))
}
