//! `seedbed kept` on an LXD or Incus.

use hyper::Method;
use serde_json::{Value, json};

use super::server::LxdTarget;
use crate::mapping::instance::{self, KEPT_SETTINGS};
use crate::mapping::kept::former;
use crate::paths;
use crate::records::entry::InventoryEntry;
use crate::records::inventory::Inventory;
use crate::records::kept::{KeptEntry, KeptPhase, id_of};
use crate::snapshot::ServerSnapshot;
use crate::state;
use crate::write::bookkeeping::{at_rest, store_final};
use crate::write::kept::{KeptStore, KeptTerms, NextRoot};
use crate::write::requests::write;
use seedbed_api::replication::{KeptRestorePost, KeptStatus};
use seedbed_client::ClientError;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::{LossCause, named_retention};
use seedbed_kinds::instance::PowerState;
use seedbed_model::{Key, Management, Spec, Timestamp, suggest};
use seedbed_target::{RefusalKind, RestoredData, TargetError, TargetErrorKind, TargetFuture, TargetKeptData};

impl TargetKeptData for LxdTarget {
    fn kept_data(&self) -> TargetFuture<'_, Vec<KeptStatus>> {
        Box::pin(async move {
            match self.with_last_read(statuses) {
                Some(known) => known,
                None => statuses(&self.link.snapshot().await?),
            }
        })
    }

    fn restore_kept<'a>(&'a self, request: &'a KeptRestorePost) -> TargetFuture<'a, RestoredData> {
        Box::pin(self.link.locked(async move {
            let snapshot = self.at_rest().await?;
            let mut inventory = Inventory::of(&snapshot)?;
            let KeptRestorePost { id, name } = request;
            let entry = recorded(id, &inventory, &snapshot)?;
            let mut store =
                KeptStore { link: &self.link, server: &snapshot, inventory: &mut inventory, stored: &mut None };
            let outcome = match entry.cause {
                _ if !name.is_empty() => return copy(&store, (id, &entry), name).await,
                LossCause::Deleted => undelete(&mut store, (id, &entry)).await,
                LossCause::Rebuilt | LossCause::Overwritten => exchange(&mut store, (id, &entry)).await,
            };
            store.mend().await?;
            store.store().await?;
            let after = self.link.snapshot().await?;
            inventory.bind(&after);
            store_final((&self.link, &self.control), &mut inventory, &after).await?;
            outcome.map_err(|error| TargetError { message: format!("cannot restore {id}: {error}"), ..error })
        }))
    }

    fn delete_kept<'a>(&'a self, id: &'a str) -> TargetFuture<'a, ()> {
        Box::pin(self.link.locked(async move {
            let snapshot = self.at_rest().await?;
            let mut inventory = Inventory::of(&snapshot)?;
            recorded(id, &inventory, &snapshot)?;
            let mut store =
                KeptStore { link: &self.link, server: &snapshot, inventory: &mut inventory, stored: &mut None };
            store.destroy(id).await?;
            Ok(store.store().await?)
        }))
    }
}

impl LxdTarget {
    async fn at_rest(&self) -> Result<ServerSnapshot, TargetError> {
        at_rest(self.link.snapshot().await?, &self.link, &self.control).await
    }
}

