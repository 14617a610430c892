//! Work that keeps a thread busy: unpacking, removing trees of files. It runs beside the loops, says how far it is, and ends
//! when nobody waits for it any more.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use seedbed_host::{HostError, StepContext};
use seedbed_model::ReasonCode;

const REPORT_INTERVAL: Duration = Duration::from_millis(200);

/// What the work is told, and what it tells.
#[derive(Debug, Default)]
pub struct TaskContext {
    is_dropped: AtomicBool,
    done: AtomicU64,
}

impl TaskContext {
    /// Says that so many more bytes or files are done.
    ///
    /// # Errors
    /// When nobody waits for the work any more: it is to end, and leave what it has begun.
    pub fn did(&self, count: u64) -> Result<(), HostError> {
        self.done.fetch_add(count, Ordering::Relaxed);
        match self.is_dropped.load(Ordering::Relaxed) {
            true => Err(HostError::transient("go on", ReasonCode::Cancelled, "nobody waits for it any more")),
            false => Ok(()),
        }
    }
}

/// Tells the work that whoever waited for it has been dropped.
struct Waiting(Arc<TaskContext>);

impl Drop for Waiting {
    fn drop(&mut self) {
        self.0.is_dropped.store(true, Ordering::Relaxed);
    }
}

/// Does the work on a thread of its own. `text` says what it is: `unpacking the image`.
///
/// # Errors
/// Those of the work, and that it panicked.
pub fn in_background<T: Send + 'static>(
    context: &StepContext,
    text: &str,
    work: impl FnOnce(&TaskContext) -> Result<T, HostError> + Send + 'static,
) -> impl Future<Output = Result<T, HostError>> {
    // Boxed, so that the code of a task is compiled for each result, and not for each closure.
    run(context, text, Box::new(work))
}

type BoxedWork<T> = Box<dyn FnOnce(&TaskContext) -> Result<T, HostError> + Send>;

async fn run<T: Send + 'static>(context: &StepContext, text: &str, work: BoxedWork<T>) -> Result<T, HostError> {
    let waiting = Waiting(Arc::default());
    let task = Arc::clone(&waiting.0);
    let mut running = tokio::task::spawn_blocking(move || work(&task));
    loop {
        match tokio::time::timeout(REPORT_INTERVAL, &mut running).await {
            Ok(ended) => return ended.map_err(|cause| HostError::transient(text, ReasonCode::Panicked, cause))?,
            Err(_) => context.report(text, waiting.0.done.load(Ordering::Relaxed), None),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[tokio::test]
    async fn work_that_nobody_waits_for_any_more_is_told_so() {
        let (ended, has_ended) = mpsc::channel();
        let context = StepContext::detached();
        let endless = in_background(&context, "counting", move |task| {
            let error = loop {
                if let Err(error) = task.did(1) {
                    break error;
                }
                std::thread::yield_now();
            };
            ended.send(error.reason).expect("somebody listens");
            Err::<(), _>(error)
        });
        assert!(tokio::time::timeout(Duration::from_millis(5), endless).await.is_err());
        assert_eq!(has_ended.recv_timeout(Duration::from_secs(90)).expect("it ends"), "Cancelled");
        let count = in_background(&context, "counting", |task| task.did(3).map(|()| 3)).await;
        assert_eq!(count.expect("counted"), 3);
    }
}
