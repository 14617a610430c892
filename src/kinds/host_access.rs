//! Access to the host that stored objects give, and whether the source that stored it has the grant now.
//!
//! A plan checks grants when a value is stored. That is not enough: a grant can be revoked, and release a5b9871b stored
//! values without a check because they had no effect. So they are checked again where they take effect.

use serde_json::Value;

use crate::directives::{self, SECRETS};
use crate::profile::is_heritable;
use crate::registry::inputs::{GrantCheck, Inputs, WithheldAccess};
use crate::registry::{Problem, Resource as _};
use crate::server::METRICS_AUTHENTICATION;
use crate::source::{SourceKind, SourceSpec};
use crate::tables::capability::{self, Support};
use crate::tables::grant;
use seedbed_model::{ApplyMode, Key, Object, ProjectName, Spec};

const CONFIG: &str = "config";
const DEVICES: &str = "devices";
const PROFILES: &str = "profiles";
const PHYSICAL: &str = "physical";

/// A key or a device that gives access to the host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostAccess {
    /// `config` or `devices`.
    field: &'static str,
    name: String,
    /// What it permits, as a clause.
    pub why: &'static str,
    /// Whether every release has refused it from sources without the grant, also through a profile.
    pub was_always_checked: bool,
    /// Whether it is an interface that gets the access from its network.
    pub is_through_network: bool,
}

impl HostAccess {
    /// Its value in a spec.
    pub fn value_in<'a>(&self, spec: &'a Spec) -> Option<&'a Value> {
        spec.0.get(self.field)?.get(&self.name).filter(|value| *value != "")
    }

    /// Its path in the object.
    pub fn path(&self) -> [&str; 2] {
        [self.field, &self.name]
    }

    /// The key or the device in a sentence.
    pub fn shown(&self) -> String {
        format!("{}`{}`", if self.field == DEVICES { "the device " } else { "" }, self.name)
    }

    /// The refusal for a source that declares it, or that names the profile `through`.
    pub fn refusal(&self, through: Option<&Key>) -> Problem {
        match through {
            None => grant::problem(&self.path(), &self.shown(), self.why),
            Some(profile) => grant::problem(&[], &format!("{} of {profile}", self.shown()), self.why),
        }
    }

    /// Whether the source that owns `object` has stored it, and not a person. A merge records no declaration.
    pub fn is_from_source(&self, object: &Object, source: &SourceSpec) -> bool {
        let is_declared = object.applied.as_ref().is_some_and(|applied| self.value_in(applied).is_some());
        is_declared || is_merged(object, source) && !self.was_always_checked
    }
}

fn is_merged(object: &Object, source: &SourceSpec) -> bool {
    source.merge || object.management.apply == ApplyMode::Merge
}

/// Whether the instances on a network get an interface of the host.
pub fn is_physical(network: &Spec) -> bool {
    network.text("type") == PHYSICAL
}

/// The access that an instance, a profile or the server configuration gives. `is_physical` is asked for the networks of its
/// interfaces.
pub fn of(key: &Key, spec: &Spec, is_physical: &dyn Fn(&Key) -> bool) -> Vec<HostAccess> {
    let new = |field, name: &str, why| HostAccess {
        field,
        name: name.to_owned(),
        why,
        was_always_checked: false,
        is_through_network: false,
    };
    if *key == Key::server() {
        let open =
            spec.config_entries().filter(|(name, value)| *name == METRICS_AUTHENTICATION && grant::opens(name, value));
        return open.map(|(name, _)| new(CONFIG, name, "shows the metrics to everyone")).collect();
    }
    // Only instances and profiles have this directive.
    if !directives::has(key, SECRETS) {
        return Vec::new();
    }
    let keys = spec.config_entries().filter_map(|(name, value)| {
        let why = grant::host_power(name, value)?;
        (capability::of("instance", name, value)?.support == Support::Works).then(|| new(CONFIG, name, why))
    });
    let devices = grant::devices(spec).into_iter().filter_map(|(name, device)| {
        if let Some(why) = grant::reach(&device) {
            let was_always_checked = matches!(device.value("type"), Some("disk" | "proxy"));
            return Some(HostAccess { was_always_checked, ..new(DEVICES, &name, why) });
        }
        let network = Key::in_project("network", &key.project, device.value("network")?);
        let why = grant::host_power_of_type(PHYSICAL).filter(|_| is_physical(&network))?;
        Some(HostAccess { is_through_network: true, ..new(DEVICES, &name, why) })
    });
    keys.chain(devices).collect()
}

