//! Kinds with their spec type erased: the interface for the rest of the program. Every [`Resource`] implements it.

use std::collections::BTreeMap;

use schemars::{Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};

use super::actuator::AnyActuator;
use super::column::Column;
use super::completion::{Completion, OtherObjects};
use super::empty_values::drop_empty;
use super::handling::Handling;
use super::lockout::{MemberAddress, ObjectChange};
use super::names::{KindNames, Scope, Texts, Variants};
use super::need::Need;
use super::problem::Problem;
use super::requirements::Requirements;
use super::resource::{Resource, VisibilityRule};
use super::unknown_fields;
use crate::declared_object::DeclaredObject;
use seedbed_model::{
    ClusterState, Config, Finding, Key, MemberName, Object, PlacementPolicy, ProjectName, ShellWords, Spec, Timestamp,
};

/// A kind in the registry. The methods are documented at [`Resource`]. For a spec that does not parse they return an
/// empty result, unless noted.
pub trait Kind: Send + Sync {
    /// See [`Resource::WORDS`].
    fn words(&self) -> KindNames;
    /// See [`Resource::PLACEMENT_POLICY`].
    fn placement_policy(&self) -> PlacementPolicy;
    /// See [`Resource::SCOPE`].
    fn scope(&self) -> Scope;
    /// See [`Resource::NAMES`].
    fn names(&self) -> &'static [&'static str];
    /// See [`Resource::READS`].
    fn reads(&self) -> &'static [&'static str];
    /// See [`Resource::HANDLING`].
    fn handling(&self) -> Handling;
    /// See [`Resource::TEXTS`].
    fn texts(&self) -> Texts;
    /// See [`Resource::COLUMNS`].
    fn columns(&self) -> &'static [Column];
    /// See [`Resource::example`].
    fn example(&self) -> Spec;
    /// The JSON Schema of the spec.
    fn schema(&self, generator: &mut SchemaGenerator) -> Schema;
    /// The fields of the spec.
    fn fields(&self) -> &'static [String];
    /// Parses a spec once for several checks.
    ///
    /// # Errors
    /// One problem, when the value is no spec of this kind.
    fn read(&self, spec: &Spec) -> Result<Box<dyn TypedSpec + '_>, Problem>;
    /// The stored form of a spec, with defaults filled in and empty values removed. Unknown fields are refused, unless
    /// the stored spec `held` has the same.
    ///
    /// # Errors
    /// One problem, when the value is no spec of this kind.
    fn normalise(&self, spec: &Spec, held: Option<&Spec>) -> Result<Spec, Problem>;
    /// See [`Resource::entities`].
    fn entities(&self, spec: &Spec) -> Vec<&'static str>;
    /// See [`Resource::variants`].
    fn variants(&self) -> Option<Variants>;
    /// See [`Resource::check`]. A spec that does not parse gives a problem.
    fn check(&self, key: &Key, spec: &Spec, members: &BTreeMap<MemberName, Config>) -> Vec<Problem>;
    /// See [`Resource::lint`].
    fn lint(&self, object: &dyn DeclaredObject) -> Vec<Finding>;
    /// See [`Resource::check_with_others`].
    fn check_with_others(&self, key: &Key, spec: &Spec, others: &mut dyn OtherObjects) -> Vec<Problem>;
    /// See [`Resource::needs`].
    fn needs(&self, key: &Key, spec: &Spec) -> Vec<Need>;
    /// See [`Resource::complete`].
    fn complete(&self, spec: &mut Spec, with: &mut Completion<'_>);
    /// See [`Resource::filled_in`].
    fn filled_in(&self, key: &Key, declared: &Spec, held: &Spec) -> Vec<String>;
    /// See [`Resource::absent_values`].
    fn absent_values(&self, key: &Key, spec: &Spec) -> Vec<(&'static str, &'static str)>;
    /// See [`Resource::edit`]. A spec that does not parse gives a problem.
    fn edit(&self, old: &Spec, new: &Spec) -> Vec<Problem>;
    /// See [`Resource::edit_local`]. Paths start at the member's keys: `["size"]`.
    fn edit_local(&self, spec: &Spec, old: &Config, new: &Config) -> Vec<Problem>;
    /// See [`Resource::is_permanent`].
    fn is_permanent(&self, key: &Key) -> bool;
    /// See [`Resource::companion`].
    fn companion(&self, key: &Key) -> Option<Key>;
    /// The companion that an object with this spec implies: see [`Resource::implied`].
    fn implied(&self, key: &Key, spec: &Spec) -> Option<(Key, Spec)>;
    /// See [`Resource::relocate`].
    ///
    /// # Errors
    /// Why the object has to stay where it is.
    fn relocate(&self, stored: &Object, spec: &Spec) -> Result<Spec, &'static str>;

    /// See [`Resource::project`].
    fn project(&self, key: &Key) -> Option<ProjectName>;
    /// See [`Resource::requirements`].
    fn requirements(&self, key: &Key, spec: &Spec, state: &ClusterState) -> Requirements;
    /// See [`Resource::forbidden`].
    fn forbidden(&self, project: &Config, spec: &Spec) -> Vec<Problem>;
    /// See [`Resource::owner`].
    fn owner<'k>(&self, key: &'k Key) -> Option<&'k str>;
    /// See [`Resource::beyond_sources`]. A spec that does not parse gives a problem.
    fn beyond_sources(&self, old: Option<&Spec>, new: &Spec) -> Vec<Problem>;
    /// See [`Resource::restarts`].
    fn restarts(&self, keys: &[&str]) -> Option<&'static str>;
    /// See [`Resource::needs_restart`].
    fn needs_restart(&self, object: &Object, changed: &Key, config_keys: &[&str]) -> bool;
    /// See [`Resource::cuts_off`].
    fn cuts_off(&self, change: &ObjectChange<'_>, members: &[MemberAddress<'_>]) -> Vec<String>;
    /// See [`Resource::needs_preflight`].
    fn needs_preflight(&self, spec: &Spec, own: &BTreeMap<MemberName, Config>, is_new: bool) -> bool;
    /// See [`Resource::declared_config`].
    fn declared_config(&self, name: &str, own: &Config) -> Config;
    /// See [`Resource::snapshot`].
    fn snapshot(&self, spec: &Spec) -> Option<Spec>;
    /// See [`Resource::rename_member`].
    fn rename_member(&self, key: &mut Key, spec: &mut Spec, from: &MemberName, to: &MemberName);
    /// See [`Resource::after_recovery`].
    fn after_recovery(&self, object: &mut Object, now: Timestamp) -> Option<String>;
    /// See [`Resource::argument_words`].
    fn argument_words(&self, key: &Key) -> ShellWords;
    /// See [`Resource::visibility`].
    fn visibility(&self) -> Option<VisibilityRule>;
    /// See [`Resource::shown`].
    fn shown(&self) -> Vec<(&'static str, serde_json::Value)>;
    /// See [`Resource::patch_is_put`].
    fn patch_is_put(&self) -> bool {
        false
    }
    /// See [`Resource::actuator`].
    fn actuator(&self) -> Option<&'static dyn AnyActuator>;
}

