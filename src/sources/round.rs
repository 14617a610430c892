//! One round of a source: loads a set, submits it to the cluster, and derives the status of the source.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio::time::Instant;

use super::access::environment;
use super::handover::PruningSource;
use super::healing::with_unhealed;
use super::loader::Loader;
use super::manifests;
use super::unread::Unread;
use seedbed_api::{ApplyRequest, PlanRequest};
use seedbed_kinds::source::{Reason, SourceSpec, SourceState, SourceStatus};
use seedbed_model::{
    Code, Desired, Finding, Generation, Heal, Key, MemberName, Origin, Revision, SyncPolicy, Timestamp, plural,
};
use seedbed_service::peers::request_origin;
use seedbed_service::target::StoreTarget;
use seedbed_service::{ServerCore, last_of_source, rfc3339, store_failed};
use seedbed_sync::round::{
    ReadySet, RepairReport, RepairRequest, RoundRules, RoundState, Unfit, Withheld, is_open, prepare, repair, set_name,
};
use seedbed_sync::target::{SecretsInPlan, Target as _};
use seedbed_sync::{Digest, Exec, Resolver, SecretFiles, SecretNames, TargetError, Tree, Verdict, resolve_secrets};

/// The most findings in a status, which people read.
const FINDINGS_MAX: usize = 20;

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

/// A set of a source.
pub struct SourceSet {
    /// Empty if the source has never applied a set.
    digest: String,
    commit: String,
    /// Its objects with unresolved secrets, and its directory. `None` if an earlier reader has applied it, or nothing is healed.
    declared: Option<(Desired, PathBuf)>,
}

impl SourceSet {
    /// The set that a status names as applied.
    pub fn named_by(status: &SourceStatus) -> Self {
        Self { digest: status.digest.clone(), commit: status.commit.clone(), declared: None }
    }

    fn name(&self) -> String {
        Digest::read(&self.digest).map_or("the last applied set".to_owned(), |digest| set_name(&digest, &self.commit))
    }

