//! What an apply does to the inventory beside its steps, or without any: it closes the journal of a killed apply, forgets the
//! failures that it has overcome, binds entries to their objects, and records digests.

use std::time::Duration;

use super::calls::CallSubject;
use super::control::ApplyControl;
use super::executor::execute;
use crate::checks::inquiry;
use crate::link::{LastRead, READ_LIMIT, ServerLink};
use crate::mapping::VOLUME_MARK;
use crate::records::inventory::Inventory;
use crate::records::lease::{LockName, ServerLock};
use crate::records::merged_values::EarlierMerges;
use crate::records::values_in_place::{RecordedValues, ValuesInPlace};
use crate::snapshot::ServerSnapshot;
use seedbed_api::PlanRequest;
use seedbed_target::TargetError;

/// How long an apply without changes waits for the lock. That of a killed apply has ended by then.
const TIDYING_WAIT_MAX: Duration = Duration::from_secs(25);

pub async fn lock(link: &ServerLink, control: &ApplyControl) -> Result<ServerLock, TargetError> {
    ServerLock::acquire(
        &link.client.with_timeout(READ_LIMIT),
        LockName::of_applies(link.home().await?),
        &link.holder,
        control,
    )
    .await
}

/// The server once it has finished what a killed apply has begun.
pub async fn at_rest(
    snapshot: ServerSnapshot,
    link: &ServerLink,
    control: &ApplyControl,
) -> Result<ServerSnapshot, TargetError> {
    let open = Inventory::of(&snapshot)?.open;
    if inquiry::wait_for_operations(link, &open.keys, control).await? { link.snapshot().await } else { Ok(snapshot) }
}

/// An inventory with the digests of the values in place.
pub struct UpdatedInventory {
    inventory: Inventory,
    recorded: RecordedValues,
}

impl UpdatedInventory {
    fn of(link: &ServerLink, in_place: &ValuesInPlace, snapshot: &ServerSnapshot) -> Result<Self, TargetError> {
        let mut inventory = Inventory::of(snapshot)?;
        if in_place.has_secrets() {
            inventory.digest_key = link.lasting_digest_key();
        }
        let recorded = inventory.record(in_place);
        Ok(Self { inventory, recorded })
    }

    async fn store(
        &self,
        (link, control): (&ServerLink, &ApplyControl),
        snapshot: &mut ServerSnapshot,
    ) -> Result<(), TargetError> {
        if self.recorded.has_replaced_key {
            control.report(
                "warning: the client of an earlier apply can no longer compare these secrets: give all clients one history.key",
            );
        }
        link.store(snapshot.inventory.insert(self.inventory.text())).await
    }
}

/// The inventory as an apply without changes leaves it; `None` if that has nothing to close or to record.
pub fn tidy_inventory(
    link: &ServerLink,
    request: &PlanRequest,
    in_place: &ValuesInPlace,
    snapshot: &ServerSnapshot,
) -> Result<Option<UpdatedInventory>, TargetError> {
    let mut updated = UpdatedInventory::of(link, in_place, snapshot)?;
    let inventory = &mut updated.inventory;
    let superseded = inventory.failures.extract_if(.., |key, failure| failure.is_superseded(key, request)).count();
    let is_due = updated.recorded.has_changed
        || superseded > 0
        || !inventory.open.is_empty()
        || !inventory.missing_marks(&request.desired, snapshot).is_empty();
    Ok(is_due.then_some(updated))
}

/// Stores that inventory, unless another apply is at work: that one closes the journal itself.
pub async fn tidy(
    link: &ServerLink,
    control: &ApplyControl,
    request: &PlanRequest,
    planned: LastRead,
) -> Result<(), TargetError> {
    let Ok(lock) = tokio::time::timeout(TIDYING_WAIT_MAX, lock(link, control)).await else { return Ok(()) };
    let work = async {
        let snapshot = at_rest(link.snapshot().await?, link, control).await?;
        // An apply since the plan may have written other values.
        let is_current = snapshot.inventory == planned.snapshot.inventory;
        let in_place = if is_current { planned.in_place } else { ValuesInPlace::default() };
        store_tidied((link, control), request, &in_place, snapshot).await.map(drop)
    };
    lock?.during(work).await
}

/// The same under the lock. Returns the server afterwards.
pub async fn store_tidied(
    (link, control): (&ServerLink, &ApplyControl),
    request: &PlanRequest,
    in_place: &ValuesInPlace,
    mut snapshot: ServerSnapshot,
) -> Result<ServerSnapshot, TargetError> {
    if let Some(mut updated) = tidy_inventory(link, request, in_place, &snapshot)? {
        bind((link, control), request, &mut updated.inventory, &mut snapshot).await;
        updated.store((link, control), &mut snapshot).await?;
    }
    Ok(snapshot)
}

/// Records the values in place after an apply has written, and the merged values that a rollback has restored.
pub async fn store_digests(
    (link, control): (&ServerLink, &ApplyControl),
    in_place: &ValuesInPlace,
    restored: EarlierMerges,
    snapshot: &mut ServerSnapshot,
) -> Result<(), TargetError> {
    let mut updated = UpdatedInventory::of(link, in_place, snapshot)?;
    let has_restored = updated.inventory.restore_merged(restored);
    if has_restored || updated.recorded.has_changed {
        updated.store((link, control), snapshot).await?;
    }
    Ok(())
}

/// Binds the entries to the objects of the server, and marks the volumes that need it.
pub async fn bind(
    (link, control): (&ServerLink, &ApplyControl),
    request: &PlanRequest,
    inventory: &mut Inventory,
    snapshot: &mut ServerSnapshot,
) {
    inventory.bind(snapshot);
    for (key, mark) in inventory.missing_marks(&request.desired, snapshot) {
        let call = CallSubject { key: &key, is_clustered: snapshot.info.is_clustered }.mark(&mark);
        if let Err(cause) = execute(&link.client.with_timeout(READ_LIMIT), &call).await {
            control.report(&format!("warning: cannot set {VOLUME_MARK} of {key}: {cause}; the next apply tries again"));
        } else if let Some(answers) = snapshot.objects.get_mut(&key) {
            answers.shared["config"][VOLUME_MARK] = mark.as_str().into();
            inventory.entry(&key).mark = Some(mark);
        }
    }
}
