//! The loop of the leader: it keeps the replication records as the keys say, and forwards with their instances.

mod wanted;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use crate::failover::switchover;
use crate::records::{self, ALL_KINDS, CheckedChange, StoredReplication};
use crate::state::ReplicationService;
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::network_forward::NetworkForward;
use seedbed_kinds::replication::{MEMBERS, Replication, TARGET_INSTANCE};
use seedbed_kinds::standby::InstanceFiles;
use seedbed_model::{ClusterState, Expect, Key, Liveness, Object, Revision};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::commit::read_kinds;
use seedbed_service::store_failed;
use seedbed_store::{TopicSubscription, block_in_place};

use seedbed_kinds::profile::is_heritable;

/// The pause between two rounds, in which a burst of changes ends.
const SETTLE: Duration = Duration::from_millis(300);
/// Whether a member answers is no change of the state.
const RECHECK: Duration = Duration::from_secs(10);

/// The loop.
pub struct RecordLoop {
    service: Arc<ReplicationService>,
    /// The objects that use this feature. While there are none, a round reads only what has changed.
    users: BTreeSet<Key>,
    seen: Option<Revision>,
}

impl RecordLoop {
    pub fn new(service: Arc<ReplicationService>) -> Self {
        Self { service, users: BTreeSet::new(), seen: None }
    }

    fn is_in_use(&mut self) -> Result<bool, ApiError> {
        let store = self.service.server.replica.store();
        // An apply may change thousands of profiles. Their text shows that they need not be parsed.
        let is_plain = |key: &Key| {
            let lacks_keys = |text: String| !text.contains(MEMBERS) && !text.contains(TARGET_INSTANCE);
            is_heritable(key)
                && !self.users.contains(key)
                && store.spec_text(key).is_ok_and(|it| it.is_some_and(lacks_keys))
        };
        let is_wanted = |key: &Key| ALL_KINDS.contains(&key.kind.as_str()) && !is_plain(key);
        let since = self.seen.map(|seen| block_in_place(|| store.changes_among(seen, &is_wanted)));
        let (changed, is_all) = match since.transpose().map_err(store_failed)?.flatten() {
            Some(changed) => (changed, false),
            None => read_kinds(&store, &ALL_KINDS, None).map_err(store_failed)?,
        };
        self.seen = Some(changed.revision);
        self.users.retain(|key| !is_all && !changed.objects.contains_key(key));
        let uses = |object: &Object| {
            let has = |key| object.spec.0.get("config").is_some_and(|config| config.get(key).is_some());
            has(MEMBERS) || has(TARGET_INSTANCE) || Replication::of(object).is_some()
        };
        self.users.extend(changed.objects.into_values().flatten().filter(uses).map(|object| object.key));
        Ok(!self.users.is_empty())
    }
}

impl BackgroundLoop for RecordLoop {
    const SCHEDULE: Schedule = Schedule {
        settle: SETTLE,
        is_leader_only: true,
        is_cancellable: true,
        ..Schedule::named("replication-records")
    };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.service.server.replica.store().changes(&ALL_KINDS))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        if !self.is_in_use()? {
            return Ok(NextRound::OnChange);
        }
        let server = &self.service.server;
        let state = records::read_current(&server.replica, &ALL_KINDS).await?;
        // A forward comes first and as a pair, so that the limit of an entry does not part it.
        let forwards =
            state.of_kind(NetworkForward::KIND).map(|it| wanted::follow(it, &state)).find(|it| !it.is_empty());
        records::commit(server, forwards.into_iter().flatten().chain(changes(&state, &server.replica.liveness())))
            .await?;
        for StoredReplication { it, .. } in StoredReplication::all(&state) {
            if it.resumes_as.is_some() && !server.replica.liveness().is_reachable(&it.standby) {
                switchover::abandon(server, &it, records::AUTHOR).await?;
            }
        }
        Ok(NextRound::After(RECHECK))
    }
}

/// The changes of the records.
fn changes(state: &ClusterState, liveness: &Liveness) -> Vec<CheckedChange> {
    let (all, mut changes, mut needed) = (InstanceFiles::all(state), Vec::new(), BTreeSet::new());
    for files in &all {
        let key = Replication::key(&files.instance.key);
        let stored = state.get(&key).and_then(StoredReplication::of);
        let Some(record) = wanted::record(files, stored.as_ref().map(|it| &it.it), (&all, state), liveness) else {
            continue;
        };
        match stored {
            Some(stored) => changes.extend((stored.it != record).then(|| stored.change_to(&record))),
            None => changes.push((Expect::absent(key.clone()), records::put(key.clone(), &record))),
        }
        needed.insert(key);
    }
    changes.extend(state.of_kind(Replication::KIND).filter(|it| !needed.contains(&it.key)).map(records::forget));
    changes
}
