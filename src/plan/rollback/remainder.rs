//! What a rollback does not restore, although its plan has no error.

use std::collections::BTreeSet;

use super::prior_state::PriorState;
use super::unsaved_files;
use crate::change::{Action, PlannedChange};
use crate::context::HostedBy;
use crate::export::declare;
use crate::kept::{MovedPath, roots};
use crate::maintenance::held;
use crate::report::Plan;
use seedbed_kinds::Resource as _;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::{self, DataId, KeptRecord, KeptStage, LossCause, holds_data};
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::holders;
use seedbed_kinds::instance::power;
use seedbed_kinds::records::confirmation::RemainingChange;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_model::{ClusterState, Code, Finding, Key, Object, Phase, Revision, suggest};

/// The pools of the volumes that a plan renames or moves. A volume stays there until its copy is complete.
pub fn pools_being_left(plan: &Plan) -> BTreeSet<Key> {
    let earlier = plan.changes.iter().filter_map(PlannedChange::earlier_key);
    earlier.filter_map(|key| Some(Key::new(StoragePool::KIND, VolumeName::of(&key)?.pool))).collect()
}

/// The objects that return without their data or their files, and the new pools that stay.
pub fn of(plan: &Plan, (past, hosts): (&PriorState, HostedBy), state: &ClusterState) -> Vec<RemainingChange> {
    let with_action = |action| {
        plan.changes.iter().filter(move |it| it.action == action && it.kept_data().is_none()).map(|it| &it.key)
    };
    let recreated = with_action(Action::Create).filter_map(|key| past.object(key)?).filter(|was| holds_data(was));
    let empty = recreated.map(|was| {
        let mut why = "it was deleted with its data, and is created again without it".to_owned();
        if hosts == HostedBy::Lxd {
            why += "; if it was only renamed or moved by hand, the data stays there";
        }
        if past.paths.iter().any(|(id, _)| DataId::of(was).as_ref() == Some(id)) {
            why += "; what its files have replaced on volumes is not restored";
        }
        RemainingChange { key: was.key.clone(), why }
    });
    let stays = |pool: &Key| {
        past.is_created_since(pool) && state.get(pool).is_some() && with_action(Action::Delete).all(|key| key != pool)
    };
    let pools = pools_being_left(plan).into_iter().filter(stays).map(|key| {
        let why = format!(
            "it stays while its volumes move; delete it afterwards: {}",
            suggest!("storage delete {}", key.name).plain()
        );
        RemainingChange { key, why }
    });
    let deleted = with_action(Action::Delete).filter_map(|key| holders::volume_of(state.get(key)?, state));
    let occupied: BTreeSet<Key> = deleted.map(|volume| StoragePool::key(&volume.id.pool)).collect();
    let pools = pools.chain(occupied.into_iter().filter(stays).map(|key| {
        let why = format!("it stays, because it gets kept data; see: {}", suggest!("kept list").plain());
        RemainingChange { key, why }
    }));
    let rebuilt = past.existing().filter_map(|was| {
        let (root, change) = (roots::of_version(was, state)?, plan.changes.iter().find(|it| it.key == was.key));
        let returns = change.is_some_and(|it| it.all_kept_data().any(|id| id == root.id()))
            || root.kept.stage == KeptStage::Restoring;
        let is_missed = change.is_some_and(|it| it.is_rebuild()) || roots::replaced_by_apply(was, state).is_some();
        let (member, id) = (&root.kept.member, root.id());
        let is_held = state.get(&was.key).is_some_and(|now| held::note(now, &declare(was), state).is_some());
        let why = if is_held {
            format!("it keeps its present root while an evacuation holds it, and its earlier root is on {member}")
        } else {
            format!("its root is new from its image, because its earlier root is on {member}")
        };
        let why = format!("{why}; for a copy of that: {}", suggest!("kept restore {} --as NAME", id).plain());
        (is_missed && !returns).then(|| RemainingChange { key: was.key.clone(), why })
    });
    let on_members = past.existing().filter(|_| hosts == HostedBy::Seedbed);
    let unsaved = on_members.filter_map(|was| {
        let now = state.get(past.last_key(&was.key)).or(state.get(&was.key));
        unsaved_files::remaining(was, now, &past.unsaved)
    });
    let mut without_data: Vec<RemainingChange> = empty.chain(replaced(past, state)).chain(rebuilt).collect();
    let mut kept = still_kept(plan, past, state);
    kept.retain(|it| without_data.iter().all(|named| named.key != it.key));
    without_data.extend(kept);
    without_data.into_iter().chain(pools).chain(files_on_volumes(plan, hosts, state)).chain(unsaved).collect()
}

