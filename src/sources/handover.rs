//! Objects whose declaration has moved to another source. A pruning source hands them over within one repository or directory.
//! Between two, a person decides, and no data is deleted until then.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::loader::Loader;
use super::manifests;
use super::requests::{set_source_status, source_status, with_request};
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::directives::prunes_strictly;
use seedbed_kinds::source::{SourceKind, SourceSpec};
use seedbed_model::{
    Change, ClusterState, Code, CollectMap as _, Desired, Expect, Finding, Key, Management, Object, Phase,
};
use seedbed_plan::{namesakes, with_management};
use seedbed_service::{ServerCore, commit_once, keys_of_source, store_failed, typed};
use seedbed_sync::{GitLock, ScanFailure, SetLoader};

/// A source that is about to prune.
pub struct PruningSource<'a> {
    pub server: &'a ServerCore,
    pub loader: &'a Loader,
    pub name: &'a str,
    pub spec: &'a SourceSpec,
    /// The directory or the checkout with its manifests.
    pub top: &'a Path,
    /// Its own directory on this member.
    pub home: &'a Path,
}

impl PruningSource<'_> {
    /// Hands over the objects that `desired` has dropped and another source declares.
    ///
    /// # Errors
    /// 400 while the round would delete data that another source may want.
    pub async fn hand_over(&self, desired: &Desired) -> Result<(), ApiError> {
        let store = self.server.replica.store();
        let mut others = store.list(SourceKind::KIND).map_err(store_failed)?;
        others.retain(|other| other.key.name != self.name);
        let mut dropped = if others.is_empty() { Vec::new() } else { self.dropped(desired)? };
        let mut errors = Vec::new();
        for other in others {
            let (name, spec) = (&other.key.name, typed::<SourceSpec>(&other)?);
            if dropped.is_empty() || !self.is_beside(&spec) && dropped.iter().all(|it| !it.management.may_delete) {
                continue;
            }
            // Without its manifests, a source that was refused any object may need every one.
            let may_need = self.is_beside(&spec) || self.is_refused(name)?;
            let declared = self.declared_by(&spec).await;
            // An empty directory may be a disk that is not mounted.
            let is_unknown = declared.as_ref().is_none_or(|it| it.objects.is_empty());
            let declared = declared.map(|desired| self.claimed(name, &desired, &dropped)).transpose()?;
            let is_theirs = |it: &Object| declared.as_ref().map_or(may_need, |all| all.contains(&it.key.unlocated()));
            if declared.is_some() && self.is_beside(&spec) {
                self.give(dropped.extract_if(.., |it| is_theirs(it)).collect(), &other).await?;
            }
            for object in dropped.iter().filter(|it| it.management.may_delete) {
                if is_theirs(object) {
                    errors.push(refusal(&object.key, name, declared.is_some()));
                } else if is_unknown && prunes_strictly(object.applied.as_ref()) && object.phase != Phase::Deleting {
                    errors.push(strict_refusal(&object.key, name));
                }
            }
        }
        match errors.is_empty() {
            true => Ok(()),
            false => {
                Err(ApiError::bad_request("it would delete data that another source may need").with_findings(errors))
            }
        }
    }

    fn dropped(&self, desired: &Desired) -> Result<Vec<Object>, ApiError> {
        let (declared, store) = (unlocated(desired.objects.keys()), self.server.replica.store());
        let owned = keys_of_source(self.server, self.name).map_err(store_failed)?;
        let dropped = owned.iter().filter(|key| !declared.contains(&key.unlocated()));
        let stored = dropped.filter_map(|key| store.get(key).map_err(store_failed).transpose());
        let mut dropped: Vec<Object> = stored.collect::<Result<_, _>>()?;
        let renamed = self.claimed(self.name, desired, &dropped)?;
        dropped.retain(|it| !renamed.contains(&it.key.unlocated()));
        Ok(dropped)
    }

    /// The keys of the declarations that a source does not own yet, and of the `dropped` objects that these would rename or
    /// move. They are without their members.
    fn claimed(&self, source: &str, desired: &Desired, dropped: &[Object]) -> Result<BTreeSet<Key>, ApiError> {
        let owned = unlocated(keys_of_source(self.server, source).map_err(store_failed)?.iter());
        let state = ClusterState {
            objects: dropped.iter().map(|it| (it.key.clone(), it.clone())).collect_map(),
            ..ClusterState::default()
        };
        let new = desired.objects.iter().filter(|(key, _)| !owned.contains(&key.unlocated()));
        Ok(unlocated(
            new.flat_map(|(key, declared)| namesakes(key, declared, &state).into_iter().map(|it| &it.key).chain([key])),
        ))
    }

    /// Whether another source reads the same commits or the same directory, so that the same people control both.
    fn is_beside(&self, other: &SourceSpec) -> bool {
        let place = |it: &SourceSpec| (it.git.clone(), it.reference.clone(), it.path.clone(), it.member.clone());
        place(self.spec) == place(other)
    }

    /// Whether the last round of another source has failed on an object that it does not own.
    fn is_refused(&self, other: &str) -> Result<bool, ApiError> {
        let status = source_status(&self.server.replica.store(), other)?;
        Ok(status.findings.iter().any(|finding| finding.code == Code::OtherSource))
    }

    /// What another source declares now; `None` if this member cannot find out.
    async fn declared_by(&self, other: &SourceSpec) -> Option<Desired> {
        let top = if self.is_beside(other) {
            self.top.to_owned()
        } else if other.git.is_empty() {
            let is_here = ["", self.server.replica.node().name.as_str()].contains(&other.member.as_str());
            is_here.then(|| PathBuf::from(&other.path))?
        } else {
            manifests::fetch(self.server, self.loader, other, &self.home.join("other")).await.ok()?.0.dir
        };
        let sets = SetLoader::of_source(other, &top);
        match sets.read(GitLock::Respected).await {
            Ok(tree) => {
                let set = self.loader.load(tree, sets.recipe).await.ok()?;
                (set.errors == 0).then_some(set.desired)
            }
            Err(ScanFailure::Absent(_)) => Some(Desired::default()),
            Err(_) => None,
        }
    }

    async fn give(&self, objects: Vec<Object>, other: &Object) -> Result<(), ApiError> {
        if objects.is_empty() {
            return Ok(());
        }
        let (by, source) = (format!("source:{}", self.name), Some(other.key.name.clone()));
        let change = |it: &Object| {
            Change::Put(with_management(it, Management { source: source.clone(), ..it.management.clone() }))
        };
        let expect = objects.iter().chain([other]).map(Expect::unchanged).collect();
        commit_once(self.server, &by, (expect, objects.iter().map(change).collect())).await?;
        set_source_status(self.server, &other.key.name, &by, with_request).await.map(drop)
    }
}

fn unlocated<'a>(keys: impl Iterator<Item = &'a Key>) -> BTreeSet<Key> {
    keys.map(Key::unlocated).collect()
}

fn refusal(key: &Key, other: &str, is_certain: bool) -> Finding {
    match is_certain {
        true => Code::NotPruned
            .error(format!("{key} would be deleted with its data, but the source `{other}` declares it"))
            .helping(format!("to hand it over: seedbed adopt {key} --source {other}")),
        false => Code::NotPruned
            .error(format!("{key} may have moved to the source `{other}`, whose manifests cannot be read"))
            .helping(format!("if it has: seedbed adopt {key} --source {other}"))
            .helping(format!("otherwise correct that source first: seedbed source sync {other}")),
    }
}

fn strict_refusal(key: &Key, other: &str) -> Finding {
    let unread = "whose manifests are missing, invalid or on another member";
    Code::NotPruned
        .error(format!("{key} has `prune: strict`, and may have moved to the source `{other}`, {unread}"))
        .helping(format!("if it has: seedbed adopt {key} --source {other}"))
        .helping("to delete it anyway, declare it with `prune: normal` before you remove it")
}
