//! The data that a plan lists as lost, and the data that an entry really gives up. The second knows no planner.

use seedbed_kinds::data::DataState;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::{Action, FieldChange, Overlay, Plan, PlannedChange};
use seedbed_kinds::data::{DataId, LossCause};
use seedbed_kinds::snapshots::RestoreRequest;
use seedbed_model::{Change, ClusterState, Key, MemberName, Object, Phase, Put, Revision, Spec, millis, suggest};

use crate::membership::has_member_in_id;
use seedbed_kinds::data;
use seedbed_kinds::data::DELETE_PROTECTION;
use seedbed_kinds::directives::{self, REBUILD};
use seedbed_kinds::follow_up::{FOLLOW_UP, InstanceTurn};
use seedbed_kinds::holders::guards;

/// The field of a change that says how long its lost data is kept.
const KEPT_FOR: &str = "kept_for";
/// In the place of that time in a turn: the root is kept even without the server key.
pub const ALWAYS: &str = "always";
/// In the place of that time in a turn: the root gets at least the default time.
const BY_DEFAULT: &str = "default";

/// The losses that the author of an entry has accepted.
#[derive(Clone, Debug, Default)]
pub enum AcceptedLosses {
    /// None.
    #[default]
    Nothing,
    /// Those that a plan has listed, each with the time that it has promised to keep the data; and the objects whose disks it changes.
    Listed(BTreeMap<DataId, Option<Duration>>, BTreeSet<Key>),
    /// Those of the objects or the member that a request names. What it deletes is destroyed at once.
    Requested(Vec<Key>),
    /// The files of an object that gets kept data back, or whose rebuild a rollback could not cancel. They are always kept.
    Exchanged(Key),
}

/// Files that an entry takes from a stored object.
pub struct DataLoss<'a> {
    pub object: &'a Object,
    pub id: DataId,
    pub cause: LossCause,
    /// The request that overwrites them. A deletion has none, and neither has a rebuild that waits for its turn.
    pub request: Option<Revision>,
    /// Whether the declarations of the object let a plan do that, whatever the plan says.
    pub is_permitted: bool,
}

impl AcceptedLosses {
    /// The root of an instance, which a plan has listed when it gave the instance its turn.
    pub fn of_turn(instance: &Object) -> Self {
        let time = match InstanceTurn::of(&instance.spec).and_then(|turn| turn.kept_for).as_deref() {
            Some(ALWAYS) => return Self::Exchanged(instance.key.clone()),
            Some(BY_DEFAULT) => Some(data::DEFAULT_RETENTION),
            time => time.and_then(data::read_retention),
        };
        Self::Listed(DataId::of(instance).map(|id| (id, time)).into_iter().collect(), BTreeSet::new())
    }

    /// Whether they cover the disks of an instance or a profile, or the data on a member.
    pub(super) fn name(&self, key: &Key) -> bool {
        match self {
            Self::Listed(_, keys) => keys.contains(key),
            Self::Requested(keys) => keys.contains(key),
            Self::Nothing | Self::Exchanged(_) => false,
        }
    }

    pub(super) fn promised_time(&self, id: &DataId) -> Option<Duration> {
        if let Self::Listed(times, _) = self { *times.get(id)? } else { None }
    }

    pub(super) fn allow(&self, loss: &DataLoss<'_>, state: &ClusterState) -> Result<(), String> {
        let DataLoss { object, id, cause, is_permitted, .. } = loss;
        let key = &object.key;
        let is_accepted = match self {
            Self::Nothing => false,
            Self::Listed(ids, _) => ids.contains_key(id),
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
                "{key} is protected, and keeps its data; to remove the protection: {}",
                suggest!("protect {} --off", key)
            ));
        }
        if !matches!(self, Self::Listed(..)) {
            return Ok(());
        }
        if *cause == LossCause::Deleted && guards::is_protected(object, &object.spec, state) {
            return Err(format!("{key} is protected, and keeps its data: unset {DELETE_PROTECTION} first"));
        }
        if !is_permitted {
            let directive = if *cause == LossCause::Deleted { "delete" } else { REBUILD };
            return Err(format!(
                "{key} would lose its data ({id}) without `{directive}: allow`: nothing was changed; please report this"
            ));
        }
        Ok(())
    }
}

