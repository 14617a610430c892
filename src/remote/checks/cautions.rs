//! Warnings for what a client cannot guarantee on a server. Pure.

use seedbed_api::PlanRequest;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_model::{Code, Finding};
use seedbed_plan::{Action, Plan, PlannedChange};

use crate::records::inventory::Inventory;
use crate::snapshot::ServerSnapshot;

/// Those of a plan.
pub fn of_plan(plan: &Plan, request: &PlanRequest, inventory: &Inventory, snapshot: &ServerSnapshot) -> Vec<Finding> {
    let mut warnings = Vec::from_iter(request.back_to.and_then(|_| of_rollback(plan, inventory)));
    for key in plan.changes.iter().filter(|it| it.action == Action::Delete).map(|it| &it.key) {
        // LXD 5.0.2 dates every volume to the year 1.
        if VolumeName::of(key).is_some()
            && inventory.get(key).is_some_and(|it| it.uuid.is_none() && it.created_at.is_none_or(|at| at <= 0))
        {
            let text =
                format!("{key}: the server gives volumes no identity, so one that was recreated by hand is pruned too");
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
    warnings.extend(plan.changes.iter().filter_map(|it| of_oci_rebuild(it, request, snapshot)));
    warnings
}

/// Incus copies the command of an OCI image into the instance when it creates that, and a rebuild keeps the copy.
fn of_oci_rebuild(change: &PlannedChange, request: &PlanRequest, snapshot: &ServerSnapshot) -> Option<Finding> {
    let declared = request.desired.objects.get(&change.key).filter(|_| change.is_rebuild())?.spec.config();
    let stored = &snapshot.objects.get(&change.stored_key())?.shared["config"];
    let mut kept = Vec::from(["oci.entrypoint", "oci.cwd", "oci.uid", "oci.gid"]);
    kept.retain(|key| stored.get(key).is_some() && !declared.contains_key(*key));
    let help = format!("to use the image's values, declare each key as empty: {}: \"\"", kept.first()?);
    let text = format!("{} keeps {} of its earlier image", change.key, kept.join(", "));
    Some(Code::NotAppliedToLxd.warning(text).helping(help))
}

fn of_rollback(plan: &Plan, inventory: &Inventory) -> Option<Finding> {
    let source = plan.changes.iter().find_map(|it| inventory.get(&it.stored_key())?.management.source.as_ref())?;
    let text =
        format!("a controller of the source `{source}` would undo this rollback: stop it, or revert its manifests");
    Some(Code::OtherSource.warning(text))
}
