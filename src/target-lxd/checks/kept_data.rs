//! Where kept data is in the way. To a server, it is an instance or a volume like any other. Pure.

use std::collections::{BTreeMap, BTreeSet};

use crate::extensions::some_of;
use crate::records::inventory::Inventory;
use crate::records::kept::id_of;
use crate::snapshot::ServerSnapshot;
use crate::state::kept::{as_stored, pool_of};
use seedbed_kinds::data::{KEEP_DELETED, LossCause};
use seedbed_kinds::instance::expanded;
use seedbed_kinds::project::Project;
use seedbed_kinds::records::confirmation::RemainingChange;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::tables::value::read_size;
use seedbed_kinds::{Resource as _, holders, project_of};
use seedbed_model::{Change, ClusterState, Code, Config, Finding, Key, Object, ProjectName, read_bool, suggest};
use seedbed_plan::projects::ProjectShare;
use seedbed_plan::{Action, Overlay, Plan, PlannedChange};

/// A server deletes an ephemeral instance when it stops, so nothing can be kept of it.
pub fn exclude_ephemeral(plan: &mut Plan, state: &ClusterState) {
    let is_ephemeral =
        |key: &Key| state.get(key).and_then(|object| object.spec.0.get("ephemeral")) == Some(&true.into());
    let deletions = plan.changes.iter_mut().filter(|change| change.action == Action::Delete);
    deletions.filter(|change| is_ephemeral(&change.key)).for_each(PlannedChange::keep_nothing);
}

/// The objects that a plan sets aside. A rebuild does so until its apply has ended, even if nothing is kept.
fn set_aside<'a>(plan: &'a Plan, state: &'a ClusterState) -> impl Iterator<Item = &'a Object> {
    let changes = plan.changes.iter().filter(|change| change.retention().is_some() || change.is_rebuild());
    changes.filter_map(|change| state.get(&change.stored_key()))
}

/// The pools and projects that a plan deletes, and that have kept data by then.
pub fn occupied(plan: &Plan, state: &ClusterState, snapshot: &ServerSnapshot) -> Vec<RemainingChange> {
    let mut places = BTreeSet::new();
    for (key, answer) in &snapshot.kept {
        places.insert(Project::key(key.project.as_str()));
        places.extend(pool_of(key, answer).map(StoragePool::key));
    }
    for object in set_aside(plan, state) {
        places.insert(Project::key(object.key.project.as_str()));
        places.extend(holders::volume_of(object, state).map(|volume| StoragePool::key(&volume.id.pool)));
    }
    let deleted = plan.changes.iter().filter(|change| change.action == Action::Delete && places.contains(&change.key));
    let why = || format!("it has kept data; see: {}", suggest!("kept list").plain());
    deleted.map(|change| RemainingChange { key: change.key.clone(), why: why() }).collect()
}

/// The errors for the changes that a server would refuse because of kept data, or whose data it cannot keep.
pub fn obstacles(
    plan: &Plan,
    writes: &BTreeMap<Key, Change>,
    state: &ClusterState,
    (snapshot, inventory): (&ServerSnapshot, &Inventory),
) -> Vec<Finding> {
    let dependent = set_aside(plan, state).filter_map(|object| dependent_volume(object, state));
    let unreached = plan.changes.iter().filter_map(|change| out_of_reach(change, snapshot, inventory));
    let of_projects = conflicts(plan, writes, state, snapshot).into_iter().map(|conflict| conflict.error);
    dependent.chain(unreached).chain(of_projects).collect()
}

/// The projects whose change a server would refuse because of kept data. A rollback leaves them as they are.
pub fn too_strict(
    plan: &Plan,
    writes: &BTreeMap<Key, Change>,
    state: &ClusterState,
    snapshot: &ServerSnapshot,
) -> Vec<RemainingChange> {
    let is_changed =
        |key: &Key| plan.changes.iter().any(|change| change.key == *key && change.action == Action::Update);
    let projects = conflicts(plan, writes, state, snapshot).into_iter().map(|conflict| conflict.project);
    let why = || {
        format!(
            "it keeps its present settings: the earlier ones leave no room for its kept data; see: {}",
            suggest!("kept list").plain()
        )
    };
    projects.filter(is_changed).map(|key| RemainingChange { key, why: why() }).collect()
}

/// A project whose settings after a plan do not admit its kept data.
struct ProjectConflict {
    project: Key,
    error: Finding,
}

fn conflicts(
    plan: &Plan,
    writes: &BTreeMap<Key, Change>,
    state: &ClusterState,
    snapshot: &ServerSnapshot,
) -> Vec<ProjectConflict> {
    let leaving: Vec<&Object> = set_aside(plan, state).collect();
    let mut found = Vec::new();
    if plan.changes.is_empty() || leaving.is_empty() && snapshot.kept.is_empty() {
        return found;
    }
    let mut after = Overlay::before_removals(state, writes.values()).into_state().into_owned();
    for change in &plan.changes {
        let gone = if change.action == Action::Delete { Some(change.key.clone()) } else { change.earlier_key() };
        gone.into_iter().for_each(|key| drop(after.objects.remove(&key)));
    }
    let returning: BTreeSet<&str> = plan.changes.iter().flat_map(PlannedChange::all_kept_data).collect();
    let mut staying = as_stored(snapshot);
    staying.retain(|kept| id_of(&kept.key).is_none_or(|id| !returning.contains(id)));
    let projects: BTreeSet<&ProjectName> =
        staying.iter().chain(leaving.iter().copied()).map(|kept| &kept.key.project).collect();
    for name in projects {
        let kept = staying.iter().chain(leaving.iter().copied()).filter(|kept| kept.key.project == *name).collect();
        let project = ProjectWithKept { name, kept, plan, state, after: &after };
        let error = project.changed_feature().or_else(|| project.broken_rule());
        found.extend(error.map(|error| ProjectConflict { project: Project::key(name.as_str()), error }));
    }
    found
}

