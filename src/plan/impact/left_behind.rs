//! Warnings about references that a plan neither follows nor refuses: forwards to a moved instance, and snapshots that name a
//! deleted object.

use std::net::IpAddr;

use super::moves::DataMove;
use crate::change::{Action, PlannedChange};
use crate::overlay::Overlay;
use crate::report::Plan;
use crate::rules::effective::{self, is_instance};
use crate::rules::references::snapshots_naming;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::{Instance, expanded};
use seedbed_kinds::network_forward::{NetworkForward, NetworkForwardSpec};
use seedbed_kinds::replication::followed_instance;
use seedbed_model::{ClusterState, Code, Config, Finding, Key, MemberName, Object, PartialState, ReadSet};

/// Adds what [`warnings`] needs to a read set.
pub fn read(reads: &mut ReadSet, plan: &Plan) {
    let may_move = |it: &PlannedChange| it.action == Action::Update && is_instance(&it.key) && !it.members.is_empty();
    reads.kinds.extend(plan.changes.iter().any(may_move).then(|| NetworkForward::KIND.into()));
    reads.kinds.extend(deleted_references(plan).next().map(|_| Instance::KIND.into()));
}

/// The warnings of a plan that turns `state` into `after`.
pub fn warnings(plan: &Plan, state: &ClusterState, after: &Overlay<'_>) -> Vec<Finding> {
    let stays = |object: &Object| !plan.changes.iter().any(|it| it.action == Action::Delete && it.key == object.key);
    let mut texts = Vec::new();
    for DataMove { stored: Object { key, .. }, from, to, .. } in DataMove::all(plan, state) {
        texts.extend(forwards(key, (from, to), after.state(), stays));
    }
    for deleted in deleted_references(plan) {
        for (Object { key, .. }, names) in snapshots_naming(deleted, state).into_iter().filter(|(it, _)| stays(it)) {
            texts.push(format!(
                "the snapshots {} of {key} name {deleted}, and can no longer be restored with their configuration; \
                 `seedbed restore --disk-only` restores their files",
                names.join(", ")
            ));
        }
    }
    texts.into_iter().map(|text| Code::LeftBehind.warning(text)).collect()
}

/// The read set of [`stranded_forwards`].
pub fn of_stranded_forwards(keys: &[Key], known: &PartialState) -> ReadSet {
    let mut reads = ReadSet { kinds: [NetworkForward::KIND.into()].into(), ..ReadSet::default() };
    if known.state.of_kind(NetworkForward::KIND).next().is_some() {
        reads.keys.extend(keys.iter().cloned());
        effective::read_inherited(&mut reads, known);
    }
    reads
}

/// A warning for each forward on `from` to one of these instances, which have moved away from it.
pub fn stranded_forwards(keys: &[Key], from: &MemberName, state: &ClusterState) -> Vec<String> {
    let moved = keys.iter().filter_map(|key| Some((key, state.get(key)?.assigned().next()?.0)));
    moved.filter(|(_, to)| *to != from).flat_map(|(key, to)| forwards(key, (from, to), state, |_| true)).collect()
}

fn forwards(
    key: &Key,
    (from, to): (&MemberName, &MemberName),
    state: &ClusterState,
    stays: impl Fn(&Object) -> bool,
) -> Vec<String> {
    let spec = state.get(key).filter(|_| is_instance(key)).and_then(|it| it.spec.read().ok());
    let devices = spec.map(|spec| expanded(key, &spec, state).devices).unwrap_or_default();
    let is_left = |it: &&Object| {
        it.key.location.as_ref() == Some(from) && followed_instance(&it.spec.config()).as_ref() != Some(key)
    };
    let there = state.of_kind(NetworkForward::KIND).filter(is_left).filter(|it| stays(it));
    let text = |forward: &Object| {
        format!("{} stays on {from}, and no longer reaches {key}; declare a forward on {to}", forward.key)
    };
    there.filter(|forward| devices.values().any(|nic| leads_to(forward, nic))).map(text).collect()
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
