//! Divides the changes of a plan into steps for a server that takes one at a time, and gives each its usual stage.
//!
//! Addresses and subnets that change hands are released first. Then the plan has the order of the kinds. What an object says about
//! a later one is written in a second step, before the instances. Restarts and rebuilds follow all other writes, one instance after
//! the other. Then projects are tightened, objects are deleted, and last the server gets the address at which it listens.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::calls::{ApiCall, CallSubject, ObjectContent, REBUILD, RESTORE};
use super::handover::{DeviceChange, DeviceMap, all_devices, own_devices};
use super::loosening;
use super::subnets::SubnetChanges;
use crate::info::Info;
use crate::mapping::instance::STATE;
use crate::mapping::{self, ApiKind, bucket_key};
use crate::moves::MoveTarget;
use crate::planned::{chosen_subnet, virtual_feature, writes};
use crate::restarts::{is_left_stopped, stopped_for};
use seedbed_kinds::Resource as _;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::{DELETE_PROTECTION, KeptRecord};
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::instance::service::AFTER;
use seedbed_kinds::instance::{Instance, PowerState, power};
use seedbed_kinds::project::{Project, default_profile_key};
use seedbed_model::{Change, ClusterState, CollectMap as _, Config, Key, Object, OrderBy as _, Phase, Put};
use seedbed_plan::{Action, FieldChange, Overlay, Plan, PlannedChange, effective};

/// The key with the address at which a server listens.
pub const HTTPS_ADDRESS: &str = "core.https_address";

/// Some calls about one object.
pub struct WriteStep<'a> {
    pub planned: &'a PlannedChange,
    pub change: Option<Change>,
    pub calls: Vec<ApiCall>,
    pub stage: WriteStage,
    /// Whether the change is complete after it.
    pub is_last: bool,
    /// Whether its change moves the object to another member or pool.
    pub moves: bool,
    /// The instances that are down for it, and have to run again if it fails.
    pub pauses: Vec<InstancePause>,
    /// Whether it only makes way for a later step, and is undone unless that follows.
    pub is_preparation: bool,
    /// The devices that the object has only between the steps of its change.
    pub passing: DeviceMap,
    /// What the server does to the users of a volume before it renames that, and does not undo if it fails.
    pub rewrites: Vec<DeviceEdit>,
    /// The declared paths that are on a newly attached disk. The record of the apply lacks their content.
    pub unsaved_paths: Vec<String>,
}

impl WriteStep<'_> {
    pub fn has_call(&self, verbs: &[&str]) -> bool {
        self.calls.iter().any(|call| verbs.contains(&call.verb))
    }

    /// Whether the [guard](super::protection) of its object is in its way, or would hide a key that it writes.
    pub fn needs_unguarded(&self) -> bool {
        let is_key = |field: &FieldChange| field.path.config_key() == Some(DELETE_PROTECTION);
        self.has_call(&["delete", "set aside", "move", "rename", REBUILD, RESTORE])
            || self.planned.fields.iter().any(is_key)
    }

    /// Whether it interrupts a service, or may break it.
    pub fn takes_turn(&self) -> bool {
        self.changes_files() || matches!(self.stage, WriteStage::Turn(_)) && !self.calls.is_empty()
    }

    /// Whether it changes the files of an existing instance. Such steps take turns, like restarts.
    pub fn changes_files(&self) -> bool {
        self.is_last
            && self.planned.action == Action::Update
            && self.planned.fields.iter().any(|field| field.path.file().is_some())
    }
}

/// An edit of the devices of an instance or a profile.
#[derive(Clone)]
pub struct DeviceEdit {
    pub key: Key,
    pub call: ApiCall,
}

/// An instance that is down for a step.
#[derive(Clone)]
pub struct InstancePause {
    /// Its key before the step.
    pub key: Key,
    /// Its key after the apply.
    pub later: Key,
}

/// The parts of an apply, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WriteStage {
    Release,
    Early,
    Late,
    Instances,
    /// A restart or a rebuild, with its wave.
    Turn(usize),
    /// The lower limits and the stricter restrictions of a project.
    Tightening,
    Deletions,
    /// The server may be out of reach afterwards.
    Address,
}

type StepParts = Vec<(WriteStage, Vec<ApiCall>)>;

