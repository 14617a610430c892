//! One round: loads a set, has the target apply or repair it, and derives the status of the source.

use std::collections::BTreeMap;
use std::path::Path;

use tokio::time::Instant;

use super::host::{HostObjection, LoopEvent, LoopHost, LoopSettings, ParsedSet, RepairOrder, SetApplyOutcome};
use super::outcome::{self, AcceptedSet, refused, with_findings};
use super::ready_set::{ReadySet, prepare};
use super::repair::RepairReport;
use super::skipped::SkippedCommits;
use super::source_set::{Declarations, SourceSet, set_name};
use super::state::{RoundState, Withheld};
use crate::loader::{SetRules, Unfit};
use crate::secret::resolve_with;
use crate::site::SetFiles;
use crate::tree::Digest;
use seedbed_kinds::records::trial::Trial;
use seedbed_kinds::source::commits::{CommitSummary, is_reason_of};
use seedbed_kinds::source::{Reason, SourceState, SourceStatus};
use seedbed_manifest::included::FileStamps;
use seedbed_model::{Code, Desired, Finding, Heal, plural};
use seedbed_status::rfc3339;
use seedbed_target::{TargetError, TargetErrorKind, TriedSet, Verdict};

/// Why a round runs. A later cause includes the earlier one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RoundCause {
    /// The manifests have changed, or objects have drifted.
    Routine,
    /// The set is to be applied, even if it is in force: a person has asked for it, or a file that it names has changed.
    Requested,
}

/// What a round uses of its loop.
pub(super) struct Round<'a, H: LoopHost> {
    pub host: &'a mut H,
    pub settings: &'a LoopSettings,
    pub rounds: &'a mut RoundState<SourceSet<H::Details>>,
    pub stamps: &'a mut FileStamps,
    pub tried: &'a mut Option<TriedSet>,
    /// The status before the round.
    pub before: &'a SourceStatus,
    /// That of the commit that was read last.
    pub summary: Option<&'a CommitSummary>,
    /// The commits between the one in force and that of the round.
    pub skipped: &'a SkippedCommits,
}

/// How a round has ended.
pub(super) struct RoundResult {
    pub verdict: Verdict,
    pub status: SourceStatus,
    /// Whether no drift is left that a later round could repair.
    pub is_healed: bool,
    /// Whether the target has refused the set for what it holds now, so that the same set may pass later.
    pub may_pass_later: bool,
}

/// A set that may be applied now.
struct PreparedSet<D> {
    /// Its objects, with their secrets.
    desired: Desired,
    /// The digest with its secret files.
    secret_digest: Digest,
    /// Whether it is the set in force.
    is_in_force: bool,
    set: SourceSet<D>,
}

/// Why a set is not given to the target.
struct SetRejection {
    verdict: Verdict,
    state: SourceState,
    reason: Reason,
    message: String,
    findings: Vec<Finding>,
}

impl SetRejection {
    fn stalled(reason: Reason, message: String, findings: Vec<Finding>) -> Self {
        Self { verdict: Verdict::Bad, state: SourceState::Stalled, reason, message, findings }
    }

    fn of_unfit(unfit: Unfit, name: &str) -> Self {
        match unfit {
            Unfit::HalfWritten(why) => Self::stalled(Reason::Unsettled, why, Vec::new()),
            Unfit::BeingWritten(why) => Self {
                verdict: Verdict::Later,
                state: SourceState::Reconciling,
                ..Self::stalled(Reason::Unsettled, why, Vec::new())
            },
            Unfit::Incomplete(why) => Self::stalled(Reason::SourceMissing, why, Vec::new()),
            Unfit::Unread(failure) => Self {
                verdict: if failure.is_passing { Verdict::Later } else { Verdict::Bad },
                state: failure.state(),
                reason: Reason::Unread,
                message: format!("{name} was not read: {}", failure.message),
                findings: vec![failure.finding],
            },
            Unfit::Invalid(errors, findings) => {
                Self::stalled(Reason::Invalid, format!("{name} has {}", plural(errors, "error")), findings)
            }
        }
    }
}

