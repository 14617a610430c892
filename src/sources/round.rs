//! One round of a source: loads a set, submits it to the cluster, and derives the status of the source.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::access::environment;
use super::handover::PruningSource;
use super::loader::Loader;
use super::manifests;
use super::unread::Unread;
use seedbed_api::{ApplyReply, ApplyRequest};
use seedbed_kinds::source::{Reason, SourceSpec, SourceState, SourceStatus};
use seedbed_model::{Code, Desired, Finding, Generation, MemberName, Origin, SyncPolicy, Timestamp, plural};
use seedbed_service::peers::request_origin;
use seedbed_service::target::StoreTarget;
use seedbed_service::{ServerCore, rfc3339};
use seedbed_sync::round::{ReadySet, RoundRules, Unfit, prepare, set_name};
use seedbed_sync::target::Target as _;
use seedbed_sync::{Digest, Exec, Resolver, SecretFiles, SecretNames, TargetError, Tree, Verdict};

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

impl Round<'_> {
    /// Loads a set and submits it. Returns the new status, and the objects if they were applied.
    pub async fn take(
        &self,
        tree: Tree,
        commit: &str,
        status: SourceStatus,
    ) -> (Verdict, SourceStatus, Option<Desired>) {
        let (digest, name) = (tree.digest.clone(), set_name(&tree.digest, commit));
        let status = SourceStatus { observed: self.generation, ..status };
        let ReadySet { desired, mut findings } = match self.prepare(tree, commit, &name, &status).await {
            Ok(set) => set,
            Err(outcome) => return (outcome.0, outcome.1, None),
        };
        let revision = if commit.is_empty() { digest.short() } else { commit };
        let sync_policy = SyncPolicy { prune: self.spec.deletes_max(), ..self.policy() };
        let request = ApplyRequest {
            desired,
            merge: self.spec.merge,
            sync_policy,
            reason: name.clone(),
            ..ApplyRequest::default()
        };
        let (reply, now) = (self.submit(&request, revision).await, self.server.replica.now());
        let reply = match reply {
            Ok(reply) => reply,
            Err(error) => {
                let (verdict, status) = refused(status, error, now);
                return (verdict, status, None);
            }
        };
        let count = |code: Code, words: &str| match reply.notes.iter().filter(|note| note.code == code).count() {
            0 => String::new(),
            count => format!("; {count} {words}"),
        };
        let message =
            format!("{name} is in force{}{}", count(Code::NotPruned, "not pruned"), count(Code::Held, "held"));
        // A repeated round that has changed nothing is not a new success.
        let is_again = is_open(&status) && reply.revision.is_none() && status.message == message;
        let status = SourceStatus {
            digest: digest.to_string(),
            commit: commit.to_owned(),
            applied: reply.revision.unwrap_or(status.applied),
            last_success: status.last_success.filter(|_| is_again).or(Some(now)),
            ..status.state(SourceState::Ready, Reason::Applied, &message, now)
        };
        // The cluster has found every object that the files name without declaring it.
        findings.retain(|finding| finding.code != Code::UndeclaredReference);
        (Verdict::Good, with_findings(status, reply.notes.into_iter().chain(findings).collect()), Some(request.desired))
    }

    /// Applies the last good set again, without pruning. `status` names that set.
    pub async fn repair(&self, desired: Desired, status: &SourceStatus) -> Result<ApplyReply, TargetError> {
        let digest = Digest::read(&status.digest);
        let name = digest.as_ref().map_or("the last applied set".to_owned(), |digest| set_name(digest, &status.commit));
        let revision =
            if status.commit.is_empty() { digest.as_ref().map_or("", Digest::short) } else { &status.commit };
        let (merge, reason) = (self.spec.merge, format!("repair from {name}"));
        let request = ApplyRequest { desired, merge, sync_policy: self.policy(), reason, ..ApplyRequest::default() };
        self.submit(&request, revision).await
    }

    fn policy(&self) -> SyncPolicy {
        let (source, heal) = (Some(self.name.to_owned()), Some(self.spec.heal()));
        SyncPolicy { source, heal, canary: self.spec.canary(), ..SyncPolicy::default() }
    }

    async fn submit(&self, request: &ApplyRequest, revision: &str) -> Result<ApplyReply, TargetError> {
        if request.sync_policy.prune.is_some() {
            let Self { server, loader, name, spec, top, home, .. } = *self;
            PruningSource { server, loader, name, spec, top, home }.hand_over(&request.desired).await?;
        }
        let from = Origin { source: self.name.to_owned(), revision: revision.to_owned(), ..Origin::default() };
        let target = StoreTarget { server: self.server, by: &format!("source:{}", self.name) };
        request_origin::within(from, target.commit(request)).await
    }

    /// The set of a tree if it may be applied now, or else the outcome of the round.
    async fn prepare(
        &self,
        tree: Tree,
        commit: &str,
        name: &str,
        status: &SourceStatus,
    ) -> Result<ReadySet, Box<(Verdict, SourceStatus)>> {
        let exec = if self.spec.exec { Exec::Allowed } else { Exec::Refused };
        let dirs = Some(&self.spec.secrets_dir).filter(|dir| !dir.is_empty()).map(PathBuf::from);
        let files = SecretFiles::Below(dirs.into_iter().chain([self.top.to_owned()]).collect());
        let resolver = Resolver { env: &environment, names: SecretNames::Only(&self.spec.env), files, exec };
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

/// Whether the last round has left work that a later one may finish without a change of the set.
pub fn is_open(status: &SourceStatus) -> bool {
    const PASSING: [Code; 4] = [Code::NotPruned, Code::Held, Code::NotAdopted, Code::LevelTooLow];
    status.findings.iter().any(|finding| Code::is_any(&finding.code, &PASSING))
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
