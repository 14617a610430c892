//! Orders the changes of a plan for a server that takes one at a time.
//!
//! The plan has the order of the kinds. What an object says about a later one is written in a second step, before the instances.
//! Restarts and rebuilds follow all other writes, one instance after the other, and deletions come last.

use std::collections::BTreeMap;

use super::calls::{ApiCall, CallSubject, ObjectContent};
use crate::info::Info;
use crate::mapping::instance::STATE;
use crate::mapping::{self, ApiKind};
use crate::planning::{chosen_subnet, virtual_feature};
use crate::restarts::is_left_stopped;
use seedbed_kinds::Resource as _;
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::instance::{Instance, PowerState, power};
use seedbed_model::{Change, ClusterState, Command, Config, Key, Object, Phase, Put, Timestamp};
use seedbed_plan::{Action, Plan, PlannedChange};

/// Some calls about one object.
pub struct WriteStep<'a> {
    pub planned: &'a PlannedChange,
    pub change: Option<Change>,
    pub calls: Vec<ApiCall>,
    pub stage: WriteStage,
    /// Whether the change is complete after it.
    pub is_last: bool,
}

/// The parts of an apply, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WriteStage {
    Early,
    Late,
    Instances,
    /// A restart or a rebuild, with its wave.
    Turn(usize),
    Deletions,
}

pub fn of<'a>(plan: &'a Plan, state: &ClusterState, info: &Info) -> Vec<WriteStep<'a>> {
    let Command::Write(entry) = plan.write(String::new(), Timestamp::default(), String::new()) else {
        return Vec::new();
    };
    let mut changes: BTreeMap<Key, Change> =
        entry.changes.into_iter().filter_map(|it| Some((key_of(&it)?.clone(), it))).collect();
    let mut steps = Vec::new();
    for planned in &plan.changes {
        let (change, stored) = (changes.remove(&planned.key), state.get(&planned.stored_key()));
        let subject = CallSubject { key: &planned.key, is_clustered: info.is_clustered };
        let mut parts = match (&change, stored) {
            (Some(Change::Put(put)), _) => put_parts(subject, (planned, put), stored, info),
            (Some(Change::Delete { .. }), Some(stored)) => {
                vec![(WriteStage::Deletions, subject.delete(&content(stored, info)))]
            }
            (None, Some(stored)) if planned.action == Action::Retry => {
                let action = if power::is_up(stored) { "restart" } else { "start" };
                vec![(WriteStage::Turn(0), vec![subject.action(action)])]
            }
            _ => vec![(WriteStage::Deletions, Vec::new())],
        };
        let last = parts.pop().map(|part| (part, true));
        for ((stage, calls), is_last) in parts.into_iter().map(|part| (part, false)).chain(last) {
            steps.push(WriteStep { planned, change: change.clone(), calls, stage, is_last });
        }
    }
    steps.sort_by_key(|step| step.stage);
    steps
}

fn key_of(change: &Change) -> Option<&Key> {
    match change {
        Change::Put(put) => Some(&put.key),
        Change::Delete { key } | Change::Forget { key } => Some(key),
        Change::ForgetMember { .. } | Change::Remember { .. } | Change::RenameMember { .. } => None,
    }
}

fn put_parts(
    subject: CallSubject<'_>,
    (planned, put): (&PlannedChange, &Put),
    stored: Option<&Object>,
    info: &Info,
) -> Vec<(WriteStage, Vec<ApiCall>)> {
    let Some(api) = mapping::of(&put.key) else { return vec![(WriteStage::Early, Vec::new())] };
    let (mut before, after) = (stored.map(|stored| content(stored, info)), wanted(planned, put, info));
    let mut calls = match (planned.earlier_key(), &mut before) {
        (Some(old), Some(before)) => CallSubject { key: &old, ..subject }.rename(before, &put.key),
        _ => Vec::new(),
    };
    if api.is(Instance::KIND) {
        calls.extend(subject.put(before.as_ref(), &after));
        let turn =
            InstanceTurn::of(&put.spec).zip(stored).map(|(turn, stored)| turn_part(subject, &turn, stored, &after));
        let is_left_to_us = put.applied.as_ref().is_none_or(|applied| applied.text(STATE).is_empty());
        let start = (is_left_to_us && stored.is_some_and(is_left_stopped))
            .then(|| (turn.as_ref().map_or(WriteStage::Turn(0), |(stage, _)| *stage), vec![subject.action("start")]));
        return [(WriteStage::Instances, calls)].into_iter().chain(turn).chain(start).collect();
    }
    let early = early(api, before.as_ref(), &after);
    calls.extend(subject.put(before.as_ref(), &early));
    let late = (early != after).then(|| (WriteStage::Late, subject.put(Some(&early), &after)));
    [(WriteStage::Early, calls)].into_iter().chain(late).collect()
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
            [subject.power(now, stopped), vec![subject.rebuild(image)], subject.power(stopped, now)].concat()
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
    let is_late = |name: &String| api.late_keys.iter().any(|start| name.starts_with(start));
    let with_held = |config: &Config, held: Option<&Config>| {
        let held = held.into_iter().flat_map(|held| held.iter()).filter(|(name, _)| is_late(name));
        let entries = config.iter().filter(|(name, _)| !is_late(name)).chain(held);
        Config(entries.map(|(name, value)| (name.clone(), value.clone())).collect())
    };
    let mut early = after.clone();
    if !api.late_keys.is_empty() {
        early.spec.set_config(&with_held(&after.spec.config(), before.map(|it| it.spec.config()).as_ref()));
        for (member, own) in &mut early.own {
            *own = with_held(own, before.and_then(|it| it.own.get(member)));
        }
    }
    (api.early)(&mut early.spec, before.map(|it| &it.spec));
    early
}
