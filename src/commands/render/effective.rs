//! The values that an object will have: with their types, and for an instance with those of its profiles. Pure.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::masking::Concealed;
use super::set::RenderedSet;
use seedbed_kinds::project::{Project, with_default_features};
use seedbed_kinds::tables::form::{Base, Form};
use seedbed_kinds::tables::key_table::lookup_any;
use seedbed_kinds::tables::value::{read_bool, read_size};
use seedbed_kinds::{self as kinds, Resource as _, device, directives, secrets};
use seedbed_model::{ApplyMode, Config, Declared, Key, Policy, ProjectName, Spec};
use seedbed_plan::effective::is_instance;

const CONFIG: &str = "config";
const DEVICES: &str = "devices";
const MEMBERS: &str = "members";
const PROFILES: &str = "profiles";

/// The fields of a declaration as a manifest has them, without its name.
pub fn declared_fields(declared: &Declared) -> Map<String, Value> {
    let mut fields = declared.spec.0.clone();
    for (name, text) in declared.here.iter() {
        fields.entry(CONFIG).or_insert(Value::Null)[name] = text.as_str().into();
    }
    if !declared.members.is_empty() {
        fields.insert(MEMBERS.to_owned(), serde_json::json!(declared.members));
    }
    let Policy { apply, protect, delete } = declared.policy;
    fields.extend(apply.map(|mode| ("apply".to_owned(), mode.to_string().into())));
    fields.extend(protect.map(|flag| ("protect".to_owned(), flag.into())));
    fields.extend(delete.map(|may| ("delete".to_owned(), Policy::delete_word(may).into())));
    fields
}

/// The effective form of one object.
#[derive(Clone, Default)]
pub struct EffectiveObject<'s> {
    pub fields: Map<String, Value>,
    /// The profile that gives a key or a device, by its path. The object has the others itself.
    pub inherited: BTreeMap<String, &'s Key>,
    /// The profiles whose content is not declared.
    pub unknown_profiles: Vec<String>,
    /// The paths of the values that are not known, or only in part.
    pub unknown_values: Vec<String>,
}

/// Derives the objects of one set.
pub struct EffectiveSet<'s> {
    set: &'s RenderedSet,
    /// The profiles whose content is declared, by the key under which they are stored.
    profiles: BTreeMap<Key, (&'s Key, EffectiveObject<'s>)>,
}

impl<'s> EffectiveSet<'s> {
    pub fn of(set: &'s RenderedSet) -> Self {
        let mut all = Self { set, profiles: BTreeMap::new() };
        for (key, declared) in set.desired.objects.iter().filter(|(key, _)| kinds::profile::is_heritable(key)) {
            // Such a declaration leaves an existing profile as it is.
            if declared.policy.apply != Some(ApplyMode::Ignore) {
                all.profiles.insert(all.stored_key(key), (key, all.own(key, declared)));
            }
        }
        all
    }

    /// A project without profiles of its own has those of `default`.
    fn stored_key(&self, key: &Key) -> Key {
        let config = |project: &ProjectName| {
            let declared = self.set.desired.objects.get(&Project::key(project.as_str()))?;
            Some(with_default_features(declared.spec.config()))
        };
        kinds::effective_key(key, config)
    }