/// The running instances that some steps stop or restart, by their keys after the apply.
pub fn paused_by(steps: &[WriteStep<'_>], state: &ClusterState) -> BTreeSet<Key> {
    let pauses = steps.iter().flat_map(|step| &step.pauses);
    pauses.filter(|pause| state.get(&pause.key).is_some_and(power::is_up)).map(|pause| pause.later.clone()).collect()
}

/// The steps of a plan in the order that usually works.
pub(super) fn by_stage<'a>(plan: &'a Plan, state: &ClusterState, info: &Info) -> Vec<WriteStep<'a>> {
    let mut changes = writes(plan);
    let after = Overlay::before_removals(state, changes.values()).into_state().into_owned();
    let devices: BTreeMap<&Key, DeviceChange> =
        plan.changes.iter().filter_map(|it| Some((&it.key, device_change(it, state, &after)?))).collect_map();
    let taken: BTreeSet<_> = devices.values().flat_map(DeviceChange::taken).collect();
    let subnets = SubnetChanges::of(plan, state, &after);
    let (mut steps, mut paused, moved) = (Vec::new(), BTreeSet::new(), plan.moved_paths(state));
    for planned in &plan.changes {
        let (change, stored) = (changes.remove(&planned.key), state.get(&planned.stored_key()));
        let routed = bucket_key::routed(&planned.key, &after);
        let subject = CallSubject { key: &routed, is_clustered: info.is_clustered };
        let mut before = stored.map(|stored| content(stored, info));
        let (mut parts, passing) = match (&mut before, devices.get(&planned.key)) {
            (Some(before), Some(devices)) => {
                let released = devices.released(|held| taken.contains(held) || subnets.displace(held.0, held.1));
                preparations(CallSubject { key: &planned.stored_key(), ..subject }, before, (devices, released))
            }
            _ => Default::default(),
        };
        if let Some((before, released)) =
            before.as_mut().zip(stored.and_then(|stored| subnets.released(&planned.key, stored)))
        {
            let held = before.clone();
            before.spec = released;
            let stored_subject = CallSubject { key: &planned.stored_key(), ..subject };
            parts.push((WriteStage::Release, stored_subject.put(Some(&held), before)));
        }
        let prepared = parts.len();
        if paused.contains(&planned.key) {
            before.iter_mut().for_each(|before| drop(before.spec.0.remove(STATE)));
        }
        parts.extend(match (&change, stored, before) {
            (Some(Change::Put(put)), None, _) if planned.kept_data().is_some() => {
                returning_parts(subject, (planned, put), state, info)
            }
            (Some(Change::Put(put)), _, before) => put_parts(subject, (planned, put), (stored, before), info),
            (Some(Change::Delete { .. }), _, Some(before)) if goes_with_project(&planned.key, plan) => {
                vec![(WriteStage::Deletions, subject.put(Some(&before), &without_devices(&before)))]
            }
            (Some(Change::Delete { .. }), _, Some(before)) => {
                vec![(WriteStage::Deletions, subject.delete(&before, planned.retention().is_some()))]
            }
            (None, Some(stored), _) if planned.action == Action::Retry => match power::is_up(stored) {
                true => vec![(WriteStage::Turn(0), vec![subject.action("restart")])],
                false => vec![(WriteStage::Instances, vec![subject.action("start")])],
            },
            _ => vec![(WriteStage::Deletions, Vec::new())],
        });
        let mut users = paused_users(planned, plan, state);
        paused.extend(users.iter().map(|it| it.later.clone()));
        let (count, moves) = (parts.len(), stored.is_some_and(|stored| MoveTarget::of(planned, stored).is_move()));
        for (at, (stage, calls)) in parts.into_iter().enumerate() {
            let mut pauses = std::mem::take(&mut users);
            pauses.extend(own_pause(planned, change.as_ref(), (stage, &calls)));
            let (change, passing, is_last, is_preparation) =
                (change.clone(), passing.clone(), at + 1 == count, at < prepared);
            let rewrites = rewrites(planned, state, info);
            steps.push(WriteStep {
                planned,
                change,
                calls,
                stage,
                moves,
                is_last,
                pauses,
                is_preparation,
                passing,
                rewrites,
                unsaved_paths: moved
                    .iter()
                    .filter(|it| it.instance == planned.key && it.overwrites)
                    .map(|it| it.path.clone())
                    .collect(),
            });
        }
    }
    // A plan has an instance that returns as it was at its end, but others may start after it.
    let returns_first = |step: &WriteStep<'_>| {
        let has_order = matches!(&step.change, Some(Change::Put(put)) if put.spec.0.contains_key(AFTER));
        step.stage == WriteStage::Instances
            && step.planned.action == Action::Create
            && step.has_call(&[RESTORE])
            && !has_order
    };
    steps.order_by(|step| (step.stage, !returns_first(step)));
    steps
}

