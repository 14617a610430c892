//! What an apply records of the declared objects once they need no change, whether it has written them or not. Pure.
//!
//! The digests of secrets are missing after an apply of an earlier release, and useless after one with another key. A merge
//! stores no declaration, so drift needs the digests of its values.

use std::collections::{BTreeMap, BTreeSet};

use super::inventory::{Inventory, declarations, effective_key};
use super::secret_digests::{ObjectSecrets, SecretDigests, declared_secrets};
use super::{digests, merged_values, secret_parts};
use seedbed_api::PlanRequest;
use seedbed_kinds::Resource as _;
use seedbed_kinds::hold::{self, Hold};
use seedbed_model::{ApplyMode, ClusterState, Key, Leftover, LeftoverCause, Spec, Timestamp};
use seedbed_plan::Plan;

/// The objects that are as a request declares them.
#[derive(Clone, Default)]
pub struct ValuesInPlace {
    objects: BTreeMap<Key, ObjectValues>,
    extent: Option<SourceExtent>,
}

/// What the whole set of a source has, and what has left it.
#[derive(Clone)]
struct SourceExtent {
    source: String,
    /// The declared objects without their members, and those that the server has.
    known: BTreeSet<Key>,
    leftovers: BTreeMap<Key, LeftoverCause>,
}

impl SourceExtent {
    fn of(request: &PlanRequest, plan: &Plan, state: &ClusterState) -> Option<Self> {
        let is_whole = request.sync_policy.is_whole && request.selection.is_everything() && plan.left_out.is_empty();
        let source = request.sync_policy.source.clone().filter(|_| is_whole)?;
        let declared = request.desired.objects.keys().map(|key| effective_key(key, state).unlocated());
        let leftovers = plan.notes.iter().filter_map(Leftover::of).map(|leftover| (leftover.key, leftover.cause));
        Some(Self {
            source,
            known: declared.chain(state.objects.keys().cloned()).collect(),
            leftovers: leftovers.collect(),
        })
    }

    /// An object that was deleted by hand before it left the files has no note in the plan.
    fn cause_for(&self, key: &Key) -> Option<LeftoverCause> {
        let is_known = self.known.contains(key) || self.known.contains(&key.unlocated());
        self.leftovers.get(key).copied().or((!is_known).then_some(LeftoverCause::NoPruning))
    }
}

#[derive(Clone)]
struct ObjectValues {
    secrets: ObjectSecrets,
    /// The stored values of the keys that a merge names; `None` for a declaration.
    merged: Option<Spec>,
    /// Whether that merge is the whole manifest of the object. A person's `--merge` may be one of many.
    is_whole: bool,
    /// The digests of its values with secret parts, by those that earlier releases have recorded with these parts.
    masked_digests: BTreeMap<String, String>,
}

impl ValuesInPlace {
    /// `plan` is that of the request, and was made on `state` at the time `at`.
    pub fn of(request: &PlanRequest, plan: &Plan, state: &ClusterState, at: Timestamp) -> Self {
        let mut open: BTreeSet<Key> = plan.changes.iter().map(|change| change.key.unlocated()).collect();
        open.extend(plan.left_out.iter().map(|key| effective_key(key, state).unlocated()));
        if request.sync_policy.source.is_some() {
            open.extend(hold::held(state.of_kind(Hold::KIND), at).keys().map(Key::unlocated));
        }
        let declarations = declarations(&request.desired, state);
        let mut found = BTreeMap::new();
        for (key, object) in state.objects.iter().filter(|(key, _)| !open.contains(&key.unlocated())) {
            let Some(declared) = declarations.get(key).or_else(|| declarations.get(&key.unlocated())) else { continue };
            let is_merged = match declared.policy.apply.unwrap_or_default() {
                ApplyMode::Override => request.merge,
                ApplyMode::Merge => true,
                ApplyMode::IfNotPresent | ApplyMode::Ignore => continue,
            };
            let secrets = declared_secrets(key, &object.spec, &declared.spec, object.applied.as_ref());
            let merged = is_merged.then(|| merged_values::of(object, declared));
            let is_whole = request.sync_policy.source.is_some() || declared.policy.apply == Some(ApplyMode::Merge);
            let masked_digests = masked_digests(&declared.spec);
            found.insert(key.clone(), ObjectValues { secrets, merged, is_whole, masked_digests });
        }
        Self { objects: found, extent: SourceExtent::of(request, plan, state) }
    }

    pub fn has_secrets(&self) -> bool {
        self.objects.values().any(|values| !values.secrets.is_empty())
    }
}

fn masked_digests(declared: &Spec) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    for (path, value) in digests::leaves(&declared.0) {
        let name = path.last().copied().unwrap_or_default();
        if let Some(masked) = secret_parts::masked(name, value) {
            found.insert(digests::whole_digest(name, value), digests::whole_digest(name, &masked));
        }
    }
    found
}

impl Inventory {
    /// Returns whether that has changed an entry.
    fn record_leftovers(&mut self, extent: &SourceExtent) -> bool {
        let owned = self.entries().filter(|(_, entry)| entry.management.source.as_ref() == Some(&extent.source));
        let changed: Vec<Key> =
            owned.filter(|(key, entry)| entry.left != extent.cause_for(key)).map(|(key, _)| key).collect();
        for key in &changed {
            self.entry(key).left = extent.cause_for(key);
        }
        !changed.is_empty()
    }

    /// Records the digests of these values, for the objects that have an entry. Returns whether that has changed any.
    pub fn record(&mut self, in_place: &ValuesInPlace) -> bool {
        let mut has_changed = in_place.extent.as_ref().is_some_and(|extent| self.record_leftovers(extent));
        for (key, values) in &in_place.objects {
            let Some(held) = self.get(key) else { continue };
            let earlier =
                if values.is_whole { held.merged.as_ref().map(merged_values::released) } else { held.merged.clone() };
            let merged = values
                .merged
                .as_ref()
                .map(|merged| merged_values::overlaid(earlier.as_ref(), &self.digests(key, merged)));
            let mut secrets = held.secrets.clone();
            if let Some(digest_key) = self.digest_key.as_ref().filter(|_| !values.secrets.is_empty()) {
                secrets = SecretDigests::extended(secrets.as_ref(), digest_key, key, &values.secrets);
            }
            if merged != held.merged || secrets != held.secrets {
                let entry = self.entry(key);
                entry.merged = merged;
                entry.secrets = secrets;
                has_changed = true;
            }
            // Without a key, nothing would be left to compare the secret parts with.
            if self.digest_key.is_some()
                && !values.masked_digests.is_empty()
                && let Some(declaration) = &mut self.entry(key).digests
            {
                let before = declaration.clone();
                digests::replace(&mut declaration.0, &values.masked_digests);
                has_changed |= *declaration != before;
            }
        }
        has_changed
    }
}
