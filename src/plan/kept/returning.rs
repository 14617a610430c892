//! Objects that a plan would create empty, although the data that they had is kept. The plan is made again on a state in which
//! they are stored, so their declarations are compared with what they were.

use super::restore::{has_pool_of, reattached};
use super::roots;
use crate::context::Context;
use crate::succession::namesakes::named;
use crate::{Action, FieldChange, MemberRow, Overlay, Plan, PlannedChange, PriorState};
use seedbed_kinds::data::{DataId, KEPT_DATA_PATH, KeptData, KeptRecord, KeptStage, LossCause};
use seedbed_kinds::follow_up::{FollowUp, InstanceTurn};
use seedbed_kinds::holders;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::project::Project;
use seedbed_kinds::records::confirmation::PendingConfirmation;
use seedbed_kinds::records::trial::Trial;
use seedbed_kinds::replication::Takeover;
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::{Resource, data};
use seedbed_model::{
    Change, ClusterState, Code, Config, Declared, Desired, Finding, Key, Object, PartialState, Phase, ReadSet,
    Severity, read_bool, suggest,
};

/// An object that gets its kept data back.
pub struct Returning<'a> {
    record: KeptRecord<'a>,
    /// The object as it is assumed to be stored.
    pub object: Object,
    /// See [`KeptRecord::has_unknown_image`].
    has_unknown_image: bool,
}

/// Adds what the return of the declared objects needs to a read set. That is rare, so it reads whole kinds.
pub fn read(reads: &mut ReadSet, desired: &Desired, known: &PartialState) {
    reads.keys.insert(Key::server());
    reads.kinds.extend(desired.objects.keys().any(DataId::applies_to).then(|| KeptData::KIND.into()));
    roots::read(reads, desired, &known.state);
    reads.keys.extend(pruned(&known.state).map(|it| it.kept.object));
    let is_declared =
        |it: &KeptRecord<'_>| desired.objects.iter().any(|(key, declared)| names(key, declared, &it.kept.object));
    for record in pruned(&known.state).filter(is_declared) {
        reads.keys.extend([Key::new(KeptRecord::OBJECTS_KIND, record.id()), PendingConfirmation::key()]);
        let kinds = [Instance::KIND, Project::KIND, SourceKind::KIND, Trial::KIND];
        reads.kinds.extend(kinds.iter().chain(Instance::NAMES).chain(Instance::READS).map(|kind| (*kind).into()));
    }
}

fn pruned(state: &ClusterState) -> impl Iterator<Item = KeptRecord<'_>> {
    KeptRecord::available(state).filter(|it| it.kept.cause() == Some(LossCause::Deleted))
}

/// The changes that create an instance or a volume, or are refused because one is still being deleted.
fn creations<'a>(plan: &'a Plan, state: &'a ClusterState) -> impl Iterator<Item = &'a Key> {
    let is_new =
        |it: &&PlannedChange| state.get(&it.key).map_or(it.precondition.is_none(), |it| it.phase == Phase::Deleting);
    plan.changes.iter().filter(|it| DataId::applies_to(&it.key)).filter(is_new).map(|it| &it.key)
}

/// Whether a declaration has the name of an `earlier` object, or is renamed from it. An empty `renamed_from` asks for a new one.
fn names(key: &Key, declared: &Declared, earlier: &Key) -> bool {
    key.kind == earlier.kind
        && match named(key, declared) {
            Some("") => false,
            named => key.name == earlier.name || named.is_some_and(|name| last_word(name) == last_word(&earlier.name)),
        }
}

/// A name without its pool and its member.
fn last_word(name: &str) -> Option<&str> {
    name.split('@').next()?.rsplit('/').next()
}

/// The finding for a new object whose name kept data has had, in another pool or before a rename. It is a warning if the object
/// `is_meant_empty` or the data is only kept by default, and an error otherwise.
fn begins_empty(key: &Key, record: &KeptRecord<'_>, is_meant_empty: bool) -> Option<Finding> {
    let (earlier, id) = (&record.kept.object, record.id());
    let mut names = record.kept.retirement.as_ref()?.earlier_names.iter().chain([&earlier.name]);
    let is_alike = (&key.kind, &key.project) == (&earlier.kind, &earlier.project)
        && names.any(|name| last_word(name) == last_word(&key.name));
    let warning =
        format!("{key} begins empty, without the kept data {id} of {earlier}; see: {}", suggest!("kept list"));
    if !is_alike {
        return None;
    }
    if is_meant_empty || record.kept.gives_way() {
        return Some(Code::LikelyRename.warning(warning));
    }
    Some(refusal(key, id, &format!("it was {earlier}")))
}

fn refusal(key: &Key, id: &str, why: &str) -> Finding {
    Code::LikelyRename
        .error(format!("{key} cannot get the kept data {id} back in this apply: {why}"))
        .helping(format!("to keep the data, first: {}", suggest!("kept restore {}", id)))
        .helping(format!("to begin without the data, declare {key} with: renamed_from: \"\""))
}

