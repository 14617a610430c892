//! Drift: differences from the declared state, in the store and on the hosts. Nothing is changed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::{StreamExt, stream};

use crate::blocking;
use crate::error::store_failed;
use crate::rng::SystemRng;
use crate::server::ServerCore;
use seedbed_api::{
    ApiError, DriftField, DriftItem, DriftReport, DriftRequest, HostFinding, PendingItem, UnknownMember,
};
use seedbed_kinds::{self as kinds, Intent, Work, secrets};
use seedbed_model::{
    ApplyMode, AuditedAction, ChainedEntry, ClusterState, CollectMap as _, ConditionState, FieldPath, Key, MemberName,
    Object, PartialState, Phase, Placement, PlacementPhase, PlacementPolicy, ReadSet, SyncPolicy,
};
use seedbed_plan::{self as plan, Context, DriftComparison, FieldChange, Mode, PlannedChange, read_set};
use seedbed_store::{Store, StoreError};

/// The limit for each member, which runs programs for each pool and bridge.
pub const LIMIT: Duration = Duration::from_secs(60);

/// The number of placements that are inspected in parallel.
const PARALLEL_MAX: usize = 8;

pub async fn inspect_host(server: &ServerCore, only: Option<&Key>) -> Result<Vec<HostFinding>, ApiError> {
    if server.host.containers.has_booted() {
        return Err(ApiError::unavailable("its machine has booted, and it is still bringing its objects back"));
    }
    let node = server.replica.node();
    let mut placed = Vec::new();
    for kind in kinds::all().iter().filter(|kind| kind.placement_policy() != PlacementPolicy::Record) {
        let Some(actor) = kind.actuator() else { continue };
        let all = node.store.list(kind.words().kind).map_err(store_failed)?;
        placed.extend(all.into_iter().filter(|object| is_made(object, &node.name)).map(|object| (actor, object)));
    }
    placed.retain(|(_, object)| only.is_none_or(|key| key.unlocated() == object.key.unlocated()));
    let mut observations = Vec::new();
    for (actor, object) in placed {
        let me = node.name.clone();
        observations.push(async move {
            let work = work_of(server, &object, &me)?;
            let seen = actor.dry_run(&server.services(), &work).await;
            let (steps, error) = match seen {
                Ok(steps) => (steps, None),
                Err(error) => (Vec::new(), Some(error.to_string())),
            };
            let is_otherwise = !steps.is_empty() || error.is_some();
            let Object { key, uid, generation, .. } = object;
            is_otherwise.then_some(HostFinding { key, uid, generation, steps, error })
        });
    }
    let found: Vec<Option<HostFinding>> = stream::iter(observations).buffered(PARALLEL_MAX).collect().await;
    Ok(found.into_iter().flatten().collect())
}

/// Whether the member has made the newest generation. Otherwise differences on its host are pending work, not drift.
fn is_made(object: &Object, member: &MemberName) -> bool {
    let made = |placement: &Placement| placement.applied_generation == object.generation;
    !matches!(object.phase, Phase::Pending | Phase::Deleting) && object.placements.get(member).is_some_and(made)
}

fn work_of(server: &ServerCore, object: &Object, me: &MemberName) -> Option<Work> {
    let local = kinds::local_of(object, me, |key| server.replica.store().get(key)).ok()??;
    Some(Work { local, intent: Intent::Present })
}

/// The objects of a drift request.
pub struct DriftScope<'a> {
    pub request: &'a DriftRequest,
}

impl DriftScope<'_> {
    /// The part of the state that the request is about.
    ///
    /// # Errors
    /// Where the store cannot be read.
    pub fn read(&self, store: &Store) -> Result<ClusterState, StoreError> {
        blocking::block_in_place(|| match (&self.request.desired, &self.request.source) {
            (Some(desired), _) => store.part(&|known| read_set::of_declared_drift(desired, known)),
            (None, Some(source)) => store.part(&|known| read_set::of_drift(source, known)),
            (None, None) => store.state(),
        })
    }

    fn covers(&self, object: &Object) -> bool {
        let declared = self.request.desired.as_ref().is_none_or(|desired| desired.declares(&object.key));
        let source = self.request.source.as_ref();
        declared && source.is_none_or(|source| object.management.source.as_ref() == Some(source))
    }
}

/// The changes by others to the objects of a source since its last apply.
pub struct SinceSource {
    /// The changes that would revert them.
    pub changes: Vec<PlannedChange>,
    /// The objects of the source now.
    pub owned: BTreeSet<Key>,
    /// Whether one of the known objects is gone or being removed.
    pub is_one_gone: bool,
}

