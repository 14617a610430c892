//! The images that the actuators of this member wait for. An actuator only queues a request: the loop in `requests` pulls and commits.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot, watch};

use super::catalog::{self, Catalog};
use super::remote::PULLING;
use seedbed_api::ApiError;
use seedbed_host::{HostError, HostFuture, ImageCatalog, ImageDeclaration, StepContext};
use seedbed_model::{Key, ReasonCode};
use seedbed_service::Replica;

/// What an actuator needs of the cluster's images.
pub enum ImageWork {
    /// The alias is to stand for the declared image.
    Pull { alias: Key, wanted: ImageDeclaration },
    /// The alias is no longer declared.
    Release { alias: Key },
    /// The instance is to store the fingerprint of the image that it calls `name`.
    Resolve { instance: Key, name: String },
}

/// A queued request. The actuator cancels it by dropping its end of `answer`.
pub struct QueuedRequest {
    pub work: ImageWork,
    /// The bytes that have arrived, and those of the whole image.
    pub progress: watch::Sender<(u64, u64)>,
    pub answer: oneshot::Sender<Result<(), ApiError>>,
}

/// The queue of one member.
pub struct ImageQueue {
    replica: Arc<Replica>,
    waiting: Mutex<Vec<QueuedRequest>>,
    arrived: Notify,
}

impl ImageQueue {
    /// An empty queue.
    pub fn new(replica: Arc<Replica>) -> Self {
        Self { replica, waiting: Mutex::default(), arrived: Notify::new() }
    }

    pub(super) fn take(&self) -> Vec<QueuedRequest> {
        std::mem::take(&mut self.waiting.lock())
    }

    pub(super) async fn arrived(&self) {
        self.arrived.notified().await;
    }

    async fn request(&self, work: ImageWork, context: &StepContext) -> Result<(), ApiError> {
        let ((progress, mut progressed), (answer, mut answered)) = (watch::channel((0, 0)), oneshot::channel());
        self.waiting.lock().push(QueuedRequest { work, progress, answer });
        self.arrived.notify_one();
        loop {
            tokio::select! {
                biased;
                answer = &mut answered => {
                    return answer.unwrap_or_else(|_| Err(ApiError::unavailable("the daemon is shutting down")));
                }
                Ok(()) = progressed.changed() => {
                    let (done, total) = *progressed.borrow_and_update();
                    context.report(PULLING, done, Some(total));
                }
            }
        }
    }
}

/// Work on the image with this name, with errors as conditions tell them.
fn for_image<'a, T>(name: &'a str, work: impl Future<Output = Result<T, ApiError>> + Send + 'a) -> HostFuture<'a, T> {
    Box::pin(async move {
        let doing = format!("get the image `{name}`");
        work.await.map_err(|error| match error.status {
            404 => HostError::permanent(doing, ReasonCode::ImageMissing, error.message),
            409 | 502..=504 => HostError::transient(doing, ReasonCode::PullFailed, error.message),
            _ => HostError::permanent(doing, ReasonCode::PullFailed, error.message),
        })
    })
}

impl ImageCatalog for ImageQueue {
    fn declared<'a>(&'a self, alias: &'a Key) -> HostFuture<'a, Option<ImageDeclaration>> {
        for_image(&alias.name, async move {
            let state = catalog::state(&self.replica.store(), &alias.project)?;
            Ok(Catalog::of(&state, &alias.project)?.declared(&alias.name).map(|(_, declaration)| declaration))
        })
    }

    fn pull<'a>(
        &'a self,
        alias: &'a Key,
        wanted: &'a ImageDeclaration,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        for_image(&alias.name, self.request(ImageWork::Pull { alias: alias.clone(), wanted: wanted.clone() }, context))
    }

    fn release<'a>(&'a self, alias: &'a Key) -> HostFuture<'a, ()> {
        let work = ImageWork::Release { alias: alias.clone() };
        for_image(&alias.name, async move { self.request(work, &StepContext::detached()).await })
    }

    fn resolve<'a>(&'a self, instance: &'a Key, name: &'a str, context: &'a StepContext) -> HostFuture<'a, ()> {
        for_image(name, self.request(ImageWork::Resolve { instance: instance.clone(), name: name.to_owned() }, context))
    }
}