impl PlannedChange {
    /// How long the data that it gives up is kept, also as text.
    pub fn retention(&self) -> Option<(Duration, &str)> {
        let text = self.fields.iter().find(|field| field.path == KEPT_FOR)?.after.as_deref()?;
        Some((data::read_retention(text)?, text))
    }

    /// Takes back the promise to keep its data.
    pub fn keep_nothing(&mut self) {
        self.fields.retain(|field| field.path != KEPT_FOR);
    }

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
    pub fn losses(&self, state: &ClusterState) -> AcceptedLosses {
        let listed = |it: &PlannedChange| Some((it.loss(state)?.0, it.retention().map(|(time, _)| time)));
        let disks = self.changes.iter().filter(|it| it.lists_disks()).map(|it| it.key.clone());
        AcceptedLosses::Listed(self.changes.iter().filter_map(listed).collect(), disks.collect())
    }

    /// Says of each loss how long its data is kept. `state` is what the plan was made on.
    pub fn show_retention(&mut self, state: &ClusterState) {
        for consequence in self.consequences.iter_mut().filter(|consequence| consequence.loses_files()) {
            let change = self.changes.iter().find(|it| it.key == consequence.key);
            let is_there = |it: &&PlannedChange| state.get(&it.stored_key()).is_some_and(|it| !it.is_lost());
            let Some((id, _)) = change.filter(is_there).and_then(|it| it.loss(state)) else { continue };
            let retention = change.and_then(PlannedChange::retention);
            consequence.data_id = Some(id.to_string());
            consequence.kept_ms = Some(retention.map_or(0, |(time, _)| millis(time)));
            consequence.message += &match retention {
                Some((_, time)) => format!("; they are kept for {time}"),
                None => "; they are not kept once the apply is final".to_owned(),
            };
        }
    }

    /// How long the data is kept that it gives up, as text, and whether that is the default time. `state` is what it was made on.
    pub(crate) fn retention(&self, state: &ClusterState) -> Option<(String, bool)> {
        let server = Key::server();
        let of_server = self.planned_write.changes.iter().filter(|change| subject(change) == Some(&server));
        let after = Overlay::after(state, of_server);
        let retention = data::retention_of_apply([state.get(&server).map(|stored| &stored.spec), after.spec(&server)])?;
        Some((retention.text.to_owned(), retention.is_default))
    }

    /// Stores in each loss how long its data is kept. The key may change before the plan is applied, or before a rebuild has its turn.
    pub(crate) fn promise_retention(&mut self, state: &ClusterState) {
        let Some((time, is_default)) = self.retention(state) else { return };
        for (planned, change) in self.changes.iter_mut().zip(&mut self.planned_write.changes) {
            if planned.loss(state).is_none() || planned.retention().is_some() {
                continue;
            }
            planned.fields.push(FieldChange::new(KEPT_FOR, None, Some(time.clone())));
            if let Change::Put(put) = change
                && put.key == planned.key
                && let Some(turn) = InstanceTurn::of(&put.spec)
            {
                let kept_for = if is_default { BY_DEFAULT.to_owned() } else { time.clone() };
                InstanceTurn { kept_for: Some(kept_for), ..turn }.write(&mut put.spec);
            }
        }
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
        if DataId::in_spec(&put.key, Revision(0), &put.spec)? != id {
            return None;
        }
        let DataState { origin, takeover, .. } = DataState::of(&put.spec);
        (origin.is_some() || takeover.is_some()).then_some(put)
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
        let next = match change {
            Change::Put(put)
                if !object.is_lost() && DataId::in_spec(&put.key, object.uid, &put.spec).as_ref() != Some(&id) =>
            {
                return Err(orphaned());
            }
            Change::Put(put) if is_left_behind(object, put, state) => return Err(being_moved(&object.key)),
            Change::Put(put) => Some(put),
            Change::Forget { .. } => Some(heir(object, changes).ok_or_else(orphaned)?),
            _ => None,
        };
        let loss = next.map_or(Some((LossCause::Deleted, None)), |put| overwritten(&object.spec, &put.spec));
        let Some((cause, request)) = loss else { continue };
        let is_permitted = match next {
            None => object.management.may_delete,
            // The entry that has stored the turn was checked.
            Some(_) if request.is_some() => InstanceTurn::rebuild_in(&object.spec).is_some(),
            Some(put) => may_rebuild(object, put),
        };
        losses.insert(&object.key, DataLoss { object, id, cause, request, is_permitted });
    }
    Ok(losses.into_values().collect())
}

