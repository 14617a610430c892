//! Runs background loops.

use std::future::pending;
use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::schedule::{NextRound, Schedule};
use super::status::LoopStatuses;
use seedbed_api::ApiError;
use seedbed_store::{Leadership, TopicSubscription};

/// The time limit for ending the loops. Work that is cut off is repeated at the next start.
const END_LIMIT: Duration = Duration::from_secs(5);

/// A level-triggered loop: each round reads the state anew, so a round too many does no harm.
pub trait BackgroundLoop: Send + Sized + 'static {
    /// Its name and timing.
    const SCHEDULE: Schedule;

    /// Does what is due. After an error the driver tries again, with a backoff.
    fn round(&mut self) -> impl Future<Output = Result<NextRound, ApiError>> + Send;

    /// The changes in the store that start a round.
    fn changes(&self) -> Option<TopicSubscription> {
        None
    }

    /// Returns when something else asks for a round.
    fn woken(&mut self) -> impl Future<Output = ()> + Send {
        pending()
    }

    /// Ends what the rounds have started.
    fn end(self) -> impl Future<Output = ()> + Send {
        async {}
    }
}

/// A loop with boxed futures, so that the driver is compiled once.
trait ErasedLoop: Send {
    fn boxed_round(&mut self) -> BoxFuture<'_, Result<NextRound, ApiError>>;
    fn boxed_wakeup(&mut self) -> BoxFuture<'_, ()>;
}

impl<L: BackgroundLoop> ErasedLoop for L {
    fn boxed_round(&mut self) -> BoxFuture<'_, Result<NextRound, ApiError>> {
        Box::pin(self.round())
    }

    fn boxed_wakeup(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(self.woken())
    }
}

/// A set of running loops, which end together.
pub struct LoopDriver {
    shared: DriverLinks,
    tasks: JoinSet<()>,
}

/// What each loop gets of the driver.
#[derive(Clone)]
struct DriverLinks {
    leadership: watch::Receiver<Leadership>,
    statuses: LoopStatuses,
    cancellation: CancellationToken,
    /// The first round waits until this is true.
    may_begin: watch::Receiver<bool>,
}

impl LoopDriver {
    /// A driver without loops.
    pub fn new(leadership: watch::Receiver<Leadership>, statuses: LoopStatuses) -> Self {
        let may_begin = watch::Sender::new(true).subscribe();
        let shared = DriverLinks { leadership, statuses, cancellation: CancellationToken::new(), may_begin };
        Self { shared, tasks: JoinSet::new() }
    }

    /// A driver for loops that outlive a store. They never count as running on the leader.
    pub fn without_store(statuses: LoopStatuses) -> Self {
        let nobody =
            Leadership { leader: None, term: Default::default(), is_me: false, since: tokio::time::Instant::now() };
        Self::new(watch::Sender::new(nobody).subscribe(), statuses)
    }

    /// Lets the loops that are started from now on wait until `may_begin` is true.
    pub fn hold_until(&mut self, may_begin: watch::Receiver<bool>) {
        self.shared.may_begin = may_begin;
    }

    /// Starts a loop.
    pub fn start<L: BackgroundLoop>(&mut self, mut work: L) {
        let mut links = self.shared.clone();
        links.statuses.clear(L::SCHEDULE.name);
        self.spawn(Box::pin(async move {
            links.drive(L::SCHEDULE, work.changes(), &mut work).await;
            work.end().await;
        }));
    }

    /// Takes a boxed future, so that the code of a task is compiled once for all loops.
    fn spawn(&mut self, task: BoxFuture<'static, ()>) {
        self.tasks.spawn(task);
    }

    /// Starts a controller, which has a work queue with a backoff for each object. It gets a flag that turns true at the end.
    pub fn start_controller<F: Future<Output = ()> + Send + 'static>(
        &mut self,
        run: impl FnOnce(watch::Receiver<bool>) -> F,
    ) {
        let ((stop, stopped), cancellation) = (watch::channel(false), self.shared.cancellation.clone());
        self.spawn(Box::pin(run(stopped)));
        self.spawn(Box::pin(async move {
            cancellation.cancelled().await;
            stop.send_replace(true);
        }));
    }

    /// Ends all loops, and aborts those that take too long.
    pub async fn end(mut self) {
        self.shared.cancellation.cancel();
        if timeout(END_LIMIT, async { while self.tasks.join_next().await.is_some() {} }).await.is_err() {
            self.tasks.abort_all();
        }
    }
}

impl DriverLinks {
    /// Runs rounds until the loop is done or cancelled, or the store is gone.
    async fn drive(
        &mut self,
        schedule: Schedule,
        mut changes: Option<TopicSubscription>,
        work: &mut dyn ErasedLoop,
    ) -> Option<()> {
        self.cancellation.run_until_cancelled(self.may_begin.wait_for(|may_begin| *may_begin)).await?.ok()?;
        self.pause(schedule.delay).await?;
        loop {
            if let Some(changes) = &mut changes {
                changes.mark_seen();
            }
            let is_leader = self.leadership.borrow_and_update().is_me;
            if schedule.is_leader_only && !is_leader {
                self.statuses.clear(schedule.name);
                self.cancellation.run_until_cancelled(self.leadership.changed()).await?.ok()?;
                self.pause(schedule.delay).await?;
                continue;
            }
            let has_lost_lead = async { self.leadership.wait_for(|now| !now.is_me).await.is_ok() };
            let outcome = tokio::select! {
                biased;
                outcome = work.boxed_round() => outcome,
                () = self.cancellation.cancelled(), if schedule.is_cancellable => return None,
                has_store = has_lost_lead, if schedule.is_leader_only => if has_store { continue } else { return None },
            };
            let wait = self.wait_after(&schedule, outcome)?;
            self.pause(schedule.settle).await?;
            let changed = async { Some(changes.as_mut()?.changed().await.is_ok()) };
            tokio::select! {
                // The entry that ends the loops, such as a rename of this member, still gets its round.
                biased;
                () = work.boxed_wakeup() => {}
                () = self.cancellation.cancelled() => return None,
                Some(has_store) = changed => has_store.then_some(())?,
                changed = self.leadership.changed(), if schedule.follows_leadership => changed.ok()?,
                () = sleep(wait.unwrap_or_default()), if wait.is_some() => {}
            }
        }
    }

