//! Warnings about references that a plan neither follows nor refuses: forwards to a moved instance, and snapshots that name a
//! deleted object or a volume on another member.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::moves::DataMove;
use crate::change::{Action, PlannedChange};
use crate::overlay::Overlay;
use crate::report::Plan;
use crate::rules::effective::{self, is_instance};
use crate::rules::references::{add_object, snapshot_references, snapshots_naming};
use seedbed_kinds::instance::{Instance, expanded};
use seedbed_kinds::network_forward::{NetworkForward, NetworkForwardSpec};
use seedbed_kinds::project::Project;
use seedbed_kinds::replication::followed_instance;
use seedbed_kinds::{Resource as _, custom_volume};
use seedbed_model::{ClusterState, Code, Config, Finding, Key, MemberName, Object, PartialState, ReadSet, suggest};

/// Adds what [`warnings`] needs to a read set.
pub fn read(reads: &mut ReadSet, plan: &Plan, known: &PartialState) {
    let may_move = |it: &PlannedChange| it.action == Action::Update && is_instance(&it.key) && !it.members.is_empty();
    let changes_member = |it: &PlannedChange| it.earlier_key().is_some_and(|old| old.location != it.key.location);
    if plan.changes.iter().any(may_move) {
        read_for_moves(reads, known);
    }
    if deleted_references(plan).next().is_some() || plan.changes.iter().any(changes_member) {
        reads.kinds.insert(Instance::KIND.into());
    }
}

/// Adds what a moved instance may leave behind. A forward that follows it may lead to any other instance.
fn read_for_moves(reads: &mut ReadSet, known: &PartialState) {
    reads.kinds.extend([NetworkForward::KIND.into(), custom_volume::KIND.into()]);
    if known.state.of_kind(NetworkForward::KIND).any(|forward| followed_instance(&forward.spec.config()).is_some()) {
        reads.kinds.insert(Instance::KIND.into());
    }
}

/// The warnings of a plan that turns `state` into `after`.
pub fn warnings(plan: &Plan, state: &ClusterState, after: &Overlay<'_>) -> Vec<Finding> {
    let stays = |object: &Object| !plan.changes.iter().any(|it| it.action == Action::Delete && it.key == object.key);
    let (mut texts, moves) = (Vec::new(), DataMove::all(plan, state));
    for &DataMove { stored: Object { key, .. }, from, to, .. } in moves.iter().filter(|it| it.from != it.to) {
        if is_instance(key) {
            texts.extend(forwards(key, (from, to), after.state(), stays));
            texts.extend(snapshots_without_volume(key, (from, to), after.state()));
            continue;
        }
        let follows = |user: &Object| moves.iter().any(|it| it.stored.key == user.key && it.to == to);
        for (user, names) in snapshots_naming(key, state).into_iter().filter(|(it, _)| stays(it) && !follows(it)) {
            texts.push(disk_only(&user.key, &names, &format!("{key}, which moves to {to}")));
        }
    }
    for deleted in deleted_references(plan) {
        for (user, names) in snapshots_naming(deleted, state).into_iter().filter(|(it, _)| stays(it)) {
            texts.push(disk_only(&user.key, &names, &deleted.to_string()));
        }
    }
    texts.into_iter().map(|text| Code::LeftBehind.warning(text)).collect()
}

/// The read set of [`left_by_move`].
pub fn of_left_by_move(keys: &[Key], known: &PartialState) -> ReadSet {
    let mut reads = ReadSet::default();
    read_for_moves(&mut reads, known);
    keys.iter().for_each(|key| add_object(&mut reads, key));
    effective::read_inherited(&mut reads, known);
    reads
}

/// The warnings for these instances, which have moved away from `from`.
pub fn left_by_move(keys: &[Key], from: &MemberName, state: &ClusterState) -> Vec<String> {
    let moved = keys.iter().filter_map(|key| Some((key, state.get(key)?.assigned().next()?.0)));
    let left = |(key, to)| {
        [forwards(key, (from, to), state, |_| true), snapshots_without_volume(key, (from, to), state)].concat()
    };
    moved.filter(|(_, to)| *to != from).flat_map(left).collect()
}

