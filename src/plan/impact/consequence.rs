//! What a change does beyond its fields: deleted data, moves, replaced interfaces, lower quotas and power over the host.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::lost_files::{AWAITS_RESTORE, awaits_restore};
use super::retention;
use crate::change::{Action, FieldChange, PlannedChange};
use crate::overlay::Overlay;
use seedbed_kinds::Resource as _;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::{KeptRecord, LossCause, holds_data};
use seedbed_kinds::device::FIXED_OF_INTERFACES;
use seedbed_kinds::instance::expanded;
use seedbed_kinds::instance::power::is_up;
use seedbed_kinds::network::Network;
use seedbed_kinds::project::Project;
use seedbed_kinds::tables::value::read_size;
use seedbed_kinds::{effective_key, host_access};
use seedbed_model::{ByteSize, ClusterState, Config, Key, MemberName, Object, PlacementPolicy, ProjectName};

/// A consequence of a planned change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Consequence {
    /// The changed object.
    pub key: Key,
    /// The kind of consequence.
    pub kind: ConsequenceKind,
    /// What sets it apart from the others of its kind.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<ConsequenceDetail>,
    /// The consequence in words.
    pub message: String,
    /// The bytes that the volume or the root holds now, where its member has measured them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub used_bytes: Option<u64>,
    /// The new quota in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quota_bytes: Option<u64>,
    /// The id of the data that is given up, on a Seedbed cluster. The commit refuses the loss of any other data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_id: Option<String>,
    /// How long that data is kept, in milliseconds. With 0 it is kept only if a trial or a confirmation holds it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept_ms: Option<u64>,
}

/// The kinds of consequences.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ConsequenceKind {
    /// The files of an instance or a volume are deleted, or backups that a longer rule has kept.
    DataDeleted,
    /// The root of an instance is replaced by that of an image, or a lost volume is made again without its files.
    RootReplaced,
    /// An object gets another name.
    Renamed,
    /// An instance or a volume moves to another member or pool.
    Moved,
    /// Running instances get a new network interface.
    InterfaceReplaced,
    /// A volume or a root disk gets a lower quota.
    QuotaLowered,
    /// An instance gets power over its host.
    HostPower,
}

/// The special cases of a kind of consequence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConsequenceDetail {
    /// Of `data_deleted`: retention deletes backups, and the object keeps its files.
    Backups,
    /// Of `root_replaced`: the files were lost before, and the object waits for a restore.
    AwaitsRestore,
}

impl Consequence {
    fn new(change: &PlannedChange, kind: ConsequenceKind, message: String) -> Self {
        Self {
            key: change.key.clone(),
            kind,
            detail: None,
            message,
            used_bytes: None,
            quota_bytes: None,
            data_id: None,
            kept_ms: None,
        }
    }

    /// Whether it matters how much the object holds.
    pub fn depends_on_size(&self) -> bool {
        let is_of_settings = matches!(
            self.kind,
            ConsequenceKind::Renamed | ConsequenceKind::InterfaceReplaced | ConsequenceKind::HostPower
        );
        !is_of_settings && !self.deletes_backups()
    }

    /// Whether retention deletes backups because of the change.
    pub(crate) fn deletes_backups(&self) -> bool {
        self.detail == Some(ConsequenceDetail::Backups)
    }

    /// Whether an instance or a volume is left without the files that it had.
    pub(crate) fn loses_files(&self) -> bool {
        matches!(self.kind, ConsequenceKind::DataDeleted | ConsequenceKind::RootReplaced) && !self.deletes_backups()
    }

    /// Adds how much the object holds.
    pub fn set_used(&mut self, bytes: u64) {
        let used = rounded(bytes);
        self.used_bytes = Some(bytes);
        self.message = match self.quota_bytes {
            Some(quota) if bytes > quota => {
                format!(
                    "lowers the quota to {}, below the {used} in use: the resize or later writes fail",
                    ByteSize(quota)
                )
            }
            Some(quota) => format!("lowers the quota to {}; {used} are in use", ByteSize(quota)),
            None => format!("{} ({used})", self.message),
        };
    }
}

/// `1.5 GiB`.
fn rounded(bytes: u64) -> String {
    let power = (bytes.max(1).ilog2() / 10).clamp(1, 4);
    let tenths = (u128::from(bytes) * 10) >> (10 * power);
    format!("{}.{} {}", tenths / 10, tenths % 10, ["B", "KiB", "MiB", "GiB", "TiB"][power as usize])
}

