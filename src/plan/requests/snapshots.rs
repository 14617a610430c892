//! Snapshots of instances and volumes: `…/NAME/snapshots`, and `PUT …/NAME` with `restore`. The entry says what is asked for,
//! and the member of the object does it.

use std::collections::BTreeMap;

use seedbed_kinds::Resource as _;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::messages::Messages;
use super::{ApiRequest, Refusal, guard};
use crate::rules::addresses;
use crate::rules::restricted::restrict;
use seedbed_kinds::instance::power::started_again;
use seedbed_kinds::instance::{InstanceSpec, Snapshot};
use seedbed_kinds::project::Project;
use seedbed_kinds::snapshots::{RestoreRequest, SnapshotRecord, WithSnapshots};
use seedbed_model::{Change, Command, Object, Spec, Stage, Timestamp, read_bool, suggest};

/// LXD takes longer ones; they would not fit into the line of a request with their instance.
const NAME_BYTES_MAX: usize = 255;

/// A change of an object's snapshots.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SnapshotChange {
    /// A new one.
    Add {
        /// Its name.
        name: String,
        /// When it is deleted by itself; `None` for never.
        expires_at: Option<Timestamp>,
    },
    /// One goes, with its files.
    Remove {
        /// Its name.
        name: String,
    },
    /// One gets another name.
    Rename {
        /// Its name so far.
        name: String,
        /// Its name from now on.
        to: String,
    },
    /// One is deleted by itself at another moment.
    Expire {
        /// Its name.
        name: String,
        /// That moment; `None` for never.
        expires_at: Option<Timestamp>,
    },
    /// The files of one come back, and the configuration stays as it is.
    RestoreFiles {
        /// Its name.
        name: String,
    },
    /// A restore that has not happened yet does not happen later.
    CancelRestore,
}

/// Changes the snapshots of an instance or a volume.
///
/// # Errors
/// LXD's refusals, and that the member of the instance does not answer.
pub fn change_snapshots(request: &ApiRequest<'_>, change: &SnapshotChange) -> Result<Command, Refusal> {
    let (kind, stored) = guard::at_its_member(request)?;
    let mut spec: WithSnapshots = read(stored)?;
    let missing = || Messages::of(kind, request.key).snapshot_not_found();
    match change {
        SnapshotChange::Add { name, expires_at } => {
            must_be_name(name)?;
            must_be_allowed(request)?;
            if spec.snapshots.contains_key(name) {
                return Err(Refusal::new(409, format!("Snapshot \"{}/{name}\" already exists", request.key.name)));
            }
            let impossible = || Refusal::new(400, format!("{} can have no snapshots", request.key));
            let (created_at, content) = (request.stamp.at, kind.snapshot(&stored.spec).ok_or_else(impossible)?);
            let snapshot =
                SnapshotRecord { request: request.state.revision, created_at, expires_at: *expires_at, content };
            spec.snapshots.insert(name.clone(), snapshot);
        }
        SnapshotChange::Remove { name } => {
            let removed = spec.snapshots.remove(name).ok_or_else(missing)?;
            // Nobody can bring it back any more.
            spec.restore = spec.restore.filter(|restore| restore.snapshot != removed.request);
        }
        SnapshotChange::Rename { name, to } => {
            must_be_name(to)?;
            if spec.snapshots.contains_key(to) {
                return Err(Refusal::new(409, format!("Name '{}/{to}' already in use", request.key.name)));
            }
            let renamed = spec.snapshots.remove(name).ok_or_else(missing)?;
            spec.snapshots.insert(to.clone(), renamed);
        }
        SnapshotChange::Expire { name, expires_at } => {
            spec.snapshots.get_mut(name).ok_or_else(missing)?.expires_at = *expires_at;
        }
        SnapshotChange::RestoreFiles { name } => {
            let snapshot = spec.snapshots.get(name).ok_or_else(missing)?.request;
            spec.restore = Some(RestoreRequest { snapshot, request: request.state.revision });
        }
        SnapshotChange::CancelRestore => spec.restore = None,
    }
    let spec = stored_form(&spec)?;
    Ok(request.command(vec![request.put(kind, Stage::Live, spec, stored.member_configs())], Vec::new()))
}

/// The name of a snapshot that nobody has named: `snap0`, and later ones count on. A `pattern` has `%d` where the number stands,
/// or gets it at its end; one that is a template is not used.
pub fn next_snapshot_name(request: &ApiRequest<'_>, pattern: Option<&str>) -> String {
    let pattern = pattern.filter(|pattern| !pattern.contains('{')).unwrap_or("snap");
    let (before, after) = pattern.split_once("%d").unwrap_or((pattern, ""));
    let spec = request.state.get(request.key).and_then(|stored| read::<WithSnapshots>(stored).ok());
    let names = spec.iter().flat_map(|spec| spec.snapshots.keys());
    let last = names.filter_map(|name| name.strip_prefix(before)?.strip_suffix(after)?.parse::<u32>().ok()).max();
    format!("{before}{}{after}", last.map_or(0, |last| last.saturating_add(1)))
}

