//! The handle of one operation, which its work uses to publish progress and to learn of cancellation.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use serde_json::{Map, Value};
use tokio::sync::watch;
use tokio::time::timeout;

use crate::events::{Events, rfc3339};
use seedbed_api::{ApiError, Operation, OperationStatus};
use seedbed_host::{Clock, ClusterClock, task};
use seedbed_model::{CollectMap as _, HintReader, ProjectName};

/// The outcome of an operation: further metadata, or the error.
pub type Outcome = Result<Map<String, Value>, ApiError>;

/// The metadata of an operation that has succeeded with these warnings. The commands of Seedbed print them.
pub fn with_warnings(warnings: Vec<String>) -> Map<String, Value> {
    (!warnings.is_empty()).then(|| ("warnings".to_owned(), warnings.into())).into_iter().collect_map()
}

/// Whether and how a client may cancel an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cancel {
    /// It cannot be cancelled.
    Never,
    /// The future of the work is dropped. What it holds must clean up in `Drop`.
    AtOnce,
    /// The work waits for [`OperationHandle::cancelled`] and ends by itself; after this time it is dropped.
    Within(Duration),
}

/// The handle of an operation. Clones share it.
#[derive(Clone)]
pub struct OperationHandle {
    cancel: Cancel,
    project: Option<ProjectName>,
    events: Arc<Events>,
    clock: Arc<ClusterClock>,
    operation: watch::Sender<Operation>,
}

impl OperationHandle {
    pub(super) fn new(
        operation: Operation,
        cancel: Cancel,
        project: Option<ProjectName>,
        (events, clock): (&Arc<Events>, &Arc<ClusterClock>),
    ) -> Self {
        events.operation(&operation, project.as_ref());
        let (events, clock) = (Arc::clone(events), Arc::clone(clock));
        Self { cancel, project, events, clock, operation: watch::Sender::new(operation) }
    }

    /// Sets a key of the metadata, such as `download_progress`.
    pub fn show(&self, key: &str, value: impl Into<Value>) {
        let value = value.into();
        self.change(|operation| drop(operation.metadata.get_or_insert_default().insert(key.to_owned(), value)));
    }

    /// Waits until a client cancels the operation.
    pub async fn cancelled(&self) {
        // This handle has the sender, so that waiting cannot fail.
        let mut operation = self.watch();
        let _cancelled = operation.wait_for(|operation| operation.status_code == OperationStatus::Cancelling).await;
    }

    /// The project that the operation belongs to; `None` for the whole server.
    pub(super) fn project(&self) -> Option<&ProjectName> {
        self.project.as_ref()
    }

    pub(super) fn now(&self) -> Operation {
        self.operation.borrow().clone()
    }

    pub(super) fn watch(&self) -> watch::Receiver<Operation> {
        self.operation.subscribe()
    }

    pub(super) fn cancel(&self) -> Result<(), ApiError> {
        if self.cancel == Cancel::Never {
            return Err(ApiError::bad_request("This operation can't be cancelled"));
        }
        let mut is_running = false;
        self.change(|operation| {
            is_running = operation.status_code == OperationStatus::Running;
            if is_running {
                set(operation, OperationStatus::Cancelling);
            }
        });
        if is_running { Ok(()) } else { Err(ApiError::bad_request("Only running operations can be cancelled")) }
    }

    /// Runs the work in the background, independently of the request. Its hints are for the reader of that request.
    pub(super) fn run(&self, work: BoxFuture<'static, Outcome>) {
        let handle = self.clone();
        let mut work = task::spawn(HintReader::current().within(work));
        task::spawn(async move {
            let mut ended = tokio::select! {
                ended = &mut work => Some(ended),
                () = handle.cancelled() => None,
            };
            if ended.is_none() {
                let limit = if let Cancel::Within(limit) = handle.cancel { limit } else { Duration::ZERO };
                ended = timeout(limit, &mut work).await.ok();
            }
            let ended = match ended {
                Some(ended) => ended,
                None => {
                    work.abort();
                    work.await
                }
            };
            handle.end(
                ended.unwrap_or_else(|cause| Err(ApiError::failed(format!("the operation was aborted: {cause}")))),
            );
        });
    }

