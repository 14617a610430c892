//! The interface that a kind implements. Everything except the spec, the names and the placement policy has a default,
//! so a kind without an actuator takes about thirty lines.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::actuator::AnyActuator;
use super::column::Column;
use super::completion::{Completion, OtherObjects};
use super::handling::Handling;
use super::lockout::{MemberAddress, ObjectChange};
use super::names::{KindNames, Scope, Texts, Variants};
use super::need::Need;
use super::problem::Problem;
use super::requirements::Requirements;
use crate::declared_object::DeclaredObject;
use seedbed_model::{
    ClusterState, Config, Finding, Key, MemberName, Object, PlacementPolicy, ProjectName, ShellWords, Spec, Timestamp,
    words,
};

/// A resource kind with its spec as a type.
pub trait Resource: Send + Sync + 'static {
    /// The part of an object that all members share: `description`, `config`, `driver` …
    type Spec: DeserializeOwned + Serialize + JsonSchema + Send + Sync + 'static;

    /// Its names in keys, manifests, paths and commands.
    const WORDS: KindNames;
    /// Its name in keys.
    const KIND: &'static str = Self::WORDS.kind;
    /// The members on which its objects are realised.
    const PLACEMENT_POLICY: PlacementPolicy;
    /// Whether its objects belong to projects.
    const SCOPE: Scope = Scope::Cluster;
    /// The kinds that its objects may refer to; see [`Resource::needs`].
    const NAMES: &'static [&'static str] = &[];
    /// The kinds whose objects [`Resource::complete`] reads, in addition to the object itself.
    const READS: &'static [&'static str] = &[];
    /// The settings that apply to all of its objects.
    const HANDLING: Handling = Handling::USUAL;
    /// Messages that LXD words differently for this kind.
    const TEXTS: Texts = Texts::USUAL;
    /// The columns of its list on the command line.
    const COLUMNS: &'static [Column] = Column::USUAL;

    /// The object of this name in the default project.
    fn key(name: &str) -> Key
    where
        Self: Sized,
    {
        Key::new(Self::KIND, name)
    }

    /// A minimal valid spec, for examples, tests and the simulation.
    fn example(&self) -> Spec {
        Spec::default()
    }

    /// The entities of the key table with the configuration keys of this spec: `["storage-zfs"]`.
    fn entities(&self, spec: &Self::Spec) -> Vec<&'static str> {
        let _ = spec;
        Vec::new()
    }

    /// The field that selects the set of configuration keys, such as `driver`; `None` when all objects have the same
    /// keys.
    fn variants(&self) -> Option<Variants> {
        None
    }

    /// Validates the object, in addition to the checks of the key table. Needs no cluster.
    fn check(&self, key: &Key, spec: &Self::Spec, members: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let _ = (key, spec, members);
        Vec::new()
    }

    /// What will not work although LXD accepts it, alone or together with the other objects of the same manifests.
    fn lint(&self, object: &dyn DeclaredObject) -> Vec<Finding> {
        let _ = object;
        Vec::new()
    }

    /// Validates the object together with those that it takes content from, such as the profiles of an instance. They
    /// are objects that it [needs](Resource::needs), or of a kind that it [looks at](Resource::READS). Few kinds have
    /// such a check, so the spec is not parsed for it.
    fn check_with_others(&self, key: &Key, spec: &Spec, others: &mut dyn OtherObjects) -> Vec<Problem> {
        let _ = (key, spec, others);
        Vec::new()
    }

    /// The objects that must exist before this one. Their kinds are listed in [`Resource::NAMES`].
    fn needs(&self, key: &Key, spec: &Self::Spec) -> Vec<Need> {
        let _ = (key, spec);
        Vec::new()
    }

    /// Chooses values that the declaration leaves open, such as an `auto` address: when an object is created, and each
    /// time a manifest is applied to it. Chosen values are stored and permanent, and a manifest that leaves them out
    /// does not count as different.
    fn complete(&self, spec: &mut Self::Spec, with: &mut Completion<'_>) {
        let _ = (spec, with);
    }

    /// The keys of `held` that [`Resource::complete`] chose for the declaration `declared`. They are unset together
    /// with that declaration.
    fn filled_in(&self, key: &Key, declared: &Self::Spec, held: &Self::Spec) -> Vec<String> {
        let _ = (key, declared, held);
        Vec::new()
    }

    /// The keys that [`Resource::complete`] chooses when they are left out, each with the value that its absence from a
    /// stored object stands for. A request that replaces the configuration may leave such a key out.
    fn absent_values(&self, key: &Key, spec: &Self::Spec) -> Vec<(&'static str, &'static str)> {
        let _ = (key, spec);
        Vec::new()
    }

    /// The reasons why an existing object cannot change from `old` to `new`; empty when it can.
    fn edit(&self, old: &Self::Spec, new: &Self::Spec) -> Vec<Problem> {
        let _ = (old, new);
        Vec::new()
    }

    /// The reasons why member-specific keys cannot change from `old` to `new` after the member has created the object.
    /// A key that is missing in `new` stays unchanged on the host.
    fn edit_local(&self, spec: &Self::Spec, old: &Config, new: &Config) -> Vec<Problem> {
        let _ = (spec, old, new);
        Vec::new()
    }

    /// Whether this object exists as long as the cluster or its project, and can be neither deleted nor renamed.
    fn is_permanent(&self, key: &Key) -> bool {
        let _ = key;
        false
    }

    /// The companion that an object of this kind may imply, such as the default profile of a project.
    fn companion(&self, key: &Key) -> Option<Key> {
        let _ = key;
        None
    }

    /// The spec of the companion when it is not declared; `None` when an object with this spec implies none.
    fn implied(&self, key: &Key, spec: &Self::Spec) -> Option<Spec> {
        let _ = (key, spec);
        None
    }

    /// What a member must have to be chosen for the object. Asked only of kinds whose members are chosen. `state` has the
    /// objects that [`Resource::check_with_others`] is given.
    fn requirements(&self, key: &Key, spec: &Self::Spec, state: &ClusterState) -> Requirements {
        let _ = (key, spec, state);
        Requirements::default()
    }

    /// Prepares the spec of an object with data for another member: see [`Handling::moves`].
    ///
    /// # Errors
    /// Why it has to stay where it is.
    fn relocate(&self, stored: &Object, spec: &mut Self::Spec) -> Result<(), &'static str> {
        let _ = (stored, spec);
        Err("its data cannot move to another member")
    }

    /// The project that the object represents. It can be deleted only while the project is empty.
    fn project(&self, key: &Key) -> Option<ProjectName> {
        let _ = key;
        None
    }

    /// The violations of the project's restrictions. `project` is the project's configuration.
    fn forbidden(&self, project: &Config, spec: &Self::Spec) -> Vec<Problem> {
        let _ = (project, spec);
        Vec::new()
    }

    /// Which objects a project sees through the API; `None` when its restrictions hide none.
    fn visibility(&self) -> Option<VisibilityRule> {
        None
    }

    /// The name under which an object of this kind owns others. When it is deleted, the others stay without an owner.
    fn owner<'k>(&self, key: &'k Key) -> Option<&'k str> {
        let _ = key;
        None
    }

    /// The reasons why no source may change an object from `old` to `new`, whatever its grants are: only users may.
    /// `old` is `None` for a new object.
    fn beyond_sources(&self, old: Option<&Self::Spec>, new: &Self::Spec) -> Vec<Problem> {
        let _ = (old, new);
        Vec::new()
    }

    /// What is interrupted when these configuration keys of an existing object change; `None` for no interruption.
    fn restarts(&self, keys: &[&str]) -> Option<&'static str> {
        let _ = keys;
        None
    }

    /// Whether a stored object takes up a change only when it is restarted. The change is that of `changed`, which is the object
    /// itself or one that it uses; `config_keys` are its changed keys, such as `security.nesting`.
    fn needs_restart(&self, object: &Object, changed: &Key, config_keys: &[&str]) -> bool {
        let _ = (object, changed, config_keys);
        false
    }

    /// How the change may cut members off from each other or from users, one sentence each.
    fn cuts_off(&self, change: &ObjectChange<'_>, members: &[MemberAddress<'_>]) -> Vec<String> {
        let _ = (change, members);
        Vec::new()
    }

    /// Whether the object needs a check on the hosts before it is stored, because only they can tell whether it is
    /// possible. `own` holds the member-specific keys; `is_new` is true until the object is created.
    fn needs_preflight(&self, spec: &Self::Spec, own: &BTreeMap<MemberName, Config>, is_new: bool) -> bool {
        let _ = (spec, own, is_new);
        false
    }

    /// The member-specific keys of a created object as a manifest declares them: without values that the member
    /// determined itself, such as the path of a file of its own. `name` is the object's name.
    fn declared_config(&self, name: &str, own: &Config) -> Config {
        let _ = name;
        own.iter()
            .filter(|(key, _)| !key.starts_with("volatile."))
            .map(|(key, value)| (key.clone(), value.clone()))
            .collect()
    }

    /// What a [snapshot](crate::snapshots) keeps of the object beside its files; `None` for kinds without snapshots.
    fn snapshot(&self, spec: &Self::Spec) -> Option<Spec> {
        let _ = spec;
        None
    }

    /// Follows the new name of a member, where the key or the spec of an object has the old one. Locations and placements
    /// follow by themselves.
    fn rename_member(&self, key: &mut Key, spec: &mut Spec, from: &MemberName, to: &MemberName) {
        let _ = (key, spec, from, to);
    }

    /// Disarms an object of a state that was recovered: what would delete data may have been taken back in the history that
    /// is lost. Returns a sentence for the operator when it has changed something.
    fn after_recovery(&self, object: &mut Object, now: Timestamp) -> Option<String> {
        let _ = (object, now);
        None
    }

    /// How commands name the object, after the noun of its kind: with its project, so that no namesake is meant.
    fn argument_words(&self, key: &Key) -> ShellWords {
        words!("{} {}", key.name, key.project.option_words())
    }

    /// Fields that LXD's API shows of each object and that its spec does not have.
    fn shown(&self) -> Vec<(&'static str, serde_json::Value)> {
        Vec::new()
    }

    /// Whether LXD's `PATCH` merges only the configuration, and empties other fields that it leaves out.
    fn patch_is_put(&self) -> bool {
        false
    }

    /// The actuator; `None` for kinds without an effect on hosts.
    fn actuator(&self) -> Option<&'static dyn AnyActuator> {
        None
    }
}

/// Whether a project with this configuration sees the object of this name.
pub type VisibilityRule = fn(project: &Config, name: &str, provenance: Provenance) -> bool;

/// Where an object that the API shows comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Provenance {
    /// The store has it.
    Managed,
    /// It was only found on a host.
    Unmanaged,
}
