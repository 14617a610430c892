//! The objects, plans and commits of an LXD or Incus, and what an export needs of its last read.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::checks::inquiry;
use crate::events::ServerEvents;
use crate::formation::{self, MemberRemotes, WholePlan};
use crate::info::Info;
use crate::link::{LastRead, READ_LIMIT, ServerLink};
use crate::records::inventory::Inventory;
use crate::records::lease::remove_records;
use crate::records::storage::store_key;
use crate::records::values_in_place::ValuesInPlace;
use crate::snapshot::stale_profiles::StaleProfiles;
use crate::snapshot::{ServerSnapshot, unmanaged};
use crate::write::bookkeeping::{tidy, tidy_inventory};
use crate::write::commit::commit;
use crate::write::control::ApplyControl;
use crate::write::protection;
use crate::{omissions, planning, refusals, view};
use seedbed_api::{ApplyReply, ApplyRequest, ObjectsReply, PlanRequest};
use seedbed_client::Client;
use seedbed_kinds::tables::dialect::Product;
use seedbed_model::{Desired, Key, Revision};
use seedbed_plan::Plan;
use seedbed_target::{ChangeStream as _, SecretsInPlan, TargetCore, TargetError, TargetFuture, WaitSwitch};

/// An LXD or Incus that trusts its client.
pub struct LxdTarget {
    /// The server, when it was detected.
    pub info: Info,
    /// Its product.
    pub product: Product,
    pub(crate) link: ServerLink,
    last: Mutex<Option<LastRead>>,
    stale: Arc<Mutex<StaleProfiles>>,
    pub(crate) control: ApplyControl,
    remotes: OnceLock<MemberRemotes>,
}

impl LxdTarget {
    /// The target behind a client. `holder` names this process in the lock.
    pub fn new(client: &Client, info: Info, product: Product, holder: String) -> Self {
        Self {
            link: ServerLink::new(client, &info, holder),
            info,
            product,
            last: Mutex::new(None),
            stale: Arc::default(),
            control: ApplyControl::default(),
            remotes: OnceLock::new(),
        }
    }

    /// Names the file with the key of the records, for a client that cannot have that of the server.
    #[must_use]
    pub fn with_history_key(mut self, file: Option<PathBuf>) -> Self {
        self.link.history_key = file;
        self
    }

    /// Lets this switch end the waits of its applies.
    #[must_use]
    pub fn with_waits(mut self, waits: Arc<WaitSwitch>) -> Self {
        self.control.waits = waits;
        self
    }

    /// Lets plans and applies bootstrap and join the members that have a `remote`.
    pub fn allow_forming(&self, remotes: MemberRemotes) {
        self.remotes.get_or_init(|| remotes);
    }

    /// Sets the function that gets one line for each wait of a plan or an apply.
    pub fn on_wait(&self, listener: impl Fn(&str) + Send + 'static) {
        self.control.listen(Box::new(listener));
    }

    /// Stands in for the commit of the last plan, if that is empty: closes the journal of a killed apply, forgets the failures
    /// that the request has overcome, and records the missing digests. Usually there are none, and nothing is sent.
    pub(super) async fn tidy_records(&self, request: &PlanRequest) -> Result<(), TargetError> {
        let is_due = |last: &mut LastRead| {
            let tidied = tidy_inventory(request, &last.in_place, &last.snapshot);
            tidied.is_ok_and(|inventory| inventory.is_some())
        };
        let Some(last) = self.last.lock().take_if(is_due) else { return Ok(()) };
        tidy(&self.link, &self.control, request, last).await
    }

    /// Removes the inventory, its key, the guards and the locks. The objects stay, and so does kept data.
    ///
    /// # Errors
    /// When another apply has the lock, or the server refuses.
    pub async fn release(&self) -> Result<(), TargetError> {
        let link = &self.link;
        let from_objects = async {
            let snapshot = link.snapshot().await?;
            if let Some(refusal) = protection::enforce(link, &Inventory::default(), &snapshot).await.pop() {
                return Err(TargetError::not_ready(refusal));
            }
            if snapshot.keys.of_server.is_some() {
                store_key(&link.client, "").await?;
            }
            Ok(())
        };
        remove_records((&link.client, &link.home().await?), &link.holder, from_objects).await
    }

    /// Listens to the changes on the server. While that stream is open, a plan may read only the profiles that its events name.
    pub(super) async fn follow(&self) -> Result<ServerEvents, TargetError> {
        // A restricted client lacks the events of most projects.
        let is_useful = self.info.lists_profiles_slowly() && !self.link.access().await?.is_restricted();
        let events = self.events().await?;
        Ok(if is_useful { events.reporting_to(Arc::clone(&self.stale)) } else { events })
    }

    async fn events(&self) -> Result<ServerEvents, TargetError> {
        let access = self.link.access().await?;
        Ok(ServerEvents::open(&self.link.client, access.home().filter(|_| access.is_restricted())).await?)
    }

    /// Fits the export of the last read to this server, and returns the objects whose names no manifest can have.
    ///
    /// # Errors
    /// When the inventory cannot be read.
    pub fn finish_export(&self, desired: &mut Desired) -> Result<Vec<Key>, TargetError> {
        let last = self.last.lock();
        last.as_ref().map_or(Ok(Vec::new()), |last| view::finish_export(desired, &last.snapshot))
    }