/// Incus ties such a volume to its instance, and would not let it stay behind.
fn dependent_volume(instance: &Object, state: &ClusterState) -> Option<Finding> {
    let devices = expanded(&instance.key, &instance.spec.read().ok()?, state).devices;
    let (name, _) = devices.iter().find(|(_, device)| device.value("dependent").and_then(read_bool) == Some(true))?;
    let text = format!("{} cannot be set aside: its disk `{name}` is `dependent`", instance.key);
    Some(Code::NotAppliedToLxd.error(text).helping("apply it without that key first, or delete it by hand"))
}

/// An instance must not begin empty only because the member with its kept data does not answer.
fn out_of_reach(change: &PlannedChange, snapshot: &ServerSnapshot, inventory: &Inventory) -> Option<Finding> {
    let mut pruned =
        inventory.kept.iter().filter(|(_, entry)| entry.cause == LossCause::Deleted && entry.key == change.key);
    let is_unknown = |key: Key| snapshot.kept.get(&key).is_some_and(|answer| snapshot.is_on_unknown_member(answer));
    let (id, _) = pruned.find(|(id, entry)| change.action == Action::Create && is_unknown(entry.kept_key(id)))?;
    let text = format!("{} has the kept data {id} on a member that does not answer", change.key);
    Some(Code::MemberStateUnknown.error(text).helping("run the command again when the member answers"))
}

/// A project, with what is kept in it after a plan.
struct ProjectWithKept<'a> {
    name: &'a ProjectName,
    kept: Vec<&'a Object>,
    plan: &'a Plan,
    state: &'a ClusterState,
    after: &'a ClusterState,
}

impl ProjectWithKept<'_> {
    fn own_change(&self) -> Option<&PlannedChange> {
        self.plan.changes.iter().find(|change| project_of(&change.key).as_ref() == Some(self.name))
    }

    fn changed_feature(&self) -> Option<Finding> {
        let mut keys = self.own_change()?.fields.iter().filter_map(|field| field.path.config_key());
        let feature = keys.find(|key| key.starts_with("features."))?;
        Some(self.error(&format!("cannot change its `{feature}`"), "keep that key"))
    }

    fn broken_rule(&self) -> Option<Finding> {
        let config = self.after.get(&Project::key(self.name.as_str()))?.spec.config();
        let shares: Vec<ProjectShare> =
            self.kept.iter().map(|kept| ProjectShare::of(kept, &config, self.state)).collect();
        if let Some(violation) = shares.iter().flat_map(|share| &share.violations).find(|_| self.own_change().is_some())
        {
            return Some(self.error(&format!("would refuse its own rules ({violation})"), "keep its rules"));
        }
        // A prune alone leaves the sums as they are.
        let may_take_more =
            |change: &PlannedChange| change.key.project == *self.name && change.action != Action::Delete;
        if self.own_change().is_none() && !self.plan.changes.iter().any(may_take_more) {
            return None;
        }
        let of_kept = sums(shares.into_iter());
        let live = self.after.objects.values().filter(|object| object.key.project == *self.name);
        let of_live =
            sums(live.filter(|_| !of_kept.is_empty()).map(|object| ProjectShare::of(object, &config, self.after)));
        let (resource, _) = of_kept.iter().find(|(resource, kept)| {
            let live = of_live.get(*resource).copied().unwrap_or_default();
            limit(&config, resource).is_some_and(|limit| live <= limit && live.saturating_add(**kept) > limit)
        })?;
        Some(self.error(&format!("would exceed its limits.{resource}"), "raise the limit"))
    }

    fn error(&self, what: &str, remedy: &str) -> Finding {
        let name = |kept: &&Object| id_of(&kept.key).map_or_else(|| format!("that of {}", kept.key), str::to_owned);
        let kept = some_of(self.kept.iter().map(name).collect()).unwrap_or_default();
        let text = format!("the project {} {what} because of kept data: {kept}", self.name);
        let deletion = suggest!("kept delete ID");
        let help = if self.kept.iter().any(|kept| id_of(&kept.key).is_some()) {
            format!("{remedy}, or give data up before its {KEEP_DELETED}: {deletion}")
        } else {
            format!("{remedy} for this apply; to give the data up afterwards: {deletion}")
        };
        Code::NotAppliedToLxd.error(text).helping(help)
    }
}

fn sums(shares: impl Iterator<Item = ProjectShare>) -> BTreeMap<String, u64> {
    let mut sums = BTreeMap::<String, u64>::new();
    for (resource, amount) in shares.flat_map(|share| share.amounts) {
        let sum = sums.entry(resource).or_default();
        *sum = sum.saturating_add(amount);
    }
    sums
}

fn limit(project: &Config, resource: &str) -> Option<u64> {
    project.value(&format!("limits.{resource}")).and_then(read_size)
}
