//! Admits an entry that changes instances or volumes, and adds the records of the data that it retires.

use super::losses::{self, DataLoss, subject};
use super::{disks, orders};
use crate::AcceptedLosses;
use crate::Overlay;
use crate::membership::has_only_copy;
use crate::rollback::history::record;
use crate::rules::references::add_references;
use seedbed_kinds::data::{DataId, KeptData, KeptRecord, KeptStage, LossCause, Retirement};
use seedbed_kinds::follow_up::FollowUp;
use seedbed_kinds::hold::{self, Hold};
use seedbed_kinds::holders;
use seedbed_kinds::records::confirmation::PendingConfirmation;
use seedbed_kinds::records::trial::Trial;
use seedbed_kinds::replication::ReplicatedPart;
use seedbed_kinds::{Resource, data};
use seedbed_model::{
    Assignment, Change, ClusterState, Expect, Key, MemberName, PartialState, PlacementPolicy, PriorAction, ReadSet,
    Timestamp, Write, millis,
};

/// Whether [`admit`] has anything to do with these changes.
pub fn may_concern(changes: &[Change]) -> bool {
    changes.iter().filter_map(subject).any(DataId::applies_to)
        || disks::users(changes).next().is_some()
        || removed_member(changes).is_some()
        || losses::renamed_member(changes).is_some()
}

/// The read set of [`admit`].
pub fn read_set(changes: &[Change], known: &PartialState) -> ReadSet {
    let keys = changes.iter().filter_map(subject).filter(|key| DataId::applies_to(key));
    let mut reads = ReadSet { keys: keys.cloned().collect(), ..ReadSet::default() };
    reads.keys.extend(forgotten(changes).map(hold_key));
    reads.placed = removed_member(changes).or(losses::renamed_member(changes)).is_some();
    disks::read(&mut reads, changes, known);
    orders::read(&mut reads, changes, &known.state);
    for object in known.state.objects.values() {
        if let Some(FollowUp::ReplacedBy(copy)) = FollowUp::of(&object.spec) {
            reads.keys.insert(copy);
        }
    }
    for DataLoss { object, .. } in losses::of_entry(changes, &known.state).unwrap_or_default() {
        reads.keys.extend([Key::server(), PendingConfirmation::key()]);
        reads.kinds.insert(Trial::KIND.into());
        add_references(&mut reads, &object.key, &object.spec);
    }
    reads
}

/// Checks the losses of an entry, and completes the entry.
///
/// # Errors
/// The first loss that is not accepted, or that protection forbids.
pub fn admit(write: &mut Write, accepted: &AcceptedLosses, state: &ClusterState) -> Result<(), String> {
    // The log refuses such an entry, and its author decides again.
    let is_stale = |it: &Expect| it.version.zip(state.get(&it.key)).is_some_and(|(read, now)| read < now.version());
    if write.expect.iter().any(is_stale) {
        return Ok(());
    }
    let losses = losses::of_entry(&write.changes, state)?;
    losses.iter().try_for_each(|loss| accepted.allow(loss, state))?;
    losses::check_ids(&write.changes, state)?;
    check_access(&write.changes, accepted, state)?;
    pass_holds_on(write, state);
    let is_term =
        |key: &Key| *key == Key::server() || [Trial::KIND, PendingConfirmation::KIND].contains(&key.kind.as_str());
    let after = Overlay::after(state, write.changes.iter().filter(|it| subject(it).is_some_and(is_term)));
    let terms = RetirementTerms { accepted, before: state, after: &after, at: write.at };
    let retired: Vec<KeptData> =
        losses.iter().filter_map(|loss| terms.record(loss).transpose()).collect::<Result<_, _>>()?;
    let remembered: Vec<Change> = retired.iter().chain(&failovers(&write.changes)).map(remember).collect();
    write.changes.extend(retired.iter().map(KeptData::put).chain(remembered));
    orders::add(write, &retired, state);
    Ok(())
}

/// Refuses changes that delete no files, but take them away from an instance or from the cluster.
fn check_access(changes: &[Change], accepted: &AcceptedLosses, state: &ClusterState) -> Result<(), String> {
    if let Some(disk) = disks::exchanged_disks(changes, state).into_iter().find(|it| !accepted.name(&it.user)) {
        return Err(format!("{disk}, which the plan has not listed: nothing was changed; plan again"));
    }
    if let Some(volume) = disks::attached_while_moving(changes, state) {
        return Err(losses::being_moved(&volume));
    }
    let Some(member) = removed_member(changes).filter(|it| !accepted.name(&Key::member(it))) else { return Ok(()) };
    let lost = state.objects.values().find(|it| data::holds_data(it) && !it.is_lost() && has_only_copy(member, it));
    lost.map_or(Ok(()), |it| Err(format!("member {member} has the data of {}: move or delete that first", it.key)))
}