/// A parsed spec.
pub trait TypedSpec {
    /// See [`Resource::entities`].
    fn entities(&self) -> Vec<&'static str>;
    /// See [`Resource::check`].
    fn check(&self, key: &Key, members: &BTreeMap<MemberName, Config>) -> Vec<Problem>;
    /// See [`Resource::needs`].
    fn needs(&self, key: &Key) -> Vec<Need>;
}

struct Typed<'k, R: Resource> {
    kind: &'k R,
    spec: R::Spec,
}

impl<R: Resource> TypedSpec for Typed<'_, R> {
    fn entities(&self) -> Vec<&'static str> {
        Resource::entities(self.kind, &self.spec)
    }

    fn check(&self, key: &Key, members: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        Resource::check(self.kind, key, &self.spec, members)
    }

    fn needs(&self, key: &Key) -> Vec<Need> {
        Resource::needs(self.kind, key, &self.spec)
    }
}

fn parse<R: Resource>(spec: &Spec) -> Result<R::Spec, Problem> {
    R::Spec::deserialize(&spec.0).map_err(|cause| Problem::no_spec(R::WORDS.spoken, cause))
}

fn write<S: Serialize>(spec: &S) -> Spec {
    match serde_json::to_value(spec) {
        Ok(serde_json::Value::Object(map)) => Spec(map),
        Ok(_) | Err(_) => Spec::default(),
    }
}

