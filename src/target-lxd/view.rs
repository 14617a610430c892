//! A server as `status` and `export` see it.

use std::collections::{BTreeMap, BTreeSet};

use crate::maintenance::evacuation;
use crate::mapping::image;
use crate::planned::virtual_feature;
use crate::records::digests;
use crate::records::inventory::{Inventory, declarations, started_at};
use crate::snapshot::ServerSnapshot;
use crate::{mapping, state};
use seedbed_api::ObjectsReply;
use seedbed_kinds::directives::{self, IMAGE};
use seedbed_kinds::image::Image;
use seedbed_kinds::instance::service::file_record::FileRecord;
use seedbed_kinds::instance::service::files::DeclaredFile;
use seedbed_kinds::secrets::SecretValues;
use seedbed_kinds::{Resource as _, secrets};
use seedbed_model::{
    Assignment, CollectMap as _, Condition, ConditionState, Config, Desired, Generation, Key, Leftover, Object, Phase,
    Placement, PlacementPhase, Policy, ProjectName, ReasonCode, Spec, Timestamp,
};
use seedbed_target::TargetError;

/// The objects with these keys, or all objects for none, without their secrets.
pub fn reply(snapshot: &ServerSnapshot, inventory: &Inventory, keys: &[Key]) -> ObjectsReply {
    let state = inventory.state(snapshot, &Desired::default());
    let (liveness, offline) = (state::liveness(snapshot).members, snapshot.unknown.keys().cloned().collect());
    let mut reply = ObjectsReply { revision: state.revision, liveness, offline, ..ObjectsReply::default() };
    let keys: BTreeSet<&Key> = keys.iter().collect();
    let is_requested = |key: &Key| keys.is_empty() || keys.contains(key) || keys.contains(&key.unlocated());
    let is_read = |key: &Key| mapping::of(key).is_some() || *key == Key::membership();
    // The alias of an imported image is an object only once a manifest has declared it.
    let is_known =
        |object: &Object| image::fingerprint_of(&object.spec).is_none() || inventory.get(&object.key).is_some();
    for mut object in state.objects.into_values().filter(|it| is_read(&it.key) && is_requested(&it.key) && is_known(it))
    {
        let hidden = SecretValues::take(&object.key, &mut object.spec, object.applied.as_ref()).names();
        reply.hidden.extend((!hidden.is_empty()).then(|| (object.key.to_string(), hidden)));
        object.applied = Some(remembered(&object, snapshot));
        reply.objects.push(object);
    }
    reply
}

/// The same with the holds, and the failures of the last applies. An object that could not be created is listed as errored.
pub fn with_failures(snapshot: &ServerSnapshot, inventory: &Inventory, keys: &[Key]) -> ObjectsReply {
    let mut reply = reply(snapshot, inventory, keys);
    reply.leftovers =
        inventory.entries().filter_map(|(key, entry)| Some(Leftover { key, cause: entry.left? })).collect();
    let failed = inventory.failures.iter().filter_map(|(key, failure)| {
        Some((key.parse().ok()?, format!("the last apply has failed: {}", failure.message), failure.at))
    });
    // Whoever waits for single objects does not wait for the apply of somebody else.
    let unwritten = inventory.open.unwritten.iter().filter(|_| keys.is_empty()).map(|key| {
        let by = inventory.open.by.as_deref().unwrap_or_default();
        (
            key.clone(),
            format!("an apply ({by}) has not changed it yet: that is still running, or was killed"),
            snapshot.at,
        )
    });
    let unfinished = inventory
        .open
        .by
        .iter()
        .filter(|_| keys.is_empty() && inventory.open.unwritten.is_empty() && inventory.open.is_unfinished);
    let on_trial = inventory.trial.as_ref().filter(|_| keys.is_empty()).map(|trial| {
        format!("an apply ({}) is on trial; if that was killed, the next apply finishes or undoes it", trial.by)
    });
    let unfinished = unfinished.map(|by| format!("an apply ({by}) is still running, or was killed")).chain(on_trial);
    let unwritten = unwritten.chain(unfinished.map(|message| (Key::server(), message, snapshot.at)));
    let unchecked = inventory.entries().map(|(key, _)| key).filter(|key| inventory.service(key).awaits_health);
    let unchecked = unchecked.filter(|key| started_at(snapshot, key).is_some()).map(|key| {
        (key, "its health check has not passed since an apply changed it: apply its manifest".to_owned(), snapshot.at)
    });
    let is_requested = |key: &Key| keys.is_empty() || keys.contains(key) || keys.contains(&key.unlocated());
    for hold in inventory.hold_records().filter(|hold| is_requested(&hold.key)) {
        let at = reply.objects.partition_point(|object| object.key < hold.key);
        reply.objects.insert(at, hold);
    }
    for (key, message, since) in unchecked.chain(unwritten).chain(failed).filter(|(key, _, _)| is_requested(key)) {
        let at = reply.objects.binary_search_by(|it| it.key.cmp(&key)).unwrap_or_else(|at| {
            reply.objects.insert(at, Object { phase: Phase::Errored, ..state::record(key, Spec::default()) });
            at
        });
        stall(&mut reply.objects[at], &message, (since, snapshot));
    }
    reply
}

