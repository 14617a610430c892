//! Finds the stored object whose place a declared one takes.

use std::borrow::Cow;

use super::namesakes::{named, namesakes};
use super::successor::{Succession, earlier_name};
use crate::context::{HostedBy, PlanInput};
use crate::diff::merged_values;
use crate::diff::subject::PlanFindings;
use crate::maintenance::held;
use crate::rules::{ownership, references};
use seedbed_kinds::custom_volume::{self, VolumeName};
use seedbed_kinds::data::holds_data;
use seedbed_kinds::directives::RENAMED_FROM;
use seedbed_kinds::follow_up::FollowUp;
use seedbed_kinds::instance::{Instance, power};
use seedbed_kinds::network::Network;
use seedbed_kinds::network_forward::NetworkForward;
use seedbed_kinds::{self as kinds, Resource as _, data};
use seedbed_model::{
    ClusterState, Code, Declared, Finding, Generation, Key, Object, PartialState, Phase, PlacementPolicy, ReadSet,
    Severity, ShellWords, suggest, words,
};

/// The successions of all declared objects.
pub fn successions<'a>(
    input: &PlanInput<'_>,
    state: &'a ClusterState,
    findings: &mut PlanFindings,
) -> Vec<Succession<'a>> {
    let mut found: Vec<Succession<'a>> = Vec::new();
    let is_applied = |(_, declared): &(&Key, &Cow<'_, Declared>)| !ownership::is_left_alone(declared, None);
    let mut new: Vec<(&Key, &Declared, Vec<&Object>)> = Vec::new();
    for (key, declared) in input.wanted.iter().filter(is_applied) {
        match state.get(key) {
            Some(stored) => findings.about(key, both_exist(stored, declared, input)),
            None => new.push((key, declared, namesakes(key, declared, state))),
        }
    }
    // Of the volumes of one declaration, each takes the one on its own member first.
    new.sort_by_key(|(key, _, namesakes)| namesakes.iter().all(|old| old.key.location != key.location));
    for (key, declared, mut namesakes) in new {
        let rival = found.iter().find(|it| namesakes.iter().any(|old| it.old.key == old.key) && key.location.is_none());
        if let Some(Succession { old, new }) = rival {
            let text = format!("{key} and {new} are both renamed from {}", old.key);
            findings.about(key, [Code::ImpossibleRename.error(text).at(declared.place(&[RENAMED_FROM]))]);
            continue;
        }
        namesakes.retain(|old| found.iter().all(|it| it.old.key != old.key));
        let chosen = choose(key, declared, namesakes, input).and_then(|old| match old {
            Some(old) => obstacle(old, (key, declared), input).map_or(Ok(Some(old)), |finding| Err(Box::new(finding))),
            None => Ok(None),
        });
        match chosen {
            Ok(old) => found.extend(old.map(|old| Succession { old, new: key.clone() })),
            Err(finding) => findings.about(key, [finding.at(declared.at.clone())]),
        }
    }
    let forwards: Vec<Succession<'a>> = found.iter().flat_map(|it| forwards(it, input, state)).collect();
    found.extend(forwards);
    found
}

/// The forwards of a renamed network, whose keys contain its name: those that are declared on the new one, and manual ones.
fn forwards<'a>(network: &Succession<'_>, input: &PlanInput<'_>, state: &'a ClusterState) -> Vec<Succession<'a>> {
    let follow = |old: &'a Object| {
        let (name, listen) = NetworkForward::split(&old.key)?;
        let new = Key { name: NetworkForward::name(&network.new.name, listen), ..old.key.clone() };
        let is_on_it = Key::in_project(Network::KIND, &old.key.project, name) == network.old.key;
        let follows = !is_foreign(old, input) && (input.wanted.contains_key(&new) || !merged_values::is_declared(old));
        (is_on_it && follows && old.phase != Phase::Deleting).then_some(Succession { old, new })
    };
    state.of_kind(NetworkForward::KIND).filter_map(follow).collect()
}

/// Whether an object has an owner that this plan must respect. Rollbacks and `--take-over` respect none.
fn is_foreign(object: &Object, input: &PlanInput<'_>) -> bool {
    object.management.source.as_deref().is_some_and(|owner| Some(owner) != input.context.source())
        && input.context.sync_policy.is_some_and(|policy| !policy.take_over)
}

/// The hint for a chain of renames, in which `taken` passes its data on to `next` and gets that of another object.
fn in_two_applies(taken: &Key, next: &Key) -> String {
    format!("rename in two applies: first only {taken} to {next}, then reuse the name of {taken}")
}

