//! What a request may not newly set, although a stored object may have it. Manifests get a warning at most, because the
//! same file may be meant for LXD or Incus.

use std::collections::{BTreeMap, BTreeSet};

use super::{ApiRequest, Refusal};
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::{CLUSTER_GROUP, LAST_POWER};
use seedbed_kinds::project::Project;
use seedbed_kinds::tables::restricted::is_restricted;
use seedbed_model::{Config, Key, MemberName, Spec};

/// The keys `volatile.*` that every project may set, and the endings of further ones.
const HARMLESS: [&str; 4] = ["volatile.apply_template", "volatile.base_image", LAST_POWER, CLUSTER_GROUP];
const HARMLESS_ENDINGS: [&str; 2] = [".apply_quota", ".hwaddr"];

/// Refuses such values in an object that is to have this spec and these keys of its members.
pub fn refuse(request: &ApiRequest<'_>, spec: &Spec, placements: &BTreeMap<MemberName, Config>) -> Result<(), Refusal> {
    let stored = request.state.get(request.key);
    let mut keys = changed(&spec.config(), stored.map(|stored| stored.spec.config()).as_ref());
    for (member, own) in placements {
        keys.extend(changed(own, stored.and_then(|stored| stored.placements.get(member)).map(|held| &held.config)));
    }
    // The rule is for what has profiles: instances.
    if !spec.0.contains_key("profiles") {
        return Ok(());
    }
    refuse_volatile(request, &keys)
}

/// The keys that get a value that they did not have.
fn changed(new: &Config, old: Option<&Config>) -> BTreeSet<String> {
    let is_new = |key: &&String| new.value(key).is_some_and(|value| old.and_then(|old| old.value(key)) != Some(value));
    new.keys().filter(is_new).cloned().collect()
}

/// In a restricted project, the keys `volatile.*` are low-level ones.
fn refuse_volatile(request: &ApiRequest<'_>, keys: &BTreeSet<String>) -> Result<(), Refusal> {
    let Key { project, name, .. } = request.key;
    let config = request.state.get(&Project::key(project.as_str())).map(|it| it.spec.config()).unwrap_or_default();
    if !is_restricted(&config) || config.value("restricted.containers.lowlevel") == Some("allow") {
        return Ok(());
    }
    let is_harmless = |key: &str| HARMLESS.contains(&key) || HARMLESS_ENDINGS.iter().any(|end| key.ends_with(end));
    let Some(key) = keys.iter().find(|key| key.starts_with("volatile.") && !is_harmless(key)) else { return Ok(()) };
    Err(Refusal::new(400, format!("Setting {key:?} on container {name:?} in project {:?} is forbidden", project.0))
        .hinting("the project is restricted: see its restricted.containers.lowlevel"))
}
