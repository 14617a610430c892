//! Implied objects and effective projects: the default profile that a project brings along, and the project that an
//! object is really stored in.

use std::borrow::{Borrow, Cow};
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use super::merge::{merge_stored, with_absent};
use super::{locations, merged_values};
use crate::context::{HostedBy, Mode, WantedObjects};
use crate::rules::ownership;
use seedbed_kinds::project::{FEATURES_BY_DEFAULT, Project, with_default_features};
use seedbed_kinds::{self as kinds, Resource as _, effective_key};
use seedbed_model::{
    ApplyMode, ClusterState, CollectMap as _, Config, Declared, Desired, Key, Object, Place, ProjectName, Spec,
    read_bool,
};

/// All desired objects, declared and implied, under their effective keys.
pub fn expand<'a>(desired: &'a Desired, state: &ClusterState, mode: Mode, hosts: HostedBy) -> WantedObjects<'a> {
    let features = |project: &ProjectName| features(project, &desired.objects, state, mode);
    let mut wanted = WantedObjects::new();
    for (key, declared) in &desired.objects {
        // Two projects without profiles of their own may both declare the same profile of the default project. Equal
        // declarations are no conflict; different ones were reported when the files were read.
        for effective in locations::keys(effective_key(key, features), declared, (desired, hosts), state) {
            let mut declared = locations::declaration(&effective, declared, state);
            if kinds::of(key).is_some_and(|kind| kind.project(key).is_some()) {
                declared.to_mut().spec = with_empty_features_off(&declared.spec, state.get(key));
            }
            if let Some(earlier) = wanted.remove(&effective) {
                declared = Cow::Owned(merged_declarations(earlier.into_owned(), declared.into_owned()));
            }
            wanted.insert(effective, declared);
        }
    }
    // An ignored object that does not exist counts as undeclared, so that no other object may refer to it.
    wanted.retain(|key, declared| declared.policy.apply != Some(ApplyMode::Ignore) || state.get(key).is_some());
    for (key, implied) in companions(&wanted, state, mode) {
        match wanted.get_mut(&key) {
            Some(explicit) => add_devices(&mut explicit.to_mut().spec, &implied.spec),
            None => {
                let spec = implied.declaration(state.get(&key));
                wanted.extend(
                    spec.map(|spec| (key, Cow::Owned(Declared { spec, at: implied.at, ..Declared::default() }))),
                );
            }
        }
    }
    wanted
}

/// The effective keys of the objects that are declared themselves.
pub fn explicit(desired: &Desired, state: &ClusterState, mode: Mode, hosts: HostedBy) -> BTreeSet<Key> {
    let effective = |key: &Key| effective_key(key, |project| features(project, &desired.objects, state, mode));
    desired
        .objects
        .iter()
        .flat_map(|(key, declared)| locations::keys(effective(key), declared, (desired, hosts), state))
        .collect()
}

/// The configuration of a project after the plan; `None` when it neither exists nor is declared.
pub fn features(
    project: &ProjectName,
    wanted: &BTreeMap<Key, impl Borrow<Declared>>,
    state: &ClusterState,
    mode: Mode,
) -> Option<Config> {
    let key = Project::key(project.as_str());
    let stored = state.get(&key);
    let declared = wanted.get(&key).map(Borrow::borrow).filter(|declared| !ownership::is_left_alone(declared, stored));
    match (stored, declared) {
        (Some(stored), Some(declared)) => {
            let mode = ownership::mode(declared, mode);
            let merged = merge_stored(&Project, stored, &with_empty_features_off(&declared.spec, Some(stored)), mode);
            Some(match mode {
                Mode::Declarative => with_default_features(with_absent(&Project, merged, stored).config()),
                Mode::Merge => merged.config(),
            })
        }
        (Some(stored), None) => Some(stored.spec.config()),
        (None, Some(declared)) => Some(with_default_features(declared.spec.config())),
        (None, None) => None,
    }
}

/// As in LXD, a project that is created with an empty value for a feature does not get the feature.
fn with_empty_features_off(declared: &Spec, stored: Option<&Object>) -> Spec {
    let mut spec = declared.clone();
    for (name, _) in declared.config_entries().filter(|(name, it)| it.is_empty() && FEATURES_BY_DEFAULT.contains(name))
    {
        if stored.is_none_or(|stored| stored.spec.config().value(name).and_then(read_bool) == Some(false)) {
            spec.0["config"][name] = "false".into();
        }
    }
    spec
}

