//! Placements are on members, and what every member has is on every member.

use std::collections::BTreeSet;

use seedbed_model::{Assignment, MemberName, Phase, Placement, PlacementPolicy};

use super::Checkpoint;

pub fn check(moment: &Checkpoint<'_>) -> Result<(), String> {
    let members: BTreeSet<MemberName> = moment.state().members().into_iter().collect();
    for object in moment.state().objects.values() {
        let is_elsewhere = |(name, placement): &(&MemberName, &Placement)| {
            placement.assignment != Assignment::Lost && !members.contains(*name)
        };
        if let Some((name, _)) = object.placements.iter().find(is_elsewhere) {
            return Err(format!("{} is placed on {name}, which is no member", object.key));
        }
        let is_live = !matches!(object.phase, Phase::Pending | Phase::Deleting);
        if object.placement_policy == PlacementPolicy::Everywhere
            && is_live
            && let Some(name) = members.iter().find(|name| !object.placements.contains_key(*name))
        {
            return Err(format!("{} is on every member but {name}", object.key));
        }
        let on: Vec<&MemberName> = object.assigned().map(|(name, _)| name).collect();
        if object.placement_policy == PlacementPolicy::One && on.len() > 1 {
            return Err(format!("{} is to be on one member, and is on {on:?}", object.key));
        }
    }
    Ok(())
}
