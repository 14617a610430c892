//! Deletes the pieces and sets that neither a replica nor a move needs any more. A replica stays while it may be the last copy.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use crate::records::{self, ALL_KINDS, StoredReplication};
use crate::renames;
use crate::standby::files;
use crate::state::ReplicationService;
use seedbed_api::{ApiError, internal};
use seedbed_host::VolumeId;
use seedbed_kinds::follow_up::FollowUp;
use seedbed_kinds::holders;
use seedbed_kinds::replication::{ReplicatedPart, Replication, ReplicationPhase, ReplicationSettings, Takeover};
use seedbed_kinds::standby::{InstanceFiles, part_of_volume};
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::{Resource as _, data};
use seedbed_model::{ClusterState, MemberName, Phase};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::machine::failed;
use seedbed_service::objects::retirements::has_open_apply;
use seedbed_service::store_failed;
use seedbed_store::TopicSubscription;
use serde_json::Value;

use seedbed_service::peers::fanout;

/// The pause between two rounds.
const SETTLE: Duration = Duration::from_secs(1);
/// Pools are mounted some time after a start.
const RECHECK: Duration = Duration::from_secs(600);
/// A slower member counts as silent.
const ANSWER_MAX: Duration = Duration::from_secs(2);
/// A transfer that was under way may leave another piece.
const AFTER_DELETION: Duration = Duration::from_secs(10);

/// The loop.
pub struct SweepLoop {
    service: Arc<ReplicationService>,
    /// Objects wake the loop only while this member has pieces.
    objects: Option<TopicSubscription>,
    /// The volumes that have pieces here.
    known: Vec<VolumeId>,
}

impl SweepLoop {
    pub fn new(service: Arc<ReplicationService>) -> Self {
        Self { service, objects: None, known: Vec::new() }
    }

    /// The roots and volumes whose replicas here are not `needed`, and whose own members do not answer. The members are asked now,
    /// because the heartbeats show a crash only after some seconds.
    async fn last_copies(
        &self,
        needed: &BTreeSet<VolumeId>,
        state: &ClusterState,
    ) -> Result<Vec<ReplicatedPart>, ApiError> {
        let roots = InstanceFiles::all(state).into_iter().filter_map(|it| it.root());
        let volumes = state.objects.values().filter(|it| it.phase != Phase::Deleting).filter_map(part_of_volume);
        let spare =
            roots.chain(volumes).filter(|it| self.known.contains(&it.volume.id) && !needed.contains(&it.volume.id));
        let owned: Vec<_> = spare.filter_map(|it| Some((records::member_of(state.get(&it.key)?)?, it))).collect();
        let owners: Vec<String> = owned.iter().map(|(member, _)| member.to_string()).collect();
        if owners.is_empty() {
            return Ok(Vec::new());
        }
        let here = async { Ok(Value::Null) };
        let answers = fanout::get_of(&self.service.server, &owners, internal::REPLICAS, ANSWER_MAX, here).await?;
        let is_silent = |member: &MemberName| !answers.iter().any(|(of, answer)| of == member && answer.is_ok());
        Ok(owned.into_iter().filter(|(member, _)| is_silent(member)).map(|(_, part)| part).collect())
    }

    async fn with_pieces(&self) -> Result<Vec<VolumeId>, ApiError> {
        let (server, mut found) = (&self.service.server, Vec::new());
        for pool in server.replica.store().keys(StoragePool::KIND, None).map_err(store_failed)? {
            if server.host.replicas.supports(&pool.name) {
                found.extend(server.host.replicas.list(&pool.name).await.map_err(failed)?);
            }
        }
        Ok(found)
    }
}

impl BackgroundLoop for SweepLoop {
    const SCHEDULE: Schedule = Schedule { settle: SETTLE, is_cancellable: true, ..Schedule::named("replica-sweep") };