    /// A sentence for each kind of the last read that an export leaves out, and for each that only a further request shows.
    ///
    /// # Errors
    /// When the server does not answer.
    pub async fn omitted_kinds(&self) -> Result<Vec<String>, TargetError> {
        let Some(snapshot) = self.with_last_read(ServerSnapshot::clone) else { return Ok(Vec::new()) };
        let unmanaged = unmanaged::read(&self.link.client.with_timeout(READ_LIMIT), &snapshot).await?;
        Ok(omissions::of_kinds(&snapshot, unmanaged))
    }

    /// A sentence for what the export of the last read lacks of the selected objects, because members have not answered.
    pub fn omitted_by_members(&self, is_selected: &dyn Fn(&Key) -> bool) -> Vec<String> {
        self.with_last_read(|snapshot| omissions::of_members(snapshot, is_selected)).unwrap_or_default()
    }

    /// Reads from the answers that the last call has got.
    pub fn with_last_read<T>(&self, read: impl FnOnce(&ServerSnapshot) -> T) -> Option<T> {
        self.last.lock().as_ref().map(|last| read(&last.snapshot))
    }

    /// All objects as [`TargetCore::read`] gives them, but without failures, and the answers of the server that they are made of.
    ///
    /// # Errors
    /// When the server cannot be read.
    pub async fn read_whole(&self) -> Result<(ObjectsReply, ServerSnapshot), TargetError> {
        let snapshot = self.link.snapshot().await?;
        if let Some(list) = snapshot.unread.first() {
            return Err(TargetError::not_ready(format!("the state of {} is unknown: {list}", self.link.server)));
        }
        if let Some(member) = snapshot.unknown.keys().next() {
            return Err(refusals::unknown_member(member, "read the whole server", &snapshot));
        }
        let reply = view::reply(&snapshot, &Inventory::of(&snapshot)?, &[]);
        *self.last.lock() = Some(LastRead::of(snapshot.clone()));
        Ok((reply, snapshot))
    }

    async fn snapshot_for_plan(&self) -> Result<ServerSnapshot, TargetError> {
        // Both are taken, so that a failed or cancelled read is followed by a whole one.
        let (changed, last) = (self.stale.lock().take(), self.last.lock().take());
        match changed.zip(last) {
            Some((changed, last)) => self.link.snapshot_since(last.snapshot, &changed).await,
            None => self.link.snapshot().await,
        }
    }

    fn keep(&self, read: LastRead) {
        *self.last.lock() = Some(LastRead { at: Some(Instant::now()), ..read });
    }

    async fn objects(&self, keys: &[Key]) -> Result<ObjectsReply, TargetError> {
        let last = self.last.lock().take().filter(LastRead::is_recent);
        let snapshot = match last {
            Some(last) => last.snapshot,
            None => self.link.snapshot().await?,
        };
        let reply = Inventory::of(&snapshot).map(|inventory| view::with_failures(&snapshot, &inventory, keys));
        *self.last.lock() = Some(LastRead::of(snapshot));
        reply
    }
}

impl TargetCore for LxdTarget {
    fn read<'a>(&'a self, keys: &'a [Key]) -> TargetFuture<'a, ObjectsReply> {
        Box::pin(self.objects(keys))
    }

    fn plan(&self, request: PlanRequest, secrets: SecretsInPlan) -> TargetFuture<'_, Plan> {
        Box::pin(async move {
            self.link.expect_pools(&request.desired).await?;
            let mut snapshot = self.snapshot_for_plan().await?;
            let open = Inventory::of(&snapshot)?.open;
            // A plan can be shown while an operation goes on. The commit insists on its end.
            if inquiry::wait_for_operations(&self.link, &open.keys, &self.control).await != Ok(false) {
                snapshot = self.link.snapshot().await?;
            }
            let WholePlan { mut plan, state, .. } =
                formation::plan((&self.link, self.remotes.get()), &request, &snapshot).await?;
            if !request.whole && !plan.barred.is_empty() {
                return Err(TargetError::barred(plan.barred));
            }
            if secrets == SecretsInPlan::Shown {
                plan.reveal(&state);
            }
            let in_place = plan.is_empty().then(|| ValuesInPlace::of(&request, &plan, &state, snapshot.at));
            let planned = planning::keys(&plan);
            self.keep(LastRead { planned, in_place: in_place.unwrap_or_default(), ..LastRead::of(snapshot) });
            Ok(plan)
        })
    }

    fn commit<'a>(&'a self, request: &'a ApplyRequest) -> TargetFuture<'a, ApplyReply> {
        Box::pin(async move {
            let last = self.last.lock().take();
            let (link, control, read) = (&self.link, &self.control, last.as_ref().map(|last| &last.snapshot));
            let rest = match self.remotes.get() {
                Some(remotes) => formation::form((link, remotes, control), request, read).await?,
                None => None,
            };
            let done = commit((link, control), rest.as_ref().unwrap_or(request), last.filter(|_| rest.is_none())).await;
            let (reply, snapshot) = if rest.is_some() { done.map_err(formation::after_forming) } else { done }?;
            self.keep(LastRead::of(snapshot));
            Ok(reply)
        })
    }

    fn wait<'a>(&'a self, keys: &'a [Key], _: Revision, limit: Duration) -> TargetFuture<'a, ObjectsReply> {
        Box::pin(async move {
            let changed = async {
                let change = self.events().await.ok()?.next().await;
                change.map(drop)
            };
            tokio::select! {
                Some(()) = changed => {}
                () = tokio::time::sleep(limit) => {}
            }
            self.objects(keys).await
        })
    }
}
