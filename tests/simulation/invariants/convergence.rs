//! Once nothing goes wrong any more everything converges, hosts hold it, and nothing is written.

use std::collections::BTreeMap;

use seedbed_model::{ClusterState, Condition, MemberName, Object, Phase, Placement};

use super::Violation;
use crate::log::Entry;
use crate::member::Member;

/// At the end.
pub fn check_end(state: &ClusterState, members: &BTreeMap<MemberName, Member>) -> Result<(), Violation> {
    let violation = |detail| Err(Violation { invariant: "convergence", detail });
    for object in state.objects.values().filter(|object| object.phase != Phase::Pending) {
        if object.is_lost() {
            // Its member left with it: it waits for somebody to decide.
            continue;
        }
        if !object.is_converged() {
            let waits = |other: &&Object| other.phase != Phase::Pending && !other.is_lost() && !other.is_converged();
            let all: Vec<String> = state.objects.values().filter(waits).map(shown).collect();
            return violation(format!("{} objects did not converge:\n{}", all.len(), all.join("\n")));
        }
        for (name, member) in members.iter().filter(|(name, _)| object.placements.contains_key(*name)) {
            if !member.machine.holds(name, object) {
                return violation(format!("{} is Created, and {name} does not hold it", object.key));
            }
        }
    }
    Ok(())
}

/// After the end: whatever is written now would be written for ever.
pub fn check_quiet(entries: &[Entry]) -> Result<(), Violation> {
    match entries.first() {
        Some(entry) => {
            let detail = format!("a converged cluster wrote {:?}", entry.proposed);
            Err(Violation { invariant: "quiet", detail })
        }
        None => Ok(()),
    }
}

/// An object with what its members say of it.
fn shown(object: &Object) -> String {
    let says = |(member, placement): (&MemberName, &Placement)| {
        let Condition { reason, message, .. } = &placement.condition;
        format!("{member}: {reason} {message} ({} of {})", placement.observed, object.generation)
    };
    let members: Vec<String> = object.placements.iter().map(says).collect();
    format!("{}: {}; {:?}", object.key, members.join("; "), object.management.waves)
}
