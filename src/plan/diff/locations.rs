//! Locations: one declaration of what belongs to single members, such as a volume, stands for one object on each of them.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::{merged_values, takeovers};
use crate::context::{HostedBy, PlanInput};
use crate::succession::namesakes::namesakes;
use seedbed_kinds::tables::shared::is_of_no_member;
use seedbed_kinds::{self as kinds, Kind};
use seedbed_model::{ClusterState, Code, Declared, Desired, Finding, Key, MemberName, Severity};

/// The keys of the objects that a declaration stands for. `key` is its effective key.
///
/// Without `members` it stands for those that exist, or that it takes the place of. A new one goes to the first member by name, so that all members make
/// the same plan of it.
pub fn keys(key: Key, declared: &Declared, (desired, hosts): (&Desired, HostedBy), state: &ClusterState) -> Vec<Key> {
    let variant = |key: &Key| {
        state.get(key).map(|it| &it.spec).or_else(|| Some(&desired.objects.get(key)?.spec)).map(kinds::variant)
    };
    // Seedbed's own members have no shared pools or networks, and store such objects with a member like any other.
    let is_shared = || hosts == HostedBy::Lxd && (state.get(&key).is_some() || is_of_no_member(&key, variant));
    if let Some(member) = takeovers::location(&key, declared, desired, state) {
        return vec![key.located(&member)];
    }
    if !kinds::is_local(&key) || is_shared() {
        return vec![key];
    }
    let is_named = declared.spec.0.contains_key(kinds::directives::RENAMED_FROM);
    let named = |member: &MemberName| if member.is_every() { state.members() } else { vec![member.clone()] };
    let mut members: BTreeSet<MemberName> = declared.members.keys().flat_map(named).collect();
    if members.is_empty() {
        let is_meant = |stored: &&Key| (&stored.project, &stored.name) == (&key.project, &key.name);
        let stored = state.of_kind(key.kind.as_str()).map(|object| &object.key).filter(is_meant);
        members.extend(stored.filter_map(|stored| stored.location.clone()));
    }
    if members.is_empty() {
        members.extend(
            namesakes(&key, declared, state)
                .into_iter()
                .filter(|old| is_named || merged_values::is_declared(old))
                .filter_map(|old| old.key.location.clone()),
        );
    }
    if members.is_empty() {
        members.extend(state.members().into_iter().min());
    }
    members.iter().map(|member| key.clone().located(member)).collect()
}

/// What a declaration says of one of its [`keys`].
pub fn declaration<'a>(key: &Key, declared: &'a Declared, state: &ClusterState) -> Cow<'a, Declared> {
    match &key.location {
        Some(member) => {
            Cow::Owned(Declared { members: [(member.clone(), declared.own(member))].into(), ..declared.clone() })
        }
        None => takeovers::declaration(key, declared, state),
    }
}

/// The note on a new object for a member that the same files declare, and that has not joined yet. The files that form a
/// cluster are applied while it has one member.
pub fn awaited_member(kind: &dyn Kind, key: &Key, declared: &Declared, input: &PlanInput<'_>) -> Option<Finding> {
    let is_new = kind.placement_policy().is_chosen() && input.state.get(key).is_none();
    let is_awaited =
        |member: &&MemberName| !input.members.contains(member) && input.wanted.contains_key(&Key::member(member));
    let member = declared.members.keys().filter(|_| is_new).find(is_awaited)?;
    let finding =
        Code::MemberNotJoined.warning(format!("{key} is not created: its member {member} has not joined yet"));
    Some(Finding { severity: Severity::Note, ..finding }.at(declared.at.clone()).helping("apply again after that"))
}
