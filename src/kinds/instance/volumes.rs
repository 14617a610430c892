//! The volumes of an instance: its root, and the custom ones that it uses. Each of those is on one member, so the instance
//! has to be there, too. Pure.

use crate::data::has_lineage;
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::InstanceSpec;
use super::complete::effective;
use super::expand::Expanded;
use crate::custom_volume::{KIND, VolumeName};
use crate::registry::{ContentInput, Inputs, Problem, lenient};
use crate::tables::value::read_bool;
use seedbed_model::{ClusterState, Code, Config, Key, MemberName, Object, Phase, Spec, suggest, words};

/// The description and user keys of an instance's root volume. Snapshots, copies and backups keep them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RootVolume {
    /// Free text.
    #[serde(deserialize_with = "lenient")]
    pub description: String,
    /// Its keys `user.*`.
    #[serde(deserialize_with = "lenient")]
    pub config: Config,
}

impl RootVolume {
    /// The stored name of [`InstanceSpec::root_volume`].
    pub const FIELD: &'static str = "root_volume";
    /// The prefix of its keys.
    pub const KEYS: &'static str = "user.";

    /// Whether it has neither a description nor keys.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Stores it in the spec of an instance.
    pub fn write(&self, spec: &mut Spec) {
        spec.0.remove(Self::FIELD);
        spec.0.extend((!self.is_empty()).then(|| (Self::FIELD.to_owned(), json!(self))));
    }
}

/// A volume that an instance does not start without.
pub struct UsedVolume {
    device: String,
    pool: String,
    name: String,
    /// The members that have a volume of this name.
    members: BTreeSet<MemberName>,
}

/// Whether a disk device is required.
pub fn is_required(device: &Config) -> bool {
    let flag = |key: &str| device.value(key).and_then(read_bool);
    flag("required") != Some(false) && flag("optional") != Some(true)
}

/// The volumes that an instance with these devices does not start without.
pub fn used(key: &Key, all: &Expanded, state: &ClusterState) -> Vec<UsedVolume> {
    let required = all.devices.iter().filter(|(_, device)| is_required(device));
    let volume = |(device, config): (&String, &Config)| {
        let VolumeName { pool, name } = VolumeName::attached(|key| config.value(key))?;
        let named = effective(&VolumeName { pool, name }.key(&key.project), state);
        let is_meant = |object: &&Object| {
            object.phase != Phase::Deleting && (&object.key.project, &object.key.name) == (&named.project, &named.name)
        };
        // On LXD and Incus, all members have a volume without a location.
        let having = |object: &Object| object.key.location.clone().map_or_else(|| state.members(), |it| vec![it]);
        let members = state.of_kind(KIND).filter(is_meant).flat_map(having).collect();
        Some(UsedVolume { device: device.clone(), pool: pool.to_owned(), name: name.to_owned(), members })
    };
    required.filter_map(volume).collect()
}

/// The volume of an optional disk whose rename or move is not finished. It is late, not missing, so the instance waits for it.
pub fn arriving<'a>(all: &Expanded, inputs: &'a Inputs) -> Option<&'a Key> {
    let optional = all.devices.values().filter(|device| !is_required(device));
    let named: Vec<VolumeName<'_>> = optional.filter_map(|it| VolumeName::attached(|key| it.value(key))).collect();
    let is_arriving = |input: &&ContentInput| {
        inputs.unmade.contains(&input.key)
            && input.content.as_ref().is_some_and(|it| has_lineage(&it.spec))
            && VolumeName::of(&input.key).is_some_and(|name| named.contains(&name))
    };
    inputs.iter().find(is_arriving).map(|input| &input.key)
}

/// The members that have all of these volumes; `None` for any. One that nobody has is the business of [`check`].
pub fn members(used: &[UsedVolume]) -> Option<BTreeSet<MemberName>> {
    let somewhere = used.iter().map(|volume| &volume.members).filter(|members| !members.is_empty());
    somewhere.cloned().reduce(|all, members| &all & &members)
}

/// Volumes that are not where the instance is, or, when it is new, nowhere.
pub fn check(key: &Key, used: &[UsedVolume], state: &ClusterState) -> Vec<Problem> {
    let here = state.get(key).and_then(|instance| instance.assigned().next()).map(|(member, _)| member);
    let is_missing = |volume: &&UsedVolume| match here {
        Some(member) => !volume.members.contains(member),
        None => volume.members.is_empty(),
    };
    used.iter().filter(is_missing).map(|volume| missing(key, volume, here)).collect()
}

fn missing(instance: &Key, volume: &UsedVolume, here: Option<&MemberName>) -> Problem {
    let UsedVolume { device, pool, name, members } = volume;
    let others: Vec<&str> = members.iter().map(MemberName::as_str).collect();
    let text = match here {
        Some(here) if !others.is_empty() => {
            format!(
                "the volume `{name}` of the storage pool `{pool}` is on {}, and the instance on {here}",
                others.join(", ")
            )
        }
        Some(_) | None => format!("there is no volume `{name}` in the storage pool `{pool}`"),
    };
    let target = here.map(|here| words!("--target {}", here)).unwrap_or_default();
    Problem::in_value(Code::UnknownReference, &["devices", device, "source"], format!("device `{device}`: {text}"))
        .helping(format!(
            "create one there: {}",
            suggest!("storage volume create {} {} {} {}", pool, name, target, instance.project.option_words())
        ))
}

/// The volumes that an instance and its profiles name, as inputs. `found` has the profiles. Devices are read as they are
/// stored, because lists of instances ask for this many times.
pub fn named(key: &Key, spec: &InstanceSpec, found: &Inputs) -> Vec<Key> {
    let own = spec.devices.values().filter_map(|device| VolumeName::attached(|name| device.value(name)));
    let profiles = found.iter().filter_map(|input| input.content.as_ref()?.spec.0.get("devices")?.as_object());
    let inherited = profiles.flat_map(|devices| devices.values());
    let inherited =
        inherited.filter_map(|device| VolumeName::attached(|name| device.get(name).and_then(Value::as_str)));
    own.chain(inherited).map(|volume| volume.key(&key.project)).collect()
}
