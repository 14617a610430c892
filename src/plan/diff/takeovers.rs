//! Declarations that leave an object where a failover has put it, and forwards that are where their instance is.

use crate::context::PlanInput;
use seedbed_kinds::replication::{Takeover, followed_instance};
use seedbed_model::{ClusterState, Code, Declared, Desired, Finding, Key, MemberName, Object, Phase, Severity};

/// The member that has an object, if it has failed over from the `named` one. `key` has no location.
pub fn instead_of(key: &Key, named: &MemberName, state: &ClusterState) -> Option<MemberName> {
    let took_over = |object: &Object| Takeover::of(object).filter(|it| it.former.contains(named)).map(|it| it.member);
    match state.get(key) {
        Some(instance) => took_over(instance),
        None if state.get(&key.clone().located(named)).is_some() => None,
        None => state.members().iter().find_map(|member| took_over(state.get(&key.clone().located(member))?)),
    }
}

/// The declaration of an instance, with the member that has taken it over in place of the one that it names.
pub fn declaration(key: &Key, mut declared: Declared, state: &ClusterState) -> Declared {
    if state.get(key).and_then(Takeover::of).is_some() {
        let place = |(named, own)| (instead_of(key, &named, state).unwrap_or(named), own);
        declared.members = std::mem::take(&mut declared.members).into_iter().map(place).collect();
    }
    declared
}

/// The member of a forward that follows an instance: where it is stored, or else where its instance is.
pub fn of_follower(key: &Key, declared: &Declared, desired: &Desired, state: &ClusterState) -> Option<MemberName> {
    let instance = followed_instance(&declared.spec.config())?;
    let is_it = |stored: &&Object| stored.key.unlocated() == *key && stored.phase != Phase::Deleting;
    let stored = state.of_kind(key.kind.as_str()).find(is_it).and_then(|stored| stored.key.location.clone());
    let placed = || Some(state.get(&instance)?.assigned().next()?.0.clone());
    let named = || desired.objects.get(&instance)?.members.keys().find(|member| !member.is_every()).cloned();
    stored.or_else(placed).or_else(named)
}

/// A note for each instance that is not on the member that its manifest names.
pub fn notes(desired: &Desired, input: &PlanInput<'_>) -> Vec<Finding> {
    let note = |(key, declared): (&Key, &Declared)| {
        let takeover = Takeover::of(input.state.get(key)?)?;
        let named = declared.members.keys().find(|named| takeover.former.contains(*named))?;
        let text = format!("{key} stays on {} with its volumes: it has failed over from {named}", takeover.member);
        let help = format!(
            "to switch back once {named} is its standby: seedbed failover {}{}",
            key.name,
            key.project.option()
        );
        Some(Finding { severity: Severity::Note, ..Code::Held.warning(text).helping(help).at(declared.at.clone()) })
    };
    desired.objects.iter().filter_map(note).collect()
}