    fn revision(&self) -> String {
        let short = || Digest::read(&self.digest).map(|digest| digest.short().to_owned()).unwrap_or_default();
        if self.commit.is_empty() { short() } else { self.commit.clone() }
    }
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
        is_requested: bool,
        rounds: &mut RoundState<SourceSet>,
    ) -> (Verdict, SourceStatus, bool) {
        let (digest, name) = (tree.digest.to_string(), set_name(&tree.digest, commit));
        let is_repair = !is_requested && rounds.settled().is_some_and(|it| it.digest == digest && it.commit == commit);
        let status = SourceStatus { observed: self.generation, ..status };
        let ReadySet { desired, declared, mut findings } = match self.prepare(tree, commit, &name, &status).await {
            Ok(set) => set,
            Err(outcome) => {
                if !is_repair {
                    rounds.superseded();
                }
                return (outcome.0, outcome.1, false);
            }
        };
        let declared = (self.spec.heal() == Heal::On).then(|| (declared, self.top.to_owned()));
        let set = SourceSet { digest: digest.clone(), commit: commit.to_owned(), declared };
        let accepted = request_origin::within(self.origin(&set), async {
            match is_repair {
                true => self.repair_newest(desired, set, rounds).await,
                false => self.apply(desired, set, rounds).await,
            }
        });
        let (accepted, now) = (accepted.await, self.server.replica.now());
        let Accepted { revision, notes, withheld } = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                let (verdict, status) = refused(status, error, now);
                return (verdict, status, false);
            }
        };
        let count = |code: Code, words: &str| match notes.iter().filter(|note| note.code == code).count() {
            0 => String::new(),
            count => format!("; {count} {words}"),
        };
        let message =
            format!("{name} is in force{}{}", count(Code::NotPruned, "not pruned"), count(Code::Held, "held"));
        let message = with_unhealed(&message, withheld.iter().filter_map(|(key, why)| Some((key, why.stops()?))));
        // A repeated round that has changed nothing is not a new success.
        let is_again = (is_repair || is_open(&status.findings)) && revision.is_none() && status.message == message;
        let status = SourceStatus {
            digest,
            commit: commit.to_owned(),
            applied: revision.unwrap_or(status.applied),
            last_success: status.last_success.filter(|_| is_again).or(Some(now)),
            ..status.state(SourceState::Ready, Reason::Applied, &message, now)
        };
        // The cluster has found every object that the files name without declaring it.
        findings.retain(|finding| finding.code != Code::UndeclaredReference);
        (Verdict::Good, with_findings(status, notes.into_iter().chain(findings).collect()), is_healed(&withheld))
    }

    async fn apply(
        &self,
        desired: Desired,
        set: SourceSet,
        rounds: &mut RoundState<SourceSet>,
    ) -> Result<Accepted, TargetError> {
        let (merge, sync_policy, reason) = (self.spec.merge, self.policy(), set.name());
        let request = ApplyRequest { desired, merge, sync_policy, reason, ..ApplyRequest::default() };
        let reply = async {
            self.hand_over(&request.desired).await?;
            StoreTarget { server: self.server, by: &self.author() }.commit(&request).await
        };
        let reply = reply.await;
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
        if rounds.may_prune() {
            self.hand_over(&desired).await?;
        }
        let RepairReport { outcome, errors, notes, withheld, .. } = self.repair(desired, &[], reason, rounds).await;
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
        let (desired, unresolved) = match set.declared.clone() {
            Some((mut desired, top)) => {
                let unresolved = resolve_secrets(&mut desired, &self.resolver(&top)).await;
                self.place(&mut desired).map_err(TargetError::barred)?;
                (desired, unresolved)
            }
            // After a restart or a change of the leader, only the declarations of the objects that still exist are known. They
            // have the secrets of the last apply, and no references.
            None => (last_of_source(self.server, self.name).map_err(store_failed)?, Vec::new()),
        };
        let report = request_origin::within(origin, self.repair(desired, &unresolved, reason, rounds)).await;
        report.outcome?;
        match report.errors.into_iter().next() {
            Some(first) => Err(TargetError::not_ready(first.message)),
            None => Ok(is_healed(&report.withheld)),
        }
    }

    async fn repair(
        &self,
        desired: Desired,
        unresolved: &[Finding],
        reason: String,
        rounds: &mut RoundState<SourceSet>,
    ) -> RepairReport {
        let set = PlanRequest { desired, merge: self.spec.merge, sync_policy: self.policy(), ..PlanRequest::default() };
        // The leader makes a plan of its own, which may choose other members and addresses.
        let request = RepairRequest { set, unresolved, reason, secrets: SecretsInPlan::Masked, is_pinned: false };
        repair(rounds, &StoreTarget { server: self.server, by: &self.author() }, request).await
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

    /// Before a source prunes, it hands over the objects that have moved to another source.
    async fn hand_over(&self, desired: &Desired) -> Result<(), TargetError> {
        if self.spec.deletes_max().is_some() {
            let Self { server, loader, name, spec, top, home, .. } = *self;
            PruningSource { server, loader, name, spec, top, home }.hand_over(desired).await?;
        }
        Ok(())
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
        tree: Tree,
        commit: &str,
        name: &str,
        status: &SourceStatus,
    ) -> Result<ReadySet, Box<(Verdict, SourceStatus)>> {
        let resolver = self.resolver(self.top);
        let load = |tree| self.loader.load(tree, manifests::recipe(self.spec));
        let rules =
            RoundRules { prunes: self.spec.prune, is_strict: self.spec.is_strict(), is_commit: !commit.is_empty() };
        let prepared = prepare(tree, rules, load, &resolver).await;
        let now = self.server.replica.now();
        let ended = |state, reason, message: String, findings| {
            Box::new((Verdict::Bad, with_findings(status.clone().state(state, reason, &message, now), findings)))
        };
        let mut set = prepared.map_err(|unfit| match unfit {
            Unfit::HalfWritten(why) => ended(SourceState::Stalled, Reason::Unsettled, why, Vec::new()),
            Unfit::Incomplete(why) => ended(SourceState::Stalled, Reason::SourceMissing, why, Vec::new()),
            Unfit::Unread(unread) => Box::new(not_read(&unread, name, status.clone(), now)),
            Unfit::Invalid(errors, found) => {
                ended(SourceState::Stalled, Reason::Invalid, format!("{name} has {}", plural(errors, "error")), found)
            }
        })?;
        self.place(&mut set.desired).map_err(|found| {
            ended(SourceState::Stalled, Reason::Invalid, format!("{name} has keys that name no member"), found)
        })?;
        let Some(opening) = self.spec.closed_until(now) else { return Ok(set) };
        // Not `Later`, which would parse it again and again: the reader asks for a round when the window opens.
        let message = format!("{name} waits for the window at {}", rfc3339(opening));
        Err(ended(SourceState::Suspended, Reason::OutsideWindow, message, set.findings))
    }

    /// Assigns member-specific keys without a member to the member that reads the source, as from its own command line.
    fn place(&self, desired: &mut Desired) -> Result<(), Vec<Finding>> {
        let reader: MemberName = self.server.replica.node().name.clone();
        let is_movable =
            !self.spec.git.is_empty() && self.server.replica.members().is_ok_and(|members| members.len() > 1);
        let mut findings = Vec::new();
        for (key, declared) in &mut desired.objects {
            if declared.here.is_empty() {
                continue;
            }
            if is_movable {
                let keys: Vec<&str> = declared.here.keys().map(String::as_str).collect();
                let text = format!("{key} has member-specific keys without a member: {}", keys.join(", "));
                let finding = Code::MemberKeyShared.error(text).at(declared.at.clone());
                findings
                    .push(finding.helping(
                        "the leader reads repositories, and any member may lead: write them under `members:`",
                    ));
                continue;
            }
            let own = declared.of(&reader);
            declared.members.insert(reader.clone(), own);
            declared.here = Default::default();
        }
        if findings.is_empty() { Ok(()) } else { Err(findings) }
    }
}

