//! What an apply does to the inventory beside its steps, or without any: it closes the journal of a killed apply, forgets the
//! failures that it has overcome, binds entries to their objects, and records digests.

use std::time::Duration;

use super::calls::CallSubject;
use super::control::ApplyControl;
use super::executor::execute;
use super::kept::KeptStore;
use super::protection;
use crate::checks::inquiry;
use crate::link::{LastRead, READ_LIMIT, ServerLink};
use crate::mapping::VOLUME_MARK;
use crate::records::inventory::Inventory;
use crate::records::kept::KeptPhase;
use crate::records::lease::{LockName, ServerLock};
use crate::records::merged_values::EarlierMerges;
use crate::records::values_in_place::ValuesInPlace;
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
    let inventory = Inventory::of(&snapshot)?;
    let unfinished = inventory.kept.iter().filter(|(_, entry)| entry.phase != KeptPhase::Kept);
    let mut keys = inventory.open.keys.clone();
    keys.extend(unfinished.flat_map(|(id, entry)| [entry.key.clone(), entry.kept_key(id)]));
    let snapshot =
        if inquiry::wait_for_operations(link, &keys, control).await? { link.snapshot().await? } else { snapshot };
    if !inventory.has_unfinished_kept() {
        return Ok(snapshot);
    }
    // The journal is settled afterwards, when each object has its name.
    let mut inventory = Inventory::stored(&snapshot)?;
    let mut store = KeptStore { link, server: &snapshot, inventory: &mut inventory, stored: &mut None };
    let mended = async { store.mend().await.and(store.store().await) }.await;
    mended.map_err(|cause| {
        TargetError::not_ready(format!("cannot finish what an earlier apply has set aside: {cause}"))
    })?;
    link.snapshot().await
}

/// Stores the inventory at the end of some work, and returns its text. It first destroys the kept data whose time is over, and
/// afterwards gives the protected objects their guards.
pub async fn store_final(
    (link, control): (&ServerLink, &ApplyControl),
    inventory: &mut Inventory,
    snapshot: &ServerSnapshot,
) -> Result<String, TargetError> {
    let destroyed = KeptStore { link, server: snapshot, inventory, stored: &mut None }.destroy_expired().await;
    destroyed.iter().for_each(|line| control.report(line));
    let text = inventory.text();
    link.store(&text).await?;
    let refusals = protection::enforce(link, inventory, snapshot).await;
    refusals.iter().for_each(|refusal| control.report(&format!("warning: {refusal}")));
    Ok(text)
}

/// Whether an apply without changes has to create the key of the records.
fn lacks_key(inventory: &Inventory, in_place: &ValuesInPlace, snapshot: &ServerSnapshot) -> bool {
    let keys = &inventory.keys;
    let has_records = inventory.awaits_sealing || keys.of_file.is_some() && !inventory.history.is_empty();
    let may_have_one = keys.of_server.is_none() && (keys.of_file.is_none() || !snapshot.access.is_restricted());
    may_have_one && (has_records || in_place.has_secrets())
}

/// The inventory as an apply without changes leaves it; `None` if that has nothing to close or to record.
pub fn tidy_inventory(
    request: &PlanRequest,
    in_place: &ValuesInPlace,
    snapshot: &ServerSnapshot,
) -> Result<Option<Inventory>, TargetError> {
    let mut inventory = Inventory::of(snapshot)?;
    let has_recorded = inventory.record(in_place);
    let superseded = inventory.failures.extract_if(.., |key, failure| failure.is_superseded(key, request)).count();
    let is_due = has_recorded
        || superseded > 0
        || inventory.awaits_sealing
        || lacks_key(&inventory, in_place, snapshot)
        || !inventory.open.is_empty()
        || !inventory.missing_marks(&request.desired, snapshot).is_empty()
        || !protection::calls(&inventory, snapshot).is_empty();
    Ok(is_due.then_some(inventory))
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
    if lacks_key(&Inventory::stored(&snapshot)?, in_place, &snapshot) {
        link.create_key(&mut snapshot).await?;
    }
    if let Some(mut inventory) = tidy_inventory(request, in_place, &snapshot)? {
        bind((link, control), request, &mut inventory, &mut snapshot).await;
        snapshot.inventory = Some(store_final((link, control), &mut inventory, &snapshot).await?);
    }
    Ok(snapshot)
}

/// Records the values in place after an apply has written, and the merged values that a rollback has restored.
pub async fn store_digests(
    link: &ServerLink,
    in_place: &ValuesInPlace,
    restored: EarlierMerges,
    snapshot: &mut ServerSnapshot,
) -> Result<(), TargetError> {
    let mut inventory = Inventory::of(snapshot)?;
    let has_recorded = inventory.record(in_place);
    if inventory.restore_merged(restored) || has_recorded {
        link.store(snapshot.inventory.insert(inventory.text())).await?;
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
