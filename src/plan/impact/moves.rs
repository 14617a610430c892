//! The roots and volumes that a plan copies to another pool or member.

use super::consequence::destination;
use crate::change::{Action, PlannedChange};
use crate::report::Plan;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::holds_data;
use seedbed_kinds::instance::expanded;
use seedbed_model::{ClusterState, MemberName, Object};

/// The move of one root or volume.
pub struct DataMove<'a> {
    /// The object that has the files now.
    pub stored: &'a Object,
    /// Its member.
    pub from: &'a MemberName,
    /// The member that gets them, which may be the same.
    pub to: &'a MemberName,
    /// The pool that gets them.
    pub pool: String,
}

impl<'a> DataMove<'a> {
    /// The moves that a plan begins.
    pub fn all(plan: &'a Plan, state: &'a ClusterState) -> Vec<Self> {
        plan.changes.iter().filter(|it| it.action == Action::Update).filter_map(|it| Self::of(it, state)).collect()
    }

    fn of(change: &'a PlannedChange, state: &'a ClusterState) -> Option<Self> {
        let stored = state.get(&change.stored_key()).filter(|it| holds_data(it) && !it.is_moving())?;
        let (from, _) = stored.assigned().next()?;
        if let Some((old, new)) = VolumeName::of(&stored.key).zip(VolumeName::of(&change.key)) {
            let to = change.key.location.as_ref()?;
            return (old.pool != new.pool || from != to).then(|| Self { stored, from, to, pool: new.pool.to_owned() });
        }
        let to = destination(change, stored)?;
        let all = expanded(&stored.key, &stored.spec.read().ok()?, state);
        let pool = all.roots().find_map(|root| root.value("pool"))?.to_owned();
        Some(Self { stored, from, to, pool })
    }
}

impl Plan {
    /// The size in bytes that the plan gives to a pool on a member; `None` if it does not change that.
    pub fn new_size(&self, pool: &seedbed_model::Key, member: &MemberName) -> Option<u64> {
        let row = self.changes.iter().find(|it| it.key == *pool)?.members.iter().find(|row| row.member == *member)?;
        seedbed_kinds::tables::value::read_size(row.fields.iter().find(|field| field.path == "size")?.after.as_deref()?)
    }
}
