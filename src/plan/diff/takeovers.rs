//! Declarations that leave an object where a failover has put it, and forwards that are where their instance is.

use std::borrow::Cow;

use crate::context::PlanInput;
use crate::succession::namesakes::namesakes;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::network_forward::NetworkForward;
use seedbed_kinds::replication::{Takeover, followed_instance};
use seedbed_model::{
    ClusterState, Code, CollectMap as _, Declared, Desired, Finding, Key, MemberName, Object, Phase, Severity, suggest,
};

/// The member of a volume or a forward, if that is not the one in its key.
pub fn location(key: &Key, declared: &Declared, desired: &Desired, state: &ClusterState) -> Option<MemberName> {
    of_follower(key, declared, desired, state).or_else(|| {
        let named = key.location.as_ref().filter(|_| state.get(key).is_none())?;
        let mut namesakes = state.members().into_iter().map(|member| key.clone().located(&member));
        // Two declarations stand for two volumes.
        let is_undeclared = |key: &Key| !desired.objects.contains_key(key);
        let own = namesakes.find_map(|key| instead_of(state.get(&key).filter(|_| is_undeclared(&key))?, named));
        own.or_else(|| of_user(key, named, desired, state).filter(|member| is_undeclared(&key.clone().located(member))))
    })
}

/// The declaration of an instance, with the member that has taken it over in place of the one that it names.
pub fn declaration<'a>(key: &Key, declared: &'a Declared, state: &ClusterState) -> Cow<'a, Declared> {
    let Some(stored) = stored(key, declared, state).filter(|stored| Takeover::of(stored).is_some()) else {
        return Cow::Borrowed(declared);
    };
    let place = |(named, own)| (instead_of(stored, &named).unwrap_or(named), own);
    Cow::Owned(Declared { members: declared.members.clone().into_iter().map(place).collect_map(), ..declared.clone() })
}

/// The stored object of a declaration, which may still have its earlier name.
fn stored<'a>(key: &Key, declared: &Declared, state: &'a ClusterState) -> Option<&'a Object> {
    state.get(key).or_else(|| VolumeName::of(key).is_none().then(|| namesakes(key, declared, state).pop())?)
}

/// The member that has an object, if it has failed over from the `named` one.
fn instead_of(object: &Object, named: &MemberName) -> Option<MemberName> {
    Takeover::of(object).filter(|it| it.came_from.contains(named)).map(|it| it.member)
}

/// The member of a declared instance that attaches a volume, if both name a member that the instance has failed over from.
fn of_user(volume: &Key, named: &MemberName, desired: &Desired, state: &ClusterState) -> Option<MemberName> {
    let reference = VolumeName::of(volume).map(|_| volume.unlocated())?;
    desired.objects.iter().filter(|(_, it)| it.members.contains_key(named)).find_map(|(key, declared)| {
        let member = instead_of(stored(key, declared, state)?, named)?;
        seedbed_kinds::references(key, &declared.spec).contains(&reference).then_some(member)
    })
}

/// The member of a forward that follows an instance: where it is stored, or else where its instance is.
fn of_follower(key: &Key, declared: &Declared, desired: &Desired, state: &ClusterState) -> Option<MemberName> {
    NetworkForward::split(key)?;
    let instance = followed_instance(&declared.spec.config())?;
    let is_it = |stored: &&Object| stored.key.unlocated() == key.unlocated() && stored.phase != Phase::Deleting;
    let stored = state.of_kind(key.kind.as_str()).find(is_it).and_then(|stored| stored.key.location.clone());
    let placed = || Some(state.get(&instance)?.assigned().next()?.0.clone());
    let named = || desired.objects.get(&instance)?.members.keys().find(|member| !member.is_every()).cloned();
    stored.or_else(placed).or_else(named)
}

/// A note for each instance that is not on the member that its manifest names.
pub fn notes(desired: &Desired, input: &PlanInput<'_>) -> Vec<Finding> {
    let note = |(key, declared): (&Key, &Declared)| {
        let takeover = Takeover::of(input.state.get(key)?)?;
        let named = declared.members.keys().find(|named| takeover.came_from.contains(*named))?;
        let text = format!("{key} stays on {} with its volumes: it has failed over from {named}", takeover.member);
        let help = format!(
            "to switch back once {named} is its standby: {}",
            suggest!("failover {} {}", key.name, key.project.option_words())
        );
        Some(Finding { severity: Severity::Note, ..Code::Held.warning(text).helping(help).at(declared.at.clone()) })
    };
    desired.objects.iter().filter_map(note).collect()
}