impl<R: Resource> Kind for R {
    fn words(&self) -> KindNames {
        R::WORDS
    }

    fn placement_policy(&self) -> PlacementPolicy {
        R::PLACEMENT_POLICY
    }

    fn scope(&self) -> Scope {
        R::SCOPE
    }

    fn names(&self) -> &'static [&'static str] {
        R::NAMES
    }

    fn reads(&self) -> &'static [&'static str] {
        R::READS
    }

    fn handling(&self) -> Handling {
        R::HANDLING
    }

    fn texts(&self) -> Texts {
        R::TEXTS
    }

    fn columns(&self) -> &'static [Column] {
        R::COLUMNS
    }

    fn example(&self) -> Spec {
        Resource::example(self)
    }

    fn schema(&self, generator: &mut SchemaGenerator) -> Schema {
        generator.subschema_for::<R::Spec>()
    }

    fn fields(&self) -> &'static [String] {
        unknown_fields::fields::<R::Spec>(R::KIND)
    }

    fn read(&self, spec: &Spec) -> Result<Box<dyn TypedSpec + '_>, Problem> {
        Ok(Box::new(Typed { kind: self, spec: parse::<R>(spec)? }))
    }

    fn normalise(&self, spec: &Spec, held: Option<&Spec>) -> Result<Spec, Problem> {
        unknown_fields::refuse::<R::Spec>(R::WORDS, spec, held)?;
        let mut stored = write(&parse::<R>(spec)?);
        drop_empty(&mut stored);
        Ok(stored)
    }

    fn entities(&self, spec: &Spec) -> Vec<&'static str> {
        parse::<R>(spec).map(|typed| Resource::entities(self, &typed)).unwrap_or_default()
    }

    fn variants(&self) -> Option<Variants> {
        Resource::variants(self)
    }

    fn check(&self, key: &Key, spec: &Spec, members: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        match parse::<R>(spec) {
            Ok(typed) => Resource::check(self, key, &typed, members),
            Err(problem) => vec![problem],
        }
    }

    fn lint(&self, object: &dyn DeclaredObject) -> Vec<Finding> {
        Resource::lint(self, object)
    }

    fn check_with_others(&self, key: &Key, spec: &Spec, others: &mut dyn OtherObjects) -> Vec<Problem> {
        Resource::check_with_others(self, key, spec, others)
    }

    fn needs(&self, key: &Key, spec: &Spec) -> Vec<Need> {
        let needs = parse::<R>(spec).map(|typed| Resource::needs(self, key, &typed)).unwrap_or_default();
        // The search for users of an object considers only these kinds.
        debug_assert!(needs.iter().all(|need| R::NAMES.contains(&need.key.kind.as_str())), "{needs:?}");
        needs
    }

    fn complete(&self, spec: &mut Spec, with: &mut Completion<'_>) {
        if let Ok(mut typed) = parse::<R>(spec) {
            Resource::complete(self, &mut typed, with);
            *spec = write(&typed);
        }
    }

    fn filled_in(&self, key: &Key, declared: &Spec, held: &Spec) -> Vec<String> {
        match (parse::<R>(declared), parse::<R>(held)) {
            (Ok(declared), Ok(held)) => Resource::filled_in(self, key, &declared, &held),
            (Err(_), _) | (_, Err(_)) => Vec::new(),
        }
    }

    fn absent_values(&self, key: &Key, spec: &Spec) -> Vec<(&'static str, &'static str)> {
        parse::<R>(spec).map(|typed| Resource::absent_values(self, key, &typed)).unwrap_or_default()
    }

    fn edit(&self, old: &Spec, new: &Spec) -> Vec<Problem> {
        match (parse::<R>(old), parse::<R>(new)) {
            (Ok(old), Ok(new)) => Resource::edit(self, &old, &new),
            (Err(problem), _) | (_, Err(problem)) => vec![problem],
        }
    }

    fn edit_local(&self, spec: &Spec, old: &Config, new: &Config) -> Vec<Problem> {
        match parse::<R>(spec) {
            Ok(typed) => Resource::edit_local(self, &typed, old, new),
            Err(problem) => vec![problem],
        }
    }

    fn is_permanent(&self, key: &Key) -> bool {
        Resource::is_permanent(self, key)
    }

    fn companion(&self, key: &Key) -> Option<Key> {
        Resource::companion(self, key)
    }

    fn implied(&self, key: &Key, spec: &Spec) -> Option<(Key, Spec)> {
        let implied = Resource::implied(self, key, &parse::<R>(spec).ok()?)?;
        Some((Resource::companion(self, key)?, implied))
    }

    fn relocate(&self, stored: &Object, spec: &Spec) -> Result<Spec, &'static str> {
        let mut typed = parse::<R>(spec).map_err(|_| "this version cannot read it")?;
        Resource::relocate(self, stored, &mut typed).map(|()| write(&typed))
    }

    fn project(&self, key: &Key) -> Option<ProjectName> {
        Resource::project(self, key)
    }

    fn requirements(&self, key: &Key, spec: &Spec, state: &ClusterState) -> Requirements {
        parse::<R>(spec).map(|typed| Resource::requirements(self, key, &typed, state)).unwrap_or_default()
    }

    fn forbidden(&self, project: &Config, spec: &Spec) -> Vec<Problem> {
        parse::<R>(spec).map(|typed| Resource::forbidden(self, project, &typed)).unwrap_or_default()
    }

    fn owner<'k>(&self, key: &'k Key) -> Option<&'k str> {
        Resource::owner(self, key)
    }

    fn beyond_sources(&self, old: Option<&Spec>, new: &Spec) -> Vec<Problem> {
        match (old.map(parse::<R>).transpose(), parse::<R>(new)) {
            (Ok(old), Ok(new)) => Resource::beyond_sources(self, old.as_ref(), &new),
            (Err(problem), _) | (_, Err(problem)) => vec![problem],
        }
    }

    fn restarts(&self, keys: &[&str]) -> Option<&'static str> {
        Resource::restarts(self, keys)
    }

    fn needs_restart(&self, object: &Object, changed: &Key, config_keys: &[&str]) -> bool {
        Resource::needs_restart(self, object, changed, config_keys)
    }

    fn cuts_off(&self, change: &ObjectChange<'_>, members: &[MemberAddress<'_>]) -> Vec<String> {
        Resource::cuts_off(self, change, members)
    }

    fn needs_preflight(&self, spec: &Spec, own: &BTreeMap<MemberName, Config>, is_new: bool) -> bool {
        parse::<R>(spec).is_ok_and(|typed| Resource::needs_preflight(self, &typed, own, is_new))
    }

    fn declared_config(&self, name: &str, own: &Config) -> Config {
        Resource::declared_config(self, name, own)
    }

    fn snapshot(&self, spec: &Spec) -> Option<Spec> {
        Resource::snapshot(self, &parse::<R>(spec).ok()?)
    }

    fn rename_member(&self, key: &mut Key, spec: &mut Spec, from: &MemberName, to: &MemberName) {
        Resource::rename_member(self, key, spec, from, to);
    }

    fn after_recovery(&self, object: &mut Object, now: Timestamp) -> Option<String> {
        Resource::after_recovery(self, object, now)
    }

    fn argument_words(&self, key: &Key) -> ShellWords {
        Resource::argument_words(self, key)
    }

    fn visibility(&self) -> Option<VisibilityRule> {
        Resource::visibility(self)
    }

    fn shown(&self) -> Vec<(&'static str, serde_json::Value)> {
        Resource::shown(self)
    }

    fn patch_is_put(&self) -> bool {
        Resource::patch_is_put(self)
    }

    fn actuator(&self) -> Option<&'static dyn AnyActuator> {
        Resource::actuator(self)
    }
}
