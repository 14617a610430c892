//! The configurations inside snapshots follow renames and moves, so that the snapshots can still be restored.

use serde_json::Value;

use super::successor::Succession;
use super::users::rename_in;
use crate::change::{FieldChange, PlannedChange};
use crate::overlay::Overlay;
use crate::rules::references::snapshots_naming;
use seedbed_model::{Change, ClusterState, FieldPath, Spec};

/// Gives the snapshots that name the earlier object the new name.
pub fn follow(it: &Succession<'_>, state: &ClusterState, assumed: &mut Overlay<'_>) {
    for (instance, names) in snapshots_naming(&it.old.key, state) {
        let Some(all) = assumed.get_mut(&instance.key).and_then(|it| it.spec.0.get_mut("snapshots")) else {
            continue;
        };
        for name in names {
            if let Value::Object(content) = &mut all[name]["instance"] {
                *content = rename_in(&instance.key, Spec(std::mem::take(content)), it, state).0;
            }
        }
    }
}

/// Adds the instances whose snapshots have followed to the changes.
pub fn store(
    all: &[Succession<'_>],
    (state, assumed): (&ClusterState, &ClusterState),
    changes: &mut Vec<(PlannedChange, Change)>,
) {
    // A reference does not name the member.
    for it in all.iter().filter(|it| it.old.key.name != it.new.name) {
        for (instance, names) in snapshots_naming(&it.old.key, state) {
            let key = all.iter().find(|it| it.old.key == instance.key).map_or(&instance.key, |it| &it.new);
            if let Some((planned, _)) = assumed.get(key).and_then(|now| PlannedChange::update_in(changes, now)) {
                let [old, new] = [&it.old.key, &it.new].map(|key| Some(key.unlocated().to_string()));
                let field =
                    |name: &&str| FieldChange::at(FieldPath::new(&["snapshots", name]), old.clone(), new.clone());
                planned.fields.extend(names.iter().map(field));
            }
        }
    }
}