/// Compares the objects of a source. `known` are the objects that it had before.
///
/// # Errors
/// Where the store cannot be read.
pub fn since_source(server: &ServerCore, source: &str, known: &BTreeSet<Key>) -> Result<SinceSource, StoreError> {
    let extent = |read: &PartialState| {
        let mut extent = read_set::of_drift(source, read);
        extent.keys.extend(known.iter().cloned());
        extent
    };
    let state = blocking::block_in_place(|| server.replica.store().part(&extent))?;
    Ok(since(server, &state, state.objects.values().filter(|object| is_owned(object, source)), known))
}

/// The same for the objects with the `changed` keys alone. The cost follows their number.
pub fn since_source_among(
    server: &ServerCore,
    source: &str,
    (known, changed): (&BTreeSet<Key>, &BTreeSet<Key>),
) -> Result<SinceSource, StoreError> {
    let is_changed = |object: &&Object| changed.contains(&object.key) && is_owned(object, source);
    let extent = |read: &PartialState| {
        let declared = plan::last_desired(read.state.objects.values().filter(is_changed), &read.state);
        let mut extent = read_set::of_plan(&declared, Mode::Declarative, &SyncPolicy::default(), read);
        extent.keys.extend(changed.iter().cloned());
        extent
    };
    let state = blocking::block_in_place(|| server.replica.store().part(&extent))?;
    let known = changed.iter().filter(|key| known.contains(*key)).cloned().collect();
    Ok(since(server, &state, state.objects.values().filter(is_changed), &known))
}

/// The keys of the objects of a source.
pub fn keys_of_source(server: &ServerCore, source: &str) -> Result<BTreeSet<Key>, StoreError> {
    let extent = |_: &PartialState| ReadSet { owned: [source.to_owned()].into(), ..ReadSet::default() };
    let state = blocking::block_in_place(|| server.replica.store().part(&extent))?;
    Ok(state.objects.into_values().filter(|object| is_owned(object, source)).map(|object| object.key).collect())
}

fn is_owned(object: &Object, source: &str) -> bool {
    object.management.source.as_deref() == Some(source) && object.phase != Phase::Deleting
}

fn since<'a>(
    server: &ServerCore,
    state: &ClusterState,
    objects: impl Iterator<Item = &'a Object> + Clone,
    known: &BTreeSet<Key>,
) -> SinceSource {
    let owned = objects.clone().map(|object| object.key.clone()).collect();
    // Released objects, and those of another owner now, still exist and do not count as gone.
    let is_gone = |key: &Key| state.get(key).is_none_or(|object| object.phase == Phase::Deleting);
    SinceSource { changes: edited(server, state, objects).changes, owned, is_one_gone: known.iter().any(is_gone) }
}

/// The last applied declarations of the objects of a source.
pub fn last_of_source(server: &ServerCore, source: &str) -> Result<seedbed_model::Desired, StoreError> {
    let state = blocking::block_in_place(|| server.replica.store().part(&|read| read_set::of_drift(source, read)))?;
    let owned = state.objects.values().filter(|object| object.management.source.as_deref() == Some(source));
    Ok(plan::last_desired(owned, &state))
}

fn edited<'a>(server: &ServerCore, state: &ClusterState, objects: impl Iterator<Item = &'a Object>) -> DriftComparison {
    let node = server.replica.node();
    let liveness = server.replica.liveness();
    let context = Context { here: &node.name, liveness: &liveness, mode: Mode::Declarative, sync_policy: None };
    plan::compare_with_declarations(objects, state, &context, &mut SystemRng)
}

/// Adds the changes that other clients have made in the store.
pub fn add_edits(
    server: &ServerCore,
    state: &ClusterState,
    scope: &DriftScope<'_>,
    history: &[ChainedEntry],
    report: &mut DriftReport,
) {
    let objects = state.objects.values().filter(|object| scope.covers(object));
    let DriftComparison { changes, refused } = edited(server, state, objects);
    for (key, cause) in refused {
        report.unknown.push(UnknownMember::of_object(server.replica.node().name.clone(), &key, &cause));
    }
    for change in changes {
        let PlannedChange { key, fields, members, .. } = change;
        let own = members.into_iter().flat_map(|row| {
            let at = FieldPath::new(&["members", row.member.as_str()]);
            row.fields.into_iter().map(move |field| FieldChange { path: at.child(field.path.as_str()), ..field })
        });
        report.drift.extend(
            fields
                .into_iter()
                .filter(|field| !field.is_request())
                .chain(own)
                .map(|field| changed(&key, field, history)),
        );
    }
}

fn changed(key: &Key, field: FieldChange, history: &[ChainedEntry]) -> DriftItem {
    let FieldChange { path, before, after, secret, .. } = field;
    let touches = |names: &[String]| names.iter().any(|name| path.is_within(name));
    let text = key.to_string();
    let of_field = |it: &&ChainedEntry| it.entry.what.iter().any(|change| change.key == text && touches(&change.names));
    attributed(
        item(key, DriftField::Value(path.clone()), after, before.filter(|_| !secret), secret),
        history.iter().find(of_field),
    )
}

