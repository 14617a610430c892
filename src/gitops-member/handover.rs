//! Objects whose declaration has moved to another source. A pruning source hands them over within one repository or directory.
//! Between two, a person decides. Data is deleted only when it is known that no other source declares it.

use std::path::{Path, PathBuf};

use super::claims::{self, ClaimsAnswer, ClaimsQuery};
use super::loader::Loader;
use super::manifests;
use super::requests::{set_source_status, source_status, with_request};
use seedbed_api::{ApiError, PlanRequest};
use seedbed_kinds::source::SourceSpec;
use seedbed_model::{
    Change, Code, Desired, Expect, Finding, Key, Management, MemberName, Object, Phase, ShellWords, SyncPolicy, suggest,
};
use seedbed_plan::{Action, with_management};
use seedbed_service::target::StoreTarget;
use seedbed_service::{ServerCore, commit_once, store_failed, typed};
use seedbed_target::TargetError;
use seedbed_target::{SecretsInPlan, TargetCore as _};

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
    /// Whether its set merges.
    pub merge: bool,
}

impl PruningSource<'_> {
    /// Hands over the objects that `desired` has dropped and another source declares. Returns the reasons why this round must
    /// not prune, if there are any.
    ///
    /// # Errors
    /// While the round would delete data that another source wants.
    pub async fn prepare(&self, desired: &Desired, sync_policy: SyncPolicy) -> Result<Vec<Finding>, TargetError> {
        let sources = claims::all_sources(self.server)?;
        let mut awaited = claims::announced_sources(desired, &sources);
        if sources.len() == 1 && awaited.is_empty() {
            return Ok(Vec::new());
        }
        let mut dropped = claims::dropped(self.server, self.name, desired)?;
        awaited.extend(self.hand_over(&sources, &mut dropped).await?);
        if !dropped.iter().any(is_deletable) {
            return Ok(Vec::new());
        }
        awaited.extend(self.changed_since(&sources).await?);
        if awaited.is_empty() {
            return Ok(Vec::new());
        }
        // A round that does not prune would miss the refusals of pruning, such as that of a rename.
        let request =
            PlanRequest { desired: desired.clone(), merge: self.merge, sync_policy, ..PlanRequest::default() };
        let plan = StoreTarget { server: self.server, by: "" }.plan(request, SecretsInPlan::Masked).await?;
        // A source that this set deletes needs no data, unless that may be a rename.
        let is_deleted = |key: &Key| {
            plan.changes.iter().any(|it| it.key == *key && it.action == Action::Delete)
                && !plan.changes.iter().any(|it| it.key.kind == key.kind && it.action == Action::Create)
        };
        let Some(other) = awaited.iter().find(|key| !is_deleted(key)) else { return Ok(Vec::new()) };
        let reasons = dropped.iter().filter(|it| is_deletable(it)).map(|it| postponement(&it.key, &other.name));
        Ok(reasons.chain(plan.notes.iter().filter(|it| it.code == Code::LikelyRename).cloned()).collect())
    }

    /// The sources that were added or changed while those of `before` were read.
    async fn changed_since(&self, before: &[Object]) -> Result<Vec<Key>, ApiError> {
        self.server.replica.store().read_index().await.map_err(store_failed)?;
        let now = claims::all_sources(self.server)?;
        let is_new = |now: &&Object| !before.iter().any(|it| it.key == now.key && it.spec == now.spec);
        Ok(now.iter().filter(is_new).map(|it| it.key.clone()).collect())
    }

    /// Takes the objects that it hands over out of `dropped`. Returns the sources whose declarations are unknown.
    async fn hand_over(&self, sources: &[Object], dropped: &mut Vec<Object>) -> Result<Vec<Key>, ApiError> {
        let (mut errors, mut unread) = (Vec::new(), Vec::new());
        for other in sources.iter().filter(|it| it.key.name != self.name) {
            let (name, spec) = (&other.key.name, typed::<SourceSpec>(other)?);
            if dropped.is_empty() || !self.is_beside(&spec) && !dropped.iter().any(is_deletable) {
                continue;
            }
            let query = ClaimsQuery { source: name.clone(), keys: dropped.iter().map(|it| it.key.clone()).collect() };
            let deletable: Vec<&Key> = dropped.iter().filter(|it| is_deletable(it)).map(|it| &it.key).collect();
            match self.claims(&query, &spec).await? {
                ClaimsAnswer::Known { keys, announced } => {
                    unread.extend(announced);
                    if self.is_beside(&spec) {
                        self.give(dropped.extract_if(.., |it| keys.contains(&it.key)).collect(), other).await?;
                    } else {
                        let wanted = keys.iter().filter(|key| deletable.contains(key));
                        errors.extend(wanted.map(|key| refusal(key, name, true)));
                    }
                }
                // Here a move is likely, so the whole set waits.
                ClaimsAnswer::Unread if self.is_beside(&spec) || self.is_refused(name)? => {
                    errors.extend(deletable.iter().map(|key| refusal(key, name, false)));
                }
                ClaimsAnswer::Unread | ClaimsAnswer::Missing => unread.push(other.key.clone()),
            }
        }
        match errors.is_empty() {
            true => Ok(unread),
            false => {
                Err(ApiError::bad_request("it would delete data that another source may need").with_findings(errors))
            }
        }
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

    async fn claims(&self, query: &ClaimsQuery, other: &SourceSpec) -> Result<ClaimsAnswer, ApiError> {
        let top = if self.is_beside(other) {
            self.top.to_owned()
        } else if !other.git.is_empty() {
            let fetched = match manifests::origin(self.server, self.loader, other, &self.home.join("other")).await {
                Ok(origin) => seedbed_gitops::forge::fetch(&origin, None).await,
                Err(error) => Err(error),
            };
            let Some(checkout) = fetched.ok().and_then(|chosen| chosen.checkout) else {
                return Ok(ClaimsAnswer::Unread);
            };
            let answer = query.read(self.server, self.loader, (other, &checkout.dir)).await?;
            return Ok(if checkout.is_intact().await { answer } else { ClaimsAnswer::Unread });
        } else if ["", self.server.replica.node().name.as_str()].contains(&other.member.as_str()) {
            PathBuf::from(&other.path)
        } else {
            return Ok(query.ask(self.server, &MemberName(other.member.clone())).await.unwrap_or(ClaimsAnswer::Unread));
        };
        query.read(self.server, self.loader, (other, &top)).await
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

fn is_deletable(object: &Object) -> bool {
    object.management.may_delete && object.phase != Phase::Deleting
}

fn refusal(key: &Key, other: &str, is_certain: bool) -> Finding {
    match is_certain {
        true => Code::NotPruned
            .error(format!("{key} would be deleted with its data, but the source `{other}` declares it"))
            .helping(format!("to hand it over: {}", suggest!("adopt {} --source {}", key, other))),
        false => Code::NotPruned
            .error(format!("{key} may have moved to the source `{other}`, whose manifests cannot be read"))
            .helping(format!("if it has: {}", suggest!("adopt {} --source {}", key, other)))
            .helping(format!("otherwise correct that source first: {}", suggest!("source sync {}", other))),
    }
}

fn postponement(key: &Key, other: &str) -> Finding {
    let mut warning = Code::NotPruned
        .warning(format!("nothing is pruned until the source `{other}` can be read: {key} may have moved there"))
        .helping(format!("to see what that source lacks: {}", suggest!("source sync {}", other)))
        .helping(format!("if the object has moved: {}", suggest!("adopt {} --source {}", key, other)));
    if let Some(kind) = seedbed_kinds::of(key) {
        warning = warning.helping(format!(
            "to delete it now: {}",
            suggest!("{} delete {}", ShellWords::fixed(kind.words().noun), kind.argument_words(key))
        ));
    }
    warning
}