/// Objects without an entry are listed too, because no other command shows them.
fn statuses(snapshot: &ServerSnapshot) -> Result<Vec<KeptStatus>, TargetError> {
    if snapshot.kept.is_empty() {
        return Ok(Vec::new());
    }
    let inventory = Inventory::of(snapshot)?;
    let status = |(key, answer): (&Key, &Value)| {
        let id = id_of(key).unwrap_or_default().to_owned();
        let member = snapshot.location(answer).to_string();
        let Some(entry) = inventory.kept.get(&id).filter(|entry| entry.kept_key(&id) == *key) else {
            let unknown = "unknown".to_owned();
            return KeptStatus {
                id,
                instance: key.to_string(),
                member,
                state: "Unrecorded".to_owned(),
                cause: unknown,
                ..KeptStatus::default()
            };
        };
        let state = match entry.phase {
            KeptPhase::Leaving => "Pending",
            KeptPhase::Kept => "Kept",
            KeptPhase::Returning(_) => "Restoring",
        };
        KeptStatus {
            id,
            instance: entry.key.to_string(),
            member,
            state: state.to_owned(),
            bytes: entry.bytes,
            cause: if entry.cause == LossCause::Deleted { "pruned" } else { "rebuilt" }.to_owned(),
            retired_at: Some(rfc3339(entry.at)),
            until: entry.until.map(rfc3339),
            held: inventory.trial.as_ref().is_some_and(|trial| trial.revision <= entry.revision),
            ..KeptStatus::default()
        }
    };
    Ok(snapshot.kept.iter().map(status).collect())
}

fn rfc3339(at: Timestamp) -> String {
    jiff::Timestamp::from_millisecond(at.0).unwrap_or_default().to_string()
}

fn recorded(id: &str, inventory: &Inventory, snapshot: &ServerSnapshot) -> Result<KeptEntry, TargetError> {
    if let Some(entry) = inventory.kept.get(id) {
        return Ok(entry.clone());
    }
    Err(TargetError::invalid(match snapshot.kept.keys().find(|key| id_of(key) == Some(id)) {
        Some(key) => {
            let program = snapshot.info.client_program();
            format!(
                "the inventory has no record of {key}, so Seedbed leaves it alone: rename or delete it with `{program}`"
            )
        }
        None => format!("there is no kept data {id}: list it with `{}`", suggest!("kept list")),
    }))
}

fn conflict(text: String) -> TargetError {
    TargetError::new(TargetErrorKind::Refused(RefusalKind::Conflict), text)
}

fn or_copy(id: &str, why: &str) -> TargetError {
    conflict(format!("{why}; for a copy: {}", suggest!("kept restore {} --as NAME", id)))
}

/// Gives a pruned object its name back, after the volumes that it attaches and that were pruned with it or later.
async fn undelete(store: &mut KeptStore<'_>, (id, entry): (&str, &KeptEntry)) -> Result<RestoredData, TargetError> {
    let snapshot = store.server;
    if snapshot.objects.contains_key(&entry.key) {
        return Err(or_copy(id, &format!("another {} exists", entry.key)));
    }
    let answer = snapshot.kept.get(&entry.kept_key(id)).unwrap_or(&Value::Null);
    let was = former(answer, &entry.before_rename);
    let devices = was["devices"].as_object().into_iter().flat_map(|devices| devices.values());
    let attached: Vec<VolumeName<'_>> =
        devices.filter_map(|device| VolumeName::attached(|key| device[key].as_str())).collect();
    let is_needed = |other: &KeptEntry| {
        let is_there = other.key.location.as_ref().is_none_or(|member| *member == snapshot.location(answer));
        let is_visible = other.key.project == entry.key.project || other.key.project.is_default();
        VolumeName::of(&other.key).is_some_and(|volume| attached.contains(&volume))
            && is_there
            && is_visible
            && other.revision >= entry.revision
            && !snapshot.objects.contains_key(&other.key)
    };
    let mut all: Vec<(String, KeptEntry)> =
        store.inventory.kept.clone().into_iter().filter(|(_, other)| is_needed(other)).collect();
    all.sort_by_key(|(_, volume)| (volume.key.clone(), volume.revision));
    all.dedup_by_key(|(_, volume)| volume.key.clone());
    all.push((id.to_owned(), entry.clone()));
    let mut restored = RestoredData::default();
    for (id, KeptEntry { key, entry, power, .. }) in all {
        store.restore(&id, &key, (&Spec::default(), &Spec::default())).await?;
        // Its source does not declare it, and would prune it again.
        let management = Management { may_delete: false, ..entry.management.clone() };
        *store.inventory.entry(&key) = InventoryEntry { management, has_failed_turn: false, ..entry };
        restored.keys.push(key.to_string());
        if let Err(cause) = store.start(&key, &power).await {
            restored.warnings.push(format!("cannot start {key}: {cause}"));
        }
    }
    Ok(restored)
}