    async fn woken(&mut self) {
        loop {
            let changed = async { self.objects.as_mut()?.changed().await.ok() };
            tokio::select! {
                Some(()) = changed => return,
                () = self.service.moves.new_pieces.notified() => {}
            }
            if self.with_pieces().await.ok().as_ref() != Some(&self.known) {
                return;
            }
        }
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let (server, me) = (&self.service.server, self.service.me());
        // They are listed before the state is read, so that the state knows of all of them.
        let sets = files::stored_sets(&server.host);
        (self.known, self.objects) = (self.with_pieces().await?, None);
        if self.known.is_empty() && sets.is_empty() {
            return Ok(NextRound::After(RECHECK));
        }
        let mut objects = server.replica.store().changes(&[ALL_KINDS.as_slice(), &data::OPEN_APPLY_KINDS].concat());
        objects.mark_seen();
        self.objects = Some(objects);
        let state = records::read_current(&server.replica, &ALL_KINDS).await?;
        renames::follow(&self.service, &state).await?;
        // The rollback of an open apply may need a replica again.
        if has_open_apply(&server.replica, None) {
            return Ok(NextRound::After(RECHECK));
        }
        let mut needed = needed(&me, &state);
        let last_copies = self.last_copies(&needed, &state).await?;
        needed.extend(last_copies.iter().map(|part| part.volume.id.clone()));
        let own = StoredReplication::all(&state).filter(|it| it.it.standby == me).map(|it| (it.it.instance, it.it.uid));
        let between_records =
            InstanceFiles::all(&state).into_iter().filter(|it| *it.member != me).filter_map(|it| it.root());
        let between_records =
            between_records.filter(|it| needed.contains(&it.volume.id)).map(|it| (it.key, it.volume.uid));
        let sets_in_use =
            own.chain(between_records).chain(last_copies.iter().map(|part| (part.key.clone(), part.volume.uid)));
        let in_use: BTreeSet<_> = sets_in_use.map(|(key, uid)| files::path_of(&server.host, &key, uid)).collect();
        for path in sets.iter().filter(|path| !in_use.contains(*path)) {
            std::fs::remove_file(path)
                .map_err(|cause| ApiError::failed(format!("cannot remove `{}`: {cause}", path.display())))?;
        }

        for volume in self.known.iter().filter(|volume| !needed.contains(volume)) {
            server.host.replicas.retain(volume, &BTreeSet::new()).await.map_err(failed)?;
        }
        let has_deleted = self.known.iter().any(|volume| !needed.contains(volume));
        self.known.retain(|volume| needed.contains(volume));
        Ok(NextRound::After(if has_deleted || !last_copies.is_empty() { AFTER_DELETION } else { RECHECK }))
    }
}

/// The volumes whose pieces a member needs. They stay on each named member until one has a complete replica.
fn needed(me: &MemberName, state: &ClusterState) -> BTreeSet<VolumeId> {
    let records = StoredReplication::all(state).filter(|it| [&it.it.active, &it.it.standby].contains(&me));
    let mut parts: Vec<_> = records.flat_map(|it| it.it.parts).collect();
    for files in InstanceFiles::all(state) {
        let settings = ReplicationSettings::of(&files.expanded.config);
        let record = state.get(&Replication::key(&files.instance.key)).and_then(Replication::of);
        let has_replica =
            record.is_some_and(|it| it.uid == files.instance.uid && it.phase != ReplicationPhase::Seeding);
        let is_replicated = settings.is_some_and(|it| files.member == me || !has_replica && it.members.contains(me));
        if is_replicated || files.instance.is_moving() && files.instance.placements.contains_key(me) {
            let present = files.parts().unwrap_or_default();
            // On ZFS, the captured pieces have the earlier name until the member has renamed their volume.
            let is_pending = |it: &&ReplicatedPart| state.get(&it.key).is_some_and(|it| !it.is_converged());
            parts.extend(present.iter().filter(is_pending).filter_map(|it| renames::earlier(it, state)));
            parts.extend(present);
        }
    }
    let own = || state.objects.values().filter(|object| object.placements.contains_key(me));
    let moving = own().filter(|it| FollowUp::of(&it.spec).is_some());
    parts.extend(moving.filter_map(part_of_volume));
    let promoted = own().filter(|object| !object.may_hold_data()).filter_map(Takeover::of).map(|it| it.replica);
    let copied = own().filter(|it| !it.may_hold_data() && data::DataState::of(&it.spec).transfer.is_some());
    let copied = copied.filter_map(|it| Some(holders::volume_of(it, state)?.id));
    parts.into_iter().map(|part| part.volume.id).chain(promoted).chain(copied).collect()
}

#[cfg(test)]
mod tests {
    use seedbed_model::{Key, Object, PlacementPhase, Spec};
    use serde_json::json;

    use super::*;

    #[test]
    fn the_pieces_of_an_earlier_name_stay_until_the_rename_is_done() {
        let (me, root) = (MemberName("node1".to_owned()), json!({"type": "disk", "path": "/", "pool": "data"}));
        let spec = json!({"config": {"replication.members": "node1,node2"}, "devices": {"root": root}});
        let mut renamed = Object { phase: Phase::Created, ..Object::blank(Key::new("instance", "new")) };
        renamed.spec = Spec::of(&spec).expect("a spec");
        holders::inherit(&mut renamed.spec, &Object::blank(Key::new("instance", "old")));
        for (phase, names) in [(PlacementPhase::Pending, "new old"), (PlacementPhase::Created, "new")] {
            let condition = json!({"state": "ready", "reason": "", "since": 0});
            let placement = json!({"config": {}, "phase": phase, "observed": 0, "condition": condition});
            renamed.placements.insert(me.clone(), serde_json::from_value(placement).expect("a placement"));
            let state =
                ClusterState { objects: [(renamed.key.clone(), renamed.clone())].into(), ..ClusterState::default() };
            assert_eq!(Vec::from_iter(needed(&me, &state).into_iter().map(|it| it.name)).join(" "), names);
        }
    }
}