/// The configuration of a stored project.
pub fn stored_features(project: &ProjectName, state: &ClusterState) -> Option<Config> {
    state.get(&Project::key(project.as_str())).map(|project| project.spec.config())
}

/// The implied objects, each with the declared object that implies it.
pub fn implied(desired: &Desired, state: &ClusterState, mode: Mode) -> BTreeMap<Key, Key> {
    let pair = |key: &Key| {
        let (companion, _) = companion(key, &Spec::default(), &desired.objects, state, mode)?;
        Some((companion, key.clone()))
    };
    desired.objects.keys().filter_map(pair).collect_map()
}

/// The companion that an object with this declaration implies, under the planned configuration of its project.
fn companion(
    key: &Key,
    declared: &Spec,
    wanted: &BTreeMap<Key, impl Borrow<Declared>>,
    state: &ClusterState,
    mode: Mode,
) -> Option<(Key, Spec)> {
    let kind = kinds::of(key)?;
    kind.companion(key)?;
    let mut spec = declared.clone();
    if let Some(project) = kind.project(key) {
        spec.set_config(&features(&project, wanted, state, mode)?);
    }
    kind.implied(key, &spec)
}

fn merged_declarations(earlier: Declared, later: Declared) -> Declared {
    let mut spec = earlier.spec;
    for (field, value) in later.spec.0 {
        match (spec.0.get_mut(&field), value) {
            (Some(Value::Object(map)), Value::Object(more)) => map.extend(more),
            (_, value) => {
                spec.0.insert(field, value);
            }
        }
    }
    Declared { spec, policy: earlier.policy.overlaid(later.policy), ..earlier }
}

/// The companion that a declared object implies.
struct Implied {
    spec: Spec,
    /// The devices that the last applied declaration implied.
    before: Map<String, Value>,
    at: Place,
}

fn companions(wanted: &WantedObjects<'_>, state: &ClusterState, mode: Mode) -> Vec<(Key, Implied)> {
    let declared = wanted.iter().filter(|(key, declared)| !ownership::is_left_alone(declared, state.get(key)));
    let one = |(key, declared): (&Key, &Cow<'_, Declared>)| {
        let of = |spec: &Spec| companion(key, spec, wanted, state, mode);
        let (companion, spec) = of(&declared.spec)?;
        let before =
            state.get(key).and_then(|stored| of(&*merged_values::declaration(stored)?)).map(|(_, spec)| devices(&spec));
        let before = before.filter(|_| ownership::mode(declared, mode) == Mode::Declarative).unwrap_or_default();
        Some((companion, Implied { spec, before, at: declared.at.clone() }))
    };
    declared.filter_map(one).collect()
}

impl Implied {
    /// The declaration of a companion that the files do not declare. A new one is declared completely. An existing one
    /// keeps its last declaration, with the devices that its project implies now. `None` when the companion is not
    /// affected.
    fn declaration(&self, stored: Option<&Object>) -> Option<Spec> {
        let Some(stored) = stored else { return Some(self.spec.clone()) };
        let now = devices(&self.spec);
        if now.is_empty() && self.before.is_empty() {
            return None;
        }
        let mut spec = stored.applied.clone().unwrap_or_default();
        let mut kept = devices(&spec);
        kept.retain(|name, device| self.before.get(name) != Some(device));
        for (name, device) in now {
            kept.entry(name).or_insert(device);
        }
        spec.0.insert("devices".to_owned(), Value::Object(kept));
        Some(spec)
    }
}

fn devices(spec: &Spec) -> Map<String, Value> {
    spec.0.get("devices").and_then(Value::as_object).cloned().unwrap_or_default()
}

// The companion's own declaration takes precedence.
fn add_devices(explicit: &mut Spec, implied: &Spec) {
    let more = devices(implied);
    if more.is_empty() {
        return;
    }
    let devices = explicit.0.entry("devices").or_insert_with(|| Value::Object(Map::new()));
    if let Value::Object(devices) = devices {
        for (name, device) in more {
            devices.entry(name).or_insert(device);
        }
    }
}