fn stall(object: &mut Object, message: &str, (since, snapshot): (Timestamp, &ServerSnapshot)) {
    let condition = Condition::plain(ConditionState::Stalled, ReasonCode::NotConverged.as_str(), since);
    if object.placements.is_empty() {
        let placement = Placement {
            config: Config::default(),
            assignment: Assignment::Assigned,
            phase: PlacementPhase::Pending,
            observed: object.generation,
            applied_generation: Generation(0),
            inputs: String::new(),
            condition: condition.clone(),
        };
        object.placements.insert(object.key.location.clone().unwrap_or_else(|| snapshot.here()), placement);
    }
    for placement in object.placements.values_mut() {
        (placement.phase, placement.observed) = (PlacementPhase::Pending, object.generation);
        let held = &placement.condition;
        placement.condition = match held.reason == ReasonCode::RestartFailed {
            true => Condition { message: format!("{}; {message}", held.message), since, ..held.clone() },
            false => Condition { message: message.to_owned(), ..condition.clone() },
        };
    }
}

/// The last applied declaration of each object that has one, from its digests.
pub fn last_declarations(desired: &Desired, snapshot: &ServerSnapshot) -> Result<BTreeMap<Key, Spec>, TargetError> {
    let state = state::of(snapshot);
    let declared = declarations(desired, &state);
    let mut applied = BTreeMap::new();
    for (key, entry) in Inventory::of(snapshot)?.entries() {
        let Some((object, recorded)) = state.get(&key).zip(entry.digests.as_ref()) else { continue };
        let own = declared.get(&key).or_else(|| declared.get(&key.unlocated())).copied();
        applied.insert(key, digests::restored(object, recorded, own));
    }
    Ok(applied)
}

/// What an export takes from the last declaration: the directives, the name of the image, and which keys it has.
fn remembered(object: &Object, snapshot: &ServerSnapshot) -> Spec {
    let mut spec = object.applied.clone().unwrap_or_default();
    // An export has `volatile.*` and `image.*` keys only if they were declared.
    let (last, mut declared) = (spec.config(), object.spec.config());
    declared.retain(|name, _| last.contains_key(name));
    spec.0.retain(|field, _| field == IMAGE || directives::has(&object.key, field));
    if !declared.is_empty() {
        spec.set_config(&declared);
    }
    let in_project =
        |project: &ProjectName| snapshot.objects.get(&Key::in_project(Image::KIND, project, object.spec.text(IMAGE)));
    let image = in_project(&object.key.project).or_else(|| in_project(&ProjectName::default()));
    if let Some(name) = image.and_then(|image| image::portable_name(&image.shared)) {
        spec.0.entry(IMAGE).or_insert(name.into());
    }
    spec
}

/// Removes from an export what the server would refuse, and returns the objects whose names no manifest can have.
pub fn finish_export(desired: &mut Desired, snapshot: &ServerSnapshot) -> Result<Vec<Key>, TargetError> {
    desired
        .objects
        .retain(|key, declared| snapshot.access.may_write(key) && image::fingerprint_of(&declared.spec).is_none());
    desired.objects.retain(|key, _| !is_on_silent_member(key, snapshot));
    evacuation::undo_in_export(desired, snapshot);
    let inventory = Inventory::of(snapshot)?;
    let failed = inventory.failures.keys().filter_map(|key| key.parse().ok()).chain(inventory.open.unwritten.clone());
    for key in failed.filter(|key: &Key| !snapshot.objects.contains_key(key)) {
        desired.objects.remove(&if snapshot.info.is_clustered { key } else { key.unlocated() });
    }
    for (key, declared) in &mut desired.objects {
        keep_files(&mut declared.spec, &inventory.service(key).files);
        virtual_feature(key, &snapshot.info)
            .into_iter()
            .for_each(|feature| drop(secrets::take(&mut declared.spec, feature)));
    }
    Ok(snapshot.unnamed.clone())
}

/// Whether this is an instance of which a server shows only the name, because its member does not answer.
pub fn is_on_silent_member(key: &Key, snapshot: &ServerSnapshot) -> bool {
    let answers = snapshot.objects.get(key).filter(|_| seedbed_plan::effective::is_instance(key));
    answers.is_some_and(|answers| snapshot.unknown.contains_key(&snapshot.location(&answers.shared)))
}

/// Declares the files with `delete: allow` without their texts, like secrets. Applying the export would delete them otherwise.
fn keep_files(declared: &mut Spec, record: &FileRecord) {
    let file = |command: &Vec<String>| DeclaredFile {
        delete: Policy::delete_word(true).to_owned(),
        on_change: command.clone(),
        ..DeclaredFile::default()
    };
    let files: BTreeMap<&String, DeclaredFile> =
        record.deletable.iter().map(|(path, command)| (path, file(command))).collect_map();
    secrets::mark(declared, files.keys().map(|path| secrets::of_file(path)));
    declared.0.extend((!files.is_empty()).then(|| (secrets::FILES.to_owned(), serde_json::json!(files))));
}
