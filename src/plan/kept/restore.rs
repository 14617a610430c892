//! Gives kept data back: to the object that had it, or as a copy to a new one.

use seedbed_kinds::data::DataState;
use seedbed_kinds::holders;
use std::collections::BTreeSet;

use crate::change::unchanged;
use crate::requests::Refusal;
use crate::rules::preconditions::Preconditions;
use crate::rules::{addresses, references};
use crate::{AcceptedLosses, Action, PlannedChange};
use seedbed_kinds::backups::BackupRestore;
use seedbed_kinds::data::{KeptRecord, KeptStage, KeptUse, LossCause, Retirement, RootImage, earlier_images};
use seedbed_kinds::follow_up::{FOLLOW_UP, FollowUp, InstanceTurn};
use seedbed_kinds::instance::{LAST_POWER, power, with_power};
use seedbed_kinds::project::Project;
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::{self as kinds, Resource, Strength, data};
use seedbed_model::{
    Assignment, Change, ClusterState, Expect, Key, Management, MemberName, Object, Phase, Placement, Put, suggest,
};

/// The entry of `seedbed kept restore`.
pub struct RestoreEntry {
    /// Its preconditions and changes.
    pub changes: (Vec<Expect>, Vec<Change>),
    /// The objects that get files, the volumes first.
    pub keys: Vec<Key>,
    /// The files that it replaces.
    pub losses: AcceptedLosses,
}

/// Restores kept data, with a name as a copy. The state has [what a rollback reads](crate::of_revert).
///
/// # Errors
/// When the object cannot have the data now.
pub fn entry(record: &KeptRecord<'_>, name: Option<&str>, state: &ClusterState) -> Result<RestoreEntry, Refusal> {
    let (id, kept) = (record.id(), &record.kept);
    let refused = |why: String| Refusal::new(409, format!("cannot restore {id}: {why}"));
    let or_copy = |why: String| refused(format!("{why}; for a copy: {}", suggest!("kept restore {} --as NAME", id)));
    if kept.stage != KeptStage::Kept {
        return Err(refused(format!("it is {:?} on {}; see: {}", kept.stage, kept.member, suggest!("kept list"))));
    }
    let (mut used, mut losses) = (vec![record.clone()], AcceptedLosses::Nothing);
    let puts = match (name, &kept.retirement) {
        (Some(name), _) => super::copies::of(record, name, state).map_err(refused)?,
        (None, None) => return Err(or_copy(format!("{} has failed over, and has other files now", kept.object))),
        (None, Some(Retirement { cause: LossCause::Deleted, .. })) => {
            used.splice(0..0, volumes_pruned_with(record, state).map_err(or_copy)?);
            used.iter().map(|it| undeleted(it, state)).collect::<Result<_, _>>().map_err(or_copy)?
        }
        (None, Some(retirement)) => {
            let holder = data::holders(state).remove(&retirement.data);
            let holder = holder.ok_or_else(|| or_copy(format!("{} no longer exists", kept.object)))?;
            must_be_idle(holder, &kept.member, state).map_err(refused)?;
            losses = AcceptedLosses::Exchanged(holder.key.clone());
            let elsewhere = || or_copy(format!("{} is no longer on {}", holder.key, kept.member));
            vec![in_place(record, holder, state).ok_or_else(elsewhere)?]
        }
    };
    let planned = |put: &Put| {
        (PlannedChange::new(put.key.clone(), Action::Update, kinds::variant(&put.spec)), Change::Put(put.clone()))
    };
    if let Some(clash) = addresses::clashes(&Vec::from_iter(puts.iter().map(planned)), state).pop() {
        return Err(or_copy(clash.message));
    }
    let mut preconditions = Preconditions::on(state);
    preconditions.unchanged(&Key::membership());
    for put in &puts {
        must_have_references(put, &puts, state).map_err(refused)?;
        references::relied_upon(&put.key, &put.spec, state).iter().for_each(|key| preconditions.refer(key));
    }
    let keys = puts.iter().map(|put| put.key.clone()).collect();
    let records = used.iter().map(|it| it.kept.in_stage(KeptStage::Restoring).put());
    let changes: Vec<Change> = puts.into_iter().map(Change::Put).chain(records).collect();
    changes.iter().for_each(|change| preconditions.change(change));
    Ok(RestoreEntry { changes: (preconditions.expect(), changes), keys, losses })
}

/// A pruned object as it returns with its data, on the member that has kept that.
pub fn reattached(record: &KeptRecord<'_>, state: &ClusterState) -> Option<Object> {
    let old = earlier_images::before_turn(record.objects(state).pop()?);
    let member = &record.kept.member;
    let mut spec = match (old.spec.text("state"), power::is_up(&old)) {
        ("", false) => old.spec.clone(),
        _ => with_power(&old.spec, power::wanted(&old), None),
    };
    DataState::edit(&mut spec, |data| {
        data.clear_sources();
        data.restore = None;
    });
    earlier_images::unsettle(&mut spec, &old);
    spec.0.remove(FOLLOW_UP);
    holders::inherit(&mut spec, &old);
    record.request(0, KeptUse::Reattach)?.write(&mut spec);
    let mut placement = Placement { assignment: Assignment::Assigned, ..old.placements.values().next()?.clone() };
    placement.config.remove(LAST_POWER);
    let source = old.management.source.clone().filter(|name| state.get(&SourceKind::key(name)).is_some());
    Some(Object {
        key: record.kept.object.clone(),
        spec,
        phase: Phase::Created,
        placements: [(member.clone(), placement)].into(),
        management: Management { source, waves: None, ..old.management.clone() },
        ..old
    })
}

