//! What was applied to a server: for each object its owner and its last declaration, the holds, and the history.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::digests;
use super::entry::InventoryEntry;
use super::history::{self, PastApply};
use super::journal::{ApplyFailure, ApplyJournal, DataIdentity, OpenWork, WriteIntent};
use super::kept::{KeptEntry, KeptPhase};
use super::keys::RecordKeys;
use super::object_version::VersionComparison;
use super::secret_digests::DigestKey;
use super::settle::{self, IntentOutcome};
use super::trial::OpenTrial;
use super::undo;
use crate::mapping::{self, instance};
use crate::snapshot::ServerSnapshot;
use crate::state::{self, HIDDEN};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::hold::{self, Hold};
use seedbed_kinds::instance::service::file_record::FileRecord;
use seedbed_kinds::instance::{PowerState, power};
use seedbed_kinds::project::Project;
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::{self as kinds, Resource as _, secrets};
use seedbed_model::{
    ClusterState, CollectMap as _, Condition, ConditionState, Declared, Desired, Generation, Key, Object, Placement,
    ReasonCode, Revision, Spec, decode, suggest,
};
use seedbed_plan::effective;
use seedbed_target::{RefusalKind, TargetError, TargetErrorKind};

/// The latest format. A later one is refused, because writing it back would lose what it has added. 2 is that of
/// [a list of parts](super::parts).
const FORMAT: u32 = 3;
/// The format of an inventory without kept data, an open trial or encrypted commands.
const PLAIN_FORMAT: u32 = 1;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Inventory {
    /// The number of applies.
    pub revision: Revision,
    /// By the texts of their keys.
    objects: BTreeMap<String, InventoryEntry>,
    /// The specs of the holds, by the texts of the held keys.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub holds: BTreeMap<String, Spec>,
    /// The instances that need a restart and do not allow one, by the texts of their keys, each with the time of its start.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    outdated: BTreeMap<String, String>,
    /// Newest first.
    pub history: Vec<PastApply>,
    /// The apply that is being made. It is stored only until that ends, and every reader settles it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub journal: Option<ApplyJournal>,
    /// The instances that an apply stops for a step, by the texts of their keys.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub paused: BTreeSet<String>,
    /// Why the last apply of an object has failed, by the texts of the keys.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub failures: BTreeMap<String, ApplyFailure>,
    /// What is remembered of the files and the health checks of instances, by the texts of their keys.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    services: BTreeMap<String, ServiceRecord>,
    /// The data that was set aside, by its ids.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub kept: BTreeMap<String, KeptEntry>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trial: Option<OpenTrial>,
    /// What was open when the inventory was read.
    #[serde(skip)]
    pub open: OpenWork,
    /// The salt of password hashes: the fingerprint of the server's certificate.
    #[serde(skip)]
    salt: String,
    /// This client's key for the digests of secrets.
    #[serde(skip)]
    pub digest_key: Option<DigestKey>,
    /// This client's keys for the encrypted records.
    #[serde(skip)]
    pub keys: RecordKeys,
    /// Whether the stored text has commands as they are, or records under the key of a file, which the next write changes.
    #[serde(skip)]
    pub awaits_sealing: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ServiceRecord {
    #[serde(flatten)]
    pub files: FileRecord,
    /// Whether an apply has changed the instance, and its health check has not passed since.
    pub awaits_health: bool,
    /// Whether that apply has created it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_new: bool,
    /// By their paths, the commands of deletable files that are [encrypted](super::sealed_commands).
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub sealed_commands: BTreeMap<String, String>,
}

impl Inventory {
    /// The inventory as it is stored, opened with the keys of this client.
    pub fn stored(snapshot: &ServerSnapshot) -> Result<Self, TargetError> {
        let read = snapshot.inventory.as_deref().map_or_else(|| Ok(Self::default()), Self::parse).map_err(|cause| {
            let (server, remedy) =
                (snapshot.info.display_name(), format!("to start without it: {}", suggest!("remote release")));
            TargetError::new(
                TargetErrorKind::Refused(RefusalKind::Conflict),
                format!("cannot read the profile {} of {server}: {cause}; {remedy}", super::INVENTORY),
            )
        })?;
        let salt = snapshot.info.fingerprint.clone();
        let keys = snapshot.keys.clone();
        let mut inventory = Self { salt, digest_key: keys.digest_key(), keys, ..read };
        inventory.take_over_records();
        Ok(inventory)
    }

    /// Opens the commands, and puts the records that the key of a file has encrypted under that of the server.
    fn take_over_records(&mut self) {
        self.awaits_sealing = self.services.values().any(ServiceRecord::has_commands);
        self.services.values_mut().for_each(|record| record.open_commands(&self.keys));
        let running = self.journal.iter_mut().map(|journal| &mut journal.apply);
        for apply in self.history.iter_mut().chain(running) {
            let label = undo::label(apply.revision);
            if let Some(sealed) = apply.undo.as_deref().and_then(|sealed| self.keys.taken_over(&label, sealed)) {
                apply.undo = Some(sealed);
                self.awaits_sealing = true;
            }
        }
    }

    /// The same with its journal settled, and without the entries of objects that were replaced by hand.
    pub fn of(snapshot: &ServerSnapshot) -> Result<Self, TargetError> {
        let mut inventory = Self::stored(snapshot)?;
        for (key, mut entry) in std::mem::take(&mut inventory.objects) {
            inventory.objects.insert(state::declared::current_key(key, entry.digests.as_mut(), snapshot), entry);
        }
        for (key, mut hold) in std::mem::take(&mut inventory.holds) {
            let key = state::declared::current_key(key, None, snapshot);
            hold.0.insert("key".to_owned(), key.as_str().into());
            inventory.holds.insert(key, hold);
        }
        inventory.open = inventory.settle(snapshot);
        inventory.paused.clear();
        inventory.follow_renames(snapshot);
        inventory.objects.retain(|key, entry| {
            let Ok(key) = key.parse() else { return true };
            entry.uuid.as_deref().zip(uuid(snapshot, &key)).is_none_or(|(then, now)| then == now)
                && entry.created_at.zip(created_at(snapshot, &key)).is_none_or(|(then, now)| then == now)
        });
        inventory
            .objects
            .retain(|key, entry| entry.left.is_none() || !key.parse().is_ok_and(|key| is_gone(&key, snapshot)));
        inventory.check_marks(snapshot);
        inventory.forget_missing_kept(snapshot);
        let is_kept = |key: &str| key.parse().is_ok_and(|key| snapshot.kept.contains_key(&key));
        inventory.services.retain(|key, _| answer(snapshot, key).is_some() || is_kept(key));
        inventory.outdated.retain(|key, then| key.parse().is_ok_and(|key| started_at(snapshot, &key) == Some(then)));
        Ok(inventory)
    }

    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let value: Value = decode::text(text).map_err(|cause| cause.to_string())?;
        if value["format"].as_u64().is_some_and(|format| format > u64::from(FORMAT)) {
            return Err("a newer version of Seedbed has written it".to_owned());
        }
        decode::value(&value).map_err(|cause| cause.to_string())
    }

    pub fn text(&self) -> String {
        let sealed = |(key, record): (&String, &ServiceRecord)| (key.clone(), record.sealed(&self.keys));
        let services: BTreeMap<String, ServiceRecord> = self.services.iter().map(sealed).collect_map();
        let has_commands = services.values().any(|record| !record.sealed_commands.is_empty());
        let is_plain = self.kept.is_empty() && self.trial.is_none() && !has_commands;
        let mut value = json!(self);
        value["format"] = json!(if is_plain { PLAIN_FORMAT } else { FORMAT });
        if !services.is_empty() {
            value["services"] = json!(services);
        }
        value.to_string()
    }

    /// The revision of the apply that is being made, or else of the next one.
    pub fn next_revision(&self) -> Revision {
        Revision(self.revision.0 + 1)
    }

    pub fn get(&self, key: &Key) -> Option<&InventoryEntry> {
        self.objects.get(&key.to_string())
    }

    pub fn entry(&mut self, key: &Key) -> &mut InventoryEntry {
        self.objects.entry(key.to_string()).or_default()
    }

    pub(super) fn remove(&mut self, key: &Key) {
        self.objects.remove(&key.to_string());
    }

    pub fn service(&self, instance: &Key) -> ServiceRecord {
        self.services.get(&instance.to_string()).cloned().unwrap_or_default()
    }

    /// Returns the record that it replaces.
    pub fn set_service(&mut self, instance: &Key, record: ServiceRecord) -> ServiceRecord {
        let replaced = match record == ServiceRecord::default() {
            true => self.services.remove(&instance.to_string()),
            false => self.services.insert(instance.to_string(), record),
        };
        replaced.unwrap_or_default()
    }

    pub fn entries(&self) -> impl Iterator<Item = (Key, &InventoryEntry)> {
        self.objects.iter().filter_map(|(key, entry)| Some((key.parse().ok()?, entry)))
    }

    /// Puts the running apply into the history, whatever becomes of it: a rollback needs its record to restore the files.
    pub fn note_files_changed(&mut self, instance: &Key) {
        if let Some(ApplyJournal { apply, intents }) = &mut self.journal
            && let Some(intent) = intents.get(&instance.to_string())
        {
            apply.add_begun(&intent.change, intent.is_repair);
        }
    }

    /// Records a change that is complete, and closes its intent.
    pub fn fulfil(&mut self, key: &Key, intent: &WriteIntent) {
        let origin = self.new_origin(intent.earlier_key().as_ref().unwrap_or(key));
        let key = key.to_string();
        let held = self.objects.remove(intent.from.as_ref().unwrap_or(&key));
        if let Some(mut management) = intent.management.clone() {
            // What was deleted by hand and is created again is another object.
            let mut entry = held.filter(|_| intent.before.exists()).unwrap_or_default();
            if intent.is_copied || intent.identity.is_some() {
                let DataIdentity { uuid, created_at, mark } = intent.identity.clone().unwrap_or_default();
                (entry.uuid, entry.created_at, entry.mark) = (uuid, created_at, mark);
            }
            // Its apply was cut off before it saw the data, so the name may belong to other data by now.
            management.may_delete &= !intent.awaits_identity();
            let has_files = |old: &Key| effective::is_instance(old) || VolumeName::of(old).is_some();
            entry.earlier_keys.extend(intent.earlier_key().filter(has_files).map(|old| old.to_string()));
            entry.earlier_keys.remove(&key);
            entry.origin = entry.origin.or_else(|| intent.origin.clone()).or(origin);
            entry.secrets.clone_from(&intent.secrets);
            self.objects.insert(
                key.clone(),
                InventoryEntry { digests: intent.digests.clone(), management, left: None, ..entry },
            );
        }
        self.outdated.extend(intent.outdated.clone());
        if let Some(journal) = &mut self.journal {
            journal.intents.remove(&key);
            journal.apply.add(&intent.change, intent.is_repair);
        }
    }

    /// Closes the journal, by what the server has now. Returns what was open.
    pub fn settle(&mut self, snapshot: &ServerSnapshot) -> OpenWork {
        let mut open =
            OpenWork { keys: self.paused.iter().filter_map(|key| key.parse().ok()).collect(), ..OpenWork::default() };
        if self.journal.is_some() || !self.failures.is_empty() {
            let state = state::of(snapshot);
            for (key, intent) in self.journal.as_mut().map(|it| std::mem::take(&mut it.intents)).unwrap_or_default() {
                let Ok(key) = key.parse() else { continue };
                open.keys.extend(intent.earlier_key());
                open.unwritten.extend((!self.settle_intent(&key, intent, &state)).then(|| key.clone()));
                open.keys.push(key);
            }
            // A failure says nothing about an object that has changed since.
            self.failures.retain(|key, failure| {
                let object = key.parse().ok().and_then(|key| state.get(&key));
                failure.after.compare(object, self.digest_key.as_ref()) != VersionComparison::Changed
            });
        }
        if let Some(ApplyJournal { apply, .. }) = self.journal.take() {
            (open.by, open.is_unfinished) = (Some(apply.by.clone()), apply.is_unfinished);
            if !apply.is_empty() {
                self.revision = apply.revision;
                history::add(&mut self.history, apply);
            }
        }
        for key in self.paused.iter().filter(|key| answer(snapshot, key).is_some_and(|it| !is_up(it))) {
            self.objects.entry(key.clone()).or_default().has_failed_turn = true;
        }
        for (key, entry) in self.objects.iter_mut().filter(|(_, entry)| entry.has_failed_turn) {
            entry.has_failed_turn = !answer(snapshot, key).is_some_and(is_up);
        }
        open
    }

    /// Returns whether the server is known to have taken any part of the change.
    fn settle_intent(&mut self, key: &Key, mut intent: WriteIntent, state: &ClusterState) -> bool {
        let stored = intent.earlier_key().filter(|old| state.get(old).is_some()).unwrap_or_else(|| key.clone());
        let held = self.get(intent.earlier_key().as_ref().unwrap_or(key)).and_then(|entry| entry.digests.clone());
        let object = state.get(&stored);
        let outcome = settle::outcome(key, &intent, state, self.digest_key.as_ref());
        let is_written = outcome == IntentOutcome::Written;
        if is_written {
            if let Some((object, digests)) = object.zip(intent.digests.as_mut()) {
                let held = held.filter(|_| intent.before.exists()).unwrap_or_default();
                settle::keep_unwritten(digests, &held, (object, intent.root.as_deref()));
            }
            self.fulfil(key, &intent);
        } else if let Some(held) = self.objects.get_mut(&stored.to_string()).and_then(|it| it.digests.as_mut()) {
            intent.digests.iter().for_each(|intended| settle::doubt_passwords(held, intended));
        }
        if outcome == IntentOutcome::SecretInDoubt {
            self.doubt_secrets(key, &intent);
        }
        if let Some((object, passing)) = object.zip(intent.passing.as_ref()) {
            settle::keep_stored(self.entry(&stored).digests.get_or_insert_default(), passing, object);
        }
        is_written
    }

    /// Allows for both values of a secret: it stays hidden, has no digest, and a rollback restores the earlier one.
    fn doubt_secrets(&mut self, key: &Key, intent: &WriteIntent) {
        let entry = self.entry(key);
        entry.secrets = None;
        let marked = intent.digests.iter().flat_map(secrets::marked).map(str::to_owned);
        secrets::mark(entry.digests.get_or_insert_default(), marked);
        self.outdated.extend(intent.outdated.clone());
        if let Some(journal) = &mut self.journal {
            journal.apply.add(&intent.change, intent.is_repair);
        }
    }

    /// Binds the entries to the objects that a server has now.
    pub fn bind(&mut self, snapshot: &ServerSnapshot) {
        for (key, entry) in self.objects.iter_mut().filter(|(_, entry)| entry.uuid.is_none()) {
            let Ok(key) = key.parse() else { continue };
            entry.uuid = uuid(snapshot, &key).map(str::to_owned);
            entry.created_at = entry.created_at.or_else(|| created_at(snapshot, &key)).filter(|_| entry.uuid.is_none());
        }
    }

    /// Whether a client has not completed the calls for an entry.
    pub fn has_unfinished_kept(&self) -> bool {
        self.kept.values().any(|entry| entry.phase != KeptPhase::Kept)
    }

    /// Forgets the entries whose objects somebody has deleted, renamed or replaced.
    fn forget_missing_kept(&mut self, snapshot: &ServerSnapshot) {
        self.kept.retain(|id, entry| {
            let key = entry.kept_key(id);
            match snapshot.kept.get(&key) {
                _ if entry.phase != KeptPhase::Kept => true,
                Some(answer) => entry.identity.is_of(answer) || snapshot.is_on_unknown_member(answer),
                None => snapshot.unread_list(&key).is_some() || !snapshot.access.may_write(&key),
            }
        });
    }

    /// Forgets the rebuilds that earlier applies have not got to.
    pub fn cancel_rebuilds(&mut self) {
        self.objects.values_mut().for_each(|entry| entry.awaits_rebuild = None);
    }

    /// A declaration as this inventory records it.
    pub fn digests(&self, key: &Key, declaration: &Spec) -> Spec {
        digests::of(key, declaration, &self.salt)
    }

    /// The state of a server with its owners, holds and last declarations.
    pub fn state(&self, snapshot: &ServerSnapshot, desired: &Desired) -> ClusterState {
        let mut state = ClusterState { revision: self.revision, ..state::of(snapshot) };
        let declarations = declarations(desired, &state);
        for (key, object) in &mut state.objects {
            let recorded = self.get(key).and_then(|entry| entry.digests.as_ref());
            let declared = declarations.get(key).or_else(|| declarations.get(&key.unlocated()));
            state::exclude_secrets_from_generation(object, [recorded, declared.map(|declared| &declared.spec)]);
        }
        for (key, entry) in self.entries() {
            entry.management.source.iter().for_each(|source| add_source(&mut state, source));
            let Some(object) = state.objects.get_mut(&key) else { continue };
            object.management = entry.management.clone();
            if entry.has_failed_turn && !power::is_up(object) {
                object.placements.values_mut().for_each(|it| it.observed = Generation(0));
                set_condition(
                    object,
                    ConditionState::Stalled,
                    ReasonCode::RestartFailed,
                    "an apply has stopped it, and could not start it again",
                );
            }
            let declared = declarations.get(&key).or_else(|| declarations.get(&key.unlocated())).copied();
            if let Some(digests) = &entry.digests {
                self.reveal_passwords(object, digests, declared);
                object.applied = Some(digests::restored(object, digests, declared));
            }
        }
        for (key, object) in &mut state.objects {
            own_empty_fields(object, declarations.get(key).or_else(|| declarations.get(&key.unlocated())).copied());
        }
        for key in self.outdated.keys().filter_map(|key| key.parse().ok()) {
            let Some(instance) = state.objects.get_mut(&key) else { continue };
            let message = "an apply has changed keys that need a restart";
            set_condition(instance, ConditionState::Ready, ReasonCode::RestartNeeded, message);
        }
        for (key, entry) in self.entries().filter(|(_, entry)| !entry.has_failed_turn) {
            let is_owed = entry.awaits_rebuild.is_some() && entry.awaits_rebuild.as_deref() == uuid(snapshot, &key);
            let Some(instance) = state.objects.get_mut(&key).filter(|_| is_owed) else { continue };
            let message = "an apply has changed keys that need a rebuild";
            set_condition(instance, ConditionState::Ready, ReasonCode::RebuildFailed, message);
        }
        state.objects.extend(self.hold_records().map(|hold| (hold.key.clone(), hold)));
        state
    }

    /// The holds, as a Seedbed cluster stores them.
    pub fn hold_records(&self) -> impl Iterator<Item = Object> + '_ {
        self.holds.iter().filter_map(|(held, spec)| {
            let key = Hold::key(&hold::name_of(&held.parse().ok()?));
            Some(state::record(key, spec.clone()))
        })
    }

    /// Replaces the hidden passwords by the declared ones, if those are the ones that were applied.
    fn reveal_passwords(&self, object: &mut Object, recorded: &Spec, declared: Option<&Declared>) {
        for (name, password) in declared.into_iter().flat_map(|declared| declared.spec.config_entries()) {
            if !digests::is_hidden(&object.key, name) {
                continue;
            }
            let config = object.spec.config();
            let is_applied = || recorded.config().value(name) == Some(&digests::password_hash(password, &self.salt));
            if config.value(name) == Some(HIDDEN) && is_applied() {
                object.spec.set_config(&config.overlaid(&[(name, password)].into()));
            }
        }
    }
}