impl RoundResult {
    fn unhealed(verdict: Verdict, status: SourceStatus) -> Self {
        Self { verdict, status, is_healed: false, may_pass_later: false }
    }
}

impl<H: LoopHost> Round<'_, H> {
    fn status(&self) -> SourceStatus {
        SourceStatus { observed: self.settings.generation, ..self.before.clone() }
    }

    /// Loads a set and applies it. A member only repairs the set in force, unless the round was requested.
    pub async fn take(mut self, mut files: SetFiles, commit: &str, cause: RoundCause) -> RoundResult {
        let is_routine = cause == RoundCause::Routine && self.settings.abilities.tracks_drift;
        let manifests = files.tree.digest.clone();
        let settled = self.rounds.settled().filter(|_| is_routine);
        // A failure to load the same files again says nothing against the set in force.
        let may_be_in_force = settled.is_some_and(|set| !set.is_followed_by(&manifests, commit));

        let mut host_stamps = FileStamps::default();
        let prepared = match self.host.admit(&mut files, &mut host_stamps).await {
            Ok(()) => self.prepare(files, commit, is_routine).await.map_err(|rejection| self.reject(rejection)),
            Err(HostObjection { verdict, message }) => {
                let status = self.status().state(SourceState::Stalled, Reason::Invalid, &message, self.host.now());
                Err(RoundResult::unhealed(verdict, with_findings(status, Vec::new())))
            }
        };
        self.stamps.absorb(host_stamps);
        let prepared = match prepared {
            Ok(prepared) => prepared,
            Err(result) => {
                if !may_be_in_force {
                    self.rounds.superseded();
                }
                return result;
            }
        };

        if let Some(result) = self.reject_if_rolled_back(&prepared) {
            // After a retry it needs a new trial, which a repair would not get.
            self.rounds.superseded();
            return result;
        }
        self.host.observe(LoopEvent::Loaded(&prepared.set.findings));
        self.submit(prepared).await
    }

    fn reject(&mut self, rejection: SetRejection) -> RoundResult {
        let SetRejection { verdict, state, reason, message, findings } = rejection;
        let status = self.status().state(state, reason, &message, self.host.now());
        self.host.observe(LoopEvent::Rejected { status: &status, findings: &findings });
        RoundResult::unhealed(verdict, with_findings(status, findings))
    }

    async fn prepare(
        &mut self,
        files: SetFiles,
        commit: &str,
        is_routine: bool,
    ) -> Result<PreparedSet<H::Details>, SetRejection> {
        let SetFiles { loader, tree, findings: of_definition, .. } = files;
        // Earlier releases have named a set by the digest of its manifests alone.
        let manifests = tree.digest.clone();
        let top = loader.roots.top.clone().unwrap_or_default();
        let settled = self.rounds.settled().filter(|_| is_routine);
        let last = settled.filter(|set| set.is_followed_by(&manifests, commit) && set.rules == loader.rules);

        let name = set_name(&loader.digest_of(&tree), commit);
        let unfit = |unfit| SetRejection::of_unfit(unfit, &name);
        loader.check_whole(&tree).map_err(unfit)?;
        let digest = loader.digest_of(&tree);
        let parsed = self.host.parse(tree, loader.recipe.clone(), loader.rules, last.map(|set| &set.details)).await;
        let ParsedSet { mut set, is_part, details } =
            parsed.map_err(|failure| unfit(Unfit::Unread(Box::new(failure))))?;
        set.findings.splice(0..0, of_definition);
        let mut declared = loader.complete(set, digest, self.stamps).await.map_err(unfit)?;
        self.skipped.add_renames(&mut declared.desired);
        let is_in_force = settled.is_some_and(|set| set.is([&declared.digest, &manifests], commit));
        if !is_in_force {
            loader.check_closed(self.stamps).await.map_err(unfit)?;
        }

        let name = set_name(&declared.digest, commit);
        let ready = prepare(declared, &self.host.resolver(&top), self.host.sops_keys(), self.stamps).await;
        let ReadySet { mut desired, declared, findings, digest, secret_digest } =
            ready.map_err(|unfit| SetRejection::of_unfit(unfit, &name))?;
        self.host.place(&mut desired).map_err(|errors| {
            SetRejection::stalled(Reason::Invalid, format!("{name} has keys that name no member"), errors)
        })?;
        if let Some(opening) = self.settings.spec.closed_until(self.host.now()) {
            // Not `Later`, which would parse it again and again: the loop requests a round when the window opens.
            let message = format!("{name} waits for the window at {}", rfc3339(opening));
            return Err(SetRejection {
                state: SourceState::Suspended,
                ..SetRejection::stalled(Reason::OutsideWindow, message, findings)
            });
        }

        // No digest covers the secrets of commands, and a changed one needs a trial too.
        let tried = settled.and_then(|set| set.declared.as_ref()).filter(|_| self.settings.spec.rollback().is_some());
        let is_in_force = is_in_force && tried.is_none_or(|tried| tried.has_values_of(&desired));
        let set = SourceSet {
            digest: digest.to_string(),
            manifests: Some(manifests),
            commit: commit.to_owned(),
            summary: self.summary.filter(|summary| summary.hash == commit).cloned(),
            declared: self.for_repairs(declared, &desired, is_part, &top),
            rules: loader.rules,
            findings,
            is_edit: is_part,
            details,
        };
        Ok(PreparedSet { desired, secret_digest, is_in_force, set })
    }

    /// The set of files that were applied before; `None` if they could not be applied now.
    pub(super) async fn prepare_for_repairs(&mut self, files: SetFiles, commit: &str) -> Option<SourceSet<H::Details>> {
        self.prepare(files, commit, false).await.ok().map(|prepared| prepared.set)
    }

    /// A repair has no trial, so a source with trials repairs with the secrets that it has tried.
    fn for_repairs(&self, declared: Desired, ready: &Desired, is_part: bool, top: &Path) -> Option<Declarations> {
        if self.settings.spec.heal() == Heal::Off {
            return None;
        }
        let earlier = if is_part { self.rounds.settled().and_then(|set| set.declared.as_ref()) } else { None };
        Some(match self.settings.spec.rollback() {
            Some(_) => Declarations::new(ready.clone(), earlier, None),
            None => Declarations::new(declared, earlier, Some(top)),
        })
    }

    /// The result for a set that the last trial has rolled back, which is not tried again.
    fn reject_if_rolled_back(&mut self, prepared: &PreparedSet<H::Details>) -> Option<RoundResult> {
        self.settings.spec.rollback()?;
        let trial = self.host.trial().filter(|trial| prepared.set.has_name(&trial.reason))?;
        let tried = tried_set(&trial, &prepared.secret_digest);
        if tried.differs_from(self.tried.as_ref()) {
            return None;
        }
        let (status, left) = outcome::rolled_back(&trial, &prepared.set.name(), self.status(), self.host.now())?;
        *self.tried = Some(tried);
        self.host.observe(LoopEvent::Rejected { status: &status, findings: &left });
        Some(RoundResult::unhealed(Verdict::Bad, with_findings(status, left)))
    }

    /// Has the target apply or repair a set.
    async fn submit(mut self, prepared: PreparedSet<H::Details>) -> RoundResult {
        let PreparedSet { desired, secret_digest, is_in_force: is_repair, mut set } = prepared;
        let name = set.name();
        let in_force = SourceStatus { digest: set.digest.clone(), commit: set.commit.clone(), ..self.status() };
        // The target has found every object that the files name without declaring it.
        set.findings.retain(|finding| !Code::is_any(&finding.code, &Code::UNDECLARED));
        let mut findings = set.findings.clone();

        let trial_before = self.host.trial();
        let accepted = if is_repair { self.repair_newest(desired, set).await } else { self.apply(desired, set).await };
        let now = self.host.now();
        let accepted = match accepted {
            Ok(accepted) => accepted,
            Err(error) => return self.failed(error, &name, &secret_digest),
        };

        let trial = self.host.trial().map(|trial| outcome::without_late_rollback(trial, trial_before.as_ref()));
        let own_trial = trial.as_ref().filter(|trial| is_reason_of(&trial.reason, &name));
        if let Some(own) = own_trial.filter(|_| accepted.revision.is_some() && !is_repair) {
            *self.tried = Some(tried_set(own, &secret_digest));
        }
        findings.splice(0..0, self.rounds.leftovers().iter().filter(|_| is_repair).cloned());
        findings.splice(0..0, accepted.notes.iter().cloned());
        findings.splice(0..0, own_trial.into_iter().flat_map(Trial::warnings));
        if let Some(status) = trial.as_ref().and_then(|trial| outcome::on_trial(trial, &name, self.status(), now)) {
            return RoundResult::unhealed(Verdict::Good, with_findings(status, findings));
        }
        let in_force = SourceStatus { applied: in_force.applied.max(self.host.passed_revision()), ..in_force };
        let status = outcome::in_force(&name, in_force, &accepted, own_trial, now);
        RoundResult {
            is_healed: accepted.is_healed(),
            ..RoundResult::unhealed(Verdict::Good, with_findings(status, findings))
        }
    }

    /// The result after an error of the target, which may be the verdict of a trial.
    fn failed(&mut self, error: TargetError, name: &str, secret_digest: &Digest) -> RoundResult {
        let now = self.host.now();
        if let Some(trial) = self.host.trial().filter(|_| error.rollback.is_some())
            && let Some((status, left)) = outcome::rolled_back(&trial, name, self.status(), now)
        {
            *self.tried = Some(tried_set(&trial, secret_digest));
            return RoundResult::unhealed(Verdict::Bad, with_findings(status, left));
        }
        // On such a target only the plan finds what validation finds elsewhere.
        let has_unknown_key = error.findings.iter().any(|finding| finding.code == Code::UnknownKey);
        if self.settings.abilities.target_decides_keys && has_unknown_key && error.verdict() == Verdict::Bad {
            let errors = error.findings.iter().filter(|finding| finding.is_error()).count();
            let message = format!("{name} has {}", plural(errors, "error"));
            let status = self.status().state(SourceState::Stalled, Reason::Invalid, &message, now);
            return RoundResult::unhealed(Verdict::Bad, with_findings(status, error.findings));
        }
        let is_refused = matches!(error.kind, TargetErrorKind::Refused(_));
        let (verdict, status) = refused(self.status(), error, now);
        RoundResult { may_pass_later: is_refused && verdict == Verdict::Bad, ..RoundResult::unhealed(verdict, status) }
    }

    async fn apply(&mut self, desired: Desired, mut set: SourceSet<H::Details>) -> Result<AcceptedSet, TargetError> {
        if self.settings.abilities.awaits_verdicts {
            // Its apply may be cancelled, and may take as long as a trial.
            self.rounds.superseded();
            if self.settings.spec.rollback().is_some() {
                let message = format!("{} is being rolled out, and is rolled back unless it is healthy", set.name());
                let status =
                    self.status().state(SourceState::Reconciling, Reason::Progressing, &message, self.host.now());
                self.host.store(&with_findings(status, Vec::new()), self.tried.as_ref()).await;
            }
        }
        let SetApplyOutcome { changes, result } = self.host.apply(desired, &mut set).await;
        let notes = result.as_ref().map(|committed| committed.notes.as_slice());
        match self.settings.spec.rollback() {
            Some(_) => self.rounds.tried(set, &changes, notes, Instant::now()),
            None => self.rounds.applied(set, &changes, notes, Instant::now()),
        }
        result.map(|committed| AcceptedSet {
            revision: committed.revision,
            notes: committed.notes,
            withheld: BTreeMap::new(),
            is_repair: false,
        })
    }

    /// Repairs from the set in force, which was just read again.
    async fn repair_newest(
        &mut self,
        desired: Desired,
        set: SourceSet<H::Details>,
    ) -> Result<AcceptedSet, TargetError> {
        let order = self.order(&set, set.reason(), desired, &[]);
        self.rounds.reloaded(set);
        accepted(self.host.repair(order, self.rounds).await?)
    }

    fn order<'a>(
        &self,
        set: &SourceSet<H::Details>,
        reason: String,
        desired: Desired,
        unresolved: &'a [Finding],
    ) -> RepairOrder<'a> {
        let deletes_max = if self.rounds.may_prune() { set.rules.deletes_max } else { None };
        RepairOrder {
            desired,
            unresolved,
            rules: SetRules { deletes_max, ..set.rules },
            reason,
            revision: set.revision(),
        }
    }

    /// Repairs from the set that the loop has kept. Returns the new status, if the present one is about that set.
    pub async fn repair_in_force(mut self) -> Option<SourceStatus> {
        let was_newest = self.rounds.is_newest();
        let is_reported = !self.settings.abilities.tracks_drift && was_newest && outcome::is_about_set(self.before);
        if !is_reported {
            self.rounds.superseded();
        }
        self.host.observe(LoopEvent::RepairBegun);
        let repaired = self.repair_kept(is_reported).await;
        if was_newest {
            self.rounds.restored();
        }

        let repaired = repaired?;
        self.host.observe(LoopEvent::RepairEnded(repaired.as_ref().err()));
        match &repaired {
            Ok(accepted) if accepted.is_healed() => {
                self.host.observe(LoopEvent::Healed { has_unhealed: false, is_edit: false })
            }
            _ => self.host.observe(LoopEvent::DriftRemains),
        }
        if !is_reported {
            return None;
        }
        let now = self.host.now();
        let accepted = match repaired {
            Ok(accepted) => accepted,
            // Somebody has changed the object again, and the next repair sees that.
            Err(error) if error.is_stale() => return None,
            Err(error) => return Some(refused(self.status(), error, now).1),
        };
        // An object that waits for its next attempt is still failing.
        let set = self.rounds.settled().filter(|_| accepted.withheld.values().all(|why| *why != Withheld::Failed))?;
        let in_force = SourceStatus { digest: set.digest.clone(), commit: set.commit.clone(), ..self.status() };
        let status = outcome::in_force(&set.name(), in_force, &accepted, None, now);
        Some(with_findings(
            status,
            accepted.notes.iter().chain(self.rounds.leftovers()).chain(&set.findings).cloned().collect(),
        ))
    }

    /// `None` when no declarations are known.
    async fn repair_kept(&mut self, is_newest: bool) -> Option<Result<AcceptedSet, TargetError>> {
        let named = SourceSet::named_by(self.before, SetRules::of_source(&self.settings.spec));
        let set = self.rounds.in_force().unwrap_or(&named);
        let mut unresolved = Vec::new();
        let desired = match &set.declared {
            Some(declared) => {
                let mut desired = declared.desired();
                if let Some(top) = &declared.top {
                    unresolved = resolve_with(&mut desired, &self.host.resolver(top), self.host.sops_keys()).await;
                    if let Err(errors) = self.host.place(&mut desired) {
                        return Some(Err(TargetError::barred(errors)));
                    }
                }
                desired
            }
            // After a restart or a change of the leader, only the declarations of the objects that still exist are known. They
            // have the secrets of the last apply, and no references.
            None => match self.host.last_declarations()? {
                Ok(desired) => desired,
                Err(error) => return Some(Err(error)),
            },
        };
        let completes_apply = is_newest && self.rounds.is_unfinished();
        let reason = if completes_apply { set.reason() } else { format!("repair from {}", set.name()) };
        let order = self.order(set, reason, desired, &unresolved);
        Some(self.host.repair(order, self.rounds).await.and_then(accepted))
    }
}

/// The set with this digest as that of a trial.
fn tried_set(trial: &Trial, secret_digest: &Digest) -> TriedSet {
    TriedSet::new(trial, secret_digest.with(trial.applies.last()).to_string())
}

/// An error of the plan fails a repair, so that the status shows it.
fn accepted(report: RepairReport) -> Result<AcceptedSet, TargetError> {
    let RepairReport { outcome, errors, notes, withheld, .. } = report;
    let revision = outcome?;
    if !errors.is_empty() {
        return Err(TargetError::barred(errors));
    }
    Ok(AcceptedSet { revision, notes, withheld, is_repair: true })
}