fn choose<'a>(
    key: &Key,
    declared: &Declared,
    mut namesakes: Vec<&'a Object>,
    input: &PlanInput<'_>,
) -> Result<Option<&'a Object>, Box<Finding>> {
    let is_named = named(key, declared).is_some();
    let still_declared: Vec<&Object> = namesakes.extract_if(.., |old| input.wanted.contains_key(&old.key)).collect();
    if let Some(old) = still_declared.first().filter(|_| is_named && namesakes.is_empty() && declared.members.len() < 2)
    {
        let text = format!("{key} is renamed from {}, which is still declared", old.key);
        let is_chain = named(&old.key, &input.wanted[&old.key]).is_some();
        let help = if is_chain {
            in_two_applies(&old.key, key)
        } else {
            "remove the declaration of the earlier name".to_owned()
        };
        return Err(Box::new(Code::ImpossibleRename.error(text).helping(help)));
    }
    if let Some(name) = named(key, declared).filter(|name| !name.is_empty() && namesakes.is_empty()) {
        let note = Code::ImpossibleRename
            .warning(format!("{key} is created as a new object: nothing has its earlier name `{name}`"));
        return Err(Box::new(Finding { severity: Severity::Note, ..note }));
    }
    if !is_named {
        namesakes.retain(|old| {
            merged_values::is_declared(old) && old.management.source.as_deref() == input.context.source()
        });
        let unsure = namesakes.first().map(|old| empty_twin(key, old));
        namesakes.retain(|old| is_left_behind(old, input));
        if namesakes.is_empty() {
            return unsure
                .filter(|_| input.context.sync_policy.is_some())
                .map_or(Ok(None), |error| Err(Box::new(error)));
        }
    }
    let closeness = |old: &&Object| {
        let pool = |key| VolumeName::of(key).map(|volume| volume.pool);
        (old.key.location == key.location, pool(&old.key) == pool(key))
    };
    let best = namesakes.iter().map(closeness).max();
    namesakes.retain(|old| Some(closeness(old)) == best);
    match namesakes.as_slice() {
        [first, second, ..] => {
            let text = format!("{key} may take the place of {} or of {}", first.key, second.key);
            let help = format!("name one: renamed_from: {}; or none: renamed_from: \"\"", earlier_name(&first.key));
            Err(Box::new(Code::ImpossibleRename.error(text).helping(help)))
        }
        _ => Ok(namesakes.pop()),
    }
}

/// Whether the declarations show that they no longer want a volume. A source declares all that it has; a file of a person may
/// be one of many, so it has to declare a user of the volume.
fn is_left_behind(old: &Object, input: &PlanInput<'_>) -> bool {
    let users = || references::users(std::slice::from_ref(&old.key), input.state).into_values().flatten();
    let is_declared = |user: Key| {
        let mut renamed = input.wanted.iter().flat_map(|(key, declared)| namesakes(key, declared, input.state));
        input.wanted.contains_key(&user) || renamed.any(|earlier| earlier.key == user)
    };
    input.context.sync_policy.is_some() && (input.context.source().is_some() || users().any(is_declared))
}

fn empty_twin(new: &Key, old: &Object) -> Finding {
    Code::ImpossibleRename
        .error(format!("{new} would begin empty, beside {} with its data", old.key))
        .helping(format!("to move the data, add: renamed_from: {}", earlier_name(&old.key)))
        .helping("for a second, empty volume, add: renamed_from: \"\"")
}

/// Why an object cannot be renamed or moved now. Unless it has another owner, that passes by itself.
fn obstacle(old: &Object, (new, declared): (&Key, &Declared), input: &PlanInput<'_>) -> Option<Finding> {
    if is_foreign(old, input) {
        return Some(ownership::foreign_owner(&old.key, declared, &old.management, input.context.source()).finding);
    }
    let mut members = old.placements.keys().chain(&new.location);
    let silent = members.find(|member| input.offline.iter().any(|silent| silent.member == **member));
    let is_made = match old.placement_policy {
        // A failure after its creation does not matter: the rename may come with its repair.
        PlacementPolicy::One => !old.is_moving() && old.assigned().all(|(_, it)| it.applied_generation > Generation(0)),
        PlacementPolicy::Fixed => old.has_arrived() && !FollowUp::is_open(&old.spec),
        PlacementPolicy::Record | PlacementPolicy::Everywhere | PlacementPolicy::Replicas(_) => true,
    };
    let is_held = input.context.source().is_some() && input.held.contains_key(&old.key);
    let why = match silent {
        Some(member) => format!("{member} does not answer"),
        None if !is_made => "its member has not finished its last change".to_owned(),
        None if is_held || held::note(old, &Declared::default(), input.state).is_some() => "it is held".to_owned(),
        None => return None,
    };
    let text = format!("{} cannot become {new} yet: {why}", old.key);
    Some(
        Code::BeingRemoved
            .error(text)
            .helping(format!("apply again after that; to see it: {}", suggest!("status {}", old.key))),
    )
}