/// The declarations by the keys of their objects: a project without the feature declares those of the default project.
pub fn declarations<'a>(desired: &'a Desired, state: &ClusterState) -> BTreeMap<Key, &'a Declared> {
    desired.objects.iter().map(|(key, declared)| (effective_key(key, state), declared)).collect_map()
}

/// The key of the object that a declared key stands for.
pub fn effective_key(key: &Key, state: &ClusterState) -> Key {
    kinds::effective_key(key, |project| Some(state.get(&Project::key(project.as_str()))?.spec.config()))
}

/// On a server, a source is only the name of an owner. It needs no grants, because it acts with the rights of its user.
pub fn add_source(state: &mut ClusterState, name: &str) {
    let (key, spec) = (SourceKind::key(name), Spec([("raw".to_owned(), json!(true))].into_iter().collect_map()));
    state.objects.entry(key.clone()).or_insert_with(|| state::record(key, spec));
}

/// Makes the planner remove what an object has in the fields that are [declared empty](mapping::declared_empty): it removes
/// what the last declaration had.
fn own_empty_fields(object: &mut Object, declared: Option<&Declared>) {
    if let Some(applied) = &mut object.applied {
        let recorded: Vec<String> = mapping::declared_empty(applied).map(|(field, _)| field.clone()).collect();
        applied.0.retain(|field, _| !recorded.contains(field));
    }
    for (field, _) in declared.into_iter().flat_map(|declared| mapping::declared_empty(&declared.spec)) {
        let Some(held) = object.spec.0.get(field) else { continue };
        object.applied.get_or_insert_default().0.insert(field.clone(), held.clone());
    }
}

