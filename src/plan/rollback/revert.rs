//! Reverting: plans from the stored state back to the objects as they were before some applies.

use std::collections::{BTreeMap, BTreeSet};

use super::prior_state::PriorState;
use super::remainder::Rollback;
use super::{earlier_disks, leftovers, refusals, remainder};
use crate::change::{Action, MemberRow, PlannedChange};
use crate::compute::{PlanGoal, compute, for_display};
use crate::context::{Context, HostedBy};
use crate::diff::fields;
use crate::diff::subject::{ObjectFinding, PlanFindings};
use crate::overlay::Overlay;
use crate::report::{Plan, Summary};
use crate::requests::{self, ApiRequest, Stamp};
use crate::rules::{ownership, references};
use seedbed_kinds::data::{DataId, holds_data};
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::{self as kinds, Resource as _, Rng, holders, secrets};
use seedbed_model::{
    Change, ClusterState, Code, CollectMap as _, Command, Expect, Finding, Key, Management, MemberName, Object,
    Revision, Spec, Timestamp, Write,
};

/// What a rollback does with the instances and volumes that its applies have created.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum NewData {
    /// It deletes none of them.
    Stays,
    /// It sets those with `delete: allow` aside, as pruning would, unless the server keeps nothing.
    IsSetAside,
}

/// Computes the changes from `state` back to `past`. Manual changes stay as they are.
///
/// # Errors
/// Changes that cannot be reverted, and objects that cannot be deleted because another one uses them. Nothing is
/// changed then.
pub fn revert(
    past: &PriorState,
    state: &ClusterState,
    context: &Context<'_>,
    rng: &mut dyn Rng,
) -> Result<Plan, Vec<Finding>> {
    revert_with_subjects((past, HostedBy::Seedbed), NewData::IsSetAside, state, context, rng).or_else(|findings| {
        beside_new_data((past, HostedBy::Seedbed), &findings, state, context, rng).ok_or(findings.all)
    })
}

/// The plan that leaves the new objects with data, and what they use, if only those bar a rollback. Nobody has allowed their
/// deletion, and that is no reason to keep the other changes. A project whose earlier limits have no room for them stays too.
fn beside_new_data(
    (past, hosts): (&PriorState, HostedBy),
    refused: &PlanFindings,
    state: &ClusterState,
    context: &Context<'_>,
    rng: &mut dyn Rng,
) -> Option<Plan> {
    let is_of_limit = |subject: Option<&Key>, error: &Finding| {
        error.code == Code::ProjectRestriction && subject.is_some_and(|key| kinds::project_of(key).is_some())
    };
    let may_be_left = |findings: &PlanFindings| {
        findings.errors().all(|(subject, error)| error.code == Code::RevertCannotDelete || is_of_limit(subject, error))
    };
    let has_data = |key: &Key| state.get(key).is_some_and(|object| holds_data(object) || holds_data_without_id(object));
    let created = past.created_since(state);
    let is_of_new_data = |(subject, error): (Option<&Key>, &Finding)| {
        subject.is_some_and(has_data) || is_of_limit(subject, error) && created.iter().any(has_data)
    };
    if !may_be_left(refused) || !refused.errors().any(is_of_new_data) {
        return None;
    }
    let mut past = past.clone();
    let mut left = refusals::leave_out(&mut past, refused, state);
    loop {
        match revert_with_subjects((&past, hosts), NewData::IsSetAside, state, context, rng) {
            Ok(plan) => {
                let is_earlier_project = |key: &Key| kinds::project_of(key).is_some() && !created.contains(key);
                for project in left.iter_mut().filter(|stays| is_earlier_project(&stays.key)) {
                    "it keeps its present settings: the earlier ones leave no room for its new data"
                        .clone_into(&mut project.why);
                }
                let mut rollback = Rollback { plan, left };
                leftovers::stop(&mut rollback, &created, state);
                rollback.plan.notes.extend(rollback.left.iter().map(remainder::warning));
                return Some(rollback.plan);
            }
            Err(findings) if may_be_left(&findings) && past.count() > 0 => {
                left.extend(refusals::leave_out(&mut past, &findings, state));
            }
            Err(_) => return None,
        }
    }
}