/// The consequences of a change whose users are known.
pub fn of(
    change: &PlannedChange,
    state: &ClusterState,
    after: &Overlay<'_>,
    host_power: Vec<String>,
) -> Vec<Consequence> {
    let new = |message| Consequence::new(change, ConsequenceKind::HostPower, message);
    host_power.into_iter().map(new).chain(of_stored(change, state, after)).collect()
}

fn of_stored(change: &PlannedChange, state: &ClusterState, after: &Overlay<'_>) -> Vec<Consequence> {
    let new = |kind, message| Consequence::new(change, kind, message);
    if awaits_restore(change, state) {
        let replaced = new(ConsequenceKind::RootReplaced, AWAITS_RESTORE.to_owned());
        return vec![Consequence { detail: Some(ConsequenceDetail::AwaitsRestore), ..replaced }];
    }
    let Some(stored) = state.get(&change.stored_key()) else { return Vec::new() };
    let members = stored.assigned().map(|(member, _)| member.as_str()).collect::<Vec<_>>().join(", ");
    let loss = change.loss(state).map(|(_, cause)| cause);
    if loss == Some(LossCause::Deleted) {
        let text = lost_files_text(change, LossCause::Deleted);
        return vec![new(ConsequenceKind::DataDeleted, format!("{text} on {members}"))];
    }
    if change.action == Action::Delete {
        let in_pool = KeptRecord::available(state).filter(|record| record.kept.is_in_pool(&change.key));
        let message = |record: KeptRecord<'_>| format!("deletes {} ({})", record.kept.description(), record.id());
        return in_pool.map(|record| new(ConsequenceKind::DataDeleted, message(record))).collect();
    }
    if change.action != Action::Update {
        return Vec::new();
    }
    if stored.is_lost() && !stored.is_moving() && holds_data(stored) && !change.members.is_empty() {
        let text = "is recreated, without its files and snapshots: they were lost with its member";
        return vec![new(ConsequenceKind::RootReplaced, text.to_owned())];
    }
    let mut found = Vec::from_iter(change.earlier_key().map(|old| {
        let pool = |key| VolumeName::of(key).map(|volume| volume.pool);
        match (pool(&old), &old.location) == (pool(&change.key), &change.key.location) {
            true if holds_data(stored) && !change.is_rebuild() => {
                new(ConsequenceKind::Renamed, format!("renamed from {old}, with its files"))
            }
            true => new(ConsequenceKind::Renamed, format!("renamed from {old}")),
            false => new(ConsequenceKind::Moved, format!("moves from {old}, with its files")),
        }
    }));
    if loss == Some(LossCause::Rebuilt) {
        let text = lost_files_text(change, LossCause::Rebuilt);
        found.push(new(ConsequenceKind::RootReplaced, format!("{text} on {members}")));
    }
    if let Some(to) = destination(change, stored) {
        found.push(new(ConsequenceKind::Moved, format!("moves from {members} to {to}, with its files")));
        for name in with_address_of_parent(&change.key, after) {
            let text = format!("the physical interface `{name}` gets the MAC address of its parent on {to}");
            found.push(new(ConsequenceKind::InterfaceReplaced, text));
        }
    }
    for text in retention::shortened(change, stored, state, after) {
        found.push(Consequence { detail: Some(ConsequenceDetail::Backups), ..new(ConsequenceKind::DataDeleted, text) });
    }
    let interfaces = replaced_interfaces(change, stored, state, after);
    found.extend(interfaces.into_iter().map(|text| new(ConsequenceKind::InterfaceReplaced, text)));
    let fields = change.fields.iter().chain(change.members.iter().flat_map(|row| &row.fields));
    let is_idle_profile = seedbed_kinds::profile::is_heritable(&change.key) && change.used_by.is_empty();
    let has_quota = stored.placement_policy != PlacementPolicy::Everywhere && !is_idle_profile;
    for (size, bytes) in fields.filter(|_| has_quota).filter_map(lowered_quota) {
        let text = format!("lowers the quota to {size}: if it holds more, the resize or later writes fail");
        found.push(Consequence { quota_bytes: Some(bytes), ..new(ConsequenceKind::QuotaLowered, text) });
    }
    found
}

/// The loss of an object's files in words, without its members.
pub fn lost_files_text(change: &PlannedChange, cause: LossCause) -> String {
    if cause == LossCause::Deleted {
        return "deletes its files and snapshots".to_owned();
    }
    let how = if change.kept_data().is_some() { "gets its earlier root back" } else { "is rebuilt" };
    format!("{how}: deletes the files of its root")
}