    pub fn object(&self, key: &Key, declared: &Declared) -> EffectiveObject<'s> {
        let mut object = self.own(key, declared);
        if is_instance(key) {
            let needs = kinds::of(key).map(|kind| kind.needs(key, &profiles_only(declared))).unwrap_or_default();
            let profiles: Vec<Key> = needs.into_iter().map(|need| need.key).collect();
            object.fields.insert(PROFILES.to_owned(), profiles.iter().map(|key| key.name.as_str()).collect());
            // The object's own values win, and then those of later profiles.
            for profile in profiles.iter().rev() {
                self.inherit(&mut object, profile);
            }
            object.unknown_profiles.reverse();
            for field in [CONFIG, DEVICES] {
                object.fields.entry(field).or_insert_with(|| Map::new().into());
            }
        }
        object.unknown_values.sort();
        object
    }

    /// A device is inherited as a whole.
    fn inherit(&self, object: &mut EffectiveObject<'s>, profile: &Key) {
        let Some((declared_as, content)) = self.profiles.get(&self.stored_key(profile)) else {
            object.unknown_profiles.push(profile.name.clone());
            return;
        };
        for field in [CONFIG, DEVICES] {
            for (name, value) in content.fields.get(field).and_then(Value::as_object).into_iter().flatten() {
                let own = object.fields.entry(field).or_insert(Value::Null);
                if own.get(name).is_some() {
                    continue;
                }
                own[name] = value.clone();
                let path = format!("{field}.{name}");
                let is_part = |unknown: &&String| match unknown.strip_prefix(&path) {
                    Some(rest) => rest.is_empty() || field == DEVICES && rest.starts_with('.'),
                    None => false,
                };
                object.unknown_values.extend(content.unknown_values.iter().filter(is_part).cloned());
                object.inherited.insert(path, declared_as);
            }
        }
    }

    /// The object without its profiles.
    fn own(&self, key: &Key, declared: &Declared) -> EffectiveObject<'s> {
        let mut fields = declared_fields(declared);
        let concealed = self.set.concealed.get(key).into_iter().flatten();
        let unknown_values: Vec<String> = concealed.map(|(path, _)| path.clone()).collect();
        // A secret that is only listed keeps its stored value.
        for name in unknown_values.iter().filter_map(|path| path.strip_prefix("config.")) {
            let config = fields.entry(CONFIG).or_insert(Value::Null);
            if config.get(name).is_none() {
                config[name] = Value::Null;
            }
        }

        let entities = self.set.entities.get(key).map(Vec::as_slice).unwrap_or_default();
        if let Some(config) = fields.get_mut(CONFIG) {
            self.type_values(key, CONFIG, entities, config);
        }
        for (member, config) in fields.get_mut(MEMBERS).and_then(Value::as_object_mut).into_iter().flatten() {
            self.type_values(key, &format!("{MEMBERS}.{member}"), entities, config);
        }
        for (name, config) in fields.get_mut(DEVICES).and_then(Value::as_object_mut).into_iter().flatten() {
            let texts = config.as_object().into_iter().flatten();
            let texts: Config = texts.filter_map(|(name, value)| Some((name.as_str(), value.as_str()?))).collect();
            self.type_values(key, &format!("{DEVICES}.{name}"), &device::entities_of(&texts), config);
        }
        EffectiveObject { fields, unknown_values, ..EffectiveObject::default() }
    }

    /// Types a map of configuration keys in place. An empty value unsets its key.
    fn type_values(&self, key: &Key, prefix: &str, entities: &[&str], config: &mut Value) {
        let Some(config) = config.as_object_mut() else { return };
        let has_concealed = self.set.concealed.contains_key(key);
        let has_escapes = directives::has(key, directives::SECRETS);
        config.retain(|name, value| {
            let concealed = if has_concealed { self.set.concealed(key, &format!("{prefix}.{name}")) } else { None };
            match (concealed, value.as_str()) {
                (Some(Concealed::Reference | Concealed::Masked), _) => *value = Value::Null,
                (_, Some("")) => return false,
                (_, Some(text)) => {
                    let text = if has_escapes { secrets::unescaped(text) } else { text };
                    *value = typed(lookup_any(entities, name).map_or(Form::TEXT, |info| info.form), text);
                }
                (_, None) => {}
            }
            true
        });
    }
}

/// The spec of an instance with nothing but its list of profiles, which has a default.
fn profiles_only(declared: &Declared) -> Spec {
    let profiles = declared.spec.0.get(PROFILES).map(|names| (PROFILES.to_owned(), names.clone()));
    Spec(profiles.into_iter().collect())
}

/// A value that has no other type stays text, such as `50%` of memory or the range `0-3` of processors.
fn typed(form: Form, text: &str) -> Value {
    let item = |text: &str| {
        let mut bases = [form.base].into_iter().chain(form.or);
        bases.find_map(|base| scalar(base, text)).unwrap_or_else(|| text.into())
    };
    if form.is_list { text.split(',').map(str::trim).map(item).collect() } else { item(text) }
}

fn scalar(base: Base, text: &str) -> Option<Value> {
    match base {
        Base::Bool => read_bool(text).map(Value::from),
        Base::Integer | Base::Cpus => text.parse::<i64>().ok().map(Value::from),
        Base::Size | Base::Memory => read_size(text).map(Value::from),
        _ => None,
    }
}
