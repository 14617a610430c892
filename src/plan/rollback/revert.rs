//! Reverting: plans from the stored state back to the objects as they were before some applies.

use std::collections::{BTreeMap, BTreeSet};

use super::history::renames;
use crate::change::{Action, MemberRow, PlannedChange};
use crate::compute::{compute, for_display};
use crate::context::{Context, HostedBy, Mode};
use crate::diff::subject::{ObjectFinding, PlanFindings};
use crate::export::declare;
use crate::impact::consequence::has_data;
use crate::lxd::{self, ApiRequest, Stamp};
use crate::read_set::of_plan;
use crate::report::{Plan, Summary};
use crate::rules::order::order;
use crate::rules::{ownership, references};
use crate::succession::{came_from, earlier_name};
use seedbed_kinds::directives::{self, IMAGE, REBUILD, RENAMED_FROM, RESTART, SECRETS, SPREAD};
use seedbed_kinds::records::history::{PriorObject, PriorObjects};
use seedbed_kinds::{self as kinds, Prune, Rng};
use seedbed_model::{
    Change, ClusterState, Code, Command, Declared, Desired, Expect, Finding, Key, Management, MemberName, Object,
    PartialState, Phase, ReadSet, Revision, Spec, SyncPolicy, Timestamp, Write,
};

/// The objects as they were before the first of some applies.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PriorState {
    objects: BTreeMap<Key, Option<Object>>,
    /// For each key that the applies have renamed an object to, the key that it had before them.
    earlier_keys: BTreeMap<Key, Key>,
}

impl PriorState {
    /// The state before all of these applies, which are in chronological order.
    pub fn before(applies: impl IntoIterator<Item = PriorObjects>) -> Self {
        let Self { mut objects, mut earlier_keys } = Self::default();
        for apply in applies {
            for (earlier, new) in renames(&apply) {
                let first = earlier_keys.remove(earlier).unwrap_or_else(|| earlier.clone());
                // A name may have been given to another object since.
                if !earlier_keys.values().any(|known| *known == first) {
                    earlier_keys.insert(new.clone(), first);
                }
            }
            for PriorObject { key, object, .. } in apply.objects {
                objects.entry(key).or_insert(object);
            }
        }
        Self { objects, earlier_keys }
    }

    /// The previous object, or `Some(None)` when it did not exist; `None` when none of the applies changed it.
    pub fn object(&self, key: &Key) -> Option<Option<&Object>> {
        self.objects.get(key).map(Option::as_ref)
    }

    /// Whether one of the applies has created an object, other than by a rename.
    pub(super) fn is_created_since(&self, key: &Key) -> bool {
        self.object(key) == Some(None) && !self.earlier_keys.contains_key(key)
    }

    /// Only these objects.
    #[must_use]
    pub fn only(&self, keys: &BTreeSet<Key>) -> Self {
        let some = self.objects.iter().filter(|(key, _)| keys.contains(*key));
        Self {
            objects: some.map(|(key, object)| (key.clone(), object.clone())).collect(),
            earlier_keys: self.earlier_keys.clone(),
        }
    }

    /// Replaces the previous object.
    pub fn set(&mut self, object: Object) {
        self.objects.insert(object.key.clone(), Some(object));
    }

    /// Removes an object.
    pub fn drop(&mut self, key: &Key) {
        self.objects.remove(key);
    }

    /// All objects in the order in which they can be reverted: an object is restored before its users, and deleted
    /// after them.
    pub fn steps(&self, state: &ClusterState) -> Vec<Key> {
        let mut keys = order(&self.desired(state).objects);
        keys.extend(self.created_since(state));
        let is_named: BTreeSet<Key> = keys.iter().cloned().collect();
        keys.extend(self.objects.keys().filter(|key| !is_named.contains(*key)).cloned());
        keys
    }

    /// The previous objects as declarations. Members that have left since then are omitted.
    pub fn desired(&self, state: &ClusterState) -> Desired {
        let members = state.members();
        let previous = self.objects.iter().filter_map(|(key, object)| Some((key.clone(), object.as_ref()?)));
        let declared = previous.map(|(key, object)| {
            let mut declared: Declared = declare(object);
            declared.members.retain(|member, _| member.is_every() || members.contains(member));
            let kept = [RESTART, SECRETS, SPREAD].into_iter().filter(|directive| directives::has(&key, directive));
            declared
                .spec
                .0
                .extend(kept.filter_map(|it| Some((it.to_owned(), object.applied.as_ref()?.0.get(it)?.clone()))));
            let successor = self.successor(object, state);
            declared.spec.0.extend(successor.map(|it| (RENAMED_FROM.to_owned(), earlier_name(&it.key).into())));
            // The present declaration decides, because the present root is deleted.
            let now = successor.or(state.get(&key)).and_then(|now| now.applied.as_ref());
            let rebuilt = now.filter(|now| object.applied.as_ref().is_none_or(|it| it.text(IMAGE) != now.text(IMAGE)));
            declared.spec.0.extend(rebuilt.and_then(|now| Some((REBUILD.to_owned(), now.0.get(REBUILD)?.clone()))));
            (key, declared)
        });
        Desired { objects: declared.collect() }
    }