/// The read set of [`left_by_volume_move`].
pub fn of_left_by_volume_move() -> ReadSet {
    ReadSet { kinds: [Instance::KIND.into(), Project::KIND.into()].into(), ..ReadSet::default() }
}

/// The warnings for a volume that a request has moved from `old` to `new`. Unlike a manifest, it changes no snapshot.
pub fn left_by_volume_move(old: &Key, new: &Key, state: &ClusterState) -> Vec<String> {
    let named = format!("{old}, which has moved to {new}");
    snapshots_naming(old, state).iter().map(|(user, names)| disk_only(&user.key, names, &named)).collect()
}

/// A warning for each volume that the snapshots of a moved instance name, and that its new member lacks.
fn snapshots_without_volume(key: &Key, (from, to): (&MemberName, &MemberName), state: &ClusterState) -> Vec<String> {
    let mut left: BTreeMap<Key, Vec<&str>> = BTreeMap::new();
    for (named, snapshot) in state.get(key).into_iter().flat_map(|it| snapshot_references(it, state)) {
        let (old, new) = (named.clone().located(from), named.located(to));
        if state.get(&old).is_some() && state.get(&new).is_none() {
            left.entry(old).or_default().push(snapshot);
        }
    }
    left.iter().map(|(volume, names)| disk_only(key, names, &format!("{volume}, which is not on {to}"))).collect()
}

fn disk_only(instance: &Key, snapshots: &[&str], named: &str) -> String {
    format!(
        "the snapshots {} of {instance} name {named}, and can no longer be restored with their configuration; `{}` \
         restores their files",
        snapshots.join(", "),
        suggest!("restore --disk-only")
    )
}

/// A warning for each instance that the move of `key` separates from a forward to it.
fn forwards(
    key: &Key,
    (from, to): (&MemberName, &MemberName),
    state: &ClusterState,
    stays: impl Fn(&Object) -> bool,
) -> Vec<String> {
    let mut texts = Vec::new();
    for forward in state.of_kind(NetworkForward::KIND).filter(|it| stays(it)) {
        let location = forward.key.location.as_ref();
        if followed_instance(&forward.spec.config()).as_ref() == Some(key) {
            let is_left = |other: &&Object| other.assigned().any(|(member, _)| member == from);
            for other in state.of_kind(Instance::KIND).filter(is_left).filter(|it| reaches(forward, it, state)) {
                texts.push(format!(
                    "{} follows {key} to {to}, and no longer reaches {} on {from}; give that instance a forward of its own",
                    forward.key, other.key
                ));
            }
        } else if location == Some(from) && state.get(key).is_some_and(|moved| reaches(forward, moved, state)) {
            texts.push(format!(
                "{} stays on {from}, and no longer reaches {key}; declare a forward on {to}",
                forward.key
            ));
        }
    }
    texts
}

/// Whether a forward leads to an interface of an instance.
fn reaches(forward: &Object, instance: &Object, state: &ClusterState) -> bool {
    let Some(spec) = instance.spec.read().ok().filter(|_| is_instance(&instance.key)) else { return false };
    expanded(&instance.key, &spec, state).devices.values().any(|nic| leads_to(forward, nic))
}

/// The deleted objects that an instance can name.
fn deleted_references(plan: &Plan) -> impl Iterator<Item = &Key> {
    let deleted = plan.changes.iter().filter(|it| it.action == Action::Delete).map(|it| &it.key);
    deleted.filter(|key| Instance::NAMES.contains(&key.kind.as_str()))
}

/// Whether a target of a forward is a static address of an interface.
fn leads_to(forward: &Object, nic: &Config) -> bool {
    let spec: NetworkForwardSpec = forward.spec.read().unwrap_or_default();
    let own = ["ipv4.address", "ipv6.address"].map(|key| nic.value(key)?.parse::<IpAddr>().ok());
    let targets = spec.ports.iter().map(|port| port.target_address.as_str()).chain(spec.config.value("target_address"));
    NetworkForward::split(&forward.key).map(|(network, _)| network) == nic.value("network").or(nic.value("parent"))
        && targets.filter_map(|text| text.parse().ok()).any(|target| own.contains(&Some(target)))
}