    /// Records the outcome of a round, and returns the longest wait for the next one; `None` when there is no next one.
    fn wait_after(&self, schedule: &Schedule, outcome: Result<NextRound, ApiError>) -> Option<Option<Duration>> {
        let failures = self.statuses.count(schedule.name, outcome.as_ref().err().map(|error| error.message.as_str()));
        match outcome {
            Ok(NextRound::Never) => None,
            Ok(NextRound::OnChange) => Some(None),
            Ok(NextRound::After(wait)) => Some(Some(wait)),
            Err(ApiError { message, .. }) => {
                // One failure is usual in an election. The log of a lasting one grows ever more slowly.
                if failures > 1 && failures.is_power_of_two() {
                    tracing::warn!(name = schedule.name, failures, error = %message, "a background loop fails; it tries again");
                }
                Some(Some(schedule.backoff(failures)))
            }
        }
    }

    /// Waits; `None` when the loops end.
    async fn pause(&self, time: Duration) -> Option<()> {
        if !time.is_zero() {
            self.cancellation.run_until_cancelled(sleep(time)).await;
        }
        (!self.cancellation.is_cancelled()).then_some(())
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc;
    use tokio::time::Instant;

    use super::*;

    /// Reports the time of each round, and fails so many times.
    struct Probe<const LEADER_ONLY: bool> {
        rounds: mpsc::UnboundedSender<Instant>,
        failures: u32,
    }

    impl<const LEADER_ONLY: bool> BackgroundLoop for Probe<LEADER_ONLY> {
        const SCHEDULE: Schedule = Schedule { is_leader_only: LEADER_ONLY, ..Schedule::named("probe") };

        async fn round(&mut self) -> Result<NextRound, ApiError> {
            self.rounds.send(Instant::now()).expect("the test listens");
            let Some(left) = self.failures.checked_sub(1) else {
                return Ok(NextRound::After(Duration::from_secs(100)));
            };
            self.failures = left;
            Err(ApiError::failed("no"))
        }
    }

    fn driver() -> (watch::Sender<Leadership>, LoopStatuses, LoopDriver) {
        let leadership = watch::Sender::new(Leadership {
            leader: None,
            term: Default::default(),
            is_me: false,
            since: Instant::now(),
        });
        let statuses = LoopStatuses::default();
        let driver = LoopDriver::new(leadership.subscribe(), statuses.clone());
        (leadership, statuses, driver)
    }

    #[tokio::test(start_paused = true)]
    async fn failures_back_off_and_are_counted_until_a_round_succeeds() {
        let ((_leadership, statuses, mut driver), (rounds, mut seen)) = (driver(), mpsc::unbounded_channel());
        let start = Instant::now();
        driver.start(Probe::<false> { rounds, failures: 7 });
        for (index, second) in [0, 1, 3, 7, 15, 31, 61, 91, 191].into_iter().enumerate() {
            assert_eq!(seen.recv().await.expect("a round") - start, Duration::from_secs(second));
            let status = &statuses.all()["probe"];
            assert_eq!(
                (status.failures_in_a_row as usize, status.error.is_empty()),
                if index < 7 { (index + 1, false) } else { (0, true) }
            );
        }
        driver.end().await;
        assert_eq!((seen.recv().await, start.elapsed().as_secs(), statuses.all()["probe"].failed), (None, 191, 7));
    }

    #[tokio::test(start_paused = true)]
    async fn a_held_loop_has_no_round_before_it_may_begin() {
        let (_leadership, _, mut driver) = driver();
        let (rounds, mut seen) = mpsc::unbounded_channel();
        let may_begin = watch::Sender::new(false);
        driver.hold_until(may_begin.subscribe());
        driver.start(Probe::<false> { rounds, failures: 0 });
        assert!(timeout(Duration::from_secs(500), seen.recv()).await.is_err());
        may_begin.send_replace(true);
        assert_eq!(timeout(Duration::from_secs(1), seen.recv()).await, Ok(Some(Instant::now())));
    }

    #[tokio::test(start_paused = true)]
    async fn a_loop_of_the_leader_runs_only_while_this_member_leads() {
        let ((leadership, _, mut driver), (rounds, mut seen)) = (driver(), mpsc::unbounded_channel());
        driver.start(Probe::<true> { rounds, failures: 0 });
        for is_me in [false, true, false, true] {
            leadership.send_modify(|now| now.is_me = is_me);
            assert_eq!(timeout(Duration::from_secs(500), seen.recv()).await.is_ok(), is_me);
        }
    }
}