/// [`revert`], with the object that each error is about.
pub(crate) fn revert_with_subjects(
    (past, hosts): (&PriorState, HostedBy),
    new_data: NewData,
    state: &ClusterState,
    context: &Context<'_>,
    rng: &mut dyn Rng,
) -> Result<Plan, PlanFindings> {
    let past = &*past.protected(state);
    let created = past.created_since(state);
    let (plan, mut findings) = compute(
        PlanGoal { removed: &created, past: Some(past), ..PlanGoal::of(&past.desired(state), hosts) },
        state,
        context,
        rng,
    );
    // After a failover, a declared volume is placed beside its instance. That would be an empty one here.
    let is_new = |it: &&PlannedChange| {
        it.action == Action::Create && DataId::applies_to(&it.key) && past.object(&it.key).flatten().is_none()
    };
    for change in plan.changes.iter().filter(is_new) {
        findings.add(ObjectFinding::predicate(
            &change.key,
            Code::NoRollback.error("would begin empty: its data is on another member"),
        ));
    }
    if hosts == HostedBy::Seedbed && !findings.has_error() {
        earlier_disks::check(&past.disks, &plan, state).into_iter().for_each(|it| findings.add(it));
    }
    if findings.has_error() {
        return Err(findings);
    }
    let still_used = remainder::pools_being_left(&plan);
    let created = created.into_iter().filter(|key| !still_used.contains(key)).collect();
    complete(plan, (past, hosts), created, new_data, state, context)
}

/// [`revert`] for LXD or Incus. Its errors are in [`Plan::barred`].
pub fn revert_for_lxd(past: &PriorState, state: &ClusterState, context: &Context<'_>, rng: &mut dyn Rng) -> Plan {
    let past = &*past.protected(state);
    let created = past.created_since(state);
    let (plan, findings) = compute(
        PlanGoal { removed: &created, past: Some(past), ..PlanGoal::of(&past.desired(state), HostedBy::Lxd) },
        state,
        context,
        rng,
    );
    if findings.has_error() {
        let partial = beside_new_data((past, HostedBy::Lxd), &findings, state, context, rng);
        return partial.unwrap_or_else(|| for_display((plan, findings)));
    }
    complete(plan.clone(), (past, HostedBy::Lxd), created, NewData::IsSetAside, state, context)
        .or_else(|findings| beside_new_data((past, HostedBy::Lxd), &findings, state, context, rng).ok_or(findings.all))
        .unwrap_or_else(|barred| Plan { barred, ..plan })
}

/// Adds the earlier declarations and the deletions to the plan for the earlier objects.
fn complete(
    mut plan: Plan,
    (past, hosts): (&PriorState, HostedBy),
    created: Vec<Key>,
    new_data: NewData,
    state: &ClusterState,
    context: &Context<'_>,
) -> Result<Plan, PlanFindings> {
    plan.restore_declarations(past, state);

    // A revert affects all members at once.
    plan.waves = None;
    let new_data = if plan.retention(state).is_some() { new_data } else { NewData::Stays };
    for (key, write) in removals(&plan, created, new_data, state, context)? {
        plan.add_removal(&key, state, write);
    }
    plan.promise_retention(state);
    plan.planned_write.expect = joined(std::mem::take(&mut plan.planned_write.expect));
    plan.notes.extend(remainder::of(&plan, (past, hosts), state).iter().map(remainder::warning));
    plan.unchanged = past.count().saturating_sub(plan.changes.len());
    plan.summary = Summary::of(plan.changes.iter());
    plan.digest = plan.digest();
    Ok(plan)
}

