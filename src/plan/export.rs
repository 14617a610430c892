//! Export: the stored state as a manifest. Planned against the same state, the manifest changes nothing.

use std::collections::BTreeMap;

use super::diff::declared_configs::DeclaredConfigs;
use super::diff::unset::is_unset;
use crate::rules::start_order;
use seedbed_kinds::follow_up::FollowUp;
use seedbed_kinds::instance::service::AFTER;
use seedbed_kinds::instance::without_image_keys;
use seedbed_kinds::secrets::SecretValues;
use seedbed_kinds::{self as kinds, Export as Exported, Kind, directives, secrets};
use seedbed_model::{
    ApplyMode, ClusterState, CollectMap as _, Config, Declared, Desired, Generation, Key, Management, MemberName,
    Object, Phase, Placement, PlacementPolicy, Policy, Spec,
};

/// A cluster, or a part of it, as a manifest.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExportedManifest {
    /// The declarations.
    pub desired: Desired,
    /// Whether the cluster is formed. A standalone server declares its own keys without a member's name.
    pub is_clustered: bool,
    /// The keys that were left out because their values are secret.
    pub secrets: BTreeMap<Key, Vec<String>>,
}

/// Exports the declarable part of the state. Values that the system has chosen, secrets and objects that are being
/// removed are left out.
pub fn export(state: &ClusterState) -> ExportedManifest {
    let is_clustered = state
        .get(&Key::membership())
        .is_some_and(|record| record.spec.0.get("enabled").is_some_and(|flag| flag == true));
    let mut export = ExportedManifest { is_clustered, ..ExportedManifest::default() };
    for object in state.objects.values().filter(|object| object.phase != Phase::Deleting) {
        if matches!(FollowUp::of(&object.spec), Some(FollowUp::ReplacedBy(_))) {
            continue;
        }
        if !kinds::of(&object.key).is_some_and(|kind| is_declared(kind, is_clustered)) {
            continue;
        }
        let mut declared = declare(object);
        declared.spec.0.extend(unresolved(object));
        let exists = |key: &Key| state.get(key).is_some_and(|stored| stored.phase != Phase::Deleting);
        let after = declared.spec.0.remove(AFTER).map(|_| start_order::living_names(object, &exists));
        declared.spec.0.extend(after.filter(|names| !names.is_empty()).map(|names| (AFTER.to_owned(), names.into())));
        let secrets = remove_secrets(object, &mut declared);
        escape_references(&object.key, &mut declared.spec);
        if !is_clustered {
            let own = std::mem::take(&mut declared.members);
            declared.here = own.into_values().fold(Config::default(), |here, own| here.overlaid(&own));
        }
        if !secrets.is_empty() {
            export.secrets.insert(object.key.clone(), secrets);
        }
        let key = if is_clustered { object.key.clone() } else { object.key.unlocated() };
        export.desired.objects.insert(key, declared);
    }
    export
}

/// The fields whose declaration means something in another cluster, too: an alias rather than a fingerprint, and the
/// directives.
fn unresolved(object: &Object) -> impl Iterator<Item = (String, serde_json::Value)> {
    let fields = kinds::of(&object.key).map(|kind| kind.handling().resolved_fields).unwrap_or_default();
    let fields = fields.iter().chain(directives::of(object.key.kind.as_str()));
    fields.filter_map(|field| Some(((*field).to_owned(), object.applied.as_ref()?.0.get(*field)?.clone())))
}

fn is_declared(kind: &dyn Kind, is_clustered: bool) -> bool {
    match kind.handling().export {
        Exported::Always => !kind.words().section.is_empty(),
        Exported::Clustered => is_clustered,
        Exported::Never => false,
    }
}