/// Brings back a snapshot with its configuration. The entry is never empty: the same one can come back again and again. An
/// instance that is up is ended for it, and started again. An address that another instance has by now does not come back.
///
/// # Errors
/// When there is no such snapshot, when what it refers to is gone or not allowed any more, and that the member of the
/// instance does not answer.
pub fn restore_snapshot(request: &ApiRequest<'_>, name: &str) -> Result<Command, Refusal> {
    restore(request, name, |_, snapshot| snapshot)
}

/// Restores the files of a snapshot, and keeps the present configuration.
///
/// # Errors
/// When there is no such snapshot, and that the member of the instance does not answer.
pub fn restore_root(request: &ApiRequest<'_>, name: &str) -> Result<Command, Refusal> {
    restore(request, name, |now, then| Snapshot {
        instance: InstanceSpec { image: then.instance.image, ..now.content() },
        ..then
    })
}

/// What the command of [`restore_snapshot`] does not restore.
pub fn restore_warnings(command: &Command, name: &str) -> Vec<String> {
    let Command::Write(write) = command else { return Vec::new() };
    let [Change::Put(put)] = &write.changes[..] else { return Vec::new() };
    let Ok(restored) = put.spec.read::<InstanceSpec>() else { return Vec::new() };
    restored.snapshots.get(name).map(|it| addresses::not_restored(&it.instance, &restored)).unwrap_or_default()
}

fn restore(
    request: &ApiRequest<'_>,
    name: &str,
    select: fn(&InstanceSpec, Snapshot) -> Snapshot,
) -> Result<Command, Refusal> {
    let (kind, stored) = guard::at_its_member(request)?;
    let now = typed(stored)?;
    let missing = || Refusal::new(404, format!("Snapshot {}/{name} does not exist", request.key.name));
    let snapshot = &select(&now, now.snapshots.get(name).ok_or_else(missing)?.clone());
    let mut spec = now.restored(snapshot, request.state.revision);
    addresses::avoid_taken(&mut spec, (stored, &now), request.state);
    let mut placements = stored.member_configs();
    for own in placements.values_mut() {
        spec.state = started_again(spec.state, own);
    }
    let mut spec = stored_form(&spec)?;
    snapshot.instance.root_volume.write(&mut spec);
    guard::validate(request, kind, &spec, &placements)?;
    guard::accept(restrict(request.key, &spec, request.state, &BTreeMap::new()))?;
    let outdated = |refusal: Refusal| {
        let (instance, project) = (&request.key.name, request.key.project.option_words());
        refusal.hinting(format!(
            "to keep the present configuration: {}",
            suggest!("restore {} {} --disk-only {}", instance, name, project)
        ))
    };
    let relied_upon = guard::references(request, Some(&stored.spec), &spec).map_err(outdated)?;
    guard::accept(kind.check_with_others(request.key, &spec, &mut &*request.state)).map_err(outdated)?;
    let change = request.put(kind, Stage::Live, spec, placements);
    Ok(request.command(vec![change], relied_upon))
}

/// A stored instance as its type.
pub fn typed(stored: &Object) -> Result<InstanceSpec, Refusal> {
    read(stored)
}

/// The spec of a stored object as a type.
pub fn read<T: DeserializeOwned>(stored: &Object) -> Result<T, Refusal> {
    let unreadable = |cause| Refusal::new(500, format!("{} cannot be read: {cause}", stored.key));
    stored.spec.read().map_err(unreadable)
}

/// A spec in its stored form.
pub fn stored_form(spec: &impl Serialize) -> Result<Spec, Refusal> {
    Spec::of(spec).map_err(|cause| Refusal::new(500, format!("the object cannot be written: {cause}")))
}

/// LXD's rule for snapshots: their names stand in paths.
pub fn must_be_name(name: &str) -> Result<(), Refusal> {
    let refuse = |why: String| Err(Refusal::new(400, format!("Invalid snapshot name: {why}")));
    match name.chars().find(|letter| matches!(letter, '/' | '?' | '&' | '+' | ' ') || letter.is_control()) {
        _ if name.is_empty() => refuse("It is empty".to_owned()),
        _ if name.len() > NAME_BYTES_MAX => refuse(format!("It is longer than {NAME_BYTES_MAX} bytes")),
        Some(letter) => refuse(format!("Cannot contain {:?}", letter.to_string())),
        None => Ok(()),
    }
}

/// A restricted project has snapshots only where it says so.
pub fn must_be_allowed(request: &ApiRequest<'_>) -> Result<(), Refusal> {
    let project = request.state.get(&Project::key(request.key.project.as_str()));
    let config = project.map(|project| project.spec.config()).unwrap_or_default();
    let is_restricted = config.value("restricted").and_then(read_bool) == Some(true);
    if is_restricted && config.value("restricted.snapshots") != Some("allow") {
        let text = format!("Project {:?} doesn't allow for snapshot creation", request.key.project.as_str());
        return Err(Refusal::new(403, text).hinting("set restricted.snapshots to allow in the project"));
    }
    Ok(())
}
