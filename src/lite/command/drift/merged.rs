//! A Seedbed cluster stores no declaration of what is merged, so it cannot find the drift of those values.

use crate::session::{Session, failure};
use seedbed_api::DriftRequest;
use seedbed_kinds::source::{SourceKind, SourceSpec};
use seedbed_kinds::{Resource as _, secrets};
use seedbed_model::{ApplyMode, Key, Object, plural};
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Screen;

/// The objects of a request whose values were merged. An LXD or Incus has none: its inventory has digests of those values.
pub async fn uncompared(request: &DriftRequest, session: &Session) -> Result<Vec<Key>, Failure> {
    if session.lxd().is_some() {
        return Ok(Vec::new());
    }
    let keys: Vec<Key> = request.desired.iter().flat_map(|desired| desired.objects.keys().cloned()).collect();
    let objects = session.target().read(&keys).await.map_err(failure)?.objects;
    let merging_sources: Vec<&str> =
        objects.iter().filter(|object| is_merging_source(object)).map(|source| source.key.name.as_str()).collect();
    let is_merged = |object: &&Object| {
        let owner = object.management.source.as_deref();
        if request.source.is_some() && owner != request.source.as_deref() {
            return false;
        }
        let is_named = request.desired.as_ref().is_some_and(|desired| desired.declares(&object.key));
        match object.management.apply {
            ApplyMode::Merge => true,
            ApplyMode::Override if is_named => secrets::declaration(object).is_none(),
            ApplyMode::Override => owner.is_some_and(|owner| merging_sources.contains(&owner)),
            ApplyMode::IfNotPresent | ApplyMode::Ignore => false,
        }
    };
    Ok(objects.iter().filter(is_merged).map(|object| object.key.clone()).collect())
}

fn is_merging_source(object: &Object) -> bool {
    object.key == SourceKind::key(&object.key.name) && object.spec.read::<SourceSpec>().is_ok_and(|spec| spec.merge)
}

/// Names them, even with `-q`.
pub fn warn(keys: &[Key], screen: Screen) {
    let Some(first) = keys.first() else { return };
    let more = if keys.len() > 1 { ", …" } else { "" };
    Screen { is_quiet: false, ..screen }.say(&format!(
        "warning: the values of {} are not compared ({first}{more}): a merge or a command stores no declaration. \
         To find a changed value: seedbed plan PATH",
        plural(keys.len(), "object")
    ));
}
