//! One round of a source: loads a set, submits it to the cluster, and derives the status of the source.

mod member_keys;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio::time::Instant;

use super::access::environment;
use super::changes::{OutsideChanges, RoundCause};
use super::edits::{self, AppliedFiles, LoadExtent};
use super::handover::PruningSource;
use super::healing::with_unhealed;
use super::loader::Loader;
use super::outcome::{self, not_read, refused, with_findings};
use super::source_set::{Declarations, SourceSet};
use super::tried::TriedSet;
use super::unread::Unread;
use seedbed_api::{ApplyReply, ApplyRequest, PlanRequest};
use seedbed_kinds::records::history::ApplyRecord;
use seedbed_kinds::records::trial::{Trial, TrialVerdict};
use seedbed_kinds::source::access::AGE_KEY;
use seedbed_kinds::source::{Reason, SourceSpec, SourceState, SourceStatus};
use seedbed_model::{Code, Desired, Finding, Generation, Heal, Key, Origin, Revision, SyncPolicy, plural};
use seedbed_service::peers::request_origin;
use seedbed_service::plans::hand_over::hand_over_on_trial;
use seedbed_service::target::StoreTarget;
use seedbed_service::{ServerCore, last_of_source, rfc3339, store_failed};
use seedbed_sync::child_protocol::LoadedSet;
use seedbed_sync::round::{
    KnownFiles, ReadySet, RepairReport, RepairRequest, RoundState, Withheld, is_open, prepare, repair, set_name,
};
use seedbed_sync::target::SecretsInPlan;
use seedbed_sync::{
    Exec, FileStamps, Recipe, Resolver, SecretFiles, SecretNames, SetLoader, SopsKeys, TargetError, Tree, Unfit,
    Verdict, resolve_secrets_with,
};

/// A source as its reader knows it.
pub struct Round<'a> {
    /// The daemon.
    pub server: &'a Arc<ServerCore>,
    /// The parser of the manifests.
    pub loader: &'a Loader,
    /// The source.
    pub name: &'a str,
    /// Its generation.
    pub generation: Generation,
    /// Its content.
    pub spec: &'a SourceSpec,
    /// The directory or the file with its manifests.
    pub top: &'a Path,
    /// Its own directory on this member.
    pub home: &'a Path,
}

/// What the cluster has accepted in a round.
struct Accepted {
    revision: Option<Revision>,
    notes: Vec<Finding>,
    withheld: BTreeMap<Key, Withheld>,
}