/// Whether a repair has left only what needs a decision by a person.
fn is_healed(withheld: &BTreeMap<Key, Withheld>) -> bool {
    withheld.values().all(|why| why.stops().is_some())
}

/// The status of a set that was not parsed. A failure of the process may pass; one that the set has caused comes again.
fn not_read(unread: &Unread, what: &str, status: SourceStatus, now: Timestamp) -> (Verdict, SourceStatus) {
    let (verdict, state) = match unread.is_passing() {
        true => (Verdict::Later, SourceState::Reconciling),
        false => (Verdict::Bad, SourceState::Stalled),
    };
    let status = status.state(state, Reason::Unread, &format!("{what} was not read: {unread}"), now);
    (verdict, with_findings(status, vec![unread.finding()]))
}

fn with_findings(status: SourceStatus, mut findings: Vec<Finding>) -> SourceStatus {
    // The status is stored, and must not say where secrets are kept.
    findings.retain(|finding| finding.code != Code::ReferenceRead);
    // Errors come first, because they prevent the apply.
    findings.sort_by_key(|finding| !finding.is_error());
    findings.truncate(FINDINGS_MAX);
    SourceStatus { findings, ..status }
}

/// The status after an error of the cluster.
fn refused(status: SourceStatus, error: TargetError, now: Timestamp) -> (Verdict, SourceStatus) {
    let verdict = error.verdict();
    let (state, reason) = match verdict {
        Verdict::Bad => (SourceState::Stalled, Reason::Refused),
        Verdict::Good | Verdict::Later => (SourceState::Reconciling, Reason::ApplyFailed),
    };
    let status = status.state(state, reason, &error.message, now);
    (verdict, with_findings(status, error.findings))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_error_in_the_set_itself_stalls_the_source() {
        for (code, verdict, state) in [
            (400, Verdict::Bad, SourceState::Stalled),
            (412, Verdict::Later, SourceState::Reconciling),
            (423, Verdict::Later, SourceState::Reconciling),
            (500, Verdict::Later, SourceState::Reconciling),
            (503, Verdict::Later, SourceState::Reconciling),
        ] {
            let (got, status) =
                refused(SourceStatus::default(), seedbed_api::ApiError::new(code, "no").into(), Timestamp(1));
            assert_eq!((got, status.state, status.message.as_str()), (verdict, state, "no"), "{code}");
        }
    }
}