impl<'a> Returning<'a> {
    fn new(record: KeptRecord<'a>, key: Option<&Key>, state: &ClusterState) -> Option<Self> {
        let mut object = reattached(&record, state)?;
        object.key = key.cloned().unwrap_or(object.key);
        let is_free = state.get(&object.key).is_none_or(|it| it.phase == Phase::Deleting && it.uid == object.uid);
        let has_unknown_image = record.has_unknown_image(state);
        is_free.then_some(Self { record, object, has_unknown_image })
    }

    /// Those of a rollback, by the ids that the objects had.
    pub fn of_rollback(plan: &Plan, past: &PriorState, state: &'a ClusterState) -> Vec<Self> {
        let returning = |key: &Key| {
            let id = DataId::of(past.object(key)??)?;
            Self::new(pruned(state).find(|it| it.has(&id, LossCause::Deleted))?, Some(key), state)
        };
        creations(plan, state).filter_map(returning).collect()
    }

    /// Those of a manifest: the latest data of each name, if it is declared where it was. Any other declaration of it is an error.
    pub fn of_manifest(
        plan: &Plan,
        desired: &Desired,
        state: &'a ClusterState,
        context: &Context<'_>,
    ) -> (Vec<Self>, Vec<Finding>) {
        let (mut all, mut findings) = (Vec::new(), Vec::new());
        let open = data::open_applies(state, None);
        let records: Vec<_> = pruned(state).filter(|it| !it.kept.is_expired(context.liveness.at, &open)).collect();
        let new: Vec<&Key> = creations(plan, state).filter(|_| !records.is_empty()).collect();
        for key in &new {
            let Some(declared) = declaration(key, desired) else { continue };
            let is_meant = |earlier: &Key| {
                let is_taken = earlier != *key
                    && (new.contains(&earlier) || state.get(earlier).is_some_and(|it| it.phase != Phase::Deleting));
                earlier.project == key.project && names(key, declared, earlier) && !is_taken
            };
            let meant = records.iter().filter(|it| is_meant(&it.kept.object));
            let latest = meant.max_by_key(|it| (it.kept.object == **key, it.record.uid));
            let Some(it) = latest.and_then(|record| Self::new(record.clone(), None, state)) else {
                let unclaimed = records.iter().filter(|it| it.kept.object == **key || !new.contains(&&it.kept.object));
                let is_meant_empty = |it: &KeptRecord<'_>| {
                    named(key, declared) == Some("")
                        || state.get(&it.kept.object).is_some_and(|now| now.uid != it.kept.uid)
                };
                let found = unclaimed.filter_map(|record| begins_empty(key, record, is_meant_empty(record)));
                findings.extend(found.map(|it| it.at(declared.at.clone())));
                continue;
            };
            let obstacle = it.obstacle(key, declared, context);
            if obstacle.is_some() && it.is_kept_by_default() {
                findings.extend(begins_empty(key, &it.record, true).map(|warning| warning.at(declared.at.clone())));
                continue;
            }
            findings.extend(obstacle.as_ref().map(|why| refusal(key, it.record.id(), why).at(declared.at.clone())));
            all.extend(obstacle.is_none().then_some(it));
        }
        (all, findings)
    }

    fn obstacle(&self, key: &Key, declared: &Declared, context: &Context<'_>) -> Option<String> {
        let (earlier, owner) = (&self.object.key, self.object.management.source.as_deref());
        let has_failed_over =
            Takeover::of(&self.object).zip(key.location.as_ref()).is_some_and(|(it, from)| it.came_from.contains(from));
        if earlier.name != key.name || earlier != key && !declared.members.is_empty() && !has_failed_over {
            return Some(format!("it was {earlier}"));
        }
        if self.has_unknown_image {
            let member = &self.record.kept.member;
            return Some(format!("it was pruned during a rebuild; wait until {member} has set its root aside"));
        }
        let is_foreign = context.source().is_some() && context.source() != owner;
        is_foreign.then(|| "it belonged to another source".to_owned())
    }

    /// Whether its data is only kept by default, and so must not refuse a manifest.
    pub fn is_kept_by_default(&self) -> bool {
        self.record.kept.gives_way()
    }

    /// The warning that the object begins without its data.
    pub fn begins_empty(&self) -> Option<Finding> {
        begins_empty(&self.object.key, &self.record, true)
    }

    /// The object to compare the declaration with. Whoever declares it becomes its owner.
    pub fn assumed(&self, context: &Context<'_>) -> Object {
        let mut object = self.object.clone();
        object.management.source = context.source().map(str::to_owned);
        object
    }

    /// The note in the plan of a manifest.
    pub fn note(&self, is_refused: bool) -> Finding {
        let (key, id) = (&self.object.key, self.record.id());
        let text = match is_refused {
            true => format!(
                "{key} is compared with the pruned one; to create that again: {}",
                suggest!("kept restore {}", id)
            ),
            false => format!("{key} gets the kept data {id} back"),
        } + "; to begin without the data: renamed_from: \"\"";
        Finding { severity: Severity::Note, ..Code::LikelyRename.warning(text) }
    }

    /// Turns the change of the `assumed` object into its creation, and returns the change of the record.
    pub fn complete(
        &self,
        assumed: &ClusterState,
        past: Option<&PriorState>,
        changes: &mut Vec<(PlannedChange, Change)>,
    ) -> Result<Change, Box<Finding>> {
        let (key, member) = (&self.object.key, &self.record.kept.member);
        let elsewhere = || {
            Box::new(refusal(
                key,
                self.record.id(),
                &format!("it returns on {member}, with the pool and the image that it had"),
            ))
        };
        let object = assumed.get(key).ok_or_else(elsewhere)?;
        let after = Overlay::before_removals(assumed, changes.iter().map(|(_, change)| change)).into_state();
        if !after.get(key).is_some_and(|it| has_pool_of(&self.record, it, &after)) {
            return Err(elsewhere());
        }
        let volumes = after.get(key).map(|it| holders::attached_volumes(it, member, &after)).unwrap_or_default();
        let is_required = |device: &Config| device.value("required").and_then(read_bool) != Some(false);
        if let Some((volume, _)) =
            volumes.iter().find(|(it, (_, device))| after.get(it).is_none() && is_required(device))
        {
            return Err(Box::new(refusal(key, self.record.id(), &format!("there is no {volume}"))));
        }

        let (planned, put) = PlannedChange::update_in(changes, object).ok_or_else(elsewhere)?;
        // A rollback over a rebuild and a prune gives the instance its earlier root afterwards, in its turn.
        let root =
            past.and_then(|past| roots::of_version(past.object(key)??, assumed)).filter(|it| it.kept.member == *member);
        if !put.placements.keys().eq([member]) || FollowUp::of(&put.spec).is_some() && root.is_none() {
            return Err(elsewhere());
        }
        put.applied = put.applied.take().or_else(|| object.applied.clone());
        put.management = put.management.take().or_else(|| Some(object.management.clone()));
        (planned.action, planned.precondition) = (Action::Create, None);
        planned.fields.insert(0, FieldChange::new(KEPT_DATA_PATH, None, Some(self.record.id().to_owned())));
        planned.members =
            vec![MemberRow { member: member.clone(), fields: Vec::new(), offline: !planned.waits_for.is_empty() }];
        Ok(self.record.kept.in_stage(KeptStage::Restoring).put())
    }
}

