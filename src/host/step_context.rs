//! Progress reports of long steps, and their cancellation.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use seedbed_model::Key;

/// The shortest time between two progress reports of a step. The first and the last one are always passed on.
const REPORT_INTERVAL: Duration = Duration::from_millis(200);

/// The progress of a step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StepProgress {
    /// What is being done: `unpacking the image`.
    pub text: String,
    /// The amount that is done, in units of the step: bytes, files.
    pub done: u64,
    /// The total amount, when it is known.
    pub total: Option<u64>,
}

/// Progress of the running steps of one member, by object. It is kept in memory only.
pub type StepsUnderWay = BTreeMap<Key, StepProgress>;

/// The context of a step, which reports its progress and cancels it.
#[derive(Debug)]
pub struct StepContext {
    key: Key,
    under_way: watch::Sender<StepsUnderWay>,
    cancelled: watch::Receiver<bool>,
    reported_at: Mutex<Option<Instant>>,
}

impl StepContext {
    /// A context for the steps of one attempt at the object `key`. They are cancelled when `cancelled` becomes true.
    pub fn new(key: Key, under_way: watch::Sender<StepsUnderWay>, cancelled: watch::Receiver<bool>) -> Self {
        Self { key, under_way, cancelled, reported_at: Mutex::default() }
    }

    /// A context without progress reports and cancellation.
    pub fn detached() -> Self {
        Self::new(Key::new("", ""), watch::Sender::default(), watch::Sender::new(false).subscribe())
    }

    /// A context that reports to the same place, and the sender that cancels it alone.
    pub fn branch(&self) -> (Self, watch::Sender<bool>) {
        let (cancel, cancelled) = watch::channel(false);
        (Self::new(self.key.clone(), self.under_way.clone(), cancelled), cancel)
    }

    /// Reports the progress. It is cheap enough for a loop over blocks, because most reports are not passed on.
    pub fn report(&self, text: &str, done: u64, total: Option<u64>) {
        let mut reported_at = self.reported_at.lock();
        let is_last = total == Some(done);
        if !is_last && reported_at.is_some_and(|at| at.elapsed() < REPORT_INTERVAL) {
            return;
        }
        *reported_at = Some(Instant::now());
        let progress = StepProgress { text: text.to_owned(), done, total };
        self.under_way.send_if_modified(|all| all.insert(self.key.clone(), progress.clone()) != Some(progress));
    }

    /// Whether the step is cancelled, because its object has changed or is to be removed.
    pub fn is_cancelled(&self) -> bool {
        *self.cancelled.borrow()
    }

    /// Returns when the step is cancelled.
    pub async fn cancelled(&self) {
        let mut cancelled = self.cancelled.clone();
        if cancelled.wait_for(|is_cancelled| *is_cancelled).await.is_err() {
            // The sender is gone: the step cannot be cancelled any more.
            std::future::pending::<()>().await;
        }
    }
}

impl Drop for StepContext {
    fn drop(&mut self) {
        self.under_way.send_if_modified(|all| all.remove(&self.key).is_some());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn progress_is_passed_on_now_and_then_and_removed_with_the_step() {
        let (under_way, key) = (watch::Sender::new(StepsUnderWay::new()), Key::new("image", "i"));
        let mut observed = under_way.subscribe();
        let (_cancel, cancelled) = watch::channel(false);
        let context = StepContext::new(key.clone(), under_way, cancelled);
        let mut passed_on = Vec::new();
        for done in 0..=1_000 {
            context.report("unpacking", done, Some(1_000));
            tokio::time::advance(Duration::from_millis(1)).await;
            if observed.has_changed().expect("the step runs") {
                passed_on.push(observed.borrow_and_update()[&key].done);
            }
        }
        assert_eq!(passed_on, [0, 200, 400, 600, 800, 1_000]);
        drop(context);
        assert!(observed.borrow_and_update().is_empty());
    }

    #[tokio::test]
    async fn a_step_learns_that_it_is_cancelled() {
        let (cancel, cancelled) = watch::channel(false);
        let context = StepContext::new(Key::new("image", "i"), watch::Sender::default(), cancelled);
        assert!(!context.is_cancelled());
        cancel.send_replace(true);
        context.cancelled().await;
        assert!(context.is_cancelled());
    }
}