    fn end(&self, outcome: Outcome) {
        self.change(|operation| match outcome {
            Ok(more) => {
                operation.metadata.get_or_insert_default().extend(more);
                set(operation, OperationStatus::Success);
            }
            Err(_) if operation.status_code == OperationStatus::Cancelling => {
                set(operation, OperationStatus::Cancelled)
            }
            Err(error) => {
                operation.err = error.message;
                set(operation, OperationStatus::Failure);
            }
        });
    }

    fn change(&self, change: impl FnOnce(&mut Operation)) {
        self.operation.send_if_modified(|operation| {
            let before = operation.clone();
            change(operation);
            let has_changed = *operation != before;
            if has_changed {
                operation.updated_at = rfc3339(self.clock.now());
                // Published under the lock, so that the events are in order.
                self.events.operation(operation, self.project.as_ref());
            }
            has_changed
        });
    }
}

fn set(operation: &mut Operation, status: OperationStatus) {
    operation.status_code = status;
    operation.status = status.word().to_owned();
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::json;

    use super::*;
    use crate::operations::{Operations, Subject};
    use seedbed_fake::FakeClock;
    use seedbed_model::{MemberId, MemberName};

    fn operations() -> Operations {
        let clock = Arc::new(ClusterClock::new(Arc::new(FakeClock::default())));
        Operations::new(Arc::default(), clock)
    }

    fn subject(cancel: Cancel) -> Subject {
        let member = (MemberId(7), MemberName::from("node1"));
        Subject { description: "Testing", resources: Map::new(), project: None, cancel, member }
    }

    async fn ended(operations: &Operations, id: &str) -> Operation {
        let mut watched = operations.find(id).expect("an operation");
        watched.wait_for(|operation| operation.status_code.is_final()).await.expect("an end").clone()
    }

    #[tokio::test]
    async fn progress_is_shown_and_kept_beside_what_it_gives() {
        let operations = operations();
        let mut events = operations.events.subscribe(seedbed_model::Revision(0));
        let operation = operations.start(subject(Cancel::Never), async |handle| {
            handle.show("progress", "50%");
            handle.show("progress", "50%");
            Ok(Map::from_iter([("return".to_owned(), json!(0))]))
        });
        let ended = ended(&operations, &operation.id).await;
        assert_eq!((ended.status_code, ended.err.as_str()), (OperationStatus::Success, ""));
        assert_eq!(json!(ended.metadata), json!({"progress": "50%", "return": 0}));
        let mut told = Vec::new();
        while let Ok(event) = events.try_recv() {
            told.push(event.metadata["metadata"].clone());
        }
        assert_eq!(told, [json!(null), json!({"progress": "50%"}), json!(ended.metadata)]);
        assert!(operations.cancel(&operation.id).is_err(), "cancelled after its end");
    }

    #[tokio::test]
    async fn what_is_cancelled_ends() {
        let operations = operations();
        let sleeps = |held: watch::Sender<()>| async move {
            tokio::time::sleep(Duration::from_secs(3600)).await;
            drop(held);
            Ok(Map::new())
        };
        for (cancel, ends) in [(Cancel::Never, false), (Cancel::AtOnce, true), (Cancel::Within(Duration::ZERO), true)] {
            let (held, mut work) = watch::channel(());
            let operation = operations.start(subject(cancel), |_| sleeps(held));
            assert_eq!((operation.may_cancel, operations.cancel(&operation.id).is_ok()), (ends, ends), "{cancel:?}");
            if ends {
                assert_eq!(ended(&operations, &operation.id).await.status_code, OperationStatus::Cancelled);
                assert!(work.changed().await.is_err(), "the work goes on");
            }
        }
        let polite = operations.start(subject(Cancel::Within(Duration::from_secs(60))), async |handle| {
            handle.cancelled().await;
            handle.show("cleaned", true);
            Err(ApiError::failed("cancelled"))
        });
        operations.cancel(&polite.id).expect("cancelled");
        let polite = ended(&operations, &polite.id).await;
        assert_eq!(
            (polite.status_code, json!(polite.metadata)),
            (OperationStatus::Cancelled, json!({"cleaned": true}))
        );
    }

    #[tokio::test]
    async fn work_that_panics_fails() {
        let operations = operations();
        let broken = operations.start(subject(Cancel::Never), async |_| {
            let nothing = BTreeMap::<u8, u8>::new();
            Ok(Map::from_iter([("x".to_owned(), json!(nothing[&1]))]))
        });
        let ended = ended(&operations, &broken.id).await;
        assert!(ended.status_code == OperationStatus::Failure && ended.err.contains("was aborted"), "{ended:?}");
    }
}