/// The declaration that a stored key stands for. A volume may be declared without a member, and in a project that has none.
fn declaration<'a>(key: &Key, desired: &'a Desired) -> Option<&'a Declared> {
    let namesake =
        || desired.objects.iter().find(|(it, _)| (&it.kind, &it.name) == (&key.kind, &key.name)).map(|(_, it)| it);
    desired.objects.get(key).or_else(|| desired.objects.get(&key.unlocated())).or_else(namesake)
}

impl PlannedChange {
    /// The id of the kept data that the object gets back.
    pub fn kept_data(&self) -> Option<&str> {
        self.all_kept_data().next()
    }

    /// The same, and then the earlier root that a returning instance gets.
    pub fn all_kept_data(&self) -> impl Iterator<Item = &str> {
        self.fields.iter().filter(|field| field.path == KEPT_DATA_PATH).filter_map(|field| field.after.as_deref())
    }
}

impl Plan {
    /// Lets each rebuild that undoes another one name its kept root. A rollback returns to the `past`.
    pub(crate) fn restore_roots(&mut self, past: Option<&PriorState>, state: &ClusterState) {
        let mut records = Vec::new();
        for (planned, change) in self
            .changes
            .iter_mut()
            .zip(&mut self.planned_write.changes)
            .filter(|(it, _)| it.is_rebuild() || it.kept_data().is_some())
        {
            let Change::Put(put) = change else { continue };
            let Some(turn) = InstanceTurn::of(&put.spec).filter(|turn| turn.rebuild.is_some()) else { continue };
            let root = || match past {
                Some(past) => roots::of_version(past.object(&planned.key)??, state),
                None => {
                    let instance = state.get(&planned.stored_key())?;
                    let declared = put.applied.as_ref().or(instance.applied.as_ref())?;
                    roots::of_revert(instance, declared, turn.rebuild.as_deref()?, state)
                }
            };
            let Some(record) = root().filter(|it| put.placements.contains_key(&it.kept.member)) else { continue };
            InstanceTurn { kept: Some(record.id().to_owned()), ..turn }.write(&mut put.spec);
            planned.fields.push(FieldChange::new(KEPT_DATA_PATH, None, Some(record.id().to_owned())));
            records.push(record.change_to(&record.kept.in_stage(KeptStage::Restoring)));
        }
        for (expect, change) in records {
            self.planned_write.expect.push(expect);
            self.planned_write.changes.push(change);
        }
    }
}