/// The pruned objects that the plan does not create again, as when a namesake that has failed over stands for them.
fn still_kept(plan: &Plan, past: &PriorState, state: &ClusterState) -> Vec<RemainingChange> {
    let holders = data::holders(state);
    let returning: BTreeSet<&str> = plan.changes.iter().flat_map(PlannedChange::all_kept_data).collect();
    let remaining = |was: &Object| {
        let id = DataId::of(was).filter(|id| !holders.contains_key(id))?;
        let record = KeptRecord::available(state).find(|record| record.has(&id, LossCause::Deleted))?;
        let why = format!("its data stays kept; to get it back: {}", suggest!("kept restore {}", record.id()).plain());
        (!returning.contains(record.id())).then(|| RemainingChange { key: was.key.clone(), why })
    };
    past.existing().filter(|was| holds_data(was)).filter_map(remaining).collect()
}

/// The objects whose data is gone, and whose name belongs to other data now.
fn replaced(past: &PriorState, state: &ClusterState) -> Vec<RemainingChange> {
    let holders = data::holders(state);
    // For LXD and Incus, the records of earlier releases have the uids 0 and 1, which identify nothing.
    let has_id = |was: &&Object| data::through(was).first().is_some_and(|it| it.uid > Revision(1));
    let is_gone = |was: &&Object| holds_data(was) && DataId::of(was).is_some_and(|id| !holders.contains_key(&id));
    let remaining = |was: &Object| {
        let now =
            state.get(&was.key).or(state.get(past.last_key(&was.key))).filter(|it| it.phase != Phase::Deleting)?;
        let why = format!("its files do not return: {} was created since, and gets only its settings", now.key);
        Some(RemainingChange { key: was.key.clone(), why })
    };
    past.existing().filter(is_gone).filter(has_id).filter_map(remaining).collect()
}

/// The new files whose volume leaves the instance, unless its member can restore them first.
fn files_on_volumes(plan: &Plan, hosts: HostedBy, state: &ClusterState) -> Vec<RemainingChange> {
    let remaining = |MovedPath { instance, path, .. }| {
        let change = plan.changes.iter().find(|it| it.key == instance)?;
        let now = state.get(&change.stored_key()).filter(|it| !InstanceTurn::waits(&it.spec))?;
        let stays = plan.puts().get(&now.key).is_some_and(|it| it.placements.keys().eq(now.placements.keys()));
        let until = match hosts {
            HostedBy::Seedbed if power::is_up(now) && stays => return None,
            HostedBy::Seedbed => " until it is attached there again",
            HostedBy::Lxd => "",
        };
        Some(RemainingChange {
            key: instance,
            why: format!("its detached volume may keep the declared text at {path}{until}"),
        })
    };
    plan.moved_paths(state).into_iter().filter(|it| it.is_left_behind).filter_map(remaining).collect()
}

/// The same for a plan.
pub fn warning(RemainingChange { key, why }: &RemainingChange) -> Finding {
    Code::NoRollback.warning(format!("{key}: {why}"))
}

/// The rollback of an apply, as far as it is possible.
#[derive(Clone, Debug)]
pub struct Rollback {
    /// The changes of the rollback.
    pub plan: Plan,
    /// The changes of the apply that remain.
    pub left: Vec<RemainingChange>,
}
