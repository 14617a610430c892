//! Tells the members which paths of their instances a rollback restores, and to which version.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::changed_paths::{changed, differing, entry};
use super::prior_state::PriorState;
use crate::change::{FieldChange, PlannedChange};
use crate::context::{HostedBy, PlanInput};
use crate::rules::effective::is_instance;
use seedbed_kinds::data::DataId;
use seedbed_kinds::instance::service::file_history::{ENDED_PATHS_MAX, UNDONE_FILES};
use seedbed_kinds::instance::service::{FILES, files};
use seedbed_model::{Change, Code, FieldPath, Finding, Object, Phase, Spec};

/// Updates [`UNDONE_FILES`] in the changes, which are a rollback if there is a `past`. Returns warnings.
pub(crate) fn mark(
    input: &PlanInput<'_>,
    past: Option<&PriorState>,
    changes: &mut Vec<(PlannedChange, Change)>,
) -> Vec<Finding> {
    if input.hosts != HostedBy::Seedbed {
        return Vec::new();
    }
    for (_, change) in changes.iter_mut().filter(|(it, _)| is_instance(&it.key)) {
        if let Change::Put(put) = change
            && let Some(stored) = input.state.get(&put.key)
        {
            let was = past.and_then(|it| it.object(&put.key)?);
            for path in Vec::from_iter(differing(FILES, &stored.spec, &put.spec).cloned()) {
                set(&mut put.spec, &path, was);
            }
        }
    }
    let Some(past) = past else { return Vec::new() };
    let instances = past.existing().filter(|it| is_instance(&it.key));
    instances.filter_map(|was| mark_unchanged((was, input.state.get(&was.key)?), past, changes)).collect()
}

/// Marks the paths that are declared as they were, or not at all, but were written in between.
fn mark_unchanged(
    (was, now): (&Object, &Object),
    past: &PriorState,
    changes: &mut Vec<(PlannedChange, Change)>,
) -> Option<Finding> {
    let id = DataId::of(was).filter(|id| now.phase != Phase::Deleting && DataId::of(now).as_ref() == Some(id))?;
    let between = past.paths.iter().filter(|(of, _)| *of == id).map(|(_, path)| path);
    let paths = BTreeSet::from_iter(between.chain(changed(&was.spec, &now.spec)).cloned());
    let (old, new, version) = (files::of(&was.spec), files::of(&now.spec), json!(was.version()));
    for path in paths.iter().filter(|path| old.get(*path) == new.get(*path)) {
        if old.get(path).is_none_or(files::DeclaredFile::is_written_once)
            && entry(&now.spec, UNDONE_FILES, path) != Some(&version)
            && let Some((planned, put)) = PlannedChange::update_in(changes, now)
        {
            set(&mut put.spec, path, Some(was));
            let [before, after] =
                ["(as last written)", "(earlier content, unless changed since)"].map(|it| Some(it.to_owned()));
            planned.fields.push(FieldChange::at(FieldPath::new(&[FILES, path]), before, after));
        }
    }
    let text =
        format!("{}: of the files that it no longer declares, only the latest {ENDED_PATHS_MAX} are restored", was.key);
    (paths.iter().filter(|path| !new.contains_key(*path)).count() > ENDED_PATHS_MAX)
        .then(|| Code::NoRollback.warning(text))
}

/// Lets a path return to this earlier object, or to none.
fn set(spec: &mut Spec, path: &str, was: Option<&Object>) {
    let mut marks = if let Some(Value::Object(marks)) = spec.0.remove(UNDONE_FILES) { marks } else { Map::new() };
    marks.remove(path);
    marks.extend(was.map(|it| (path.to_owned(), json!(it.version()))));
    spec.0.extend((!marks.is_empty()).then(|| (UNDONE_FILES.to_owned(), marks.into())));
}