fn item(key: &Key, field: DriftField, declared: Option<String>, found: Option<String>, secret: bool) -> DriftItem {
    let (since, by, revision) = (None, None, None);
    DriftItem {
        key: key.clone(),
        field,
        declared,
        found,
        steps: Vec::new(),
        secret,
        since,
        by,
        revision,
        expected: None,
    }
}

fn attributed(item: DriftItem, record: Option<&ChainedEntry>) -> DriftItem {
    let Some(record) = record else { return item };
    let (since, by) = (Some(record.entry.at), Some(record.entry.by.clone()));
    DriftItem { since, by, revision: Some(record.revision), ..item }
}

/// Adds the declared objects that were removed, or never applied.
pub fn add_missing(state: &ClusterState, scope: &DriftScope<'_>, history: &[ChainedEntry], report: &mut DriftReport) {
    let declared = scope.request.desired.iter().flat_map(|desired| &desired.objects);
    for (key, declared) in declared.filter(|(_, declared)| declared.policy.apply != Some(ApplyMode::Ignore)) {
        let not_applied = || PendingItem { key: key.clone(), member: None, why: "it was not applied yet".to_owned() };
        let stored = plan::meant(key, state);
        if !stored.is_empty() {
            let is_compared = declared.policy.apply != Some(ApplyMode::IfNotPresent);
            let has_record = |stored: &Key| state.get(stored).and_then(secrets::declaration).is_some();
            report.pending.extend((is_compared && !stored.iter().any(has_record)).then(not_applied));
            continue;
        }
        let text = key.to_string();
        let last = history.iter().find(|it| it.entry.what.iter().any(|change| change.key == text));
        let is_removed = |it: &&ChainedEntry| {
            it.entry.what.iter().any(|change| change.key == text && change.did == AuditedAction::Delete)
        };
        match last.filter(is_removed) {
            Some(record) => {
                let item = item(key, DriftField::Object, Some("there".to_owned()), None, false);
                report.drift.push(attributed(item, Some(record)));
            }
            None => report.pending.push(not_applied()),
        }
    }
}

pub fn add_host_drift(
    state: &ClusterState,
    scope: &DriftScope<'_>,
    hosts: Vec<(MemberName, Result<Vec<HostFinding>, String>)>,
    report: &mut DriftReport,
) {
    for (member, found) in hosts {
        let found = match found {
            Ok(found) => found,
            Err(why) => {
                report.unknown.push(UnknownMember::of_host(member, why));
                continue;
            }
        };
        for finding in found {
            // An object that has changed since the inspection is not compared.
            let same = |object: &&Object| object.uid == finding.uid && object.generation == finding.generation;
            let Some(object) = state.get(&finding.key).filter(same).filter(|object| scope.covers(object)) else {
                continue;
            };
            report.drift.push(on_host(object, &member, finding));
        }
    }
}

fn on_host(object: &Object, member: &MemberName, finding: HostFinding) -> DriftItem {
    let condition = object.placements.get(member).map(|placement| &placement.condition);
    let since = condition.filter(|it| it.state == ConditionState::Drifted).map(|it| it.since);
    let steps = finding.steps;
    let item = item(&object.key, DriftField::Host(member.clone()), None, finding.error, false);
    DriftItem { steps, since, ..item }
}

/// Adds pending work of members. An offline member is reported once, not for each of its objects.
pub fn add_pending(state: &ClusterState, scope: &DriftScope<'_>, report: &mut DriftReport) {
    let silent = report.unknown.iter().filter(|unknown| !unknown.is_of_object());
    let away: BTreeSet<&MemberName> = silent.map(|unknown| &unknown.member).collect();
    let drifted: BTreeMap<&Key, ()> = report.drift.iter().map(|item| (&item.key, ())).collect_map();
    let mut pending = Vec::new();
    for object in state.objects.values().filter(|object| scope.covers(object)) {
        if object.phase == Phase::Pending && object.placement_policy != PlacementPolicy::Record {
            let why = "it is only defined".to_owned();
            pending.push(PendingItem { key: object.key.clone(), member: None, why });
            continue;
        }
        for (member, placement) in object.placements.iter().filter(|(member, _)| !away.contains(*member)) {
            let is_behind = placement.observed < object.generation;
            let has_failed = placement.phase != PlacementPhase::Created && !drifted.contains_key(&object.key);
            if is_behind || has_failed {
                let why =
                    if is_behind { "the member is still reconciling it" } else { placement.condition.message.as_str() };
                let item = PendingItem { key: object.key.clone(), member: Some(member.clone()), why: why.to_owned() };
                pending.push(item);
            }
        }
    }
    report.pending.extend(pending);
}
