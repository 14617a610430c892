//! The state after members have carried out the plan of a base, and the values that had to be invented for it.

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};

use crate::change::{Action, FieldChange};
use crate::context::WantedObjects;
use crate::impact::consequence::lost_files_text;
use crate::report::Plan;
use crate::rules::effective::is_instance;
use seedbed_kinds as kinds;
use seedbed_kinds::directives::IMAGE;
use seedbed_kinds::instance::{LAST_POWER, PowerState, is_fingerprint};
use seedbed_model::{
    Assignment, Change, ClusterState, Code, CollectMap as _, Condition, Config, FieldPath, Generation, Key, Object,
    Phase, Placement, PlacementPhase, Revision, Timestamp,
};

/// What a manifest writes for a subnet that the cluster chooses.
const AUTO: &str = "auto";

/// The values that a real cluster would have chosen differently.
#[derive(Default)]
pub struct InventedValues {
    /// The objects and paths of chosen subnets.
    subnets: BTreeSet<(Key, FieldPath)>,
    /// The names of images by their made-up fingerprints.
    images: BTreeMap<String, String>,
}

/// Stores what a plan creates, as ready on its members. Instances run, unless they are declared as stopped.
pub fn apply(plan: Plan, state: &mut ClusterState) -> InventedValues {
    let mut invented = InventedValues::default();
    for change in &plan.changes {
        let chosen = change.fields.iter().filter(|field| is_chosen_subnet(&change.key, field));
        invented.subnets.extend(chosen.map(|field| (change.key.clone(), field.path.clone())));
    }
    state.revision = Revision(1);
    for change in plan.planned_write.changes {
        let Change::Put(mut put) = change else { continue };
        if is_instance(&put.key) {
            let power = if put.spec.text("state") == PowerState::Stopped.word() { "STOPPED" } else { "RUNNING" };
            put.placements.values_mut().for_each(|own| drop(own.insert(LAST_POWER.to_owned(), power.to_owned())));
            // The planner knows by the fingerprint that a root exists.
            let name = put.spec.text(IMAGE).to_owned();
            if !name.is_empty() && !is_fingerprint(&name) {
                let fingerprint = HEXLOWER.encode(&Sha256::digest(&name));
                put.spec.0.insert(IMAGE.to_owned(), fingerprint.clone().into());
                invented.images.insert(fingerprint, name);
            }
        }
        let object = Object {
            uid: state.revision,
            generation: Generation(1),
            phase: Phase::Created,
            placement_policy: put.placement_policy,
            spec: put.spec,
            applied: put.applied,
            management: put.management.unwrap_or_default(),
            references: put.references,
            placements: put.placements.into_iter().map(|(member, config)| (member, ready(config))).collect_map(),
            ..Object::blank(put.key.clone())
        };
        state.objects.insert(put.key, object);
    }
    invented
}

fn ready(config: Config) -> Placement {
    Placement {
        config,
        assignment: Assignment::Assigned,
        phase: PlacementPhase::Created,
        observed: Generation(1),
        applied_generation: Generation(1),
        inputs: String::new(),
        condition: Condition::ready(Timestamp::default()),
    }
}

fn is_chosen_subnet(key: &Key, field: &FieldChange) -> bool {
    let name = field.path.short();
    field.computed
        && field.after.as_ref().is_some_and(|value| value.contains('/'))
        && kinds::of(key).is_some_and(|kind| kind.handling().subnets.contains(&name))
}

impl InventedValues {
    /// The networks whose subnets are unknown.
    pub fn with_subnets(&self) -> BTreeSet<Key> {
        self.subnets.iter().map(|(key, _)| key.clone()).collect()
    }

    /// Takes these values out of a plan, and those that the plan itself has chosen.
    pub fn hide(&self, plan: &mut Plan, wanted: &WantedObjects<'_>, state: &ClusterState) {
        // The state has no images, which is no reason to miss one.
        plan.notes.retain(|note| note.code != Code::UnknownReference);
        let is_pinned = |key: &Key| wanted.get(key).is_some_and(|declared| !declared.members.is_empty());
        for change in &mut plan.changes {
            let stored = change.stored_key();
            for field in &mut change.fields {
                if is_chosen_subnet(&change.key, field) {
                    field.after = Some(AUTO.to_owned());
                }
                if self.subnets.contains(&(stored.clone(), field.path.clone())) {
                    field.before = Some(AUTO.to_owned());
                }
                if let Some(name) = field.before.as_ref().and_then(|before| self.images.get(before)) {
                    field.before = Some(name.clone());
                }
            }
            if !is_instance(&change.key) || is_pinned(&change.key) {
                continue;
            }
            if change.action == Action::Create {
                change.members.retain(|row| !row.fields.is_empty());
            }
            // Its member is invented too.
            let Some((_, cause)) = change.loss(state) else { continue };
            for consequence in &mut plan.consequences {
                if consequence.key == change.key && consequence.loses_files() {
                    consequence.message = lost_files_text(change, cause);
                }
            }
        }
    }
}
