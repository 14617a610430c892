//! Warnings for what a client cannot guarantee on a server. Pure.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_api::PlanRequest;
use seedbed_kinds::instance::service::{FILES, files};
use seedbed_model::{Change, Code, FieldPath, Finding, Key, printable, suggest};
use seedbed_plan::{Action, Plan, PlannedChange};

use crate::planned::writes;
use crate::records::inventory::Inventory;
use crate::snapshot::ServerSnapshot;

/// Those of a plan.
pub fn of_plan(plan: &Plan, request: &PlanRequest, inventory: &Inventory, snapshot: &ServerSnapshot) -> Vec<Finding> {
    let mut warnings = Vec::new();
    for key in plan.changes.iter().filter(|it| it.action == Action::Delete).map(|it| &it.key) {
        if inventory.needs_mark(key, snapshot) {
            let text =
                format!("{key}: no apply has marked this volume yet, so it is pruned even if it was recreated by hand");
            warnings.push(Code::HandEdits.warning(text));
        }
    }
    if let Some(project) = snapshot.other_inventory.as_ref().filter(|_| snapshot.inventory.is_none()) {
        let text =
            format!("this client starts a new inventory, and prunes nothing that is recorded in the project {project}");
        warnings.push(Code::NotPruned.warning(text));
    }
    for (key, _) in inventory.failures.iter().filter(|(key, it)| it.source.is_none() && it.is_superseded(key, request))
    {
        if key.parse().is_ok_and(|key| !request.desired.declares(&key)) {
            let text = format!("an earlier apply could not create {key}, and `status` omits that after this apply");
            warnings.push(Code::PartlyApplied.warning(text).helping("if it is still wanted, apply its manifest again"));
        }
    }
    warnings.extend(plan.changes.iter().flat_map(of_hidden_files));
    warnings.extend(plan.changes.iter().flat_map(|change| of_unreadable_commands(change, inventory)));
    warnings.extend(of_released(plan, request, inventory));
    warnings
}

/// The declared files in directories on which the init of most images mounts a tmpfs. They are written before it starts.
fn of_hidden_files(change: &PlannedChange) -> Vec<Finding> {
    let written = change.fields.iter().filter(|field| field.after.is_some());
    let paths = written.filter_map(|field| files::path_of_text(&field.path));
    let warning = |path: &str| {
        let directory = ["/tmp/", "/run/", "/dev/"].into_iter().find(|directory| path.starts_with(directory))?;
        let text =
            format!("{}: a mount on {directory} may hide {} when the instance boots", change.key, printable(path));
        Some(Code::InvalidFile.warning(text).helping("declare the file in a directory that lasts, such as /usr/local"))
    };
    paths.filter_map(warning).collect()
}

/// The files that a change deletes, and whose `on_change` is encrypted with a key that this client lacks.
fn of_unreadable_commands(change: &PlannedChange, inventory: &Inventory) -> Vec<Finding> {
    let is_deleted = |path: &String| {
        let permission = FieldPath::new(&[FILES, path, "delete"]);
        change.fields.iter().any(|field| field.path == permission && field.after.is_none())
    };
    let warning = |path: String| {
        let text = format!(
            "{}: this client cannot read the `on_change` of {}, and does not run it",
            change.key,
            printable(&path)
        );
        Code::InvalidFile.warning(text).helping("apply on the machine that has the `history.key` of the last apply")
    };
    inventory.service(&change.stored_key()).sealed_commands.into_keys().filter(is_deleted).map(warning).collect()
}

/// A controller adopts the declared objects that have no owner.
fn of_released(plan: &Plan, request: &PlanRequest, inventory: &Inventory) -> Vec<Finding> {
    if !request.sync_policy.take_over || request.sync_policy.source.is_some() {
        return Vec::new();
    }
    let warning = |source: String| {
        let text = format!("a controller of the source `{source}` takes back the objects that its manifests declare");
        Code::OtherSource
            .warning(text)
            .helping(format!("remove them there, or: {}", suggest!("source suspend {} --for TIME", source)))
    };
    owners(&writes(plan), inventory).into_iter().map(warning).collect()
}

/// Those of a rollback with these writes.
pub fn of_rollback(writes: &BTreeMap<Key, Change>, inventory: &Inventory) -> Vec<Finding> {
    let warning = |source: String| {
        Code::OtherSource.warning(format!(
            "a controller of the source `{source}` would undo this rollback, and so would an apply: revert its manifests"
        ))
    };
    owners(writes, inventory).into_iter().map(warning).collect()
}

/// The sources that own the written objects, before or after the writes.
pub fn owners(writes: &BTreeMap<Key, Change>, inventory: &Inventory) -> BTreeSet<String> {
    let mut sources = BTreeSet::new();
    for (key, change) in writes {
        sources.extend(inventory.get(key).and_then(|entry| entry.management.source.clone()));
        if let Change::Put(put) = change {
            sources.extend(put.management.as_ref().and_then(|management| management.source.clone()));
        }
    }
    sources
}