/// The writes that delete the `created` objects after the other changes of the plan.
fn removals(
    plan: &Plan,
    mut created: Vec<Key>,
    new_data: NewData,
    state: &ClusterState,
    context: &Context<'_>,
) -> Result<Vec<(Key, Write)>, PlanFindings> {
    let (mut writes, mut findings) = (Vec::new(), PlanFindings::default());
    if created.is_empty() {
        return Ok(writes);
    }
    let mut after = Overlay::before_removals(state, &plan.planned_write.changes);
    for earlier in plan.changes.iter().filter_map(PlannedChange::earlier_key) {
        created.retain(|key| *key != earlier);
        after.remove(&earlier);
    }
    let users = references::users(&created, after.state());
    let mut occupied = BTreeSet::new();
    for key in created {
        // The data that is set aside stays in its pool.
        if occupied.contains(&key) {
            continue;
        }
        if let Some(volume) = state.get(&key).and_then(|object| holders::volume_of(object, state)) {
            occupied.extend((new_data == NewData::IsSetAside).then(|| StoragePool::key(&volume.id.pool)));
        }
        // Most objects concern no other one. To search the whole state for each would take minutes for thousands.
        let is_alone =
            !users.contains_key(&key) && kinds::companion(&key).is_none() && ownership::owner(&key).is_none();
        let alone = after.state().get(&key).filter(|_| is_alone).map(|object| [(key.clone(), object.clone())].into());
        let alone = alone.map(|objects| ClusterState { revision: state.revision, objects });
        match removal(&key, new_data, alone.as_ref().unwrap_or(after.state()), context) {
            Ok(write) => {
                after.remove(&key);
                writes.push((key, write));
            }
            Err(refusal) => findings.add(refused(&key, refusal)),
        }
    }
    if findings.has_error() { Err(findings) } else { Ok(writes) }
}

/// One precondition for each object.
fn joined(all: Vec<Expect>) -> Vec<Expect> {
    let mut by_key: BTreeMap<Key, Expect> = BTreeMap::new();
    for new in all {
        match by_key.get_mut(&new.key) {
            Some(known) => known.join(new),
            None => drop(by_key.insert(new.key.clone(), new)),
        }
    }
    by_key.into_values().collect()
}

/// Whether an object has data that Seedbed does not trace, as a bucket has.
fn holds_data_without_id(object: &Object) -> bool {
    let has_data = kinds::of(&object.key).is_some_and(|kind| kind.handling().prune == kinds::Prune::UntilMade);
    has_data && object.placement_policy.is_chosen() && !DataId::applies_to(&object.key)
}

fn removal(
    key: &Key,
    new_data: NewData,
    after: &ClusterState,
    context: &Context<'_>,
) -> Result<Write, requests::Refusal> {
    let is_kept = |object: &Object| new_data == NewData::IsSetAside && object.management.may_delete;
    if after.get(key).is_some_and(|object| holds_data(object) && !is_kept(object) || holds_data_without_id(object)) {
        let hint = Some("that destroys its data; to keep it, apply the earlier manifests instead".to_owned());
        return Err(requests::Refusal {
            hint,
            ..requests::Refusal::new(409, "it may contain data: delete it by hand")
        });
    }
    let stamp = Stamp { request: String::new(), at: Timestamp(0), by: String::new() };
    let request = ApiRequest { state: after, liveness: context.liveness, here: context.here, key, stamp };
    match requests::delete(&request)? {
        Command::Write(write) => Ok(write),
        Command::Report(_) => Err(requests::Refusal::new(500, "a removal is a write")),
    }
}

fn refused(key: &Key, refusal: requests::Refusal) -> ObjectFinding {
    let finding = Code::RevertCannotDelete.error(format!("cannot be deleted: {}", refusal.message));
    ObjectFinding::predicate(key, refusal.hint.into_iter().fold(finding, Finding::helping))
}