/// The member that an instance moves to.
pub fn destination<'a>(change: &'a PlannedChange, stored: &Object) -> Option<&'a MemberName> {
    let is_new = |member: &&MemberName| stored.assigned().all(|(assigned, _)| assigned != *member);
    let moves = stored.placement_policy == PlacementPolicy::One && !stored.is_lost();
    change.members.iter().map(|row| &row.member).find(is_new).filter(|_| moves)
}

/// Whether a reference means a network of the type `physical`.
pub fn is_physical_network(network: &Key, state: &Overlay<'_>) -> bool {
    let features = |project: &ProjectName| Some(state.spec(&Project::key(project.as_str()))?.config());
    state.spec(&effective_key(network, features)).is_some_and(host_access::is_physical)
}

/// The interfaces of an instance that are devices of its member, and have no `hwaddr` of their own.
fn with_address_of_parent(key: &Key, state: &Overlay<'_>) -> Vec<String> {
    let is_physical = |nic: &Config| match nic.value("network") {
        Some(name) => is_physical_network(&Key::in_project(Network::KIND, &key.project, name), state),
        None => nic.value("nictype") == Some("physical"),
    };
    let mut all = devices(key, PlacementPolicy::One, state);
    all.retain(|_, it| it.value("type") == Some("nic") && it.value("hwaddr").is_none() && is_physical(it));
    all.into_keys().collect()
}

fn replaced_interfaces(
    change: &PlannedChange,
    stored: &Object,
    state: &ClusterState,
    after: &Overlay<'_>,
) -> Vec<String> {
    let is_reached =
        |name: &str| change.fields.iter().any(|field| field.path == "profiles" || field.path.device() == Some(name));
    if !change.fields.iter().any(|field| field.path == "profiles" || field.path.device().is_some()) {
        return Vec::new();
    }
    let planned = devices(&change.key, stored.placement_policy, after);
    let mut interfaces = devices(&stored.key, stored.placement_policy, &Overlay::of(state));
    interfaces.retain(|name, old| {
        let differs = |key: &&str| old.value(key) != planned.get(name).and_then(|new| new.value(key));
        old.value("type") == Some("nic") && is_reached(name) && FIXED_OF_INTERFACES.iter().any(differs)
    });
    let text = |name: String| {
        let users = change.used_by.iter().filter_map(|key| state.get(key));
        let heirs = users.filter(|user| user.spec.0.get("devices").and_then(|own| own.get(&name)).is_none());
        let running: Vec<Key> = heirs.chain([stored]).filter(|it| is_up(it)).map(|it| it.key.clone()).collect();
        let names = names(&running);
        (!running.is_empty())
            .then(|| format!("replaces or removes the interface `{name}` in running instances: {names}"))
    };
    interfaces.into_keys().filter_map(text).collect()
}

/// The devices of a profile, or those of an instance together with its profiles.
pub(super) fn devices(key: &Key, policy: PlacementPolicy, state: &Overlay<'_>) -> BTreeMap<String, Config> {
    let Some(spec) = state.spec(key) else { return BTreeMap::new() };
    if policy == PlacementPolicy::One {
        return spec.read().map(|spec| expanded(key, &spec, state.state()).devices).unwrap_or_default();
    }
    spec.0.get("devices").and_then(|own| BTreeMap::deserialize(own).ok()).unwrap_or_default()
}

fn lowered_quota(field: &FieldChange) -> Option<(&str, u64)> {
    let after = field.after.as_deref()?;
    let is_quota = matches!(field.path.steps()[..], ["size"] | ["config", "size"] | ["devices", _, "size"]);
    let bytes = read_size(after).filter(|_| is_quota)?;
    let is_lower = field.before.as_deref().and_then(read_size).is_none_or(|before| bytes < before);
    is_lower.then_some((after, bytes))
}

/// `web1, web2 and 7 more`, with their projects if these differ.
pub fn names(keys: &[Key]) -> String {
    const NAMED_MAX: usize = 5;
    let is_mixed = keys.iter().any(|key| key.project != keys[0].project);
    let name = |key: &Key| if is_mixed { format!("{}:{}", key.project, key.name) } else { key.name.clone() };
    let names: Vec<String> = keys.iter().take(NAMED_MAX).map(name).collect();
    match keys.len() {
        0..=NAMED_MAX => names.join(", "),
        all => format!("{} and {} more", names.join(", "), all - NAMED_MAX),
    }
}
