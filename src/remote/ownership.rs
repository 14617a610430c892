//! Owners, protection, holds and the history. All of them are in the inventory, so none writes to the objects of users.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::checks::cautions;
use crate::planned;
use crate::records::inventory::{Inventory, InventoryEntry};
use crate::snapshot::ServerSnapshot;
use crate::target::LxdTarget;
use crate::write::bookkeeping::at_rest;
use seedbed_api::ManageRequest;
use seedbed_kinds::directives::prunes_strictly;
use seedbed_model::{Key, Spec};
use seedbed_plan::Plan;
use seedbed_sync::TargetError;

#[expect(clippy::missing_errors_doc, reason = "all fail when the server cannot be read, or refuses the inventory")]
impl LxdTarget {
    /// Changes the owner or the protection of objects.
    pub async fn manage(&self, request: &ManageRequest) -> Result<(), TargetError> {
        self.change_inventory(|inventory, snapshot| {
            for key in &request.keys {
                let InventoryEntry { management, digests, .. } = inventory.entry(&stored_key(key, snapshot)?);
                if let Some(source) = &request.source {
                    management.may_delete &= management.source == request.source || !prunes_strictly(digests.as_ref());
                    management.source = Some(source.clone()).filter(|name| !name.is_empty());
                }
                management.protect = request.protect.unwrap_or(management.protect);
            }
            Ok(())
        })
        .await
    }

    /// The holds, in the form of a Seedbed cluster.
    pub async fn holds(&self) -> Result<Vec<Value>, TargetError> {
        Ok(self.inventory().await?.holds.values().map(|hold| json!(hold)).collect())
    }

    /// Sets the hold on an object, or ends it.
    pub async fn set_hold(&self, key: &Key, hold: Option<Spec>) -> Result<(), TargetError> {
        self.change_inventory(|inventory, snapshot| {
            match hold {
                Some(mut hold) => {
                    let key = stored_key(key, snapshot)?.to_string();
                    hold.0.insert("key".to_owned(), key.as_str().into());
                    inventory.holds.insert(key, hold)
                }
                None => inventory.holds.remove(&key.to_string()),
            };
            Ok(())
        })
        .await
    }

    /// The sources whose objects a plan changes.
    pub async fn owners_in(&self, plan: &Plan) -> Result<BTreeSet<String>, TargetError> {
        Ok(cautions::owners(&planned::writes(plan), &self.inventory().await?))
    }

    /// The past applies with their changes, newest first, in the form of a Seedbed cluster.
    pub async fn history(&self) -> Result<Vec<Value>, TargetError> {
        Ok(self.inventory().await?.history.iter().map(|apply| apply.view()).collect())
    }

    async fn inventory(&self) -> Result<Inventory, TargetError> {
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
            self.link.store(&inventory.text()).await
        };
        self.link.locked(locked).await
    }
}

/// The key of an object that exists. Its member may be left out when only one has an object of the name.
fn stored_key(key: &Key, snapshot: &ServerSnapshot) -> Result<Key, TargetError> {
    let found: Vec<&Key> = snapshot.objects.keys().filter(|it| *it == key || it.unlocated() == *key).collect();
    match found.as_slice() {
        [only] => Ok((*only).clone()),
        [] => Err(TargetError::invalid(format!("there is no {key}: list the objects with `seedbed status`"))),
        [first, ..] => Err(TargetError::invalid(format!("several members have {key}: name one, as in {first}"))),
    }
}