impl Plan {
    /// Restores the previous declarations as well. The next manifest would otherwise unset keys that it never declared.
    fn restore_declarations(&mut self, past: &PriorState, state: &ClusterState) {
        let previous = |key: &Key| past.object(key).flatten();
        let has_other_data = |it: &&PlannedChange| {
            let now = state.get(&it.stored_key()).filter(|now| !now.management.may_delete);
            now.zip(previous(&it.key)).is_some_and(|(now, previous)| DataId::of(now) != DataId::of(previous))
        };
        let replaced: BTreeSet<Key> = self.changes.iter().filter(has_other_data).map(|it| it.key.clone()).collect();
        // No rollback gives `delete: allow` to other data of the same name.
        let management = |previous: &Object| Management {
            may_delete: previous.management.may_delete && !replaced.contains(&previous.key),
            ..previous.management.clone()
        };
        let is_same = |key: &Key| match (previous(key), state.get(key)) {
            (Some(previous), Some(now)) => {
                declaration(previous, Some(now), &now.spec).unwrap_or_default() == applied(now)
                    && management(previous) == now.management
            }
            _ => false,
        };
        let needless = |change: &PlannedChange| change.action == Action::Adopt && is_same(&change.key);
        let keep: Vec<bool> = self.changes.iter().map(|change| !needless(change)).collect();
        let mut kept = keep.iter();
        self.changes.retain(|_| *kept.next().unwrap_or(&true));
        let mut kept = keep.iter();
        self.planned_write.changes.retain(|_| *kept.next().unwrap_or(&true));
        for change in &mut self.changes {
            if let Some((previous, now)) = previous(&change.key).zip(state.get(&change.stored_key())) {
                let restored = Management { may_delete: management(previous).may_delete, ..now.management.clone() };
                let mut shown = fields::of_management(Some(&now.management), &restored);
                shown.retain(|field| !change.fields.contains(field));
                change.fields.extend(shown);
            }
        }
        let earlier: BTreeMap<&Key, Key> =
            self.changes.iter().filter_map(|it| Some((&it.key, it.earlier_key()?))).collect_map();
        for change in &mut self.planned_write.changes {
            if let Change::Put(put) = change
                && let Some(previous) = previous(&put.key)
            {
                // An object that no manifest has declared stays so: only then does it follow later renames.
                let is_declared = state.get(&put.key).is_some_and(|now| now.applied.is_some());
                let now = state.get(earlier.get(&put.key).unwrap_or(&put.key));
                put.applied = declaration(previous, now, &put.spec).or_else(|| is_declared.then(Spec::default));
                put.management = Some(Management { waves: None, ..management(previous) });
            }
        }
    }

    fn add_removal(&mut self, key: &Key, state: &ClusterState, write: Write) {
        let Some(object) = state.get(key) else { return };
        let is_silent = |member: &MemberName| self.offline.iter().any(|silent| silent.member == *member);
        let row = |member: MemberName| MemberRow { offline: is_silent(&member), member, fields: Vec::new() };
        let waits_for = object.placements.keys().filter(|member| is_silent(member)).cloned().collect();
        self.changes.push(PlannedChange {
            members: object.placements.keys().cloned().map(row).collect(),
            waits_for,
            is_undone: true,
            ..PlannedChange::of(object, Action::Delete)
        });
        self.planned_write.expect.extend(write.expect);
        self.planned_write.changes.extend(write.changes);
    }
}

/// The previous declaration, with the marks of the values that are still there `after` the rollback.
fn declaration(previous: &Object, now: Option<&Object>, after: &Spec) -> Option<Spec> {
    let mut declaration = previous.applied.clone();
    let Some((spec, marks)) = now.and_then(|it| Some((&it.spec, it.applied.as_ref()?))) else { return declaration };
    for name in
        secrets::marked(marks).filter(|name| previous.applied.iter().flat_map(secrets::marked).all(|it| it != *name))
    {
        let [present, later] = [spec, after].map(|it| secrets::take(&mut it.clone(), name));
        if present.is_some() && present == later {
            secrets::mark(declaration.get_or_insert_default(), [name.to_owned()]);
        }
    }
    declaration
}

fn applied(object: &Object) -> Spec {
    object.applied.clone().unwrap_or_default()
}

/// The records of the applies after a revision, in order. The revision is that of an apply, or the one just before the oldest;
/// `None` for any other.
pub fn applies_since(records: &[Object], revision: Revision) -> Option<Vec<&Object>> {
    let oldest = records.iter().map(|record| record.uid.0).min();
    let is_before_oldest = oldest.is_some_and(|oldest| oldest.checked_sub(1) == Some(revision.0));
    let is_known = is_before_oldest || records.iter().any(|record| record.uid == revision);
    let mut later: Vec<&Object> = records.iter().filter(|record| record.uid > revision).collect();
    later.sort_by_key(|record| record.uid);
    is_known.then_some(later)
}
