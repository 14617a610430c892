//! The state of this feature on one member, and its jobs. Each job is an operation, so clients can follow and cancel it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::watch;

use seedbed_api::{ApiError, Operation};
use seedbed_host::{ByteStream, Held, Locks, StepContext, StepsUnderWay};
use seedbed_model::Key;
use seedbed_service::ServerCore;
use seedbed_service::operations::Subject;
use seedbed_service::operations::follow::text_of;
use seedbed_service::operations::handle::{Cancel, Outcome};

/// A cancelled job gets this long to clean up. What it leaves then is found through its journal.
const CLEAN_UP_MAX: Duration = Duration::from_secs(120);

/// Makes a backup of the database, as a tar archive.
pub type DatabaseSource = Arc<dyn Fn() -> BoxFuture<'static, Result<ByteStream, ApiError>> + Send + Sync>;

/// The state.
pub struct BackupService {
    pub(crate) server: Arc<ServerCore>,
    /// One job at a time for each volume, container, repository and journal.
    pub(crate) locks: Locks,
    jobs: Mutex<Vec<Job>>,
}

struct Job {
    object: Key,
    operation: watch::Receiver<Operation>,
    is_withdrawn: Arc<AtomicBool>,
}

/// What the work of a job gets.
pub(crate) struct JobContext {
    pub service: Arc<BackupService>,
    pub step: StepContext,
    is_withdrawn: Arc<AtomicBool>,
}

impl JobContext {
    /// Whether the daemon has cancelled the job, because it stops or has lost the lead. That is no failure of the object.
    pub fn is_withdrawn(&self) -> bool {
        self.is_withdrawn.load(Ordering::Relaxed)
    }

    /// Lets tests kill the daemon after this phase.
    pub fn passed(&self, phase: &str) {
        self.service.server.host.after_step.iter().for_each(|hook| hook(phase));
    }
}

impl BackupService {
    /// A state without jobs.
    pub fn new(server: Arc<ServerCore>) -> Self {
        Self { server, locks: Locks::default(), jobs: Mutex::default() }
    }

    /// Starts a job for an instance, a volume or a target.
    pub(crate) fn start<F: Future<Output = Outcome> + Send + 'static>(
        self: &Arc<Self>,
        description: &'static str,
        object: &Key,
        work: impl FnOnce(JobContext) -> F,
    ) -> Operation {
        self.start_boxed(description, object, Box::new(|job| Box::pin(work(job))))
    }

    /// Compiled once for all jobs.
    fn start_boxed(
        self: &Arc<Self>,
        description: &'static str,
        object: &Key,
        work: Box<dyn FnOnce(JobContext) -> BoxFuture<'static, Outcome> + '_>,
    ) -> Operation {
        let (steps, mut progress) = watch::channel(StepsUnderWay::default());
        let (cancel, cancelled) = watch::channel(false);
        let (step, is_withdrawn) = (StepContext::new(object.clone(), steps, cancelled), Arc::<AtomicBool>::default());
        let work = work(JobContext { service: Arc::clone(self), step, is_withdrawn: Arc::clone(&is_withdrawn) });
        let subject = Subject { cancel: Cancel::Within(CLEAN_UP_MAX), ..self.server.subject(description) };
        let name = json!(object.to_string());
        let operation = self.server.operations.start(subject, async move |handle| {
            handle.show("object", name);
            let show = async {
                while progress.changed().await.is_ok() {
                    let text = progress.borrow().values().next().map(text_of);
                    text.into_iter().for_each(|text| handle.show("backup_progress", text));
                }
            };
            let pass_on = async {
                handle.cancelled().await;
                cancel.send_replace(true);
            };
            let attend = async {
                tokio::join!(show, pass_on);
                std::future::pending().await
            };
            tokio::select! {
                outcome = work => outcome,
                never = attend => never,
            }
        });
        let job = |operation| Job { object: object.clone(), operation, is_withdrawn };
        self.jobs.lock().extend(self.server.operations.find(&operation.id).map(job));
        operation
    }

    /// Waits until no other job uses these volumes and containers.
    pub(crate) async fn lock_files(&self, names: impl IntoIterator<Item = String>) -> Vec<Held> {
        let mut held = Vec::new();
        for name in names.into_iter().collect::<BTreeSet<_>>() {
            held.push(self.locks.hold(&format!("files {name}")).await);
        }
        held
    }

    /// The objects that jobs run for.
    pub(crate) fn busy(&self) -> BTreeSet<Key> {
        let mut jobs = self.jobs.lock();
        jobs.retain(|job| !job.operation.borrow().status_code.is_final());
        jobs.iter().map(|job| job.object.clone()).collect()
    }

    /// Cancels the jobs for the selected objects, and waits for their end.
    pub(crate) async fn withdraw(&self, selects: impl Fn(&Key) -> bool) {
        let mut ending = BTreeMap::new();
        for job in self.jobs.lock().iter().filter(|job| selects(&job.object)) {
            job.is_withdrawn.store(true, Ordering::Relaxed);
            ending.insert(job.operation.borrow().id.clone(), job.operation.clone());
        }
        ending.keys().for_each(|id| drop(self.server.operations.cancel(id)));
        for operation in ending.values_mut() {
            let _it_may_be_forgotten = operation.wait_for(|now| now.status_code.is_final()).await;
        }
    }
}