/// The error for a `renamed_from` whose new name is taken.
fn both_exist(stored: &Object, declared: &Declared, input: &PlanInput<'_>) -> Option<Finding> {
    named(&stored.key, declared)?;
    let namesakes = namesakes(&stored.key, declared, input.state);
    let names_it = |old: &&&Object| {
        let theirs = input.wanted.get(&old.key).filter(|theirs| named(&old.key, theirs).is_some());
        theirs
            .is_some_and(|theirs| self::namesakes(&old.key, theirs, input.state).iter().any(|it| it.key == stored.key))
    };
    if let Some(old) = namesakes.iter().filter(|old| old.key.name != stored.key.name).find(names_it) {
        let finding =
            Code::ImpossibleRename.error(format!("{} and {} cannot swap their names at once", stored.key, old.key));
        return Some(finding.helping("give one of them a third name first").at(declared.place(&[RENAMED_FROM])));
    }
    // One that was made after the rename is another object.
    let is_renamed =
        |old: &Object| data::predecessors(stored).iter().any(|it| it.key.unlocated() == old.key.unlocated());
    let is_earlier = |old: &&Object| {
        (old.uid <= stored.uid || kinds::secrets::declaration(old).is_some() && !is_renamed(old))
            && holds_data(old)
            && old.key.location == stored.key.location
            && !input.wanted.contains_key(&old.key)
    };
    let old = namesakes.into_iter().find(is_earlier)?;
    let (new, kind) = (&stored.key, kinds::of(&stored.key)?);
    let takes_its_data = |(key, theirs): &(&Key, &Cow<'_, Declared>)| {
        named(key, theirs).is_some() && self::namesakes(key, theirs, input.state).iter().any(|it| it.key == *new)
    };
    let delete = if power::is_up(stored) {
        words!("delete --force")
    } else {
        words!("{} delete", ShellWords::fixed(kind.words().noun))
    };
    let delete = match input.hosts {
        HostedBy::Seedbed => suggest!("{} {}", delete, kind.argument_words(new)).to_string(),
        HostedBy::Lxd => format!("delete {new} with `lxc` or `incus`"),
    };
    let finding = Code::ImpossibleRename.error(format!("{new} is renamed from {}, but both exist", old.key));
    let finding = match input.wanted.iter().find(takes_its_data) {
        Some((next, _)) => finding.helping(in_two_applies(new, next)),
        None => finding
            .helping(format!("to replace {new} with it: {delete}"))
            .helping(format!("to keep {new} as it is: remove `renamed_from`")),
    };
    Some(finding.at(declared.place(&[RENAMED_FROM])))
}

/// The volumes that are being moved, each with its copy.
pub fn moving(state: &ClusterState) -> impl Iterator<Item = (&Object, &Object)> {
    state.of_kind(custom_volume::KIND).filter_map(|old| Some((old, data::copy_of(old, state)?)))
}

/// The error for a volume that is declared again when its move can no longer be cancelled.
pub fn too_late(old: &Object, copy: &Object, input: &PlanInput<'_>) -> Option<Finding> {
    let text = format!("{} is being moved to {}: apply again after that", old.key, copy.key);
    let at = input.wanted.get(&old.key).map(|declared| declared.at.clone());
    (copy.may_hold_data() || input.wanted.contains_key(&copy.key))
        .then(|| Finding { place: at, ..Code::BeingRemoved.error(text) })
}

/// Adds what the succession of a declared object needs to a read set. Successions are rare, so they read whole kinds.
pub fn read(reads: &mut ReadSet, key: &Key, declared: &Declared, known: &PartialState) {
    match named(key, declared) {
        _ if VolumeName::of(key).is_some() => drop(reads.kinds.insert(key.kind.clone())),
        Some(name) => drop(reads.keys.insert(Key { name: name.to_owned(), ..key.clone() })),
        None => return,
    }
    if known.state.get(key).is_none() && !namesakes(key, declared, &known.state).is_empty() {
        let others = [
            Instance::KIND,
            NetworkForward::KIND,
            kinds::project::Project::KIND,
            kinds::records::maintenance::Evacuation::KIND,
        ];
        reads.kinds.extend(others.iter().chain(Instance::NAMES).chain(Instance::READS).map(|kind| (*kind).into()));
    }
}
