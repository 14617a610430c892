//! Declares the frozen copy of a built-in kind whose spec has got new fields.

use serde::Serialize;
use serde::de::DeserializeOwned;

/// The fields that a frozen spec keeps among its unknown ones.
const ADDED: [&str; 8] =
    ["disposal", "follow_up", "from_kept", "identity", "lineage", "root_volume", "type", "undone_files"];

/// Converts between a frozen type and the current one, which have the same stored form.
pub fn convert<T: DeserializeOwned>(value: &impl Serialize) -> T {
    let mut stored = serde_json::to_value(value).expect("a spec has only text as keys");
    // An unknown field may hold anything, and the releases ignored a value that they could not read.
    T::deserialize(&stored).unwrap_or_else(|_| {
        remove_added(&mut stored);
        T::deserialize(&stored).expect("both types have the other fields")
    })
}

fn remove_added(stored: &mut serde_json::Value) {
    let Some(fields) = stored.as_object_mut() else { return };
    fields.retain(|name, _| !ADDED.contains(&name.as_str()));
    fields.get_mut("instance").into_iter().for_each(remove_added);
    let snapshots = fields.get_mut("snapshots").and_then(serde_json::Value::as_object_mut);
    snapshots.into_iter().flat_map(|snapshots| snapshots.values_mut()).for_each(remove_added);
}

/// The kind `$name` with the spec `$spec` does what `$current` does. It has the methods that the frozen kinds override.
macro_rules! frozen_kind {
    ($name:ident: $spec:ty = $current:path) => {
        /// The kind.
        pub struct $name;

        const _: () = {
            use std::borrow::Cow;
            use std::collections::BTreeMap;

            use schemars::{JsonSchema, Schema, SchemaGenerator};
            use seedbed_kinds::{
                AnyActuator, Column, Completion, DeclaredObject, Handling, KindNames, MemberAddress, Need,
                ObjectChange, OtherObjects, Problem, Requirements, Resource, Scope, Texts,
            };
            use seedbed_model::{
                ClusterState, Config, Finding, Key, MemberName, Object, PlacementPolicy, Spec, Timestamp,
            };
            use $current as Current;

            impl JsonSchema for $spec {
                fn schema_name() -> Cow<'static, str> {
                    <Current as Resource>::Spec::schema_name()
                }

                fn json_schema(generator: &mut SchemaGenerator) -> Schema {
                    <Current as Resource>::Spec::json_schema(generator)
                }
            }

            impl Resource for $name {
                type Spec = $spec;

                const WORDS: KindNames = Current::WORDS;
                const PLACEMENT_POLICY: PlacementPolicy = Current::PLACEMENT_POLICY;
                const SCOPE: Scope = Current::SCOPE;
                const NAMES: &'static [&'static str] = Current::NAMES;
                const READS: &'static [&'static str] = Current::READS;
                const HANDLING: Handling = Current::HANDLING;
                const TEXTS: Texts = Current::TEXTS;
                const COLUMNS: &'static [Column] = Current::COLUMNS;

                fn example(&self) -> Spec {
                    Current.example()
                }

                fn entities(&self, spec: &$spec) -> Vec<&'static str> {
                    Current.entities(&convert(spec))
                }

                fn check(&self, key: &Key, spec: &$spec, members: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
                    Current.check(key, &convert(spec), members)
                }

                fn lint(&self, object: &dyn DeclaredObject) -> Vec<Finding> {
                    Current.lint(object)
                }

                fn check_with_others(&self, key: &Key, spec: &Spec, others: &mut dyn OtherObjects) -> Vec<Problem> {
                    Current.check_with_others(key, spec, others)
                }

                fn needs(&self, key: &Key, spec: &$spec) -> Vec<Need> {
                    Current.needs(key, &convert(spec))
                }

                fn complete(&self, spec: &mut $spec, with: &mut Completion<'_>) {
                    let mut current = convert(spec);
                    Current.complete(&mut current, with);
                    *spec = convert(&current);
                }

                fn edit(&self, old: &$spec, new: &$spec) -> Vec<Problem> {
                    Current.edit(&convert(old), &convert(new))
                }

                fn requirements(&self, key: &Key, spec: &$spec, state: &ClusterState) -> Requirements {
                    Current.requirements(key, &convert(spec), state)
                }

                fn relocate(&self, stored: &Object, spec: &mut $spec) -> Result<(), &'static str> {
                    let mut current = convert(spec);
                    Current.relocate(stored, &mut current)?;
                    *spec = convert(&current);
                    Ok(())
                }

                fn cuts_off(&self, change: &ObjectChange<'_>, members: &[MemberAddress<'_>]) -> Vec<String> {
                    Current.cuts_off(change, members)
                }

                fn forbidden(&self, project: &Config, spec: &$spec) -> Vec<Problem> {
                    Current.forbidden(project, &convert(spec))
                }

                fn needs_restart(&self, object: &Object, changed: &Key, paths: &[&str]) -> bool {
                    Current.needs_restart(object, changed, paths)
                }

                fn needs_preflight(&self, spec: &$spec, own: &BTreeMap<MemberName, Config>, is_new: bool) -> bool {
                    Current.needs_preflight(&convert(spec), own, is_new)
                }

                fn snapshot(&self, spec: &$spec) -> Option<Spec> {
                    Current.snapshot(&convert(spec))
                }

                fn after_recovery(&self, object: &mut Object, now: Timestamp) -> Option<String> {
                    Current.after_recovery(object, now)
                }

                fn arguments(&self, key: &Key) -> String {
                    Current.arguments(key)
                }

                fn actuator(&self) -> Option<&'static dyn AnyActuator> {
                    Current.actuator()
                }
            }
        };
    };
}