fn removed_member(changes: &[Change]) -> Option<&MemberName> {
    changes.iter().find_map(|change| if let Change::ForgetMember { member } = change { Some(member) } else { None })
}

/// What decides whether the losses of one entry are kept.
struct RetirementTerms<'a> {
    accepted: &'a AcceptedLosses,
    before: &'a ClusterState,
    after: &'a Overlay<'a>,
    at: Timestamp,
}

impl RetirementTerms<'_> {
    /// The record of a loss; `None` if its files are not kept.
    fn record(&self, loss: &DataLoss<'_>) -> Result<Option<KeptData>, String> {
        let DataLoss { object, cause, request, .. } = *loss;
        let is_planned = matches!(self.accepted, AcceptedLosses::Listed(..));
        // A rebuild is retired by the entry that requests it, in its turn.
        if request.is_none() && !(cause == LossCause::Deleted && is_planned) {
            return Ok(None);
        }
        let held_by = if is_planned { data::open_applies(self.after.state(), Some(&object.key)) } else { Vec::new() };
        let servers = [self.before.get(&Key::server()).map(|server| &server.spec), self.after.spec(&Key::server())];
        let of_key = if is_planned { data::retention_of_apply(servers) } else { data::named_retention(servers) };
        let time = of_key.map(|retention| retention.time).max(self.accepted.promised_time(&loss.id));
        let has_default_time = of_key.is_some_and(|retention| retention.is_default && Some(retention.time) == time);
        let is_held = !held_by.is_empty();
        let until = match time {
            Some(time) => Some(self.at.after(time)),
            None if matches!(self.accepted, AcceptedLosses::Exchanged(_)) => None,
            None if is_held => Some(self.at),
            None => return Ok(None),
        };
        let mut members = object.placements.iter().filter(|(_, it)| it.assignment != Assignment::Lost);
        let Some((member, _)) = members.find(|(member, _)| has_only_copy(member, object)) else { return Ok(None) };
        let volume = holders::volume_of(object, self.before).ok_or_else(|| {
            format!(
                "{} has no root disk, so its files cannot be kept: nothing was changed; add the disk again",
                object.key
            )
        })?;
        Ok(Some(KeptData {
            object: object.key.clone(),
            uid: object.uid,
            member: member.clone(),
            parts: vec![ReplicatedPart { key: object.key.clone(), volume }],
            at: self.at,
            stage: KeptStage::Pending,
            bytes: None,
            retirement: Some(Retirement {
                data: loss.id.clone(),
                cause,
                request,
                version: object.version(),
                until,
                held_by,
                after_apply_ms: time.filter(|_| is_held).map(millis),
                has_default_time,
                earlier_names: data::predecessors(object).into_iter().map(|it| it.key.name).collect(),
                is_forgotten: false,
                fulfilled: None,
            }),
        }))
    }
}

/// The data that a failover among the changes leaves on the earlier member.
fn failovers(changes: &[Change]) -> Vec<KeptData> {
    let records = changes.iter().filter_map(|change| match change {
        Change::Put(put) if put.placement_policy == PlacementPolicy::Record => put.spec.read::<KeptData>().ok(),
        _ => None,
    });
    records.filter(|kept| kept.retirement.is_none() && forgotten(changes).any(|key| *key == kept.object)).collect()
}

fn remember(kept: &KeptData) -> Change {
    let objects = kept.parts.iter().map(|part| (part.key.clone(), PriorAction::Retire.to_string())).collect();
    Change::Remember { key: Key::new(KeptRecord::OBJECTS_KIND, &kept.id()), objects }
}

/// Lets the hold on an instance or a volume follow its data to another key.
fn pass_holds_on(write: &mut Write, state: &ClusterState) {
    let held =
        |old: &Key| Some((state.get(&hold_key(old))?, losses::heir(state.get(old)?, &write.changes)?.key.clone()));
    let moved: Vec<_> =
        forgotten(&write.changes).filter_map(held).filter(|(it, new)| it.key != hold_key(new)).collect();
    for (hold, new) in moved {
        let mut spec = hold.spec.clone();
        spec.0.insert("key".to_owned(), new.to_string().into());
        write.expect.push(Expect::unchanged(hold));
        write.changes.extend([Change::Forget { key: hold.key.clone() }, record(hold_key(&new), spec)]);
    }
}

fn forgotten(changes: &[Change]) -> impl Iterator<Item = &Key> {
    changes
        .iter()
        .filter(|it| matches!(it, Change::Forget { .. }))
        .filter_map(subject)
        .filter(|key| DataId::applies_to(key))
}

fn hold_key(held: &Key) -> Key {
    Hold::key(&hold::name_of(held))
}
