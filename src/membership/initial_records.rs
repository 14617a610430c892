//! The initial records of a new daemon.

use std::collections::BTreeMap;

use serde_json::json;

use super::error::DaemonError;
use super::machine;
use seedbed_kinds::member::Member;
use seedbed_kinds::profile::{Profile, ProfileSpec};
use seedbed_kinds::project::{Project, ProjectSpec};
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{
    Change, CollectMap as _, Command, Config, Expect, Key, MemberId, MemberName, PlacementPolicy, ProjectName, Put,
    Spec, Stage, Timestamp, Write,
};
use seedbed_service::{CLUSTER_CERTIFICATE, CLUSTER_ID, EXTENSIONS, Pair, Release};
use seedbed_store::{Store, StoreError};

/// Writes the initial records, unless they exist.
///
/// # Errors
/// When the store accepts no write.
pub async fn ensure(store: &Store, name: &MemberName, server: &Pair, at: Timestamp) -> Result<(), DaemonError> {
    if store.get(&Key::membership())?.is_some() {
        return Ok(());
    }
    let member = member(MemberId(1), server);
    let own = [(name.clone(), Config::default())].into_iter().collect_map();
    let changes = vec![
        put(Key::member(name), PlacementPolicy::Record, spec(&member)?, BTreeMap::new()),
        put(Key::membership(), PlacementPolicy::Record, membership(Clustering::Off)?, BTreeMap::new()),
        put(Key::server(), PlacementPolicy::Everywhere, spec(&json!({"config": {}}))?, own),
        put(Project::key(ProjectName::DEFAULT), PlacementPolicy::Record, spec(&default_project())?, BTreeMap::new()),
        put(Profile::key(ProjectName::DEFAULT), PlacementPolicy::Record, spec(&default_profile())?, BTreeMap::new()),
    ];
    let expect = vec![Expect::absent(Key::membership())];
    // The fixed id makes a second start harmless when the first one has crashed here.
    let write =
        Write { request: "first-records".to_owned(), at, by: "daemon".to_owned(), origin: None, expect, changes };
    store.submit(Command::Write(write)).await?;
    Ok(())
}

/// Whether a member is in a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clustering<'a> {
    /// It is standalone.
    Off,
    /// It is in a cluster, whose members share this certificate.
    On(&'a Pair),
}

/// The content of the membership record, with a new id of the cluster, which never changes.
pub fn membership(clustering: Clustering<'_>) -> Result<Spec, DaemonError> {
    let id = uuid::Uuid::new_v4().simple().to_string();
    match clustering {
        Clustering::Off => spec(&json!({"name": "members", "enabled": false, CLUSTER_ID: id})),
        Clustering::On(Pair { certificate, .. }) => {
            spec(&json!({"name": "members", "enabled": true, CLUSTER_ID: id, CLUSTER_CERTIFICATE: certificate}))
        }
    }
}

/// The record of this member while it is standalone.
pub fn member(id: MemberId, server: &Pair) -> Member {
    Member {
        id,
        certificate: server.certificate.clone(),
        architecture: std::env::consts::ARCH.to_owned(),
        version: Release::running().version.clone(),
        schema: Release::running().level.0,
        api_extensions: EXTENSIONS.count,
        extensions_digest: EXTENSIONS.digest.clone(),
        ..Member::default()
    }
}

/// The default name of a member.
pub fn hostname() -> MemberName {
    MemberName(machine::hostname())
}

fn default_project() -> ProjectSpec {
    let features = ["features.images", "features.profiles", "features.storage.volumes", "features.networks"];
    ProjectSpec {
        description: "Default LXD project".to_owned(),
        config: features.into_iter().map(|feature| (feature, "true")).collect(),
        ..ProjectSpec::default()
    }
}

fn default_profile() -> ProfileSpec {
    ProfileSpec { description: "Default LXD profile".to_owned(), ..ProfileSpec::default() }
}

fn put(key: Key, placement_policy: PlacementPolicy, spec: Spec, placements: BTreeMap<MemberName, Config>) -> Change {
    let references = kinds::references(&key, &spec);
    Change::Put(Put {
        key,
        placement_policy,
        stage: Stage::Live,
        spec,
        applied: None,
        management: None,
        references,
        placements,
    })
}

fn spec(typed: &impl serde::Serialize) -> Result<Spec, DaemonError> {
    match serde_json::to_value(typed) {
        Ok(serde_json::Value::Object(map)) => Ok(Spec(map)),
        Ok(_) | Err(_) => Err(StoreError::Message { detail: "a record that cannot be written".to_owned() }.into()),
    }
}
