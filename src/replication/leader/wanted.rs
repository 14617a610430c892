//! The record that an instance is to have, and the member that a forward is to be on. Pure.

use crate::before_move;
use crate::records::{CheckedChange, member_of, start_failure};
use seedbed_kinds::follow_up::FollowUp;
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_kinds::replication::{Replication, ReplicationPhase, ReplicationSettings, Takeover, followed_instance};
use seedbed_kinds::standby::InstanceFiles;
use seedbed_model::{Change, ClusterState, Expect, Generation, Key, Liveness, MemberName, Object, Phase};
use seedbed_plan::failover::successor;

/// A standby that has been silent for this long is replaced, if `replication.members` names another.
const LOST_AFTER_MS: u64 = 60_000;

/// The record of an instance; `None` for one that is not replicated, or has no root yet.
pub fn record(
    files: &InstanceFiles<'_>,
    stored: Option<&Replication>,
    (all, state): (&[InstanceFiles<'_>], &ClusterState),
    liveness: &Liveness,
) -> Option<Replication> {
    let InstanceFiles { instance, member, .. } = *files;
    let settings = ReplicationSettings::of(&files.expanded.config)?;
    if instance.is_moving() {
        return while_moving(stored?, state, liveness);
    }
    let is_paused = stored.is_some_and(|it| it.is_paused);
    let before = stored.filter(|it| it.uid == instance.uid);
    let stored = before.filter(|it| it.standby != *member);
    // A promoted instance has its files also if it fails to start.
    let is_promoted = Takeover::of(instance).is_some() && start_failure(instance).is_some();
    let has_root = instance.assigned().any(|(_, it)| it.applied_generation > Generation(0)) || is_promoted;
    let active_answers = liveness.is_reachable(member);
    if !has_root && stored.is_none() {
        return None;
    }
    // The replica may be all that is left, so it is not given up for one that cannot be seeded.
    let (named, is_member) = (choose(files, &settings, before, (all, state), liveness), |name: &MemberName| {
        state.get(&Key::member(name)).is_some()
    });
    let stays = |it: &&Replication| {
        !active_answers && it.phase != ReplicationPhase::Seeding || !is_member(named) && is_member(&it.standby)
    };
    let standby = stored.filter(stays).map_or(named, |it| &it.standby);
    let has_standby = is_member(standby);
    let reported = stored.filter(|it| it.standby == *standby && has_standby);
    let phase = reported.map_or(ReplicationPhase::Seeding, |it| it.phase);
    let mut record = Replication {
        instance: instance.key.clone(),
        uid: instance.uid,
        active: member.clone(),
        standby: standby.clone(),
        phase,
        parts: files.parts()?,
        interval: settings.interval,
        max_loss: settings.max_loss,
        is_automatic: settings.is_automatic,
        is_paused,
        obstacle: files.obstacle_after_crash(if active_answers { named } else { standby }, all, state),
        standby_fault: reported.and_then(|it| it.standby_fault.clone()),
        is_stale: reported.is_some_and(|it| it.is_stale),
        is_forced: reported.is_some_and(|it| it.is_forced)
            && liveness.is_reachable(standby)
            && files.obstacle(standby, all, state).is_none(),
        resumes_as: stored.and_then(|it| it.resumes_as),
        moved_from: moved_from(before, member),
    };
    // Only the member of an instance arms it.
    let has_moved = stored.is_some_and(|it| it.active != *member);
    record.is_forced &= !has_moved;
    if record.needs_lease() && (has_moved || !record.is_to_be_armed() && !record.is_forced) {
        record.phase = ReplicationPhase::Ready;
    }
    Some(record)
}

fn moved_from(stored: Option<&Replication>, member: &MemberName) -> Option<MemberName> {
    stored.and_then(|it| if it.active == *member { it.moved_from.clone() } else { Some(it.active.clone()) })
}

/// The record stays with the earlier member until the move has ended.
fn while_moving(stored: &Replication, state: &ClusterState, liveness: &Liveness) -> Option<Replication> {
    before_move::moving(stored, state)?;
    match before_move::state(stored, state) {
        Ok(before) => {
            let files = InstanceFiles::of(before.get(&stored.instance)?, &before)?;
            record(&files, Some(stored), (&InstanceFiles::all(&before), &before), liveness)
        }
        Err(obstacle) => {
            let phase = if stored.needs_lease() { ReplicationPhase::Ready } else { stored.phase };
            Some(Replication { obstacle: Some(obstacle), ..stored.in_phase(phase) })
        }
    }
}

/// The member that is to be the standby. Among more than two, it is the present one until that is lost, and after a takeover
/// or a move one that the instance came from, which has a base for increments.
fn choose<'a>(
    files: &InstanceFiles<'_>,
    settings: &'a ReplicationSettings,
    stored: Option<&Replication>,
    (all, state): (&[InstanceFiles<'_>], &ClusterState),
    liveness: &Liveness,
) -> &'a MemberName {
    let mut came_from = Takeover::of(files.instance).map(|it| it.came_from).unwrap_or_default();
    came_from.extend(moved_from(stored, files.member));
    let rank = |name: &&MemberName| {
        let (is_present, answers) = (stored.is_some_and(|it| it.standby == **name), liveness.is_reachable(name));
        let is_there = answers || is_present && liveness.silent_ms(name).is_none_or(|ms| ms < LOST_AFTER_MS);
        // An evacuation passes, and its member is to get the instance back.
        let is_awaited = Evacuation::of(state, name).is_some() && (is_present || came_from.contains(*name));
        let has_no_rival = is_present || stored.is_none_or(|it| it.standby == *files.member);
        let has_just_left = has_no_rival && has_moved_volume(files, name, state);
        let is_usable = is_there && (is_awaited || has_just_left || files.obstacle(name, all, state).is_none());
        // One that is still seeding gives way to an earlier choice that has returned.
        let stays = is_present && (!is_usable || stored.is_some_and(|it| it.phase != ReplicationPhase::Seeding));
        (!is_usable, !stays, !is_awaited, !came_from.contains(*name))
    };
    let others = settings.members.iter().filter(|name| *name != files.member && settings.members.len() > 2);
    others.min_by_key(rank).unwrap_or_else(|| settings.standby(files.member))
}

/// Whether a member has yet to delete a volume that has moved away from it. That obstacle passes, and the first round of any other
/// standby would delete the base of this member's increments.
fn has_moved_volume(files: &InstanceFiles<'_>, member: &MemberName, state: &ClusterState) -> bool {
    let mut earlier = files.volumes.iter().filter_map(|it| state.get(&it.key.unlocated().located(member)));
    earlier.any(|it| matches!(FollowUp::of(&it.spec), Some(FollowUp::ReplacedBy(_))))
}

/// The changes that bring a forward to the member of the instance that it follows.
pub fn follow(forward: &Object, state: &ClusterState) -> Vec<CheckedChange> {
    let instance = followed_instance(&forward.spec.config()).and_then(|key| state.get(&key));
    let member = instance.filter(|it| !it.is_moving() && it.phase != Phase::Deleting).and_then(member_of);
    let is_live = !matches!(forward.phase, Phase::Deleting | Phase::Pending);
    let Some(member) = member.filter(|member| is_live && forward.key.location.as_ref() != Some(member)) else {
        return Vec::new();
    };
    let key = forward.key.unlocated().located(member);
    let there = Expect::at(key.clone(), state.get(&key).map(Object::version));
    let delete = Change::Delete { key: forward.key.clone() };
    vec![(there, Change::Put(successor(forward, key, member))), (Expect::unchanged(forward), delete)]
}
