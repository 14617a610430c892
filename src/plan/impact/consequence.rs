//! What a change does beyond its fields: deleted data, moves, replaced interfaces and lower quotas.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::kinds::device::FIXED_OF_INTERFACES;
use crate::kinds::instance::power::is_up;
use crate::kinds::tables::value::read_size;
use crate::kinds::{self, Prune};
use crate::model::{ClusterState, Key, MemberName, Object, PlacementPolicy};
use crate::plan::change::{Action, FieldChange, PlannedChange};

/// A consequence of a planned change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Consequence {
    /// The changed object.
    pub key: Key,
    /// The kind of consequence.
    pub kind: ConsequenceKind,
    /// The consequence in words.
    pub message: String,
}

/// The kinds of consequences.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ConsequenceKind {
    /// The files of an instance or a volume are deleted.
    DataDeleted,
    /// An instance moves to another member.
    Moved,
    /// Running instances get a new network interface.
    InterfaceReplaced,
    /// A volume or a root disk gets a lower quota.
    QuotaLowered,
}

/// The consequences of a change whose users are known.
pub fn of(change: &PlannedChange, state: &ClusterState) -> Vec<Consequence> {
    let Some(stored) = state.get(&change.key) else { return Vec::new() };
    let mut found = Vec::new();
    let mut add = |kind, message| found.push(Consequence { key: change.key.clone(), kind, message });
    let members = || stored.assigned().map(|(member, _)| member.as_str()).collect::<Vec<_>>().join(", ");
    if change.action == Action::Delete && has_data(stored) {
        add(ConsequenceKind::DataDeleted, format!("deletes its files and snapshots on {}", members()));
    }
    if change.action == Action::Update {
        if let Some(to) = destination(change, stored) {
            add(ConsequenceKind::Moved, format!("moves from {} to {to}, with its files", members()));
        }
        replaced_interfaces(change, stored, state).for_each(|text| add(ConsequenceKind::InterfaceReplaced, text));
        let fields = change.fields.iter().chain(change.members.iter().flat_map(|row| &row.fields));
        let quotas = fields.filter(|_| stored.placement_policy != PlacementPolicy::Everywhere);
        quotas.filter_map(lowered_quota).for_each(|text| add(ConsequenceKind::QuotaLowered, text));
    }
    found
}

/// Whether files that may be nowhere else are deleted with the object.
pub fn has_data(object: &Object) -> bool {
    let is_on_one_member = matches!(object.placement_policy, PlacementPolicy::One | PlacementPolicy::Fixed);
    let keeps_data = kinds::of(&object.key).is_some_and(|kind| kind.handling().prune == Prune::UntilMade);
    is_on_one_member && keeps_data && object.may_hold_data()
}

fn destination<'a>(change: &'a PlannedChange, stored: &Object) -> Option<&'a MemberName> {
    let is_new = |member: &&MemberName| stored.assigned().all(|(assigned, _)| assigned != *member);
    let moves = stored.placement_policy == PlacementPolicy::One && !stored.is_lost();
    change.members.iter().map(|row| &row.member).find(is_new).filter(|_| moves)
}

fn replaced_interfaces<'a>(
    change: &'a PlannedChange,
    stored: &'a Object,
    state: &'a ClusterState,
) -> impl Iterator<Item = String> {
    let device_of = |object: &'a Object, name: &str| object.spec.0.get("devices")?.get(name);
    let changed = change.fields.iter().filter_map(|field| field.path.strip_prefix("devices.")?.rsplit_once('.'));
    let devices: BTreeSet<&str> =
        changed.filter(|(_, key)| FIXED_OF_INTERFACES.contains(key)).map(|(name, _)| name).collect();
    let interfaces =
        devices.into_iter().filter(move |name| device_of(stored, name).is_some_and(|it| it["type"] == "nic"));
    interfaces.filter_map(move |name| {
        let users = change.used_by.iter().filter_map(|key| state.get(key));
        let heirs = users.filter(|user| device_of(user, name).is_none());
        let running: Vec<Key> = heirs.chain([stored]).filter(|it| is_up(it)).map(|it| it.key.clone()).collect();
        let names = names(&running);
        (!running.is_empty())
            .then(|| format!("replaces or removes the interface `{name}` in running instances: {names}"))
    })
}

fn lowered_quota(field: &FieldChange) -> Option<String> {
    let after = field.after.as_deref().filter(|_| field.path.rsplit('.').next() == Some("size"))?;
    let is_quota = ["size", "config.size"].contains(&field.path.as_str()) || field.path.starts_with("devices.");
    let bytes = read_size(after).filter(|_| is_quota)?;
    let is_lower = field.before.as_deref().and_then(read_size).is_none_or(|before| bytes < before);
    is_lower.then(|| format!("lowers the quota to {after}: if it holds more, the resize or later writes fail"))
}

/// `web1, web2 and 7 more`.
pub fn names(keys: &[Key]) -> String {
    const NAMED_MAX: usize = 5;
    let names: Vec<&str> = keys.iter().take(NAMED_MAX).map(|key| key.name.as_str()).collect();
    match keys.len() {
        0..=NAMED_MAX => names.join(", "),
        all => format!("{} and {} more", names.join(", "), all - NAMED_MAX),
    }
}
