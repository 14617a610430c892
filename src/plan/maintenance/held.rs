//! Instances that manifests leave alone during an evacuation. An apply would start them, or bring them back.

use seedbed_kinds::member::id_of;
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_model::{ClusterState, Code, Declared, Finding, Key, Object, PlacementPolicy, Severity, suggest};

/// The note on an object that is left alone; `None` for any other.
pub fn note(stored: &Object, declared: &Declared, state: &ClusterState) -> Option<Finding> {
    if stored.placement_policy != PlacementPolicy::One {
        return None;
    }
    let name = Evacuation::all(state).into_iter().find_map(|evacuation| {
        let name = state.of_kind(Key::MEMBER).find(|it| id_of(it) == evacuation.member)?.key.name.as_str();
        let belongs_there = declared.members.contains_key(name) || stored.placements.contains_key(name);
        (evacuation.is_relocating(stored) || (belongs_there && evacuation.entry(stored).is_some())).then_some(name)
    })?;
    let text = format!("{} is held by the evacuation of {name}: no manifest changes it meanwhile", stored.key);
    let note = Code::Held.warning(text).helping(format!("to end it: {}", suggest!("cluster restore {}", name)));
    Some(Finding { severity: Severity::Note, ..note.at(declared.at.clone()) })
}
