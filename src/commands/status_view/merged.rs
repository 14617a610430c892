//! A Seedbed cluster stores no declaration of what is merged, so it cannot find the drift of those values.

use serde_json::{Map, Value, json};

use seedbed_api::{DriftRequest, ObjectsReply};
use seedbed_kinds::directives;
use seedbed_kinds::source::{SourceKind, SourceSpec};
use seedbed_kinds::{Resource as _, secrets};
use seedbed_model::{ApplyMode, Declared, Key, Object, Spec, plural, suggest};
use seedbed_terminal::screen::Screen;

/// The objects of a request that have values which no stored declaration covers.
pub fn merged_objects(request: &DriftRequest, reply: &ObjectsReply) -> Vec<Key> {
    let sources = reply.objects.iter().filter(|object| is_merging_source(object));
    let merging_sources: Vec<&str> = sources.map(|source| source.key.name.as_str()).collect();
    let is_merged = |object: &&Object| {
        let owner = object.management.source.as_deref();
        if request.source.is_some() && owner != request.source.as_deref() {
            return false;
        }
        let manifest = request.desired.as_ref().and_then(|desired| {
            desired.objects.get(&object.key).or_else(|| desired.objects.get(&object.key.unlocated()))
        });
        match (object.management.apply, manifest) {
            (ApplyMode::Merge, _) => true,
            (ApplyMode::Override, Some(manifest)) => exceeds_declaration(manifest, object, reply),
            (ApplyMode::Override, None) => owner.is_some_and(|owner| merging_sources.contains(&owner)),
            (ApplyMode::IfNotPresent | ApplyMode::Ignore, _) => false,
        }
    };
    reply.objects.iter().filter(is_merged).map(|object| object.key.clone()).collect()
}

fn is_merging_source(object: &Object) -> bool {
    object.key == SourceKind::key(&object.key.name) && object.spec.read::<SourceSpec>().is_ok_and(|spec| spec.merge)
}

/// Whether a manifest sets a key that the last declaration of its object lacks. A reply does not show that of a secret.
fn exceeds_declaration(manifest: &Declared, object: &Object, reply: &ObjectsReply) -> bool {
    let Some(Spec(declaration)) = secrets::declaration(object) else { return true };
    let mut values = directives::without(&object.key, manifest.spec.clone());
    for name in reply.hidden.get(&object.key.to_string()).into_iter().flatten() {
        secrets::take(&mut values, name);
    }
    has_further_key(&values.0, Some(declaration))
}

fn has_further_key(values: &Map<String, Value>, known: Option<&Map<String, Value>>) -> bool {
    values.iter().any(|(name, value)| {
        let held = known.and_then(|known| known.get(name));
        match value {
            Value::Object(inner) => has_further_key(inner, held.and_then(Value::as_object)),
            Value::String(text) => held.is_none() && !text.is_empty(),
            Value::Array(items) => held.is_none() && !items.is_empty(),
            Value::Bool(is_set) => held.is_none() && *is_set,
            Value::Number(number) => held.is_none() && number.as_u64() != Some(0),
            Value::Null => false,
        }
    })
}

/// Names these objects, even with `-q`.
pub fn warn_of_merged(keys: &[Key], screen: Screen) {
    let Some(first) = keys.first() else { return };
    let more = if keys.len() > 1 { ", …" } else { "" };
    Screen { is_quiet: false, ..screen }.say(&format!(
        "warning: some values of {} are neither compared nor repaired ({first}{more}): they were merged, or no \
         apply has declared them. To find a changed value: {}, with --source NAME if a source owns it",
        plural(keys.len(), "object"),
        suggest!("plan PATH --merge")
    ));
}

/// Adds the same objects to a JSON report, if there are any.
pub fn add_merged(keys: &[Key], report: &mut Value) {
    if !keys.is_empty() {
        report["uncompared_objects"] = json!(keys);
    }
}