/// Whether this is the default profile of a project that the plan deletes. Until then, it would keep its pools and networks in use.
fn goes_with_project(key: &Key, plan: &Plan) -> bool {
    let project = Project::key(key.project.as_str());
    *key == default_profile_key(key.project.as_str())
        && plan.changes.iter().any(|change| change.key == project && change.action == Action::Delete)
}

fn without_devices(profile: &ObjectContent) -> ObjectContent {
    let mut emptied = profile.clone();
    emptied.spec.0.entry("devices").and_modify(|devices| *devices = json!({}));
    emptied
}

/// The running instances that have the volume which a change renames. Their own steps start them again.
fn paused_users(planned: &PlannedChange, plan: &Plan, state: &ClusterState) -> Vec<InstancePause> {
    let pause = |instance: &Object| {
        let own = plan.changes.iter().find(|it| it.stored_key() == instance.key);
        InstancePause { key: instance.key.clone(), later: own.map_or(&instance.key, |it| &it.key).clone() }
    };
    stopped_for(planned, state).into_iter().map(pause).collect()
}

fn rewrites(planned: &PlannedChange, state: &ClusterState, info: &Info) -> Vec<DeviceEdit> {
    let stored = planned.stored_key();
    let Some((old, new)) = VolumeName::of(&stored).zip(VolumeName::of(&planned.key)) else { return Vec::new() };
    let edit = |user: &Object| {
        let (before, mut devices) = (content(user, info), own_devices(&user.spec));
        let is_it = |it: &&mut Config| {
            VolumeName::attached(|key| it.value(key)).is_some_and(|it| (it.pool, it.name) == (old.pool, old.name))
        };
        for device in devices.values_mut().filter(is_it) {
            device.0.get_mut("pool").into_iter().for_each(|pool| new.pool.clone_into(pool));
            device.0.get_mut("source").into_iter().for_each(|name| new.name.clone_into(name));
        }
        let mut after = before.clone();
        after.spec.0.entry("devices").and_modify(|it| *it = json!(devices));
        let call = CallSubject { key: &user.key, is_clustered: info.is_clustered }.put(Some(&before), &after).pop()?;
        Some(DeviceEdit { key: user.key.clone(), call })
    };
    planned
        .used_by
        .iter()
        .filter_map(|key| state.get(key))
        .filter(|it| it.spec.0.contains_key("devices"))
        .filter_map(edit)
        .collect()
}

/// The pause of an instance that the calls stop, unless it is declared as stopped.
fn own_pause(
    planned: &PlannedChange,
    change: Option<&Change>,
    (stage, calls): (WriteStage, &[ApiCall]),
) -> Option<InstancePause> {
    let stays_off = matches!(change, Some(Change::Put(put)) if put.spec.text(STATE) == PowerState::Stopped.word());
    let key = if stage == WriteStage::Instances { planned.stored_key() } else { planned.key.clone() };
    let stops = calls.iter().any(|call| ["stop", "restart"].contains(&call.verb));
    (stops && !stays_off).then(|| InstancePause { key, later: planned.key.clone() })
}

/// `None` unless the change itself gives an object other devices. The profiles of an instance are written before it.
fn device_change(planned: &PlannedChange, state: &ClusterState, after: &ClusterState) -> Option<DeviceChange> {
    let (old, new) =
        (state.get(&planned.stored_key()), after.get(&planned.key).filter(|_| planned.action != Action::Delete));
    let differs = |field: &&str| old.and_then(|it| it.spec.0.get(*field)) != new.and_then(|it| it.spec.0.get(*field));
    let devices = |it: Option<&Object>| it.map(|it| all_devices(&it.key, &it.spec, after)).unwrap_or_default();
    ["devices", "profiles"].iter().any(differs).then(|| DeviceChange { before: devices(old), after: devices(new) })
}

/// The writes that release addresses and remove replaced interfaces. Returns them with the devices that they add for that.
fn preparations(
    subject: CallSubject<'_>,
    content: &mut ObjectContent,
    (change, released): (&DeviceChange, DeviceMap),
) -> (StepParts, DeviceMap) {
    let own = own_devices(&content.spec);
    let mut without_addresses = own.clone();
    without_addresses.extend(released);
    let mut without_interfaces = without_addresses.clone();
    let stage = if effective::is_instance(subject.key) { WriteStage::Instances } else { WriteStage::Early };
    for name in change.replaced() {
        // An instance may inherit one of the same name.
        match stage {
            WriteStage::Instances => without_interfaces.insert(name.clone(), [("type", "none")].into()),
            _ => without_interfaces.remove(name),
        };
    }
    let mut parts = Vec::new();
    for (stage, devices) in [(WriteStage::Release, &without_addresses), (stage, &without_interfaces)] {
        if *devices != own_devices(&content.spec) {
            let held = content.clone();
            content.spec.0.insert("devices".to_owned(), json!(devices));
            parts.push((stage, subject.put(Some(&held), content)));
        }
    }
    without_interfaces.retain(|name, device| own.get(name) != Some(device));
    (parts, without_interfaces)
}

