//! The registry of resource kinds. Each built-in kind has a folder and a line in this file.

mod acl_rule;
pub mod address_set;
pub mod anonymous;
pub mod backup_target;
pub mod backups;
pub mod bucket_key;
pub mod certificate;
pub mod cluster_group;
pub mod custom_volume;
pub mod data;
mod declared_object;
pub mod device;
pub mod directives;
pub mod exclusive;
pub mod follow_up;
pub mod format_0;
pub mod hold;
pub mod holders;
pub mod host_access;
pub mod image;
pub mod image_spec;
pub mod instance;
pub mod listen_address;
pub mod load_balancer;
pub mod member;
pub mod network;
pub mod network_acl;
pub mod network_forward;
pub mod network_integration;
pub mod network_peer;
pub mod network_zone;
mod never_created;
pub mod profile;
pub mod project;
mod ranges;
pub mod records;
pub mod registry;
pub mod remote_image;
pub mod replication;
pub mod secrets;
pub mod server;
pub mod snapshots;
pub mod source;
pub mod standby;
pub mod storage_bucket;
pub mod storage_pool;
pub mod storage_volume;
pub mod tables;
pub mod token;
mod unsupported;
mod user_data;
pub mod webhook;
pub mod zone_record;

use std::collections::BTreeSet;
use std::sync::OnceLock;

pub use declared_object::DeclaredObject;
pub use registry::admit::admit;
pub use registry::check::{Examined, check, edit_local, examine, is_member_specific, is_secret};
pub use registry::effective_project::{effective_key, has_feature};
pub use registry::resolve::{effective_key_of, inputs_of, is_local, local_of};
pub use registry::seeded_rng::SeededRng;
pub use registry::{
    ActOutcome, Actuator, AnyActuator, CellFormat, Column, Completion, ContentInput, Export, Handling, InputContent,
    Inputs, Intent, Kind, KindNames, Local, MemberAddress, Need, Notice, ObjectChange, OtherObjects, Parent, Problem,
    Provenance, Prune, Rename, Requirements, Resource, Rng, Routes, Scope, Spot, StartOrder, Strength, Texts,
    TypedSpec, UnknownFields, ValueChange, Variants, VisibilityRule, Work, lenient, unless_held,
};
pub use seedbed_host::transfer::{RemoteVolume, Transfer, VolumePart};

use seedbed_model::{Key, PlacementPolicy, ProjectName, Spec};

/// The built-in kinds in the order of creation; deletion uses the reverse order.
static BUILT_IN: &[&dyn Kind] = &[
    &member::Members,
    &cluster_group::ClusterGroup,
    &server::ServerKind,
    &project::Project,
    &backup_target::BackupTarget,
    &storage_pool::StoragePool,
    &storage_volume::StorageVolume,
    &storage_bucket::StorageBucket,
    &bucket_key::BucketKey,
    &address_set::AddressSet,
    &network_acl::NetworkAcl,
    &network_zone::NetworkZone,
    &zone_record::ZoneRecord,
    &network_integration::NetworkIntegration,
    &network::Network,
    &network_peer::NetworkPeer,
    &network_forward::NetworkForward,
    &load_balancer::LoadBalancer,
    &profile::Profile,
    &image::Image,
    &remote_image::DeclaredImage,
    &instance::Instance,
    &source::SourceKind,
    &certificate::Certificate,
    &token::Token,
    &hold::Hold,
    &webhook::Webhook,
];

static REGISTRY: OnceLock<Vec<&'static dyn Kind>> = OnceLock::new();

/// All kinds, in the order of creation.
pub fn all() -> &'static [&'static dyn Kind] {
    REGISTRY.get_or_init(|| BUILT_IN.to_vec())
}

/// Registers the kinds of `tests/new_kind`. They are treated like the built-in ones.
///
/// # Errors
/// When the registry is already in use. Data derived from it, such as the schema, would lack the new kinds.
pub fn add(kinds: &[&'static dyn Kind]) -> Result<(), TooLate> {
    let all = BUILT_IN.iter().chain(kinds).copied().collect();
    REGISTRY.set(all).map_err(|_| TooLate)
}

/// The registry is already in use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("kinds are added before the first use of the registry")]
pub struct TooLate;

/// The kind with this name in keys: `storage-pool`.
pub fn find(kind: &str) -> Option<&'static dyn Kind> {
    all().iter().copied().find(|candidate| candidate.words().kind == kind)
}

/// The kind of an object.
pub fn of(key: &Key) -> Option<&'static dyn Kind> {
    find(key.kind.as_str())
}

/// The position of a kind in the order of creation; unknown kinds come last.
pub fn rank(kind: &str) -> usize {
    all().iter().position(|candidate| candidate.words().kind == kind).unwrap_or(all().len())
}

/// Whether the object can be neither deleted nor renamed: see [`Resource::is_permanent`].
pub fn is_permanent(key: &Key) -> bool {
    of(key).is_some_and(|kind| kind.is_permanent(key))
}

/// Whether objects that all members have may refer to this one, as bridges do to ACLs.
pub fn is_input_everywhere(key: &Key) -> bool {
    let mut everywhere = all().iter().filter(|kind| kind.placement_policy() == PlacementPolicy::Everywhere);
    everywhere.any(|kind| kind.names().contains(&key.kind.as_str()))
}

/// The object that this one may imply: see [`Resource::companion`].
pub fn companion(key: &Key) -> Option<Key> {
    of(key)?.companion(key)
}

/// The companion that an object loses by a change from `old` to `new`.
pub fn lost_companion(key: &Key, old: &Spec, new: &Spec) -> Option<Key> {
    let kind = of(key)?;
    let (companion, _) = kind.implied(key, old)?;
    kind.implied(key, new).is_none().then_some(companion)
}

/// The project that the object represents, if it contains other objects: see [`Resource::project`].
pub fn project_of(key: &Key) -> Option<ProjectName> {
    of(key)?.project(key)
}

/// The references of a spec, as in [`Object::references`](seedbed_model::Object::references); none for an unknown kind.
pub fn references(key: &Key, spec: &Spec) -> BTreeSet<Key> {
    let needs = of(key).map(|kind| kind.needs(key, spec)).unwrap_or_default();
    needs.into_iter().map(|need| need.key).collect()
}

/// The variant of an object: the driver of a pool, the type of a network.
pub fn variant(spec: &Spec) -> String {
    let driver = spec.text("driver");
    if driver.is_empty() { spec.text("type").to_owned() } else { driver.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_two_kinds_share_a_name() {
        let mut names: Vec<_> = all().iter().map(|kind| kind.words().kind).collect();
        names.sort_unstable();
        let count = names.len();
        names.dedup();
        assert_eq!(names.len(), count);
    }

    #[test]
    fn every_entity_of_a_kind_is_in_the_table() {
        for kind in all() {
            for entity in kind.entities(&seedbed_model::Spec::default()) {
                assert!(tables::key_table::keys_of(entity).next().is_some(), "{entity}");
            }
        }
    }
}