/// Gives a replaced root back to its instance, and keeps the present one.
async fn exchange(store: &mut KeptStore<'_>, (id, entry): (&str, &KeptEntry)) -> Result<RestoredData, TargetError> {
    let snapshot = store.server;
    let is_holder =
        |key: &Key, held: &InventoryEntry| held.origin == entry.entry.origin && snapshot.objects.contains_key(key);
    let holder =
        store.inventory.entries().find(|(key, held)| is_holder(key, held)).map(|(key, held)| (key, held.clone()));
    let (key, held) = holder.ok_or_else(|| or_copy(id, &format!("{} no longer exists", entry.key)))?;
    let [now, kept] =
        [snapshot.objects.get(&key).map(|answers| &answers.shared), snapshot.kept.get(&entry.kept_key(id))];
    let (now, kept) = now.zip(kept).ok_or_else(|| conflict("its member does not answer".to_owned()))?;
    if snapshot.location(now) != snapshot.location(kept)
        || state::kept::pool_of(&key, now) != state::kept::pool_of(&key, kept)
    {
        return Err(or_copy(id, &format!("{key} has moved since")));
    }
    if held.management.protect {
        return Err(conflict(format!(
            "{key} is protected; to remove the protection: {}",
            suggest!("protect {} --off", key)
        )));
    }
    if instance::power(now) != Some(PowerState::Stopped) {
        return Err(conflict(format!("{key} is running; stop it first with `{}`", snapshot.info.client_program())));
    }
    let server = state::object_in(&Key::server(), snapshot);
    let retention = named_retention([server.as_ref().map(|server| &server.spec), None]);
    let terms = KeptTerms {
        recorded_as: &key,
        cause: LossCause::Rebuilt,
        revision: store.inventory.next_revision(),
        until: retention.map(|retention| snapshot.at.after(retention.time)),
        has_default_time: false,
        power: None,
    };
    // It is bound again to whichever root has the name in the end.
    store.inventory.entry(&key).uuid = None;
    let declared = held.digests.unwrap_or_default().config().0.into_keys().collect();
    store.replace_root(&key, (NextRoot::Kept(id), &declared), terms).await?;
    Ok(RestoredData { keys: vec![key.to_string()], warnings: Vec::new() })
}

/// Makes a copy on the same member. That of an instance has nothing that could clash with the original.
async fn copy(store: &KeptStore<'_>, (id, entry): (&str, &KeptEntry), name: &str) -> Result<RestoredData, TargetError> {
    let (kept_key, key) = (entry.kept_key(id), paths::renamed(&entry.key, name));
    if id_of(&key).is_some() || store.server.objects.contains_key(&key) {
        return Err(conflict(format!("cannot copy {id} to {key}: the name is taken or reserved; choose another one")));
    }
    let source = paths::names(&kept_key).1;
    let member = store.server.kept.get(&kept_key).map(|answer| store.server.location(answer));
    let member = member.filter(|_| store.server.info.is_clustered && !store.server.is_of_no_member(&kept_key));
    let mut restored = RestoredData { keys: vec![key.to_string()], warnings: Vec::new() };
    let body = if let Some(volume) = VolumeName::of(&kept_key) {
        json!({ "name": name, "type": "custom", "source": { "type": "copy", "pool": volume.pool, "name": source } })
    } else {
        restored.warnings.push(format!("{key} has its root disk, and no other device or profile"));
        json!({ "name": name, "config": { KEPT_SETTINGS: "" }, "source": { "type": "copy", "source": source } })
    };
    let copied = write(&store.link.client, Method::POST, &paths::of_collection(&key, member.as_ref()), &body).await;
    copied.map_err(|cause: ClientError| conflict(format!("cannot copy {id} to {key}: {cause}")))?;
    Ok(restored)
}
