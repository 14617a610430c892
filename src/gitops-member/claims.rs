//! Finds out which of the objects that one source has dropped another source declares.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::loader::Loader;
use super::requests::find;
use seedbed_api::{ApiError, internal};
use seedbed_gitops::site::{DefinitionFailure, SetDefinition, SetFiles};
use seedbed_gitops::{GitLock, ScanFailure};
use seedbed_kinds::Resource as _;
use seedbed_kinds::source::{SourceKind, SourceSpec};
use seedbed_model::{ApplyMode, ClusterState, CollectMap as _, Declared, Desired, Key, MemberName, Object};
use seedbed_plan::namesakes;
use seedbed_service::peers::connections::Channel;
use seedbed_service::peers::forward::until_offline;
use seedbed_service::{ServerCore, keys_of_source, store_failed, typed};

/// The time limit for another member to read and parse a directory.
const ANSWER_MAX: Duration = Duration::from_secs(120);

/// What the manifests of a source say about some objects.
#[derive(Serialize, Deserialize)]
pub enum ClaimsAnswer {
    /// They declare, rename or move the objects with these `keys`, and have these [`announced_sources`].
    Known { keys: Vec<Key>, announced: Vec<Key> },
    /// Some or all are missing: a file is half written, a path is misspelt, or a disk is not mounted.
    Missing,
    /// They are invalid, or out of reach.
    Unread,
}

/// The question whether `source` declares the objects with these keys.
#[derive(Serialize, Deserialize)]
pub struct ClaimsQuery {
    pub source: String,
    pub keys: Vec<Key>,
}

impl ClaimsQuery {
    /// Reads the manifests of the source at `top`.
    pub async fn read(
        &self,
        server: &ServerCore,
        loader: &Loader,
        (spec, top): (&SourceSpec, &Path),
    ) -> Result<ClaimsAnswer, ApiError> {
        let SetFiles { loader: sets, tree, .. } =
            match SetDefinition::of_source(&self.source, spec, top).read(GitLock::Respected, loader).await {
                Ok(files) => files,
                Err(DefinitionFailure::Files(ScanFailure::Absent(_))) => return Ok(ClaimsAnswer::Missing),
                Err(_) => return Ok(ClaimsAnswer::Unread),
            };
        let is_partial = sets.check_whole(&tree).is_err();
        match loader.load(tree, sets.recipe).await {
            Ok(set) if set.errors == 0 && is_partial => Ok(ClaimsAnswer::Missing),
            Ok(set) if set.errors == 0 => Ok(ClaimsAnswer::Known {
                keys: claimed(server, &self.source, &set.desired, &stored(server, &self.keys)?)?,
                announced: announced_sources(&set.desired, &all_sources(server)?),
            }),
            _ => Ok(ClaimsAnswer::Unread),
        }
    }

    /// Asks the member that has the directory; `None` if it gives no answer.
    pub async fn ask(&self, server: &ServerCore, member: &MemberName) -> Option<ClaimsAnswer> {
        let record = server.replica.member(member).ok().filter(|_| server.replica.liveness().is_reachable(member))?;
        let client = server.peers.client(record.spec.text("address"), Channel::Calls).ok()?;
        let client = client.with_timeout(ANSWER_MAX);
        tokio::select! {
            answer = client.post(internal::SOURCE_CLAIMS, self) => answer.ok(),
            () = until_offline(server, member) => None,
        }
    }

    /// Answers [`Self::ask`], from a state that is no older than that of the asking member.
    pub async fn answer(&self, server: &ServerCore, loader: &Loader) -> Result<ClaimsAnswer, ApiError> {
        server.replica.store().read_index().await.map_err(store_failed)?;
        let spec: SourceSpec = typed(&find(&server.replica.store(), &self.source)?)?;
        match spec.git.is_empty() && spec.member == server.replica.node().name.as_str() {
            true => self.read(server, loader, (&spec, Path::new(&spec.path))).await,
            false => Ok(ClaimsAnswer::Unread),
        }
    }
}

pub fn all_sources(server: &ServerCore) -> Result<Vec<Object>, ApiError> {
    server.replica.store().list(SourceKind::KIND).map_err(store_failed)
}

/// The sources that a set adds or redirects, so that they will have manifests which none of the `stored` ones has.
pub fn announced_sources(desired: &Desired, stored: &[Object]) -> Vec<Key> {
    let is_announced = |(key, declared): &(&Key, &Declared)| {
        let old = stored.iter().find(|it| it.key == **key);
        if matches!(
            (declared.policy.apply, old),
            (Some(ApplyMode::Ignore), _) | (Some(ApplyMode::IfNotPresent), Some(_))
        ) {
            return false;
        }
        // An apply keeps the fields that no declaration has named.
        let (mut new, applied) = old.map(|it| (it.spec.clone(), it.applied.as_ref())).unwrap_or_default();
        new.0.retain(|field, _| applied.is_none_or(|it| !it.0.contains_key(field)));
        new.0.extend(declared.spec.0.clone());
        let mut known = stored.iter().filter_map(|it| typed::<SourceSpec>(it).ok());
        !new.read().is_ok_and(|new| known.any(|it| it.reads_same(&new)))
    };
    let is_source = |key: &Key| seedbed_kinds::of(key).is_some_and(|kind| kind.owner(key).is_some());
    desired.objects.iter().filter(|(key, _)| is_source(key)).filter(is_announced).map(|(key, _)| key.clone()).collect()
}

/// The objects that a source owns, and that its set neither declares, renames nor moves.
pub fn dropped(server: &ServerCore, source: &str, desired: &Desired) -> Result<Vec<Object>, ApiError> {
    let declared = unlocated(desired.objects.keys());
    let owned = keys_of_source(server, source).map_err(store_failed)?;
    let keys: Vec<Key> = owned.into_iter().filter(|key| !declared.contains(&key.unlocated())).collect();
    let mut dropped = stored(server, &keys)?;
    let renamed = claimed(server, source, desired, &dropped)?;
    dropped.retain(|it| !renamed.contains(&it.key));
    Ok(dropped)
}

/// Those of the `objects` that the new declarations of a source name, or would rename or move.
fn claimed(server: &ServerCore, source: &str, desired: &Desired, objects: &[Object]) -> Result<Vec<Key>, ApiError> {
    let owned = unlocated(keys_of_source(server, source).map_err(store_failed)?.iter());
    let state = ClusterState {
        objects: objects.iter().map(|it| (it.key.clone(), it.clone())).collect_map(),
        ..ClusterState::default()
    };
    let new = desired.objects.iter().filter(|(key, _)| !owned.contains(&key.unlocated()));
    let named = unlocated(
        new.flat_map(|(key, declared)| namesakes(key, declared, &state).into_iter().map(|it| &it.key).chain([key])),
    );
    Ok(objects.iter().map(|it| it.key.clone()).filter(|key| named.contains(&key.unlocated())).collect())
}

fn stored(server: &ServerCore, keys: &[Key]) -> Result<Vec<Object>, ApiError> {
    let store = server.replica.store();
    keys.iter().filter_map(|key| store.get(key).map_err(store_failed).transpose()).collect()
}

fn unlocated<'a>(keys: impl Iterator<Item = &'a Key>) -> BTreeSet<Key> {
    keys.map(Key::unlocated).collect()
}
