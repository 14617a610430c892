//! Sets instances and volumes aside, gives them back, and destroys them. The caller has the lock.
//!
//! The rename is the one call that decides where the data is. An entry announces it, and all else follows it. So wherever a
//! client has stopped, [`KeptStore::mend`] can tell what to do from the names on the server.

use std::collections::BTreeSet;
use std::time::Duration;

use hyper::Method;
use serde_json::{Value, json};

use super::calls::{CallSubject, edited};
use super::executor::execute;
use super::requests::{delete, reported, write};
use crate::link::ServerLink;
use crate::mapping::instance::{self, CLOUD_INIT_ID};
use crate::mapping::kept::{changed_by_rename, detached, former, has_other_seed, is_detached, with_root};
use crate::records::entry::InventoryEntry;
use crate::records::inventory::{Inventory, ServiceRecord};
use crate::records::journal::DataIdentity;
use crate::records::kept::{KeptEntry, KeptPhase};
use crate::records::storage::write_record;
use crate::records::volume_marks::new_mark;
use crate::snapshot::ServerSnapshot;
use crate::{paths, records};
use seedbed_client::ClientError;
use seedbed_kinds::data::LossCause;
use seedbed_kinds::instance::PowerState;
use seedbed_model::{Config, Key, MemberName, Revision, Spec, Timestamp, suggest};
use seedbed_plan::effective::is_instance;

/// How long data stays whose deletion the server has refused.
const RETRY_PAUSE: Duration = Duration::from_secs(3600);

/// Why data is set aside, and for how long.
#[derive(Clone, Copy)]
pub struct KeptTerms<'a> {
    /// The key of its object in the inventory. After a rename, that is the earlier one until the change is complete.
    pub recorded_as: &'a Key,
    pub cause: LossCause,
    pub revision: Revision,
    pub until: Option<Timestamp>,
    pub has_default_time: bool,
    /// The power that an instance had before it was stopped for this.
    pub power: Option<PowerState>,
}

/// What takes the place of a root.
pub enum NextRoot<'a> {
    /// A new one from this `source`.
    Image(&'a Value),
    /// The one with this id.
    Kept(&'a str),
}

/// The kept data of a server.
pub struct KeptStore<'a> {
    pub link: &'a ServerLink,
    /// An earlier read. Only its time and the facts about the server are used.
    pub server: &'a ServerSnapshot,
    pub inventory: &'a mut Inventory,
    /// The text of the inventory on the server.
    pub stored: &'a mut Option<String>,
}

