//! Owners, protection, holds and the history. All of them are in the inventory, and only protection reaches the objects of users.

use super::server::LxdTarget;
use crate::checks::volume_guards;
use crate::records::entry::InventoryEntry;
use crate::records::history::PastApply;
use crate::records::inventory::Inventory;
use crate::snapshot::ServerSnapshot;
use crate::write::bookkeeping::at_rest;
use crate::write::protection;
use seedbed_api::ManageRequest;
use seedbed_kinds::directives::prunes_strictly;
use seedbed_kinds::hold::HoldSpec;
use seedbed_model::{Key, Revision, Spec, Timestamp, suggest};
use seedbed_target::{
    HistoryEntry, SecretsInPlan, TargetError, TargetFuture, TargetHistory, TargetOwnership, hold_object,
};

impl TargetOwnership for LxdTarget {
    fn manage<'a>(&'a self, request: &'a ManageRequest) -> TargetFuture<'a, ()> {
        Box::pin(self.change_inventory(move |inventory, snapshot| {
            for key in &request.keys {
                let key = stored_key(key, snapshot)?;
                if request.protect == Some(true) {
                    check_protectable(&key, snapshot)?;
                }
                let InventoryEntry { management, digests, .. } = inventory.entry(&key);
                if let Some(source) = &request.source {
                    management.may_delete &= management.source == request.source || !prunes_strictly(digests.as_ref());
                    management.source = Some(source.clone()).filter(|name| !name.is_empty());
                }
                management.protect = request.protect.unwrap_or(management.protect);
            }
            Ok(())
        }))
    }

    fn holds(&self) -> TargetFuture<'_, Vec<HoldSpec>> {
        Box::pin(
            async move { Ok(self.inventory().await?.holds.values().filter_map(|hold| hold.read().ok()).collect()) },
        )
    }

    fn hold<'a>(&'a self, key: &'a Key, until: Timestamp, reason: &'a str) -> TargetFuture<'a, ()> {
        Box::pin(self.change_inventory(move |inventory, snapshot| {
            let key = stored_key(key, snapshot)?;
            let hold = Spec::of(&hold_object(&key, until, reason))
                .map_err(|cause| TargetError::invalid(format!("cannot hold {key}: {cause}")))?;
            inventory.holds.insert(key.to_string(), hold);
            Ok(())
        }))
    }

    fn release_hold<'a>(&'a self, key: &'a Key) -> TargetFuture<'a, ()> {
        Box::pin(self.change_inventory(move |inventory, _| {
            inventory.holds.remove(&key.to_string());
            Ok(())
        }))
    }
}

impl TargetHistory for LxdTarget {
    fn history(&self) -> TargetFuture<'_, Vec<HistoryEntry>> {
        Box::pin(async move { Ok(self.inventory().await?.history.iter().map(PastApply::view).collect()) })
    }

    /// The history has no values, and so no secrets.
    fn past_apply(&self, revision: Revision, _: SecretsInPlan) -> TargetFuture<'_, HistoryEntry> {
        Box::pin(async move {
            let found = self.history().await?.into_iter().find(|apply| apply.revision == revision);
            found.ok_or_else(|| {
                TargetError::invalid(format!(
                    "the history has no revision {revision}: list them with `{}`",
                    suggest!("history")
                ))
            })
        })
    }
}

impl LxdTarget {
    pub(super) async fn inventory(&self) -> Result<Inventory, TargetError> {
        Inventory::of(&self.link.snapshot().await?)
    }

    async fn change_inventory(
        &self,
        change: impl FnOnce(&mut Inventory, &ServerSnapshot) -> Result<(), TargetError>,
    ) -> Result<(), TargetError> {
        let locked = async {
            let snapshot = at_rest(self.link.snapshot().await?, &self.link, &self.control).await?;
            let mut inventory = Inventory::of(&snapshot)?;
            change(&mut inventory, &snapshot)?;
            inventory.bind(&snapshot);
            self.link.store(&inventory.text()).await?;
            let refusal = protection::enforce(&self.link, &inventory, &snapshot).await.pop();
            refusal.map_or(Ok(()), |refusal| Err(TargetError::not_ready(refusal)))
        };
        self.link.locked(locked).await
    }
}

fn check_protectable(key: &Key, snapshot: &ServerSnapshot) -> Result<(), TargetError> {
    match volume_guards::obstacle(key, snapshot.project_spec(&key.project).as_ref()) {
        Some(why) => Err(TargetError::invalid(format!("{why}; {}", volume_guards::REMEDY))),
        None => Ok(()),
    }
}

/// The key of an object that exists. Its member may be left out when only one has an object of the name.
fn stored_key(key: &Key, snapshot: &ServerSnapshot) -> Result<Key, TargetError> {
    let found: Vec<&Key> = snapshot.objects.keys().filter(|it| *it == key || it.unlocated() == *key).collect();
    match found.as_slice() {
        [only] => Ok((*only).clone()),
        [] => Err(TargetError::invalid(format!("there is no {key}: list the objects with `{}`", suggest!("status")))),
        [first, ..] => Err(TargetError::invalid(format!("several members have {key}: name one, as in {first}"))),
    }
}