/// The request to restore the root that the turn of an instance names; `None` unless that is kept on its member.
pub fn kept_root(instance: &Object, state: &ClusterState) -> Option<(Vec<Expect>, Vec<Change>)> {
    let turn = InstanceTurn::of(&instance.spec)?;
    let record = KeptRecord::all(state)
        .find(|it| Some(it.id()) == turn.kept.as_deref() && it.kept.stage == KeptStage::Restoring)?;
    let mut put = in_place(&record, instance, state)?;
    InstanceTurn { rebuild: None, kept: None, ..turn }.write(&mut put.spec);
    Some((vec![Expect::unchanged(instance), Expect::unchanged(record.record)], vec![Change::Put(put)]))
}

/// The change that gives rebuilt or overwritten files back to their `holder`; `None` if that is on another member by now.
fn in_place(record: &KeptRecord<'_>, holder: &Object, state: &ClusterState) -> Option<Put> {
    let (then, undoes) = (record.objects(state).pop()?, record.kept.retirement.as_ref()?.request?);
    let mut put = Put { spec: RootImage::of(&then.spec).in_spec_of(holder), ..unchanged(holder) };
    DataState::edit(&mut put.spec, |data| data.restore = None);
    record
        .request(0, KeptUse::Overwrite { request: state.revision, undoes, over: holder.version() })?
        .write(&mut put.spec);
    power::start_again(&mut put);
    holder.placements.keys().eq([&record.kept.member]).then_some(put)
}

fn undeleted(record: &KeptRecord<'_>, state: &ClusterState) -> Result<Put, String> {
    let key = &record.kept.object;
    let object = reattached(record, state).ok_or_else(|| format!("the settings of {key} are not stored"))?;
    if state.get(key).is_some_and(|now| now.phase != Phase::Deleting || now.uid != object.uid) {
        return Err(format!("another {key} exists"));
    }
    if !has_pool_of(record, &object, state) {
        return Err(format!("the profiles of {key} name another pool for its root now"));
    }
    // Its source does not declare it, and would prune it again.
    let management = Some(Management { may_delete: false, ..object.management.clone() });
    Ok(Put { applied: object.applied.clone(), management, ..unchanged(&object) })
}

/// The kept data of the volumes that a pruned instance attaches, and that were pruned with it or later.
fn volumes_pruned_with<'a>(record: &KeptRecord<'_>, state: &'a ClusterState) -> Result<Vec<KeptRecord<'a>>, String> {
    let objects = record.objects(state);
    let attached = objects.iter().flat_map(|it| holders::attached_volumes(it, &record.kept.member, state));
    let is_pruned_since =
        |it: &KeptRecord<'_>| it.kept.cause() == Some(LossCause::Deleted) && it.record.uid >= record.record.uid;
    let mut all = Vec::new();
    for key in attached.map(|(key, _)| key).collect::<BTreeSet<Key>>() {
        let pruned = KeptRecord::available(state).filter(|it| it.kept.object == key).filter(is_pruned_since);
        match pruned.min_by_key(|it| it.record.uid) {
            None if state.get(&key).is_none() => {
                return Err(format!("it attaches {key}, which was renamed, moved or deleted"));
            }
            pruned => all.extend(pruned),
        }
    }
    Ok(all)
}

/// Whether an object would look for its files in the pool of the kept ones. A profile may name another pool by now.
pub(super) fn has_pool_of(record: &KeptRecord<'_>, object: &Object, state: &ClusterState) -> bool {
    holders::volume_of(object, state)
        .is_none_or(|volume| record.kept.parts.iter().all(|it| it.volume.id.pool == volume.id.pool))
}

fn must_be_idle(holder: &Object, member: &MemberName, state: &ClusterState) -> Result<(), String> {
    let key = &holder.key;
    if holder.management.protect {
        return Err(format!("{key} is protected; to remove the protection: {}", suggest!("protect {} --off", key)));
    }
    let is_moved = holder.key.location.is_some() && FollowUp::of(&holder.spec).is_some();
    if BackupRestore::is_open(holder) || InstanceTurn::rebuild_in(&holder.spec).is_some() || is_moved {
        return Err(format!("{key} is being restored, rebuilt or moved; see: {}", suggest!("status {}", key)));
    }
    let mut running = state.objects.values().filter(|it| it.placements.contains_key(member) && power::is_up(it));
    match running
        .find(|it| it.key == *key || holders::attached_volumes(it, member, state).iter().any(|(it, _)| it == key))
    {
        Some(Object { key: user, .. }) => Err(format!(
            "{user} is running; stop it first: {}",
            suggest!("stop {} {}", user.name, user.project.option_words())
        )),
        None => Ok(()),
    }
}

fn must_have_references(put: &Put, all: &[Put], state: &ClusterState) -> Result<(), String> {
    let needs = references::needs(&put.key, &put.spec).into_iter().filter(|need| need.strength == Strength::Required);
    let needs = needs
        .map(|need| kinds::effective_key(&need.key, |project| crate::diff::implied::stored_features(project, state)));
    let project = (!put.key.project.is_default()).then(|| Project::key(put.key.project.as_str()));
    let is_gone =
        |key: &Key| references::meant(key, state).is_empty() && all.iter().all(|it| it.key.unlocated() != *key);
    let missing = project.into_iter().chain(needs).find(is_gone);
    missing.map_or(Ok(()), |key| Err(format!("{} uses {key}, which no longer exists: create that first", put.key)))
}