/// The declaration of one object, secrets included.
pub(super) fn declare(object: &Object) -> Declared {
    // The cluster determines the other fields.
    let fields = kinds::of(&object.key).map(|kind| kind.handling().declared_fields).unwrap_or_default();
    let is_chosen = |field: &str| {
        fields.is_empty()
            || fields.contains(&field)
            || object.applied.as_ref().is_some_and(|it| it.0.contains_key(field))
    };
    // An instance without the field would get the default profile.
    let is_set = |field: &str, value: &serde_json::Value| !is_unset(value) || field == "profiles" && value.is_array();
    let declared_values = object.spec.0.iter().filter(|(field, value)| is_chosen(field) && is_set(field, value));
    let mut spec = Spec(declared_values.map(|(field, value)| (field.clone(), value.clone())).collect_map());
    let mut config = spec.config();
    // The same alias may stand for another image where the declaration is applied.
    let own_keys = without_image_keys(object);
    let applied = object.applied.as_ref().map(Spec::config).unwrap_or_default();
    config.retain(|key, _| applied.value(key).is_some() || own_keys.contains_key(key) && !key.starts_with("volatile."));
    // In a manifest, a missing key would let the system choose a value.
    for (key, means) in absent_values(object) {
        config.entry(key.to_owned()).or_insert_with(|| means.to_owned());
    }
    if config.is_empty() {
        spec.0.remove("config");
    } else {
        spec.set_config(&config);
    }
    let before = DeclaredConfigs::read(object.applied.as_ref());
    let own = object.placements.iter().map(|(member, placement)| (member.clone(), own(&object.key, placement)));
    let mut members = with_shared(own.collect_map(), before.members.get(MemberName::EVERY));
    // Its data is on this member. A volume in Ceph has none in its key, and belongs to none.
    if matches!(object.placement_policy, PlacementPolicy::One | PlacementPolicy::Fixed) && !kinds::is_local(&object.key)
    {
        for member in object.assigned().map(|(member, _)| member).chain(&object.key.location) {
            members.entry(member.clone()).or_default();
        }
    }
    Declared { spec, members, policy: policy(object), ..Declared::default() }
}

/// Keys that were declared for every member and are still equal on all of them are declared for every member again, so
/// that they apply to members that join later.
fn with_shared(
    mut members: BTreeMap<MemberName, Config>,
    declared_values: Option<&Config>,
) -> BTreeMap<MemberName, Config> {
    let mut every = declared_values.cloned().unwrap_or_default();
    every.retain(|key, value| !members.is_empty() && members.values().all(|own| own.get(key) == Some(value)));
    members.values_mut().for_each(|own| own.retain(|key, _| !every.contains_key(key)));
    members.insert(MemberName::EVERY.into(), every);
    members.retain(|_, config| !config.is_empty());
    members
}

// No value has been chosen for an object that is only defined.
fn absent_values(object: &Object) -> Vec<(&'static str, &'static str)> {
    let is_pending = object.phase == Phase::Pending && object.placement_policy != PlacementPolicy::Record;
    let kind = kinds::of(&object.key).filter(|_| !is_pending);
    kind.map(|kind| kind.absent_values(&object.key, &object.spec)).unwrap_or_default()
}

// Only settings that differ from the default. The owner is not exported, because it is the source that declares the
// file.
fn policy(object: &Object) -> Policy {
    let Management { source: _, protect, may_delete, apply, heal: _, waves: _ } = object.management;
    Policy {
        apply: (apply != ApplyMode::default()).then_some(apply),
        protect: protect.then_some(true),
        delete: may_delete.then_some(true),
    }
}

fn own(key: &Key, placement: &Placement) -> Config {
    let mut config = placement.config.clone();
    match kinds::of(key).filter(|_| placement.applied_generation > Generation(0)) {
        Some(kind) => return kind.declared_config(&key.name, &config),
        None => config.retain(|key, _| !key.starts_with("volatile.")),
    }
    config
}

/// A value that looks like the reference to a secret stays the text that it is.
fn escape_references(key: &Key, spec: &mut Spec) {
    for (_, value) in secrets::values(spec).into_iter().filter(|_| directives::has(key, directives::SECRETS)) {
        *value = secrets::escaped(value);
    }
}

fn remove_secrets(object: &Object, declared: &mut Declared) -> Vec<String> {
    let hidden = SecretValues::take(&object.key, &mut declared.spec, None).names();
    if directives::has(&object.key, directives::SECRETS) {
        // Listed, they keep their values.
        secrets::mark(&mut declared.spec, hidden.clone());
    } else {
        declared.left_out.extend(hidden.iter().cloned());
    }
    hidden
}