fn put_parts(
    subject: CallSubject<'_>,
    (planned, put): (&PlannedChange, &Put),
    (stored, mut before): (Option<&Object>, Option<ObjectContent>),
    info: &Info,
) -> StepParts {
    let Some(api) = mapping::of(&put.key) else { return vec![(WriteStage::Early, Vec::new())] };
    let after = wanted(planned, put, info);
    let target = stored.map(|stored| MoveTarget::of(planned, stored)).unwrap_or_default();
    let mut calls = match (planned.earlier_key(), &mut before) {
        (Some(old), Some(before)) if target.is_move() && !effective::is_instance(&old) => {
            vec![CallSubject { key: &old, ..subject }.move_volume(before, &put.key, &target)]
        }
        (Some(old), Some(before)) => CallSubject { key: &old, ..subject }.rename(before, &put.key),
        _ => Vec::new(),
    };
    if api.is(Instance::KIND) {
        if let Some(before) = before.as_mut().filter(|_| target.member.is_some()) {
            calls.extend(detach_dropped_volumes(subject, before, &after));
        }
        calls.extend(
            before
                .as_mut()
                .filter(|_| target.is_move())
                .map(|it| subject.move_instance(it, &target))
                .unwrap_or_default(),
        );
        let turn = InstanceTurn::of(&put.spec).zip(stored);
        let mut until_turn = after.clone();
        // It may be down because its present root cannot start.
        if turn.as_ref().is_some_and(|(turn, stored)| turn.rebuild.is_some() && !power::is_up(stored)) {
            until_turn.spec.0.remove(STATE);
        }
        calls.extend(subject.put(before.as_ref(), &until_turn));
        let turn = turn.map(|(turn, stored)| turn_part(subject, &turn, stored, &after));
        let is_left_to_us = put.applied.as_ref().is_none_or(|applied| applied.text(STATE).is_empty());
        let start = (is_left_to_us && stored.is_some_and(is_left_stopped))
            .then(|| (turn.as_ref().map_or(WriteStage::Instances, |(stage, _)| *stage), vec![subject.action("start")]));
        return [(WriteStage::Instances, calls)].into_iter().chain(turn).chain(start).collect();
    }
    let listens =
        |it: &ObjectContent| put.key == Key::server() && it.own.values().any(|own| own.value(HTTPS_ADDRESS).is_some());
    let (meanwhile, last_stage) = match &before {
        Some(before) if listens(before) => (with_held(&[HTTPS_ADDRESS], Some(before), &after), WriteStage::Address),
        Some(before) if api.is(Project::KIND) => {
            let mut loosened = after.clone();
            loosened.spec.set_config(&loosening::between(&before.spec.config(), &after.spec.config()));
            (loosened, WriteStage::Tightening)
        }
        _ => (after.clone(), WriteStage::Late),
    };
    let early = early(api, before.as_ref(), &meanwhile);
    calls.extend(subject.put(before.as_ref(), &early));
    let late = (early != meanwhile).then(|| (WriteStage::Late, subject.put(Some(&early), &meanwhile)));
    let last = (meanwhile != after).then(|| (last_stage, subject.put(Some(&meanwhile), &after)));
    [(WriteStage::Early, calls)].into_iter().chain(late).chain(last).collect()
}

/// The parts for an object that gets its kept data back. A rollback over a rebuild too then gives an instance its earlier root.
fn returning_parts(
    subject: CallSubject<'_>,
    (planned, put): (&PlannedChange, &Put),
    state: &ClusterState,
    info: &Info,
) -> StepParts {
    let record = KeptRecord::all(state).find(|record| Some(record.id()) == planned.kept_data());
    let Some((id, kept)) = record.and_then(|record| Some((record.id(), record.objects(state).pop()?))) else {
        return Vec::new();
    };
    let mut after = wanted(planned, put, info);
    let stage = if effective::is_instance(&put.key) { WriteStage::Instances } else { WriteStage::Early };
    let Some(root) = InstanceTurn::of(&put.spec).and_then(|turn| turn.kept) else {
        return vec![(stage, subject.restore(id, &content(&kept, info), &after))];
    };
    let start = subject.power(PowerState::Stopped.word(), after.spec.text(STATE));
    after.spec.0.remove(STATE);
    let restore = subject.restore(id, &content(&kept, info), &after);
    vec![(stage, [restore, vec![subject.rebuild("", Some(&root))], start].concat())]
}