impl KeptStore<'_> {
    /// Sets a volume or a stopped instance aside.
    pub async fn prune(&mut self, key: &Key, terms: KeptTerms<'_>) -> Result<(), ClientError> {
        let Some(answer) = self.find(key).await? else { return Ok(()) };
        let id = self.set_aside(key, &answer, terms).await?;
        self.complete(&id);
        Ok(())
    }

    /// Sets a stopped instance aside, and puts one with its settings and another root in its place. `declared` has the keys of
    /// its manifest.
    pub async fn replace_root(
        &mut self,
        key: &Key,
        (next, declared): (NextRoot<'_>, &BTreeSet<String>),
        terms: KeptTerms<'_>,
    ) -> Result<(), ClientError> {
        let answer: Value = self.link.client.get(&self.path(key)).await?;
        let id = self.set_aside(key, &answer, terms).await?;
        match next {
            NextRoot::Kept(kept) => self.bring_back(kept, key, |root| with_root(&answer, Some(root), declared)).await?,
            NextRoot::Image(source) => {
                let mut body = with_root(&answer, None, declared);
                body["name"] = key.name.as_str().into();
                body["type"] = answer["type"].clone();
                body["source"] = source.clone();
                let member = self.server.info.is_clustered.then(|| self.server.location(&answer));
                write(&self.link.client, Method::POST, &paths::of_collection(key, member.as_ref()), &body).await?;
            }
        }
        self.complete(&id);
        Ok(())
    }

    /// Gives pruned data a key. An instance gets the settings that it had, with the difference between `before` and `after`.
    pub async fn restore(&mut self, id: &str, key: &Key, (before, after): (&Spec, &Spec)) -> Result<(), ClientError> {
        let kept_key = self.entry(id)?.kept_key(id);
        self.bring_back(id, key, |former| edited(former, before, after)).await?;
        self.move_service(&kept_key, key);
        Ok(())
    }

    /// Gives a stopped instance this power.
    pub async fn start(&self, key: &Key, power: &str) -> Result<(), ClientError> {
        for call in self.subject(key).power(PowerState::Stopped.word(), power) {
            execute(&self.link.client, &call).await?;
        }
        Ok(())
    }

    /// Destroys kept data, unless its name belongs to other data by now.
    pub async fn destroy(&mut self, id: &str) -> Result<(), ClientError> {
        let entry = self.entry(id)?;
        let key = entry.kept_key(id);
        if self.find(&key).await?.is_some_and(|answer| entry.identity.is_of(&answer)) {
            delete(&self.link.client, &self.path(&key)).await?;
        }
        self.inventory.kept.remove(id);
        Ok(())
    }

    /// Destroys the data whose time is over, unless a trial may want it. Returns a line about each.
    pub async fn destroy_expired(&mut self) -> Vec<String> {
        let is_due = |entry: &KeptEntry| self.inventory.trial.is_none() && entry.is_expired(self.server.at);
        let expired = self.inventory.kept.iter().filter(|(_, entry)| is_due(entry));
        let mut lines = Vec::new();
        for (id, key) in expired.map(|(id, entry)| (id.clone(), entry.key.clone())).collect::<Vec<_>>() {
            let Err(cause) = self.destroy(&id).await else {
                lines.push(format!("The time of the kept data {id} of {key} is over, and it is destroyed."));
                continue;
            };
            let command = suggest!("kept delete {}", id);
            lines.push(format!("warning: cannot destroy the kept data {id}: {cause}; to try again: {command}"));
            // Otherwise every later command would take the lock for it.
            let entry = self.inventory.kept.get_mut(&id).filter(|_| cause.status().is_some());
            entry.into_iter().for_each(|entry| entry.until = Some(self.server.at.after(RETRY_PAUSE)));
        }
        lines
    }

    /// Ends what was begun. A return is taken back, a prune is completed, and a root returns unless another has its place.
    pub async fn mend(&mut self) -> Result<(), ClientError> {
        for (id, entry) in self.inventory.kept.clone() {
            if let KeptPhase::Returning(key) = &entry.phase {
                self.take_return_back(&id, key).await?;
            }
        }
        for (id, entry) in
            self.inventory.kept.clone().into_iter().filter(|(_, entry)| entry.phase == KeptPhase::Leaving)
        {
            let Some(answer) = self.find(&entry.kept_key(&id)).await? else {
                self.inventory.kept.remove(&id);
                continue;
            };
            if entry.cause != LossCause::Deleted && self.find(&entry.key).await?.is_none() {
                match self.bring_back(&id, &entry.key, Value::clone).await {
                    Err(refusal) if refusal.status().is_some() => self.take_return_back(&id, &entry.key).await?,
                    outcome => outcome?,
                }
                continue;
            }
            match self.detach(&entry.kept_key(&id), &answer).await {
                Err(error) if error.status().is_none() => return Err(error),
                // One that the server does not let go of its devices is kept with them.
                _ => self.complete(&id),
            }
        }
        Ok(())
    }

    /// Writes the inventory if the server has another one.
    pub async fn store(&mut self) -> Result<(), ClientError> {
        let text = self.inventory.text();
        if self.stored.as_ref() != Some(&text) {
            let profile = paths::profile(&self.server.access.home().unwrap_or_default(), records::INVENTORY);
            write_record(&self.link.client, &profile, &text).await?;
            *self.stored = Some(text);
        }
        Ok(())
    }

    /// Returns the id.
    async fn set_aside(&mut self, key: &Key, answer: &Value, terms: KeptTerms<'_>) -> Result<String, ClientError> {
        let KeptTerms { recorded_as, cause, revision, until, has_default_time, power } = terms;
        let held = self.inventory.get(recorded_as).cloned().unwrap_or_default();
        let entry = KeptEntry {
            key: key.clone(),
            cause,
            identity: self.identify(key, answer).await?,
            phase: KeptPhase::Leaving,
            revision,
            at: self.server.at,
            until,
            has_default_time,
            power: power.or_else(|| instance::power(answer)).map(|power| power.word().to_owned()).unwrap_or_default(),
            before_rename: changed_by_rename(answer),
            bytes: self.size(key).await,
            entry: InventoryEntry { origin: self.inventory.origin(recorded_as), awaits_rebuild: None, ..held },
        };
        let id = entry.new_id();
        let kept_key = entry.kept_key(&id);
        self.inventory.kept.insert(id.clone(), entry);
        self.store().await?;
        self.rename(key, &kept_key).await?;
        if is_instance(key) {
            self.detach(&kept_key, &self.link.client.get(&self.path(&kept_key)).await?).await?;
        }
        Ok(id)
    }

    async fn detach(&self, key: &Key, answer: &Value) -> Result<(), ClientError> {
        if !is_instance(key) || is_detached(answer) {
            return Ok(());
        }
        write(&self.link.client, Method::PUT, &self.path(key), &detached(answer)).await
    }

    fn complete(&mut self, id: &str) {
        let Some(entry) = self.inventory.kept.get_mut(id) else { return };
        entry.phase = KeptPhase::Kept;
        if entry.cause == LossCause::Deleted {
            let (key, kept_key) = (entry.key.clone(), entry.kept_key(id));
            self.move_service(&key, &kept_key);
        }
    }

    /// What is known of the files in a root goes with it.
    fn move_service(&mut self, from: &Key, to: &Key) {
        let record = self.inventory.set_service(from, ServiceRecord::default());
        self.inventory.set_service(to, record);
    }

    /// `settings` makes the body for an instance from the settings that it had.
    async fn bring_back(
        &mut self,
        id: &str,
        key: &Key,
        settings: impl FnOnce(&Value) -> Value,
    ) -> Result<(), ClientError> {
        let entry = self.entry(id)?;
        let kept_key = entry.kept_key(id);
        if !self.find(&kept_key).await?.is_some_and(|answer| entry.identity.is_of(&answer)) {
            return Err(reported(&json!(409), &format!("{kept_key} was deleted or replaced")));
        }
        self.set_phase(id, KeptPhase::Returning(key.clone()));
        self.store().await?;
        self.rename(&kept_key, key).await?;
        if is_instance(key) {
            let now: Value = self.link.client.get(&self.path(key)).await?;
            let was = former(&now, &entry.before_rename);
            self.attach(key, (&now, &was), settings(&was)).await?;
        }
        self.inventory.kept.remove(id);
        Ok(())
    }

    /// Gives an instance its settings, and then the id of cloud-init that it had. A restricted project refuses the second.
    async fn attach(&self, key: &Key, (now, was): (&Value, &Value), mut body: Value) -> Result<(), ClientError> {
        let id = body["config"][CLOUD_INIT_ID].take();
        let is_same_guest = id != was["config"][CLOUD_INIT_ID] || !has_other_seed(was, &body);
        body["config"][CLOUD_INIT_ID] = now["config"][CLOUD_INIT_ID].as_str().unwrap_or_default().into();
        write(&self.link.client, Method::PUT, &self.path(key), &body).await?;
        let Some(id) = id.as_str().filter(|_| is_same_guest) else { return Ok(()) };
        let call = self.subject(key).set_keys(&Config::default(), &[(CLOUD_INIT_ID, id)].into());
        match execute(&self.link.client, &call).await {
            Err(refusal) if refusal.status().is_some() => Ok(()),
            outcome => outcome,
        }
    }

    async fn take_return_back(&mut self, id: &str, key: &Key) -> Result<(), ClientError> {
        let entry = self.entry(id)?;
        match self.find(key).await?.filter(|answer| entry.identity.is_of(answer)) {
            Some(answer) if is_detached(&answer) => self.rename(key, &entry.kept_key(id)).await?,
            Some(_) => drop(self.inventory.kept.remove(id)),
            None => {}
        }
        self.set_phase(id, KeptPhase::Kept);
        Ok(())
    }

    fn set_phase(&mut self, id: &str, phase: KeptPhase) {
        if let Some(entry) = self.inventory.kept.get_mut(id) {
            entry.phase = phase;
        }
    }

    /// A volume that has no identity gets a mark.
    async fn identify(&self, key: &Key, answer: &Value) -> Result<DataIdentity, ClientError> {
        let mut identity = DataIdentity::of(answer);
        if identity == DataIdentity::default() {
            let mark = identity.mark.insert(new_mark(key, self.server));
            execute(&self.link.client, &self.subject(key).mark(mark)).await?;
        }
        Ok(identity)
    }

    /// A `dir` pool knows the size only with quotas.
    async fn size(&self, key: &Key) -> Option<u64> {
        let state: Value = self.link.client.get(&paths::below_object(key, "/state", self.member(key))).await.ok()?;
        let bytes = state["disk"]["root"]["usage"].as_u64().or(state["usage"]["used"].as_u64());
        // Some servers write -1 as an unsigned number.
        bytes.filter(|bytes| (1..u64::MAX).contains(bytes))
    }

    async fn rename(&self, from: &Key, to: &Key) -> Result<(), ClientError> {
        write(&self.link.client, Method::POST, &self.path(from), &json!({ "name": paths::names(to).1 })).await
    }

    async fn find(&self, key: &Key) -> Result<Option<Value>, ClientError> {
        match self.link.client.get(&self.path(key)).await {
            Err(error) if error.status() == Some(404) => Ok(None),
            answer => answer.map(Some),
        }
    }

    fn entry(&self, id: &str) -> Result<KeptEntry, ClientError> {
        self.inventory
            .kept
            .get(id)
            .cloned()
            .ok_or_else(|| reported(&json!(409), &format!("there is no kept data {id}")))
    }

    fn path(&self, key: &Key) -> String {
        paths::of_object(key, self.member(key))
    }

    fn member<'k>(&self, key: &'k Key) -> Option<&'k MemberName> {
        key.location.as_ref().filter(|_| self.server.info.is_clustered)
    }

    fn subject<'k>(&self, key: &'k Key) -> CallSubject<'k> {
        CallSubject { key, is_clustered: self.server.info.is_clustered }
    }
}