impl Round<'_> {
    /// Loads a set and applies it. The set in force is only repaired, unless a person has requested the round.
    ///
    /// Returns the new status, and whether no drift is left that a later round could repair.
    pub async fn take(
        &self,
        (tree, commit): (Tree, &str),
        status: SourceStatus,
        cause: RoundCause,
        (rounds, OutsideChanges { stamps, tried, .. }): (&mut RoundState<SourceSet>, &mut OutsideChanges),
    ) -> (Verdict, SourceStatus, bool) {
        // Earlier releases have named a set by the digest of its manifests alone.
        let manifests = tree.digest.clone();
        let settled = rounds.settled().filter(|_| cause == RoundCause::Routine);
        let last = settled.filter(|it| it.manifests.as_ref().is_some_and(|it| *it != manifests) || it.commit != commit);
        let status = SourceStatus { observed: self.generation, ..status };
        let begun = *self.server.replica.store().applied().borrow();
        let (ReadySet { desired, declared, mut findings, digest, secret_digest }, LoadExtent { is_part, files }) =
            match self.prepare((tree, commit), &status, (stamps, last.and_then(|it| it.files.as_ref()))).await {
                Ok(set) => set,
                Err(outcome) => {
                    if settled.is_none() || last.is_some() {
                        rounds.superseded();
                    }
                    return (outcome.0, outcome.1, false);
                }
            };
        let (name, is_repair) =
            (set_name(&digest, commit), settled.is_some_and(|it| it.is([&digest, &manifests], commit)));
        let trial_before = self.trial();
        if let Some(trial) = trial_before.as_ref()
            && (trial.reason == name || trial.reason == set_name(&manifests, commit))
            && self.spec.rollback().is_some()
            && !TriedSet::new(trial, &secret_digest).differs_from(tried.as_ref())
            && let Some((status, left)) = outcome::rolled_back(trial, &name, status.clone(), self.server.replica.now())
        {
            *tried = Some(TriedSet::new(trial, &secret_digest));
            // After a retry it needs a new trial, which a repair would not get.
            rounds.superseded();
            return (Verdict::Bad, with_findings(status, left), false);
        }
        let (digest, commit, manifests) = (digest.to_string(), commit.to_owned(), Some(manifests));
        let earlier = rounds.settled().and_then(|it| it.declared.as_ref()).filter(|_| is_part);
        let declared = self.for_repairs(declared, &desired, earlier);
        let set = SourceSet {
            digest: digest.clone(),
            manifests,
            commit: commit.clone(),
            declared,
            files: None,
            is_edit: is_part,
        };
        let accepted = request_origin::within(self.origin(&set), async {
            match is_repair {
                true => self.repair_newest(desired, set, rounds).await,
                false => self.apply(desired, (set, files), begun, rounds).await,
            }
        });
        let (accepted, now) = (accepted.await, self.server.replica.now());
        let accepted = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                let (verdict, status) = refused(status, error, now);
                return (verdict, status, false);
            }
        };
        let trial = self.trial().map(|it| outcome::without_late_rollback(it, trial_before.as_ref()));
        if let Some(own) = trial.as_ref().filter(|it| it.reason == name && accepted.revision.is_some() && !is_repair) {
            *tried = Some(TriedSet::new(own, &secret_digest));
        }
        // The cluster has found every object that the files name without declaring it.
        findings.retain(|finding| finding.code != Code::UndeclaredReference);
        findings.splice(0..0, accepted.notes.iter().cloned());
        findings.splice(0..0, trial.iter().filter(|it| it.reason == name).flat_map(Trial::warnings));
        if let Some(status) = trial.and_then(|it| outcome::on_trial(&it, &name, status.clone(), now)) {
            return (Verdict::Good, with_findings(status, findings), false);
        }
        let status = self.in_force(&name, SourceStatus { digest, commit, ..status }, &accepted, is_repair);
        (Verdict::Good, with_findings(status, findings), is_healed(&accepted.withheld))
    }

    /// A repair has no trial, so a source with trials repairs with the secrets that it has tried.
    fn for_repairs(&self, declared: Desired, ready: &Desired, earlier: Option<&Declarations>) -> Option<Declarations> {
        (self.spec.heal() == Heal::On).then(|| match self.spec.rollback() {
            Some(_) => Declarations::new(ready.clone(), earlier, None),
            None => Declarations::new(declared, earlier, Some(self.top)),
        })
    }

    /// The status for the set `name`, which is in force.
    fn in_force(&self, name: &str, status: SourceStatus, accepted: &Accepted, is_repair: bool) -> SourceStatus {
        let (Accepted { revision, notes, withheld }, now) = (accepted, self.server.replica.now());
        let status = SourceStatus { applied: revision.unwrap_or(self.passed_revision().max(status.applied)), ..status };
        let count = |code: Code, words: &str| match notes.iter().filter(|note| note.code == code).count() {
            0 => String::new(),
            count => format!("; {count} {words}"),
        };
        let untried = self
            .trial()
            .filter(|it| it.reason == name && !it.untried.is_empty())
            .map(|it| format!("; {} not tried", it.untried.len()));
        let message = format!(
            "{name} is in force{}{}{}",
            count(Code::NotPruned, "not pruned"),
            count(Code::Held, "held"),
            untried.unwrap_or_default()
        );
        let message = with_unhealed(&message, withheld.iter().filter_map(|(key, why)| Some((key, why.stops()?))));
        // A repeated round that has changed nothing is not a new success.
        let is_again = (is_repair || is_open(&status.findings)) && revision.is_none() && status.message == message;
        SourceStatus {
            last_success: status.last_success.filter(|_| is_again).or(Some(now)),
            ..status.state(SourceState::Ready, Reason::Applied, &message, now)
        }
    }

    async fn apply(
        &self,
        desired: Desired,
        (mut set, files): (SourceSet, Option<KnownFiles>),
        begun: Revision,
        rounds: &mut RoundState<SourceSet>,
    ) -> Result<Accepted, TargetError> {
        // The objects that an edit has not reached are declared nevertheless.
        let prune = self.spec.deletes_max().filter(|_| !set.is_edit);
        let (merge, sync_policy, reason) = (self.spec.merge, SyncPolicy { prune, ..self.policy() }, set.name());
        let mut request = ApplyRequest { desired, merge, sync_policy, reason, ..ApplyRequest::default() };
        let reply = async {
            let postponed = self.prepare_pruning(&request.desired, &mut request.sync_policy).await?;
            let reply = hand_over_on_trial(self.server, &self.author(), request, self.spec.rollback()).await;
            // The set may be refused only because an object stays. With the reasons, it is tried again.
            let mut reply = reply.map_err(|error| {
                let mut error = TargetError::from(error);
                error.findings.extend_from_slice(&postponed);
                error
            })?;
            reply.notes.splice(0..0, postponed);
            // This member has to see the trial that the leader has opened.
            if let Some(revision) = reply.revision.filter(|_| self.spec.rollback().is_some()) {
                let _ends_with_the_store =
                    self.server.replica.store().applied().wait_for(|it| *it >= revision).await.is_ok();
            }
            Ok(reply)
        };
        let reply: Result<ApplyReply, TargetError> = reply.await;
        let clean = reply.as_ref().ok().filter(|reply| reply.notes.is_empty());
        set.files = files.zip(clean).map(|(files, reply)| AppliedFiles::new(files, begun, reply.revision));
        rounds.applied(set, &[], reply.as_ref().map(|reply| reply.notes.as_slice()), Instant::now());
        reply.map(|reply| Accepted { revision: reply.revision, notes: reply.notes, withheld: BTreeMap::new() })
    }

    /// An error of the plan stalls the source, so that its status shows it.
    async fn repair_newest(
        &self,
        desired: Desired,
        set: SourceSet,
        rounds: &mut RoundState<SourceSet>,
    ) -> Result<Accepted, TargetError> {
        let reason = set.name();
        rounds.reloaded(set);
        let mut policy = SyncPolicy { prune: self.spec.deletes_max().filter(|_| rounds.may_prune()), ..self.policy() };
        let postponed = self.prepare_pruning(&desired, &mut policy).await?;
        let RepairReport { outcome, errors, mut notes, withheld, .. } =
            self.repair((desired, policy), &[], reason, rounds).await;
        rounds.postponed(&postponed);
        notes.splice(0..0, postponed);
        let revision = outcome?;
        if errors.is_empty() { Ok(Accepted { revision, notes, withheld }) } else { Err(TargetError::barred(errors)) }
    }

    /// Repairs from the set in force while the newest one cannot be applied. Returns whether no drift is left that a later round
    /// could repair.
    pub async fn repair_stalled(
        &self,
        status: &SourceStatus,
        rounds: &mut RoundState<SourceSet>,
    ) -> Result<bool, TargetError> {
        rounds.superseded();
        let named = SourceSet::named_by(status);
        let set = rounds.in_force().unwrap_or(&named);
        let (origin, reason) = (self.origin(set), format!("repair from {}", set.name()));
        let (desired, unresolved) = match &set.declared {
            Some(declared @ Declarations { top: None, .. }) => (declared.desired(), Vec::new()),
            Some(declared @ Declarations { top: Some(top), .. }) => {
                let mut desired = declared.desired();
                let unresolved = resolve_secrets_with(&mut desired, &self.resolver(top), self.keys()).await;
                self.place(&mut desired).map_err(TargetError::barred)?;
                (desired, unresolved)
            }
            // After a restart or a change of the leader, only the declarations of the objects that still exist are known. They
            // have the secrets of the last apply, and no references.
            None => (last_of_source(self.server, self.name).map_err(store_failed)?, Vec::new()),
        };
        let report =
            request_origin::within(origin, self.repair((desired, self.policy()), &unresolved, reason, rounds)).await;
        report.outcome?;
        match report.errors.into_iter().next() {
            Some(first) => Err(TargetError::not_ready(first.message)),
            None => Ok(is_healed(&report.withheld)),
        }
    }

    async fn repair(
        &self,
        (desired, sync_policy): (Desired, SyncPolicy),
        unresolved: &[Finding],
        reason: String,
        rounds: &mut RoundState<SourceSet>,
    ) -> RepairReport {
        let set = PlanRequest { desired, merge: self.spec.merge, sync_policy, ..PlanRequest::default() };
        // The leader makes a plan of its own, which may choose other members and addresses.
        let request = RepairRequest { set, unresolved, reason, secrets: SecretsInPlan::Masked, is_pinned: false };
        repair(rounds, &StoreTarget { server: self.server, by: &self.author() }, request).await
    }

    /// The revision of the last apply that has passed its trial; 0 without one.
    fn passed_revision(&self) -> Revision {
        let name =
            self.trial().filter(|it| it.verdict == Some(TrialVerdict::Passed)).and_then(|mut it| it.applies.pop());
        let record = name.and_then(|name| self.server.replica.store().get(&ApplyRecord::key(&name)).ok()?);
        record.map(|it| it.uid).unwrap_or_default()
    }

    fn trial(&self) -> Option<Trial> {
        Some(seedbed_service::plans::trial::last(&self.server.replica, self.name).ok()??.1)
    }

    fn keys(&self) -> SopsKeys<'_> {
        SopsKeys::Granted(self.spec.config.value(AGE_KEY))
    }

    fn policy(&self) -> SyncPolicy {
        let (source, heal, prune) = (Some(self.name.to_owned()), Some(self.spec.heal()), self.spec.deletes_max());
        SyncPolicy { source, heal, prune, canary: self.spec.canary(), ..SyncPolicy::default() }
    }

    fn author(&self) -> String {
        format!("source:{}", self.name)
    }

    fn origin(&self, set: &SourceSet) -> Origin {
        Origin { source: self.name.to_owned(), revision: set.revision(), ..Origin::default() }
    }

    /// Hands over the objects that have moved to another source. If pruning has to wait, turns it off and returns the reasons.
    async fn prepare_pruning(&self, desired: &Desired, policy: &mut SyncPolicy) -> Result<Vec<Finding>, TargetError> {
        if policy.prune.is_none() {
            return Ok(Vec::new());
        }
        let Self { server, loader, name, spec, top, home, .. } = *self;
        let reasons = PruningSource { server, loader, name, spec, top, home }.prepare(desired, policy.clone()).await?;
        policy.prune.take_if(|_| !reasons.is_empty());
        Ok(reasons)
    }

    fn resolver(&self, top: &Path) -> Resolver<'_> {
        let exec = if self.spec.exec { Exec::Allowed } else { Exec::Refused };
        let dirs = Some(&self.spec.secrets_dir).filter(|dir| !dir.is_empty()).map(PathBuf::from);
        let files = SecretFiles::Below(dirs.into_iter().chain([top.to_owned()]).collect());
        Resolver { env: &environment, names: SecretNames::Only(&self.spec.env), files, exec }
    }

    /// The set of a tree if it may be applied now, or else the outcome of the round.
    async fn prepare(
        &self,
        (tree, commit): (Tree, &str),
        status: &SourceStatus,
        (stamps, last): (&mut FileStamps, Option<&AppliedFiles>),
    ) -> Result<(ReadySet, LoadExtent), Box<(Verdict, SourceStatus)>> {
        let (sets, mut extent) = (SetLoader::of_source(self.spec, self.top), LoadExtent::default());
        let mut name = set_name(&sets.digest_of(&tree), commit);
        let prepared = async {
            let set = sets.load(tree, |tree, recipe| self.parse(tree, recipe, last, &mut extent), stamps).await?;
            name = set_name(&set.digest, commit);
            prepare(set, (&self.resolver(self.top), self.keys()), stamps).await
        };
        let prepared = prepared.await;
        let now = self.server.replica.now();
        let ended = |state, reason, message: String, findings| {
            Box::new((Verdict::Bad, with_findings(status.clone().state(state, reason, &message, now), findings)))
        };
        let mut set = prepared.map_err(|unfit| match unfit {
            Unfit::HalfWritten(why) => ended(SourceState::Stalled, Reason::Unsettled, why, Vec::new()),
            Unfit::Incomplete(why) => ended(SourceState::Stalled, Reason::SourceMissing, why, Vec::new()),
            Unfit::Unread(unread) => Box::new(not_read(&unread, &name, status.clone(), now)),
            Unfit::Invalid(errors, found) => {
                ended(SourceState::Stalled, Reason::Invalid, format!("{name} has {}", plural(errors, "error")), found)
            }
        })?;
        self.place(&mut set.desired).map_err(|found| {
            ended(SourceState::Stalled, Reason::Invalid, format!("{name} has keys that name no member"), found)
        })?;
        let Some(opening) = self.spec.closed_until(now) else { return Ok((set, extent)) };
        // Not `Later`, which would parse it again and again: the reader asks for a round when the window opens.
        let message = format!("{name} waits for the window at {}", rfc3339(opening));
        Err(ended(SourceState::Suspended, Reason::OutsideWindow, message, set.findings))
    }

    /// Overlays change the objects of other files, and a merge keeps keys that have left them: both need the whole set.
    async fn parse(
        &self,
        tree: Tree,
        recipe: Recipe,
        last: Option<&AppliedFiles>,
        extent: &mut LoadExtent,
    ) -> Result<LoadedSet, Unread> {
        let store = self.server.replica.store();
        if recipe.overlays > 0 || self.spec.merge {
            return self.loader.load(tree, recipe).await;
        }
        let (files, set) = (tree.roots.into_iter().flatten().collect(), (self.name, &store));
        let (loaded, found) = edits::load((self.loader, recipe), files, last, set).await?;
        *extent = found;
        Ok(loaded)
    }
}

/// Whether a repair has left only what needs a decision by a person.
fn is_healed(withheld: &BTreeMap<Key, Withheld>) -> bool {
    withheld.values().all(|why| why.stops().is_some())
}