/// Stops an instance, and removes the disks of volumes that it is not to keep as they are. The member that it moves to would
/// refuse a volume that it lacks.
fn detach_dropped_volumes(subject: CallSubject<'_>, stored: &mut ObjectContent, after: &ObjectContent) -> Vec<ApiCall> {
    let wanted = own_devices(&after.spec);
    let mut kept = own_devices(&stored.spec);
    kept.retain(|name, device| {
        VolumeName::attached(|key| device.value(key)).is_none() || wanted.get(name) == Some(device)
    });
    if kept == own_devices(&stored.spec) {
        return Vec::new();
    }
    let mut calls = subject.power(stored.spec.text(STATE), PowerState::Stopped.word());
    stored.spec.0.remove(STATE);
    let attached = stored.clone();
    stored.spec.0.insert("devices".to_owned(), json!(kept));
    calls.extend(subject.put(Some(&attached), stored));
    calls
}

fn turn_part(
    subject: CallSubject<'_>,
    turn: &InstanceTurn,
    stored: &Object,
    after: &ObjectContent,
) -> (WriteStage, Vec<ApiCall>) {
    let now = Some(after.spec.text(STATE)).filter(|it| !it.is_empty()).unwrap_or(stored.spec.text(STATE));
    let stopped = PowerState::Stopped.word();
    let calls = match &turn.rebuild {
        Some(image) => {
            let stop = subject.power(if power::is_up(stored) { now } else { stopped }, stopped);
            [stop, vec![subject.rebuild(image, turn.kept.as_deref())], subject.power(stopped, now)].concat()
        }
        None if power::is_up(stored) && now == PowerState::Running.word() => vec![subject.action("restart")],
        None => Vec::new(),
    };
    (WriteStage::Turn(turn.wave), calls)
}

fn content(stored: &Object, info: &Info) -> ObjectContent {
    let mut content = ObjectContent { spec: stored.spec.clone(), own: stored.member_configs(), phase: stored.phase };
    remove_virtual_feature(&stored.key, &mut content, info);
    content
}

/// The planner has chosen subnets without knowing the routes of the hosts, so the server chooses them again.
fn wanted(planned: &PlannedChange, put: &Put, info: &Info) -> ObjectContent {
    let mut content = ObjectContent { spec: put.spec.clone(), own: put.placements.clone(), phase: Phase::Created };
    let chosen = planned.fields.iter().filter_map(|field| chosen_subnet(&put.key, field));
    for (name, value) in chosen {
        content.spec.set_config(&content.spec.config().overlaid(&[(name, value)].into()));
    }
    remove_virtual_feature(&put.key, &mut content, info);
    content
}

fn remove_virtual_feature(key: &Key, content: &mut ObjectContent, info: &Info) {
    virtual_feature(key, info)
        .into_iter()
        .for_each(|feature| drop(seedbed_kinds::secrets::take(&mut content.spec, feature)));
}

/// What can be written of an object before the objects of later kinds exist.
fn early(api: &ApiKind, before: Option<&ObjectContent>, after: &ObjectContent) -> ObjectContent {
    let mut early = with_held(api.late_keys, before, after);
    (api.early)(&mut early.spec, before.map(|it| &it.spec));
    early
}

/// An object as it is to be, but with the stored values of the keys that have these beginnings.
fn with_held(starts: &[&str], before: Option<&ObjectContent>, after: &ObjectContent) -> ObjectContent {
    let is_held = |name: &String| starts.iter().any(|start| name.starts_with(start));
    let mixed = |config: &Config, held: Option<&Config>| {
        let held = held.into_iter().flat_map(|held| held.iter()).filter(|(name, _)| is_held(name));
        let entries = config.iter().filter(|(name, _)| !is_held(name)).chain(held);
        Config(entries.map(|(name, value)| (name.clone(), value.clone())).collect_map())
    };
    let mut content = after.clone();
    if !starts.is_empty() {
        content.spec.set_config(&mixed(&after.spec.config(), before.map(|it| it.spec.config()).as_ref()));
        for (member, own) in &mut content.own {
            *own = mixed(own, before.and_then(|it| it.own.get(member)));
        }
    }
    content
}
