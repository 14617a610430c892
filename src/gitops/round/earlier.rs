//! Reads other commits than the newest: the one in force, and those that the loop has skipped.

use std::path::PathBuf;
use std::time::Duration;

use tokio::time::Instant;

use super::host::{LoopEvent, LoopHost, RepairOrder};
use super::ready_set::prepare;
use super::skipped::{CommitDirectives, SkippedCommits, WORDS};
use super::state::RoundState;
use super::take::Round;
use crate::git::{GitError, GitOrigin};
use crate::loader::{DeclaredSet, SetRules, Unfit};
use crate::site::SetFiles;
use crate::tree::GitLock;
use seedbed_kinds::source::commits::commit_name;
use seedbed_manifest::included::FileStamps;
use seedbed_target::TargetErrorKind;

/// The set of an earlier commit.
struct EarlierSet {
    declared: DeclaredSet,
    rules: SetRules,
    /// Its checkout, until the next earlier commit is read.
    top: PathBuf,
}

impl<H: LoopHost> Round<'_, H> {
    /// Reads the commit in force, so that repairs have their set. Returns whether another attempt could do more.
    pub async fn recover(mut self, origin: &GitOrigin, commit: &str) -> bool {
        let files = match self.files_of(origin, commit).await {
            Ok(Some(files)) => files,
            Ok(None) => return false,
            Err(_) => return true,
        };
        let Some(set) = self.prepare_for_repairs(files, commit).await else { return true };
        let name = set.name();
        self.rounds.applied(set, &[], Ok(&[]), Instant::now());
        self.rounds.superseded();
        self.host.observe(LoopEvent::SetRecovered(&name));
        false
    }

    /// Reads the commits between the one in force and `next`, and gives the objects in force their last `delete`.
    ///
    /// # Errors
    /// Why that has to be tried again. `next` must not be applied until then.
    pub async fn catch_up(mut self, origin: &GitOrigin, next: &str) -> Result<SkippedCommits, String> {
        let last = &self.before.commit;
        let mut directives = Vec::new();
        for commit in origin.skipped_with(&WORDS, last, next).await.map_err(|error| error.to_string())? {
            directives.extend(self.load(origin, &commit).await?.map(|set| CommitDirectives::of(&set.declared.desired)));
        }
        if directives.is_empty() {
            return Ok(SkippedCommits::default());
        }
        let Some(in_force) = self.load(origin, last).await? else { return Ok(SkippedCommits::default()) };
        let skipped = SkippedCommits::of(&in_force.declared.desired, directives);
        // A commit that is applied in part has had its turn at this, and may have pruned these objects since.
        if self.before.partial_commit.is_empty() {
            self.record_deletions(&skipped, in_force, next).await?;
        }
        Ok(skipped)
    }

    /// An object that this fails for is not pruned, which its status then says.
    async fn record_deletions(
        &mut self,
        skipped: &SkippedCommits,
        in_force: EarlierSet,
        next: &str,
    ) -> Result<(), String> {
        let EarlierSet { mut declared, rules, top } = in_force;
        declared.desired = skipped.with_new_deletions(declared.desired);
        if declared.desired.objects.is_empty() {
            return Ok(());
        }
        let mut stamps = FileStamps::default();
        let ready = prepare(declared, &self.host.resolver(&top), self.host.sops_keys(), &mut stamps).await;
        let Ok(mut desired) = ready.map(|ready| ready.desired) else { return Ok(()) };
        if self.host.place(&mut desired).is_err() {
            return Ok(());
        }
        let order = RepairOrder {
            desired,
            unresolved: &[],
            rules: SetRules { deletes_max: None, ..rules },
            reason: format!("`delete` of the commits before {}", commit_name(next)),
            revision: self.before.commit.clone(),
        };
        let report = self.host.repair(order, &mut RoundState::new(Duration::ZERO)).await;
        match report.and_then(|report| report.outcome) {
            Err(error) if matches!(error.kind, TargetErrorKind::Unavailable(_) | TargetErrorKind::Stale) => {
                Err(error.message)
            }
            _ => Ok(()),
        }
    }

    /// `None` for a commit that the loop would not have taken.
    async fn files_of(&mut self, origin: &GitOrigin, commit: &str) -> Result<Option<SetFiles>, String> {
        let checkout = match origin.check_out_earlier(commit).await {
            Ok(checkout) => checkout,
            Err(GitError::Unsigned { .. } | GitError::Unusable { .. }) => return Ok(None),
            Err(error) => return Err(error.to_string()),
        };
        let read = self.host.definition(Some(&checkout.dir)).read(GitLock::Ignored, self.host.sites_parser()).await;
        let Ok(mut files) = read else { return Ok(None) };
        let admitted = self.host.admit(&mut files, &mut FileStamps::default()).await;
        Ok(admitted.ok().map(|()| files))
    }

    async fn load(&mut self, origin: &GitOrigin, commit: &str) -> Result<Option<EarlierSet>, String> {
        let Some(SetFiles { loader, tree, .. }) = self.files_of(origin, commit).await? else { return Ok(None) };
        let loaded = async {
            loader.check_whole(&tree)?;
            let digest = loader.digest_of(&tree);
            let parsed = self.host.parse(tree, loader.recipe.clone(), loader.rules, None).await;
            let set = parsed.map_err(|failure| Unfit::Unread(Box::new(failure)))?.set;
            loader.complete(set, digest, &mut FileStamps::default()).await
        };
        let top = loader.roots.top.clone().unwrap_or_default();
        match loaded.await {
            Ok(declared) => Ok(Some(EarlierSet { declared, rules: loader.rules, top })),
            Err(Unfit::Unread(failure)) if failure.is_passing => Err(failure.message),
            Err(_) => Ok(None),
        }
    }
}
