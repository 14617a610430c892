//! Plans without a cluster: against the state that an earlier set of manifests, the base, would have left.
//!
//! The real planner runs twice. Its plan of the base becomes the state, and its plan of the new set on that state is shown.
//! `assumptions` stands in for what neither set declares, `converged` makes the state, and `unknowns` reports what only a
//! cluster can know.

mod assumptions;
mod converged;
mod unknowns;

use std::collections::BTreeSet;

use serde_json::json;

use crate::compute::{PlanGoal, compute, for_display};
use crate::context::{Context, HostedBy, Mode};
use crate::diff::fields;
use crate::diff::implied::{expand, explicit};
use crate::report::{Plan, PlannedWrite};
use assumptions::{Assumptions, add_record};
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::{Resource as _, SeededRng};
use seedbed_model::{
    ClusterState, CollectMap as _, Desired, Finding, Key, LastSeen, Liveness, Severity, SyncPolicy, Timestamp,
};

/// The owner of the base's objects while deletions are planned for a caller who names no source.
const OWNER: &str = "the base";

/// Two sets of manifests, and how the second is applied.
#[derive(Clone, Copy, Debug)]
pub struct BaseComparison<'a> {
    /// The set that is taken to be in force.
    pub base: &'a Desired,
    /// The set that would replace it.
    pub desired: &'a Desired,
    /// How keys are treated that have left the manifests.
    pub mode: Mode,
    /// The owner of both sets, and what it may do.
    pub sync_policy: &'a SyncPolicy,
    /// Whether the sets are for LXD or Incus.
    pub is_for_lxd: bool,
}

impl BaseComparison<'_> {
    /// The plan, for display only: it has no write and no digest.
    ///
    /// # Errors
    /// Why no cluster would accept the base. The errors of the new set are in the plan.
    pub fn plan(&self) -> Result<Plan, Vec<Finding>> {
        self.checked_plan(&|_, _| {})
    }

    /// The same with what `complete` adds to the plan, which is made on the state that the base has left.
    ///
    /// # Errors
    /// See [`Self::plan`].
    pub fn checked_plan(&self, complete: &dyn Fn(&mut Plan, &ClusterState)) -> Result<Plan, Vec<Finding>> {
        let hosts = self.hosts();
        let (assumptions, mut state) = Assumptions::of(self.base, self.desired, hosts);
        // A cluster has accepted the base, together with whatever else it holds.
        let all = expand(self.base, &state, Mode::Declarative, hosts).into_keys().collect();
        let first = Self { desired: self.base, mode: Mode::Declarative, ..*self };
        let first = first.preview(&state, &SyncPolicy::default(), &all);
        if !first.barred.is_empty() {
            return Err(first.barred);
        }
        let invented = converged::apply(first, &mut state);
        let wanted = expand(self.desired, &state, self.mode, hosts);
        let unchecked = assumptions.unchecked(&wanted, &state, invented.with_subnets());
        state.objects.retain(|key, _| !assumptions.newly_declared.contains(key));
        let mut plan = self.with_deletions(&mut state, &unchecked, complete);
        invented.hide(&mut plan, &wanted, &state);
        plan.notes.extend(unknowns::undecided(&plan, (self.base, self.desired), &state));
        plan.notes.extend(unknowns::assumed(&plan, &assumptions, &unchecked));
        Ok(Plan { digest: String::new(), planned_write: PlannedWrite::default(), ..plan })
    }

    fn hosts(&self) -> HostedBy {
        if self.is_for_lxd { HostedBy::Lxd } else { HostedBy::Seedbed }
    }

    /// A reviewer has to see deletions even if the caller does not prune. What only pruning would refuse is a warning then.
    /// A source that does not prune gets its own plan, in which the objects stay.
    fn with_deletions(
        &self,
        state: &mut ClusterState,
        unchecked: &BTreeSet<Key>,
        complete: &dyn Fn(&mut Plan, &ClusterState),
    ) -> Plan {
        let whole = |state: &ClusterState, policy: &SyncPolicy| {
            let mut plan = self.preview(state, policy, unchecked).with_users(state).with_cut_offs(state);
            complete(&mut plan, state);
            plan
        };
        let policy = self.sync_policy;
        policy.source.iter().for_each(|source| self.hand_over(state, source));
        let mut plan = whole(state, policy);
        let has_removal = self.base.objects.keys().any(|key| !self.desired.objects.contains_key(key));
        if policy.prune.is_some() || !has_removal || !plan.barred.is_empty() {
            return plan;
        }
        let source = policy.source.as_deref().unwrap_or(OWNER);
        self.hand_over(state, source);
        let policy = SyncPolicy { source: Some(source.to_owned()), prune: Some(usize::MAX), ..policy.clone() };
        let mut pruning = whole(state, &policy);
        if pruning.barred.is_empty() && self.sync_policy.source.is_none() {
            pruning.notes.extend((pruning.summary.delete > 0).then(unknowns::pruning));
            for change in &mut pruning.changes {
                change.fields.retain(|it| it.path != fields::OWNER || it.after.as_deref() != Some(OWNER));
            }
            return pruning;
        }
        plan.notes.extend(pruning.barred.into_iter().map(|error| Finding {
            severity: Severity::Warning,
            message: format!("refused with --prune: {}", error.message),
            ..error
        }));
        plan
    }

    /// Gives the objects of the base to a source. Its grants are unknown, unless the base declares it.
    fn hand_over(&self, state: &mut ClusterState, source: &str) {
        add_record(state, SourceKind::key(source), &json!({"raw": true}));
        for key in explicit(self.base, state, Mode::Declarative, self.hosts()) {
            state.objects.entry(key).and_modify(|object| object.management.source = Some(source.to_owned()));
        }
    }

    fn preview(&self, state: &ClusterState, policy: &SyncPolicy, unchecked: &BTreeSet<Key>) -> Plan {
        let (members, at) = (state.members(), Timestamp::default());
        let here = members.first().cloned().unwrap_or_else(|| assumptions::ANY_MEMBER.into());
        let members = members.into_iter().map(|name| (name, LastSeen { heard: at, reachable: true })).collect_map();
        let liveness = Liveness { at, members };
        let context = Context { here: &here, liveness: &liveness, mode: self.mode, sync_policy: Some(policy) };
        let rng = &mut SeededRng::new(state.revision.0);
        let goal = PlanGoal { unchecked: unchecked.clone(), ..PlanGoal::of(self.desired, self.hosts()) };
        for_display(compute(goal, state, &context, rng))
    }
}
