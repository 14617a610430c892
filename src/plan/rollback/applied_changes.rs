//! The changes of an earlier apply, computed from the history.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::history::renames;
use super::later_edits::LaterEdits;
use super::prior_state::PriorState;
use crate::change::{FieldChange, MemberRow};
use crate::diff::fields;
use crate::{secrets, text_diff};
use seedbed_kinds::directives::RENAMED_FROM;
use seedbed_kinds::records::history::{PriorObject, PriorObjects};
use seedbed_model::{ClusterState, CollectMap as _, Key, Object, PriorAction};

/// The change of one object by an apply, without secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AppliedChange {
    /// The object.
    pub key: Key,
    /// The action of the plan: `create`, `update` and so on.
    #[schemars(with = "String")]
    pub action: PriorAction,
    /// The changed fields that all members share.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<FieldChange>,
    /// The changes of single members.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<MemberRow>,
}

impl AppliedChange {
    /// The diffs of its values of several lines, masked and shortened as in a plan.
    pub fn diff_lines(&self) -> Vec<String> {
        text_diff::of_fields(&self.fields, self.action == PriorAction::Update)
            .into_iter()
            .map(|(_, line)| line)
            .collect()
    }
}

/// The changes that an apply made. `later` holds the objects as they were before the applies after it, and `state` is
/// the current state. Changes without an apply are attributed to the apply before them.
pub fn applied_changes(before: &PriorObjects, later: &PriorState, state: &ClusterState) -> Vec<AppliedChange> {
    changes(before, later, &LaterEdits::default(), state, false)
}

/// The same without the manual `edits`, and with the secret values of instances and profiles if `shows_secrets`.
pub fn changes(
    before: &PriorObjects,
    later: &PriorState,
    edits: &LaterEdits,
    state: &ClusterState,
    shows_secrets: bool,
) -> Vec<AppliedChange> {
    let after = |key: &Key| later.object(key).unwrap_or_else(|| state.get(key));
    let objects: BTreeMap<&Key, &Object> =
        before.objects.iter().filter_map(|done| Some((&done.key, done.object.as_ref()?))).collect_map();
    let renamed: BTreeMap<&Key, &Object> =
        renames(before).into_iter().filter_map(|(earlier, new)| Some((new, *objects.get(&earlier)?))).collect_map();
    let recalled = |done: &PriorObject| {
        let (key, is) = (&done.key, after(&done.key));
        let earlier = renamed.get(key).filter(|_| done.action != PriorAction::Rename);
        let was = earlier.copied().or(done.object.as_ref());
        let old = was.map(|object| &object.spec);
        let spec = &is.map(|object| edits.undone(was, object)).unwrap_or_default();
        let mut fields =
            if done.action == PriorAction::Rename { Vec::new() } else { fields::between(key, old, spec, &[]) };
        fields::show_environment(&mut fields, was, spec, state);
        // A key that was marked later has been as secret before.
        secrets::mask(
            &mut fields,
            [was, is, state.get(key)].into_iter().flatten().filter_map(|it| it.applied.as_ref()),
        );
        fields.retain(|field| field.path.field() != "origin");
        if shows_secrets {
            fields::reveal(key, &mut fields, old, spec);
        }
        fields.splice(0..0, earlier.map(|old| FieldChange::new(RENAMED_FROM, None, Some(old.key.to_string()))));
        let members = if done.action == PriorAction::Rename { Vec::new() } else { rows(key, was, is) };
        AppliedChange { key: key.clone(), action: done.action.clone(), fields, members }
    };
    before.objects.iter().filter(|row| !row.action.is_addition()).map(recalled).collect()
}

fn rows(key: &Key, was: Option<&Object>, is: Option<&Object>) -> Vec<MemberRow> {
    let held = |object: Option<&Object>| object.map(|object| object.placements.clone()).unwrap_or_default();
    let (was, is) = (held(was), held(is));
    let mut members: Vec<_> = was.keys().chain(is.keys()).cloned().collect();
    members.sort_unstable();
    members.dedup();
    let nothing = Default::default();
    let row = |member| {
        let after = is.get(&member).map_or(&nothing, |placement| &placement.config);
        let fields = fields::between_configs(key, was.get(&member).map(|placement| &placement.config), after);
        MemberRow { member, fields, offline: false }
    };
    members.into_iter().map(row).filter(|row| !row.fields.is_empty()).collect()
}