    /// The object that has taken the place of a previous one under another key, and gives it its name and its data back.
    fn successor<'a>(&self, previous: &Object, state: &'a ClusterState) -> Option<&'a Object> {
        let is_there = |now: &Object| !has_data(previous) || came_from(now, previous);
        if !directives::has(&previous.key, RENAMED_FROM) || state.get(&previous.key).is_some_and(is_there) {
            return None;
        }
        let is_it = |it: &&Object| {
            let is_new = self.object(&it.key) == Some(None);
            came_from(it, previous) || is_new && self.earlier_keys.get(&it.key) == Some(&previous.key)
        };
        let changed = self.objects.keys().filter(|key| key.kind == previous.key.kind && **key != previous.key);
        changed.filter_map(|key| state.get(key)).filter(|it| it.phase != Phase::Deleting).find(is_it)
    }

    /// The read set of [`revert`] to this state.
    #[doc(hidden)]
    pub fn read_set(&self, known: &PartialState) -> ReadSet {
        let mut reads = of_revert(known);
        if known.read_set.is_empty() {
            // What every plan reads. The rest is most of the work, and depends on what is stored.
            reads.extend(of_plan(&Desired::default(), Mode::Declarative, &SyncPolicy::default(), known));
        } else {
            let of_plan = of_plan(&self.desired(&known.state), Mode::Declarative, &SyncPolicy::default(), known);
            // All objects that can refer to another one are read.
            reads.extend(ReadSet { referring: BTreeSet::new(), ..of_plan });
        }
        reads
    }

    /// The objects that exist now but did not exist before, in the order of deletion.
    fn created_since(&self, state: &ClusterState) -> Vec<Key> {
        let exists = |key: &&Key| state.get(key).is_some_and(|object| object.phase != Phase::Deleting);
        let new = self.objects.iter().filter(|(_, object)| object.is_none()).map(|(key, _)| key).filter(exists);
        // Companions are deleted together with their object, and records of the cluster stay.
        let goes_by_itself = |key: &&Key| {
            kinds::is_permanent(key) || kinds::of(key).is_some_and(|kind| kind.handling().prune == Prune::Never)
        };
        let new: BTreeMap<Key, Declared> = new
            .filter(|key| !goes_by_itself(key))
            .filter_map(|key| Some((key.clone(), declare(state.get(key)?))))
            .collect();
        let mut keys = order(&new);
        keys.reverse();
        keys
    }
}

/// The read set of [`revert`]: the whole state. Reverting is rare, and a deleted object may be used by any other one.
pub fn of_revert(known: &PartialState) -> ReadSet {
    let all = kinds::all().iter().map(|kind| kind.words().kind.into());
    let mut reads = ReadSet { kinds: all.collect(), placed: true, ..ReadSet::default() };
    reads.keys.insert(Key::membership());
    // The default project is never deleted, and it has the records of the cluster, which may be large.
    let projects = known.state.objects.keys().filter_map(kinds::project_of);
    reads.projects.extend(projects.filter(|project| !project.is_default()));
    reads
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
    revert_with_subjects(past, state, context, rng).map_err(|findings| findings.all)
}

/// [`revert`], with the object that each error is about.
pub(super) fn revert_with_subjects(
    past: &PriorState,
    state: &ClusterState,
    context: &Context<'_>,
    rng: &mut dyn Rng,
) -> Result<Plan, PlanFindings> {
    let created = past.created_since(state);
    let (plan, findings) = compute((&past.desired(state), &created), state, (context, HostedBy::Seedbed), rng);
    if findings.has_error() { Err(findings) } else { complete(plan, (past, created), state, context) }
}

/// [`revert`] for LXD or Incus. Its errors are in [`Plan::barred`].
pub fn revert_for_lxd(past: &PriorState, state: &ClusterState, context: &Context<'_>, rng: &mut dyn Rng) -> Plan {
    let created = past.created_since(state);
    let plan = for_display(compute((&past.desired(state), &created), state, (context, HostedBy::Lxd), rng));
    if !plan.barred.is_empty() {
        return plan;
    }
    complete(plan.clone(), (past, created), state, context)
        .unwrap_or_else(|findings| Plan { barred: findings.all, ..plan })
}

