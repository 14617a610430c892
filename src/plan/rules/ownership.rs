//! Ownership: which source an object belongs to, and what its policy lets a plan change.

use crate::change::unchanged;
use crate::context::{Mode, PlanInput};
use crate::diff::subject::ObjectFinding;
use seedbed_kinds::hold::HoldSpec;
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::{self as kinds, Resource as _, host_access};
use seedbed_model::{
    ApplyMode, ClusterState, Code, Declared, Finding, Key, Management, Object, Phase, PlacementPolicy, Put, ReasonCode,
    Severity, ShellWords, SyncPolicy, suggest,
};

/// The decision on the ownership of one declared object.
pub struct Ownership {
    /// How the object is managed from now on.
    pub management: Management,
    /// Whether the content of the object stays as it is, regardless of the manifest.
    pub is_left_alone: bool,
}

/// Whether the policy keeps the content of the object as it is.
pub fn is_left_alone(declared: &Declared, stored: Option<&Object>) -> bool {
    // A definition does not count as existing, so its creation continues.
    let exists = |object: &Object| object.phase != Phase::Pending || object.placement_policy == PlacementPolicy::Record;
    match declared.policy.apply.unwrap_or_default() {
        ApplyMode::Override | ApplyMode::Merge => false,
        ApplyMode::IfNotPresent => stored.is_some_and(exists),
        ApplyMode::Ignore => true,
    }
}

/// How keys of one object are treated that have left the manifest.
pub fn mode(declared: &Declared, of_plan: Mode) -> Mode {
    if declared.policy.apply == Some(ApplyMode::Merge) { Mode::Merge } else { of_plan }
}

/// Decides on the new owner of an object.
///
/// # Errors
/// When the object belongs to another source.
pub fn decide(
    key: &Key,
    declared: &Declared,
    stored: Option<&Object>,
    input: &PlanInput<'_>,
) -> Result<Ownership, Box<ObjectFinding>> {
    let now = stored.map(|object| object.management.clone()).unwrap_or_default();
    let is_left_alone = is_left_alone(declared, stored);
    let Some(SyncPolicy { source, take_over, heal, .. }) = input.context.sync_policy else {
        return Ok(Ownership { management: now, is_left_alone });
    };
    let source = source.as_deref();
    // The hold pauses the source while a user works on the object. It does not restrict users who apply files.
    if source.is_some() && stored.is_some() && input.held.contains_key(key) {
        return Ok(Ownership { management: now, is_left_alone: true });
    }
    let heal = heal.unwrap_or(now.heal);
    let is_ours = now.source.as_deref() == source;
    let is_foreign = now.source.is_some() && !is_ours;
    // Implied objects have no owner: they are created and deleted together with their project.
    let is_implied = !input.explicit.contains(key);
    let apply = declared.policy.apply.unwrap_or_default();
    let protect = declared.policy.protect.unwrap_or(now.protect);
    let may_delete = declared.policy.delete.unwrap_or_default();
    let management = match (is_left_alone, is_foreign) {
        _ if is_implied => now,
        (true, true) => now,
        (true, false) if is_ours && source.is_some() => Management { protect, may_delete, apply, heal, ..now },
        (true, false) if apply == ApplyMode::IfNotPresent => Management { protect, ..now },
        (true, false) => now,
        (false, true) if !*take_over => return Err(Box::new(foreign_owner(key, declared, &now, source))),
        (false, _) => Management { source: source.map(str::to_owned), protect, may_delete, apply, heal, ..now },
    };
    Ok(Ownership { management, is_left_alone })
}

/// Notes on declared objects that are on hold.
pub fn hold_notes(input: &PlanInput<'_>) -> Vec<Finding> {
    let is_met = |key: &Key| input.wanted.contains_key(key) && input.state.get(key).is_some();
    let note = |(key, hold): (&Key, &HoldSpec)| {
        let text = format!("{key} is held ({}): no source changes it until the hold ends", hold.description);
        let note = Code::Held.warning(text).helping(format!("to end it: {}", suggest!("hold release {}", key)));
        Finding { severity: Severity::Note, ..note }
    };
    // A plan without a sync policy only displays differences, so the note would not help.
    let is_for_change = input.context.sync_policy.is_some();
    input.held.iter().filter(|(key, _)| is_for_change && is_met(key)).map(note).collect()
}

/// Whether the source exists.
pub fn source_exists(source: &str, state: &ClusterState) -> bool {
    state.get(&SourceKind::key(source)).is_some()
}

/// The object with unchanged content and another management.
pub fn with_management(object: &Object, management: Management) -> Put {
    Put { management: Some(management), ..unchanged(object) }
}

/// The name under which an object owns others.
pub fn owner(key: &Key) -> Option<&str> {
    kinds::of(key)?.owner(key)
}

/// The objects that lose their owner when this one is deleted, with their new management. Without this change, a later
/// owner of the same name would inherit them.
pub fn released<'a>(key: &Key, state: &'a ClusterState) -> Vec<(&'a Object, Management)> {
    let Some(owner) = owner(key) else { return Vec::new() };
    let is_owned = |object: &&Object| object.management.source.as_deref() == Some(owner);
    let stays = |object: &&Object| object.phase != Phase::Deleting;
    let all = state.objects.values().filter(is_owned).filter(stays);
    all.map(|object| (object, Management { source: None, ..object.management.clone() })).collect()
}

/// Why a source cannot be removed yet, and what to do: access to the host that it has no grant for would take effect once its
/// objects have no owner.
pub fn removal_obstacle(source: &Key, state: &ClusterState) -> Option<(String, String)> {
    let is_stalled =
        |it: &Object| it.assigned().any(|(_, placement)| placement.condition.reason == ReasonCode::NotGranted);
    let is_withheld =
        |it: &&Object| is_stalled(it) || !host_access::withheld_in(it, state.get(source), &|_| false).is_empty();
    let owned = released(source, state).into_iter().map(|(object, _)| object);
    let keys: Vec<String> = owned.filter(is_withheld).map(|object| object.key.to_string()).collect();
    (!keys.is_empty()).then(|| {
        (
            format!(
                "without an owner, {} would get access to the host that {source} has no grant for",
                keys.join(", ")
            ),
            format!(
                "remove those keys and devices first, or accept them: {}",
                suggest!("adopt {} --release", ShellWords::each(&keys))
            ),
        )
    })
}

/// The error for an object of another source.
pub fn foreign_owner(key: &Key, declared: &Declared, now: &Management, source: Option<&str>) -> ObjectFinding {
    let owner = now.source.as_deref().unwrap_or_default();
    let finding = Code::OtherSource
        .error(format!("belongs to the source `{owner}`"))
        .at(declared.at.clone())
        .helping(format!("change it where {owner} reads it, or remove it from these files"))
        .helping(format!(
            "if these are its files, add --source {owner}. To see what that would change: {}",
            suggest!("plan --source {} …", owner)
        ));
    let finding = match source {
        Some(source) => finding.helping(format!("to hand it over: {}", suggest!("adopt {} --source {}", key, source))),
        None => finding.helping(format!(
            "to take it away from {owner}: {}, or apply with --take-over",
            suggest!("adopt {} --release", key)
        )),
    };
    ObjectFinding::predicate(key, finding)
}
