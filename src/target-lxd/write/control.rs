//! The link between a running apply and the process that makes it: interruptions go in, and the reasons of waits come out.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{RwLock, RwLockReadGuard};

use super::checks::HealthChecks;
use seedbed_model::suggest;
use seedbed_target::{TargetError, WaitEnd, WaitSwitch};

/// A shorter wait is not worth a line.
const SILENCE_MAX: Duration = Duration::from_secs(3);

type WaitListener = Box<dyn Fn(&str) + Send>;

#[derive(Default)]
pub struct ApplyControl {
    /// The deadline of the trial, if the apply has one.
    deadline: parking_lot::Mutex<Option<std::time::Instant>>,
    is_interrupted: AtomicBool,
    /// Each running apply holds it for reading.
    running: RwLock<()>,
    listener: Mutex<Option<WaitListener>>,
    pub waits: Arc<WaitSwitch>,
    /// Whether a trial is being undone. That takes its time, because it has to be complete.
    is_undoing: AtomicBool,
    pub checks: HealthChecks,
}

/// The undoing of a trial lasts for as long as this is kept.
pub struct RunningUndo<'a>(&'a ApplyControl);

impl Drop for RunningUndo<'_> {
    fn drop(&mut self) {
        self.0.is_undoing.store(false, Ordering::Relaxed);
    }
}

/// A trial lasts for as long as its apply keeps this, so that no later apply inherits its deadline.
pub struct RunningTrial<'a>(&'a ApplyControl);

impl Drop for RunningTrial<'_> {
    fn drop(&mut self) {
        self.0.deadline.lock().take();
    }
}

impl ApplyControl {
    pub fn begin_trial(&self, time: Duration) -> RunningTrial<'_> {
        *self.deadline.lock() = Some(std::time::Instant::now() + time);
        RunningTrial(self)
    }

    pub fn begin_undo(&self) -> RunningUndo<'_> {
        self.is_undoing.store(true, Ordering::Relaxed);
        RunningUndo(self)
    }

    /// Runs a wait for `what`, unless the [switch](WaitSwitch) ends it for this cause. Nothing but a newer set ends one of a trial.
    pub async fn waiting<T>(
        &self,
        cause: WaitEnd,
        what: &str,
        wait: impl Future<Output = Result<T, TargetError>>,
    ) -> Result<T, TargetError> {
        let cause = if self.is_on_trial() { WaitEnd::Superseded } else { cause };
        tokio::select! {
            biased;
            done = wait => done,
            () = self.waits.ended(cause), if !self.is_undoing.load(Ordering::Relaxed) => {
                Err(TargetError::postponed(format!("the apply waits for {what}")))
            }
        }
    }

    pub fn is_on_trial(&self) -> bool {
        self.deadline.lock().is_some()
    }

    /// Whether the deadline of a trial has passed.
    pub fn is_late(&self) -> bool {
        self.deadline.lock().is_some_and(|deadline| deadline < std::time::Instant::now())
    }

    /// Like [`Self::check`], and fails once a trial has waited too long for an instance.
    pub fn check_deadline(&self, instance: &seedbed_model::Key) -> Result<(), TargetError> {
        if self.is_late() {
            Err(TargetError::not_ready(format!("{instance} was not healthy in time")))
        } else {
            self.check()
        }
    }

    /// An apply runs for as long as it keeps this.
    pub async fn begin(&self) -> RwLockReadGuard<'_, ()> {
        self.running.read().await
    }

    /// Ends all applies after their current steps, and waits for that.
    pub async fn interrupt(&self) {
        self.is_interrupted.store(true, Ordering::Relaxed);
        drop(self.running.write().await);
    }

    /// Fails after an interruption.
    pub fn check(&self) -> Result<(), TargetError> {
        if self.is_interrupted.load(Ordering::Relaxed) {
            let trial = if self.is_on_trial() {
                format!(" on trial: the next apply finishes or undoes that, and so does `{}`", suggest!("rollback"))
            } else {
                String::new()
            };
            Err(TargetError::not_ready(format!("the apply was interrupted{trial}")))
        } else {
            Ok(())
        }
    }

    pub fn listen(&self, listener: WaitListener) {
        *self.listener.lock() = Some(listener);
    }

    pub fn report(&self, line: &str) {
        self.listener.lock().iter().for_each(|listener| listener(line));
    }

    /// Runs `work`, and reports `line` if that takes long.
    pub async fn reporting<T>(&self, line: String, work: impl Future<Output = T>) -> T {
        let mut work = Box::pin(work);
        if let Ok(done) = tokio::time::timeout(SILENCE_MAX, &mut work).await {
            return done;
        }
        self.report(&line);
        work.await
    }
}
