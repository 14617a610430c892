//! The data that a plan lists as lost, and the data that an entry really gives up. The second knows no planner.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Action, Plan, PlannedChange};
use seedbed_kinds::data::{DataId, LossCause};
use seedbed_kinds::replication::TAKEOVER;
use seedbed_kinds::snapshots::RestoreRequest;
use seedbed_model::{Change, ClusterState, Key, Object, Phase, Put, Revision, Spec};
use serde::Deserialize;

use seedbed_kinds::data;
use seedbed_kinds::follow_up::InstanceTurn;

/// The losses that the author of an entry has accepted.
#[derive(Clone, Debug, Default)]
pub enum AcceptedLosses {
    /// None.
    #[default]
    Nothing,
    /// Those that a plan has listed.
    Listed(BTreeSet<DataId>),
    /// Those of the objects that a request names. What it deletes is destroyed at once.
    Requested(Vec<Key>),
    /// The files of the object that gets kept data back. They are always kept in turn.
    Exchanged(Key),
    /// Any: the released `commit_once` has no way to list them.
    Unchecked,
}

/// Files that an entry takes from a stored object.
pub struct DataLoss<'a> {
    pub object: &'a Object,
    pub id: DataId,
    pub cause: LossCause,
    /// The request that overwrites them. A deletion has none, and neither has a rebuild that waits for its turn.
    pub request: Option<Revision>,
}

impl AcceptedLosses {
    pub(super) fn allow(&self, DataLoss { object, id, cause, .. }: &DataLoss<'_>) -> Result<(), String> {
        let key = &object.key;
        let is_accepted = match self {
            Self::Unchecked => true,
            Self::Nothing => false,
            Self::Listed(ids) => ids.contains(id),
            Self::Requested(keys) => keys.contains(key),
            Self::Exchanged(named) => named == key,
        };
        if !is_accepted {
            return Err(format!(
                "{key} would lose its data ({id}), which the plan has not listed: nothing was changed; plan again"
            ));
        }
        if object.management.protect && *cause != LossCause::Overwritten {
            return Err(format!(
                "{key} is protected, and keeps its data; to remove the protection: seedbed protect {key} --off"
            ));
        }
        Ok(())
    }
}

impl PlannedChange {
    /// The data that this change is meant to give up.
    pub(crate) fn loss(&self, state: &ClusterState) -> Option<(DataId, LossCause)> {
        let cause = match self.action {
            Action::Delete => LossCause::Deleted,
            _ if self.is_rebuild() => LossCause::Rebuilt,
            _ => return None,
        };
        Some((DataId::of(state.get(&self.stored_key()).filter(|it| data::holds_data(it))?)?, cause))
    }
}

impl Plan {
    /// The losses that its [consequences](Self::consequences) show. `state` is what it was made on.
    #[doc(hidden)]
    pub fn losses(&self, state: &ClusterState) -> AcceptedLosses {
        AcceptedLosses::Listed(self.changes.iter().filter_map(|change| Some(change.loss(state)?.0)).collect())
    }
}

/// The key of the object that a change stores or removes.
pub(super) fn subject(change: &Change) -> Option<&Key> {
    match change {
        Change::Put(Put { key, .. }) | Change::Delete { key } | Change::Forget { key } => Some(key),
        Change::ForgetMember { .. } | Change::Remember { .. } | Change::RenameMember { .. } => None,
    }
}

/// The object among the changes that takes the files of a forgotten one over.
pub(super) fn heir<'a>(old: &Object, changes: &'a [Change]) -> Option<&'a Put> {
    let id = DataId::of(old)?;
    changes.iter().find_map(|change| {
        let Change::Put(put) = change else { return None };
        let finds_files = put.spec.0.contains_key("origin") || put.spec.0.contains_key(TAKEOVER);
        (finds_files && DataId::in_spec(&put.key, Revision(0), &put.spec)? == id).then_some(put)
    })
}

/// The losses of an entry. An object that is forgotten without an heir is an error, because its member would never hear of it.
pub(super) fn of_entry<'a>(changes: &[Change], state: &'a ClusterState) -> Result<Vec<DataLoss<'a>>, String> {
    let mut losses = BTreeMap::new();
    for change in changes {
        let stored = subject(change).and_then(|key| state.get(key));
        let stored = stored.filter(|it| it.phase != Phase::Deleting && data::holds_data(it));
        let Some((object, id)) = stored.and_then(|it| Some((it, DataId::of(it)?))) else { continue };
        let orphaned = || {
            format!(
                "no object would take over the data ({id}) of {}: nothing was changed; please report this",
                object.key
            )
        };
        let loss = match change {
            Change::Put(put) => overwritten(&object.spec, &put.spec),
            Change::Forget { .. } => overwritten(&object.spec, &heir(object, changes).ok_or_else(orphaned)?.spec),
            _ => Some((LossCause::Deleted, None)),
        };
        losses.extend(loss.map(|(cause, request)| (&object.key, DataLoss { object, id, cause, request })));
    }
    Ok(losses.into_values().collect())
}

/// How the change of a spec replaces the files of its object.
fn overwritten(before: &Spec, after: &Spec) -> Option<(LossCause, Option<Revision>)> {
    let request = data::last_overwrite(after);
    if request > data::last_overwrite(before) {
        let restore = after.0.get("restore").and_then(|it| RestoreRequest::deserialize(it).ok());
        let is_rebuild = match restore.filter(|it| Some(it.request) == request) {
            Some(restore) => restore.snapshot == RestoreRequest::IMAGE,
            None => InstanceTurn::rebuild_in(before).is_some() && InstanceTurn::rebuild_in(after).is_none(),
        };
        return Some((if is_rebuild { LossCause::Rebuilt } else { LossCause::Overwritten }, request));
    }
    let next = InstanceTurn::rebuild_in(after);
    (next.is_some() && next != InstanceTurn::rebuild_in(before)).then_some((LossCause::Rebuilt, None))
}
