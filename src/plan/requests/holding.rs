//! Holds: only an existing object can be held, because a hold on a misspelt name would protect nothing.

use super::{ApiRequest, Refusal};
use seedbed_kinds::tables::key_table;
use seedbed_kinds::{self as kinds, hold};
use seedbed_model::{ClusterState, Key, Spec, suggest};

/// The object that the request puts on hold, if it creates a hold.
///
/// # Errors
/// When there is no such object, with the most similar one.
pub fn target(request: &ApiRequest<'_>, spec: &Spec) -> Result<Option<Key>, Refusal> {
    let Some(held) = hold::target(request.key, spec) else { return Ok(None) };
    if request.state.get(&held).is_some() {
        return Ok(Some(held));
    }
    Err(Refusal::new(404, format!("there is no {held} to hold")).hinting(hint(&held, request.state)))
}

fn hint(held: &Key, state: &ClusterState) -> String {
    if let Some(meant) = similar(held, state) {
        return format!("did you mean {meant}?");
    }
    if kinds::of(held).is_some() {
        return format!("{} lists all objects", suggest!("get {}", held.kind));
    }
    match similar_kind(held.kind.as_str()) {
        Some(kind) => format!("did you mean {}?", Key::in_project(kind, &held.project, &held.name)),
        None => format!("{} lists all objects", suggest!("status")),
    }
}

/// The same name in another project, or a similar name.
fn similar<'a>(held: &Key, state: &'a ClusterState) -> Option<&'a Key> {
    let of_kind = || state.objects.keys().filter(|key| key.kind == held.kind);
    let in_project = || of_kind().filter(|key| key.project == held.project);
    of_kind().find(|key| key.name == held.name).or_else(|| {
        let name = key_table::nearest(&held.name, in_project().map(|key| key.name.as_str()))?;
        in_project().find(|key| key.name == name)
    })
}

/// The kind with this name in paths, manifests or commands, or with a similar one.
fn similar_kind(word: &str) -> Option<&'static str> {
    let mut all = kinds::all().iter().map(|kind| kind.words());
    let meant = all.find(|words| [words.section, words.collection, words.noun].contains(&word)).map(|words| words.kind);
    meant.or_else(|| key_table::nearest(word, kinds::all().iter().map(|kind| kind.words().kind)))
}
