//! Snapshots that no client asks for by itself: those of a schedule, and those before a start.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use parking_lot::Mutex;

use super::{EXPIRY, NewSnapshot, begin_with_expiry};
use seedbed_api::{ApiError, InstanceSnapshotsPost};
use seedbed_host::{HostError, HostFuture, StartSnapshots};
use seedbed_model::{Key, ReasonCode, Spec};
use seedbed_service::access::caller::Caller;
use seedbed_service::commit::settle;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::server::ServerCore;

/// A snapshot that takes longer is given up.
const SNAPSHOT_MAX: Duration = Duration::from_secs(3600);

/// A start waits this long for the cluster, which may have no leader at a boot.
const COMMIT_MAX: Duration = Duration::from_secs(10);

/// Records the snapshots of `@startup` for the instances of this member.
#[derive(Default)]
pub struct StartupSnapshots {
    server: OnceLock<Weak<ServerCore>>,
    /// The instances whose start has had its turn and has not succeeded yet, each with the snapshot, if that was recorded.
    starting: Mutex<BTreeMap<Key, Option<NewSnapshot>>>,
}

impl StartupSnapshots {
    /// Gives it the member, which is built with it.
    pub fn attach(&self, server: &Arc<ServerCore>) {
        self.server.get_or_init(|| Arc::downgrade(server));
    }

    fn server(&self) -> Option<Arc<ServerCore>> {
        self.server.get()?.upgrade()
    }
}

impl StartSnapshots for StartupSnapshots {
    fn request<'a>(&'a self, instance: &'a Key) -> HostFuture<'a, Option<Spec>> {
        Box::pin(async move {
            let (Some(server), Some(path)) = (self.server(), ObjectPath::of(instance)) else { return Ok(None) };
            match self.starting.lock().entry(instance.clone()) {
                Entry::Occupied(_) => return Ok(None),
                Entry::Vacant(turn) => drop(turn.insert(None)),
            }
            let snapshot = committed(begin(&server, &path)).await?;
            self.starting.lock().insert(instance.clone(), Some(snapshot));
            Ok(path.object(&server.replica.store()).ok().map(|object| object.spec))
        })
    }

    fn withdraw<'a>(&'a self, instance: &'a Key, cause: &'a HostError) -> HostFuture<'a, ()> {
        Box::pin(async move {
            let snapshot = self.starting.lock().get_mut(instance).and_then(Option::take);
            let (Some(server), Some(snapshot)) = (self.server(), snapshot) else { return Ok(()) };
            committed(snapshot.take_back(&server, &caller(&server), ApiError::bad_request(cause.to_string()))).await
        })
    }

    fn note_start(&self, instance: &Key) {
        self.starting.lock().remove(instance);
    }
}

async fn committed<T>(commit: impl Future<Output = Result<T, ApiError>>) -> Result<T, HostError> {
    let outcome = tokio::time::timeout(COMMIT_MAX, commit).await.map_err(|_| "the cluster does not answer".to_owned());
    let outcome = outcome.and_then(|answer| answer.map_err(|error| error.message));
    outcome.map_err(|cause| HostError::transient("take a snapshot", ReasonCode::IoFailed, cause))
}

fn caller(server: &ServerCore) -> Caller {
    Caller::Member(server.replica.node().name.clone())
}

/// Asks for a snapshot with the usual name and expiry.
async fn begin(server: &ServerCore, path: &ObjectPath) -> Result<NewSnapshot, ApiError> {
    begin_with_expiry(server, &caller(server), path, &InstanceSnapshotsPost::default(), &[EXPIRY]).await
}

/// Makes a snapshot with the usual name and expiry, and waits for it.
///
/// # Errors
/// Why it was not made.
pub async fn snapshot(server: &ServerCore, key: &Key) -> Result<(), ApiError> {
    let Some(path) = ObjectPath::of(key) else { return Ok(()) };
    let snapshot = begin(server, &path).await?;
    let Err(error) = settle(&server.replica.store(), std::slice::from_ref(key), SNAPSHOT_MAX).await else {
        return Ok(());
    };
    snapshot.take_back(server, &caller(server), error).await
}