/// Adds the earlier declarations and the deletions to the plan for the earlier objects.
fn complete(
    mut plan: Plan,
    (past, mut created): (&PriorState, Vec<Key>),
    state: &ClusterState,
    context: &Context<'_>,
) -> Result<Plan, PlanFindings> {
    plan.restore_declarations(past, state);
    // A revert affects all members at once.
    plan.waves = None;
    // Only removals look at the state after the other changes.
    let mut after = if created.is_empty() { ClusterState::default() } else { state.clone() };
    plan.imagine(&mut after);
    let mut findings = PlanFindings::default();
    for earlier in plan.changes.iter().filter_map(PlannedChange::earlier_key) {
        created.retain(|key| *key != earlier);
        after.objects.remove(&earlier);
    }
    let users = references::users(&created, &after);
    for key in created {
        // Most objects concern no other one. To search the whole state for each would take minutes for thousands.
        let is_alone =
            !users.contains_key(&key) && kinds::companion(&key).is_none() && ownership::owner(&key).is_none();
        let alone = after.get(&key).filter(|_| is_alone).map(|object| [(key.clone(), object.clone())].into());
        let alone = alone.map(|objects| ClusterState { revision: after.revision, objects });
        match removal(&key, alone.as_ref().unwrap_or(&after), context) {
            Ok(write) => {
                plan.add_removal(&key, state, write);
                after.objects.remove(&key);
            }
            Err(refusal) => findings.add(refused(&key, refusal)),
        }
    }
    if findings.has_error() {
        return Err(findings);
    }
    plan.planned_write.expect = joined(std::mem::take(&mut plan.planned_write.expect));
    plan.unchanged = past.objects.len().saturating_sub(plan.changes.len());
    plan.summary = Summary::of(plan.changes.iter());
    plan.digest = plan.digest();
    Ok(plan)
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

fn removal(key: &Key, after: &ClusterState, context: &Context<'_>) -> Result<Write, lxd::Refusal> {
    if after.get(key).is_some_and(holds_data) {
        return Err(lxd::Refusal::new(409, "it may contain data: delete it by hand"));
    }
    let stamp = Stamp { request: String::new(), at: Timestamp(0), by: String::new() };
    let request = ApiRequest { state: after, liveness: context.liveness, here: context.here, key, stamp };
    match lxd::delete(&request)? {
        Command::Write(write) => Ok(write),
        Command::Report(_) => Err(lxd::Refusal::new(500, "a removal is a write")),
    }
}

/// Whether the data of an object would go with it. A storage pool refuses by itself as long as something is in it.
fn holds_data(object: &Object) -> bool {
    let is_kept = kinds::of(&object.key).is_some_and(|kind| kind.handling().prune == Prune::UntilMade);
    is_kept && object.placement_policy.is_chosen() && object.may_hold_data()
}

fn refused(key: &Key, refusal: lxd::Refusal) -> ObjectFinding {
    let finding = Code::RevertCannotDelete.error(format!("cannot be deleted: {}", refusal.message));
    ObjectFinding::predicate(key, refusal.hint.into_iter().fold(finding, Finding::helping))
}

impl Plan {
    /// Restores the previous declarations as well. The next manifest would otherwise unset keys that it never declared.
    fn restore_declarations(&mut self, past: &PriorState, state: &ClusterState) {
        let previous = |key: &Key| past.objects.get(key).and_then(Option::as_ref);
        let is_same = |key: &Key| match (previous(key), state.get(key)) {
            (Some(previous), Some(now)) => applied(previous) == applied(now) && previous.management == now.management,
            _ => false,
        };
        let needless = |change: &PlannedChange| change.action == Action::Adopt && is_same(&change.key);
        let keep: Vec<bool> = self.changes.iter().map(|change| !needless(change)).collect();
        let mut kept = keep.iter();
        self.changes.retain(|_| *kept.next().unwrap_or(&true));
        let mut kept = keep.iter();
        self.planned_write.changes.retain(|_| *kept.next().unwrap_or(&true));
        for change in &mut self.planned_write.changes {
            if let Change::Put(put) = change
                && let Some(previous) = previous(&put.key)
            {
                // An object that no manifest has declared stays so: only then does it follow later renames.
                let is_declared = state.get(&put.key).is_some_and(|now| now.applied.is_some());
                put.applied = previous.applied.clone().or_else(|| is_declared.then(Spec::default));
                put.management = Some(Management { waves: None, ..previous.management.clone() });
            }
        }
    }

    /// Applies the changes so far to a copy of the state, as far as references need it.
    fn imagine(&self, state: &mut ClusterState) {
        for change in &self.planned_write.changes {
            if let Change::Put(put) = change
                && let Some(object) = state.objects.get_mut(&put.key)
            {
                object.spec = put.spec.clone();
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

fn applied(object: &Object) -> Spec {
    object.applied.clone().unwrap_or_default()
}

/// The records of the applies after a revision, in order; `None` when that revision is older than the history.
pub fn applies_since(records: &[Object], revision: Revision) -> Option<Vec<&Object>> {
    let is_known = records.iter().any(|record| record.uid == revision);
    let mut later: Vec<&Object> = records.iter().filter(|record| record.uid > revision).collect();
    later.sort_by_key(|record| record.uid);
    is_known.then_some(later)
}
