//! The applies and repairs of a source, which the leader plans and commits.

use super::{Reader, SetOutline};
use crate::edits::AppliedFiles;
use crate::handover::PruningSource;
use seedbed_api::{ApplyRequest, PlanRequest};
use seedbed_gitops::SetRules;
use seedbed_gitops::round::{CommittedSet, RepairOrder, RepairReport, RepairRequest, RoundState, SourceSet, repair};
use seedbed_model::{Desired, Finding, Origin, SyncPolicy};
use seedbed_service::peers::request_origin;
use seedbed_service::plans::hand_over::hand_over;
use seedbed_service::target::StoreTarget;
use seedbed_target::SecretsInPlan;
use seedbed_target::TargetError;

/// The policy of a round, and the reasons why it does not prune although its set does.
struct RoundPolicy {
    sync_policy: SyncPolicy,
    postponed: Vec<Finding>,
}

impl Reader {
    fn origin(&self, revision: String) -> Origin {
        Origin { source: self.name.clone(), revision, ..Origin::default() }
    }

    /// Hands over the objects that have moved to another source, and turns pruning off if it has to wait.
    async fn policy(&self, desired: &Desired, rules: SetRules) -> Result<RoundPolicy, TargetError> {
        let Self { server, loader, name, spec, top, home, .. } = self;
        let mut sync_policy = SyncPolicy {
            source: Some(name.clone()),
            heal: Some(spec.heal()),
            prune: rules.deletes_max,
            canary: spec.canary(),
            ..SyncPolicy::default()
        };
        let mut postponed = Vec::new();
        if rules.prunes() {
            let pruning = PruningSource { server, loader, name, spec, top, home, merge: rules.merge };
            postponed = pruning.prepare(desired, sync_policy.clone()).await?;
        }
        if !postponed.is_empty() {
            sync_policy.prune = None;
        }
        Ok(RoundPolicy { sync_policy, postponed })
    }

    pub(super) async fn hand_over(
        &self,
        desired: Desired,
        set: &mut SourceSet<SetOutline>,
    ) -> Result<CommittedSet, TargetError> {
        // The objects that an edit has not reached are declared nevertheless.
        let rules = SetRules { deletes_max: if set.is_edit { None } else { set.rules.deletes_max }, ..set.rules };
        let committed = request_origin::within(self.origin(set.revision()), self.commit(desired, rules, set)).await;
        let loaded = set.details.loaded.take();
        let layers = set.details.layers.take();
        let committed = match committed {
            Ok(committed) => committed,
            Err(mut error) => {
                if let Some((tree, recipe)) = layers.filter(|_| !error.findings.is_empty()) {
                    self.loader.locate(&mut error.findings, tree, recipe).await;
                }
                return Err(error);
            }
        };
        if committed.notes.is_empty() {
            set.details.applied = loaded.map(|files| AppliedFiles::new(files, self.begun, committed.revision));
        }
        Ok(committed)
    }

    async fn commit(
        &self,
        desired: Desired,
        rules: SetRules,
        set: &SourceSet<SetOutline>,
    ) -> Result<CommittedSet, TargetError> {
        let RoundPolicy { mut sync_policy, mut postponed } = self.policy(&desired, rules).await?;
        sync_policy.is_whole = !set.is_edit && postponed.is_empty();
        let reason = set.reason();
        let trial = self.spec.rollback();
        let request =
            ApplyRequest { desired, merge: rules.merge, sync_policy, trial, reason, ..ApplyRequest::default() };
        let reply = match hand_over(&self.server, &self.author(), request).await {
            Ok(reply) => reply,
            // The set may be refused only because an object stays. With the reasons, it is tried again.
            Err(error) => {
                let mut error = TargetError::from(error);
                error.findings.extend(postponed);
                return Err(error);
            }
        };
        // This member has to see the trial that the leader has opened.
        if let Some(revision) = reply.revision.filter(|_| trial.is_some()) {
            let mut applied = self.server.replica.store().applied();
            let _ends_with_the_store = applied.wait_for(|applied| *applied >= revision).await.is_ok();
        }
        postponed.extend(reply.notes);
        Ok(CommittedSet { revision: reply.revision, notes: postponed })
    }

    pub(super) async fn repair_in_store(
        &self,
        order: RepairOrder<'_>,
        rounds: &mut RoundState<SourceSet<SetOutline>>,
    ) -> Result<RepairReport, TargetError> {
        let RepairOrder { desired, unresolved, rules, reason, revision } = order;
        let work = async {
            let RoundPolicy { sync_policy, postponed } = self.policy(&desired, rules).await?;
            let request = RepairRequest {
                set: PlanRequest { desired, merge: rules.merge, sync_policy, ..PlanRequest::default() },
                unresolved,
                reason,
                secrets: SecretsInPlan::Masked,
                // The leader makes a plan of its own, which may choose other members and addresses.
                is_pinned: false,
                skips_retries: false,
            };
            let mut report = repair(rounds, &StoreTarget { server: &self.server, by: &self.author() }, request).await;
            rounds.postponed(&postponed);
            report.notes.splice(0..0, postponed);
            Ok(report)
        };
        request_origin::within(self.origin(revision), work).await
    }
}
