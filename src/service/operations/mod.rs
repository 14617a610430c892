//! Operations: work that continues after the response.
//!
//! [`Operations::start`] runs a future as an operation of class `task`, and [`Operations::connect`] as one of class
//! `websocket`, whose clients open a websocket for each file descriptor in the response (`exec`, `console`):
//!
//! ```ignore
//! let subject = Subject { cancel: Cancel::AtOnce, ..server.subject("Executing command") };
//! let operation = server.operations.connect(subject, &["0", "1", "2", "control"], async move |handle, mut clients| {
//!     let (stdin, control) = (clients.take("0").await?, clients.take("control").await?);
//!     handle.show("progress", "50%");            // published as an event
//!     Ok(Map::from_iter([("return".to_owned(), json!(0))])) // becomes part of the metadata
//! })?;
//! ApiResponse::operation(&operation)
//! ```
//!
//! The id contains the member that runs the operation ([`id`]), so that every member can forward `GET`, `DELETE`,
//! `/wait` and `/websocket` to it. Operations are kept in memory only. The last finished ones stay available for slow
//! clients.

pub mod connections;
pub mod follow;
pub mod handle;
pub mod id;

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;

use parking_lot::Mutex;
use serde_json::{Map, Value};
use tokio::sync::{oneshot, watch};

use self::connections::{Connections, Descriptors};
use self::handle::{Cancel, OperationHandle, Outcome};
use super::access::scope::AccessScope;
use super::events::{Events, rfc3339};
use seedbed_api::{ApiError, Operation, OperationClass, OperationStatus, Socket};
use seedbed_host::{Clock, ClusterClock};
use seedbed_model::{MemberId, MemberName, ProjectName};

/// The number of operations that are kept. LXD drops an operation five seconds after its end, which is too early for
/// slow clients.
const REMEMBERED: usize = 256;

/// The operations of this member by id.
pub struct Operations {
    events: Arc<Events>,
    clock: Arc<ClusterClock>,
    all: Mutex<BTreeMap<String, Arc<Entry>>>,
}

/// The description of an operation; [`Server::subject`](super::server::Server::subject) makes one.
pub struct Subject {
    /// LXD's text, such as `Creating instance`.
    pub description: &'static str,
    /// The paths of the objects that it concerns, by kind, as LXD shows them.
    pub resources: Map<String, Value>,
    /// The project that it belongs to; `None` for the whole server.
    pub project: Option<ProjectName>,
    /// Whether a client may cancel it.
    pub cancel: Cancel,
    /// The member that runs it.
    pub member: (MemberId, MemberName),
}

struct Entry {
    handle: OperationHandle,
    descriptors: Descriptors,
}

impl Operations {
    /// No operations yet. Their changes are published to `events`.
    pub fn new(events: Arc<Events>, clock: Arc<ClusterClock>) -> Self {
        Self { events, clock, all: Mutex::default() }
    }

    /// Runs `work` as an operation, and returns its first state.
    pub fn start<F>(&self, subject: Subject, work: impl FnOnce(OperationHandle) -> F) -> Operation
    where
        F: Future<Output = Outcome> + Send + 'static,
    {
        let entry = self.keep(subject, OperationClass::Task, Descriptors::default());
        entry.handle.run(Box::pin(work(entry.handle.clone())));
        entry.handle.now()
    }

    /// The same for work that communicates with its client over websockets, one for each of these file descriptors.
    /// Only the returned operation has their secrets; lists and events do not.
    ///
    /// # Errors
    /// When the system gives no random numbers.
    pub fn connect<F>(
        &self,
        subject: Subject,
        descriptors: &[&'static str],
        work: impl FnOnce(OperationHandle, Connections) -> F,
    ) -> Result<Operation, ApiError>
    where
        F: Future<Output = Outcome> + Send + 'static,
    {
        let (descriptors, connections, secrets) = connections::open(descriptors)?;
        let entry = self.keep(subject, OperationClass::Websocket, descriptors);
        entry.handle.run(Box::pin(work(entry.handle.clone(), connections)));
        Ok(Operation { metadata: Some(secrets), ..entry.handle.now() })
    }

    /// The channel that takes the websocket for a secret of this operation.
    ///
    /// # Errors
    /// 404 without such an operation, 403 when the secret is wrong or used.
    pub fn slot(&self, id: &str, secret: &str) -> Result<oneshot::Sender<Socket>, ApiError> {
        self.entry(id)?.descriptors.slot(secret)
    }

    /// Cancels an operation.
    ///
    /// # Errors
    /// 404 without such an operation, 400 when it has ended, or cannot be cancelled.
    pub fn cancel(&self, id: &str) -> Result<(), ApiError> {
        self.entry(id)?.handle.cancel()
    }

    /// The operations whose project is wanted. Those of the whole server have none.
    pub fn list(&self, is_wanted: impl Fn(Option<&ProjectName>) -> bool) -> Vec<Operation> {
        self.lock().values().filter(|entry| is_wanted(entry.handle.project())).map(|entry| entry.handle.now()).collect()
    }

    /// Refuses an operation that is beyond a scope.
    ///
    /// # Errors
    /// 404, as if there were no such operation.
    pub fn require_within(&self, id: &str, scope: &AccessScope) -> Result<(), ApiError> {
        let is_within =
            self.entry(id)?.handle.project().map_or(!scope.is_restricted(), |project| scope.includes(project.as_str()));
        if is_within { Ok(()) } else { Err(ApiError::not_found("Operation not found")) }
    }

    /// Watches an operation.
    ///
    /// # Errors
    /// 404.
    pub fn find(&self, id: &str) -> Result<watch::Receiver<Operation>, ApiError> {
        Ok(self.entry(id)?.handle.watch())
    }

    fn entry(&self, id: &str) -> Result<Arc<Entry>, ApiError> {
        self.lock().get(id).cloned().ok_or_else(|| ApiError::not_found("Operation not found"))
    }

    fn keep(&self, subject: Subject, class: OperationClass, descriptors: Descriptors) -> Arc<Entry> {
        let now = rfc3339(self.clock.now());
        let (member, location) = subject.member;
        let status = OperationStatus::Running;
        let operation = Operation {
            id: id::new_id(member),
            class,
            description: subject.description.to_owned(),
            created_at: now.clone(),
            updated_at: now,
            status: status.word().to_owned(),
            status_code: status,
            resources: Some(subject.resources),
            metadata: None,
            may_cancel: subject.cancel != Cancel::Never,
            err: String::new(),
            location: location.0,
        };
        let id = operation.id.clone();
        let handle = OperationHandle::new(operation, subject.cancel, subject.project, (&self.events, &self.clock));
        let entry = Arc::new(Entry { handle, descriptors });
        let mut all = self.lock();
        forget_oldest(&mut all);
        all.insert(id, Arc::clone(&entry));
        entry
    }

    fn lock(&self) -> parking_lot::MutexGuard<'_, BTreeMap<String, Arc<Entry>>> {
        self.all.lock()
    }
}

fn forget_oldest(all: &mut BTreeMap<String, Arc<Entry>>) {
    if all.len() < REMEMBERED {
        return;
    }
    let ended = all.iter().map(|(id, entry)| (id, entry.handle.now())).filter(|(_, now)| now.status_code.is_final());
    let oldest = ended.min_by(|(_, one), (_, other)| one.updated_at.cmp(&other.updated_at));
    if let Some(id) = oldest.map(|(id, _)| id.clone()) {
        all.remove(&id);
    }
}
