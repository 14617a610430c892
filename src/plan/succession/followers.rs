//! The instances that start after a renamed one. Their `after` follows the rename, unless a declaration decides it.

use std::collections::BTreeMap;

use super::successor::Succession;
use crate::change::PlannedChange;
use crate::context::WantedObjects;
use crate::diff::fields;
use crate::overlay::Overlay;
use crate::rules::effective::is_instance;
use crate::rules::ownership::is_left_alone;
use crate::rules::start_order;
use seedbed_kinds::instance::service::{AFTER, order};
use seedbed_model::{Change, ClusterState, Code, CollectMap as _, Finding, Key, Object, Spec};

/// An instance whose `after` gets new names.
pub struct LaterInstance<'a> {
    stored: &'a Object,
    /// Its key after the plan.
    key: Key,
    /// The stored spec with the new names.
    spec: Spec,
}

/// The instances that follow the renames. Those of other manifests do not, and get a warning.
pub fn find<'a>(
    all: &[Succession<'a>],
    (state, wanted): (&'a ClusterState, &WantedObjects<'_>),
    findings: &mut Vec<Finding>,
) -> Vec<LaterInstance<'a>> {
    let renames: BTreeMap<&Key, &Key> =
        all.iter().filter(|it| is_instance(&it.new)).map(|it| (&it.old.key, &it.new)).collect_map();
    let mut followers = Vec::new();
    for (stored, spec) in start_order::after_renames(&renames, state) {
        let key = renames.get(&stored.key).copied().unwrap_or(&stored.key).clone();
        let follows = match wanted.get(&key) {
            Some(declared) => is_left_alone(declared, Some(stored)) || order::names(&declared.spec).next().is_none(),
            None if start_order::is_declared(stored) => {
                findings.push(left_behind(stored, &spec));
                false
            }
            None => true,
        };
        followers.extend(follows.then_some(LaterInstance { stored, key, spec }));
    }
    followers
}

fn left_behind(stored: &Object, spec: &Spec) -> Finding {
    let names = order::names(spec).collect::<Vec<_>>().join(", ");
    Code::LeftBehind
        .warning(format!("{} no longer starts after a renamed instance: its manifest has the earlier name", stored.key))
        .helping(format!("declare it with `after: [{names}]`"))
}

impl LaterInstance<'_> {
    /// Gives the instance the new names. `assumed` has it under its key after the plan.
    pub fn follow(&self, assumed: &mut Overlay<'_>) {
        if let Some((instance, after)) = assumed.get_mut(&self.key).zip(self.spec.0.get(AFTER)) {
            instance.spec.0.insert(AFTER.to_owned(), after.clone());
        }
    }

    /// Adds the instance to the changes, unless they delete it.
    pub fn store(&self, assumed: &ClusterState, changes: &mut Vec<(PlannedChange, Change)>) {
        if let Some((planned, put)) = assumed.get(&self.key).and_then(|now| PlannedChange::update_in(changes, now)) {
            // The comparison has seen the new names as the stored ones.
            planned.fields.retain(|field| field.path != AFTER);
            let fields = fields::of_object(self.stored, &put.spec);
            planned.fields.extend(fields.into_iter().filter(|field| field.path == AFTER));
        }
    }
}