/// The member that the changes rename.
pub(super) fn renamed_member(changes: &[Change]) -> Option<&MemberName> {
    changes.iter().find_map(|change| match change {
        Change::RenameMember { from, to } if from != to => Some(from),
        _ => None,
    })
}

/// Refuses the rename of a member that would change the id of a volume. The key of that changes, so it must store its id.
pub(super) fn check_ids(changes: &[Change], state: &ClusterState) -> Result<(), String> {
    let Some(member) = renamed_member(changes) else { return Ok(()) };
    let puts = changes.iter().filter_map(|change| if let Change::Put(put) = change { Some(put) } else { None });
    let stored: BTreeSet<&Key> = puts.filter(|put| data::has_lineage(&put.spec)).map(|put| &put.key).collect();
    let mut volumes = state.objects.values().filter(|object| has_member_in_id(object, member));
    match volumes.find(|volume| !stored.contains(&volume.key) && !data::has_lineage(&volume.spec)) {
        Some(volume) => Err(format!("{} would get another id: nothing was changed; try again", volume.key)),
        None => Ok(()),
    }
}

/// Whether a put may give an instance a turn with a rebuild. A rollback needs no permission to exchange kept roots.
fn may_rebuild(instance: &Object, put: &Put) -> bool {
    let mut declarations = put.applied.iter().chain(&instance.applied);
    let has_promise = |turn: &InstanceTurn| turn.kept_for.as_deref().is_some_and(|time| time != BY_DEFAULT);
    let is_exchange = InstanceTurn::of(&put.spec).is_some_and(|turn| turn.kept.is_some() || has_promise(&turn));
    is_exchange || declarations.any(|declared| directives::allows(declared, REBUILD))
}

/// Whether a put changes a volume that is being moved, so that its copy would lack the change.
fn is_left_behind(volume: &Object, put: &Put, state: &ClusterState) -> bool {
    let differs = |field: &str| volume.spec.0.get(field) != put.spec.0.get(field);
    data::copy_of(volume, state).is_some()
        && !differs(FOLLOW_UP)
        && (["snapshots", "config", "description"].into_iter().any(differs)
            || overwritten(&volume.spec, &put.spec).is_some())
}

pub(super) fn being_moved(volume: &Key) -> String {
    format!("{volume} is being moved: nothing was changed; to see how far: {}", suggest!("status"))
}

/// How the change of a spec replaces the files of its object.
pub(super) fn overwritten(before: &Spec, after: &Spec) -> Option<(LossCause, Option<Revision>)> {
    let request = data::last_overwrite(after);
    if request > data::last_overwrite(before) {
        let restore = DataState::of(after).restore;
        let is_rebuild = match restore.filter(|it| Some(it.request) == request) {
            Some(restore) => restore.snapshot == RestoreRequest::IMAGE,
            None => InstanceTurn::rebuild_in(before).is_some() && InstanceTurn::rebuild_in(after).is_none(),
        };
        return Some((if is_rebuild { LossCause::Rebuilt } else { LossCause::Overwritten }, request));
    }
    let next = InstanceTurn::rebuild_in(after);
    (next.is_some() && next != InstanceTurn::rebuild_in(before)).then_some((LossCause::Rebuilt, None))
}