fn set_condition(object: &mut Object, state: ConditionState, reason: ReasonCode, message: &str) {
    for Placement { condition, .. } in object.placements.values_mut() {
        *condition =
            Condition { message: message.to_owned(), ..Condition::plain(state, reason.as_str(), condition.since) };
    }
}

/// Instances have one, and the volumes of newer servers.
pub fn uuid<'a>(snapshot: &'a ServerSnapshot, key: &Key) -> Option<&'a str> {
    snapshot.objects.get(key)?.shared["config"]["volatile.uuid"].as_str()
}

pub(super) fn created_at(snapshot: &ServerSnapshot, key: &Key) -> Option<i64> {
    let text = snapshot.objects.get(key)?.shared["created_at"].as_str().filter(|_| VolumeName::of(key).is_some())?;
    Some(text.parse::<jiff::Timestamp>().ok()?.as_millisecond())
}

/// Whether the server is known not to have an object.
fn is_gone(key: &Key, snapshot: &ServerSnapshot) -> bool {
    let is_listed =
        snapshot.unread_list(key).is_none() && snapshot.access.may_write(key) && snapshot.unknown.is_empty();
    is_listed && state::object_in(key, snapshot).is_none()
}

fn answer<'a>(snapshot: &'a ServerSnapshot, key: &str) -> Option<&'a Value> {
    Some(&snapshot.objects.get(&key.parse().ok()?)?.shared)
}

fn is_up(answer: &Value) -> bool {
    instance::power(answer).is_some_and(|it| it != PowerState::Stopped)
}

/// When an instance was started; `None` unless it runs.
pub fn started_at<'a>(snapshot: &'a ServerSnapshot, key: &Key) -> Option<&'a str> {
    let answer = &snapshot.objects.get(key)?.shared;
    answer["last_used_at"].as_str().filter(|_| is_up(answer))
}
