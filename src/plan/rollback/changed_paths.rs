//! The paths of an instance that differ between its versions.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use seedbed_kinds::data::DataId;
use seedbed_kinds::instance::service::FILES;
use seedbed_kinds::instance::service::file_history::UNDONE_FILES;
use seedbed_kinds::records::history::PriorObjects;
use seedbed_model::{Object, Spec};

/// The paths that differ between the successive versions of each instance in these records.
pub(crate) fn changed_between(applies: &[PriorObjects]) -> Vec<(DataId, String)> {
    let (mut last, mut paths) = (BTreeMap::<DataId, &Object>::new(), Vec::new());
    for object in applies.iter().flat_map(|it| &it.objects).flat_map(|it| &it.object) {
        if let Some(id) = DataId::of(object)
            && let Some(earlier) = last.insert(id.clone(), object)
        {
            paths.extend(changed(&earlier.spec, &object.spec).map(|path| (id.clone(), path.clone())));
        }
    }
    paths
}

/// The paths that an apply or a rollback between two specs may have written.
pub(crate) fn changed<'a>(old: &'a Spec, new: &'a Spec) -> impl Iterator<Item = &'a String> {
    differing(FILES, old, new).chain(differing(UNDONE_FILES, old, new))
}

pub(crate) fn differing<'a>(field: &str, old: &'a Spec, new: &'a Spec) -> std::vec::IntoIter<&'a String> {
    let paths = [old, new].into_iter().filter_map(|it| it.0.get(field)?.as_object()).flat_map(Map::keys);
    Vec::from_iter(paths.filter(|path| entry(old, field, path) != entry(new, field, path))).into_iter()
}

pub(crate) fn entry<'a>(spec: &'a Spec, field: &str, path: &str) -> Option<&'a Value> {
    spec.0.get(field)?.get(path)
}