/// The settings of a source that lacks the grant. A source that is missing or unreadable lacks it too.
pub fn ungranted(source: Option<&Object>) -> Option<SourceSpec> {
    let spec: SourceSpec = source.and_then(|source| source.spec.read().ok()).unwrap_or_default();
    (!spec.may_be_raw()).then_some(spec)
}

/// The access that `source` has stored in its `object` and has no grant for.
pub fn withheld_in(object: &Object, source: Option<&Object>, is_physical: &dyn Fn(&Key) -> bool) -> Vec<HostAccess> {
    let mut all = of(&object.key, &object.spec, is_physical);
    all.retain(|access| ungranted(source).is_some_and(|source| access.is_from_source(object, &source)));
    all
}

/// Checks an instance together with its profiles, which `inputs` has. Nothing is read unless one of them gives access.
pub(crate) fn check<E>(
    (key, spec): (&Key, &Spec),
    inputs: &Inputs,
    get: &dyn Fn(&Key) -> Result<Option<Object>, E>,
) -> Result<GrantCheck, E> {
    let mut check = GrantCheck::default();
    for (holder, access) in effective(key, spec, inputs) {
        let own = ungranted_owner(holder, get, &mut check)?.filter(|(it, source)| access.is_from_source(it, source));
        let owned = match own {
            None if holder != key && !access.was_always_checked => {
                ungranted_owner(key, get, &mut check)?.filter(|(it, source)| has_named(it, source, &holder.name))
            }
            own => own,
        };
        check.withheld.extend(owned.and_then(|(object, _)| {
            Some(WithheldAccess {
                config_key: (access.field == CONFIG).then(|| access.name.clone()),
                what: format!("{} of {holder}", access.shown()),
                source: object.management.source?,
            })
        }));
    }
    // A change of the instance itself starts an attempt anyway.
    check.versions.remove(key);
    Ok(check)
}

/// The access that no later profile and no own value overrides, with the object that gives it.
fn effective<'a>(key: &'a Key, spec: &'a Spec, inputs: &'a Inputs) -> Vec<(&'a Key, HostAccess)> {
    let profile = |name: &str| {
        let input = inputs.iter().find(|input| is_heritable(&input.key) && input.key.name == name)?;
        Some((&input.key, &input.content.as_ref()?.spec))
    };
    // An instance looks up the networks of its profiles in its own project.
    let has_physical = |network: &Key| {
        inputs.get(&Key { project: key.project.clone(), ..network.clone() }).is_some_and(|it| is_physical(&it.spec))
    };
    let mut found: Vec<(&Key, HostAccess)> = Vec::new();
    for (holder, spec) in profile_names(spec).into_iter().filter_map(profile).chain([(key, spec)]) {
        found.retain(|(_, earlier)| earlier.value_in(spec).is_none());
        found.extend(of(holder, spec, &has_physical).into_iter().map(|access| (holder, access)));
    }
    found
}

fn profile_names(instance: &Spec) -> Vec<&str> {
    let listed = instance.0.get(PROFILES).and_then(Value::as_array);
    listed.map_or_else(|| vec![ProjectName::DEFAULT], |names| names.iter().filter_map(Value::as_str).collect())
}

/// Whether the source of an instance has given it a profile, and not a person.
fn has_named(instance: &Object, source: &SourceSpec, profile: &str) -> bool {
    is_merged(instance, source) || instance.applied.as_ref().is_some_and(|it| profile_names(it).contains(&profile))
}

/// A stored object and its source, if that lacks the grant.
fn ungranted_owner<E>(
    key: &Key,
    get: &dyn Fn(&Key) -> Result<Option<Object>, E>,
    check: &mut GrantCheck,
) -> Result<Option<(Object, SourceSpec)>, E> {
    let mut read = |key: &Key| {
        let object = get(key)?;
        check.versions.insert(key.clone(), object.as_ref().map(Object::version));
        Ok(object)
    };
    let Some(object) = read(key)? else { return Ok(None) };
    let Some(name) = &object.management.source else { return Ok(None) };
    Ok(ungranted(read(&SourceKind::key(name))?.as_ref()).map(|source| (object, source)))
}
