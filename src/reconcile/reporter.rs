//! Writes reports on attempts to the store. Reports that come close together share one entry, slow attempts delay no
//! other report, and reports that the store refused are sent again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout_at};

use super::backoff::store_wait_ms;
use seedbed_host::Clock;
use seedbed_kinds::Rng;
use seedbed_model::{Command, Key, PlacementReport, Report};
use seedbed_store::Store;

/// How long a report may wait for others to share its entry.
pub(super) const COALESCE: Duration = Duration::from_millis(50);

/// Reports that the store has not accepted yet: the newest one for each object.
#[derive(Debug, Default)]
pub struct UnsentReports(BTreeMap<Key, PlacementReport>);

impl UnsentReports {
    /// Adds newer reports.
    pub fn add(&mut self, reports: Vec<PlacementReport>) {
        self.0.extend(reports.into_iter().map(|report| (report.key.clone(), report)));
    }

    /// Returns reports that were taken but could not be stored. Newer ones are kept.
    pub fn put_back(&mut self, reports: Vec<PlacementReport>) {
        for report in reports {
            self.0.entry(report.key.clone()).or_insert(report);
        }
    }

    /// All of them, to be sent.
    pub fn take(&mut self) -> Vec<PlacementReport> {
        std::mem::take(&mut self.0).into_values().collect()
    }

    /// Whether there is nothing to send.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// Reports, with the time for which they may wait for others.
pub(super) struct ReportBatch {
    pub reports: Vec<PlacementReport>,
    pub delay_max: Duration,
}

/// Stores the reports from `batches`, until the sender is dropped.
pub(super) async fn run(
    store: Store,
    clock: Arc<dyn Clock>,
    mut batches: mpsc::UnboundedReceiver<ReportBatch>,
    mut rng: Box<dyn Rng + Send>,
) {
    let mut unsent = UnsentReports::default();
    let mut failures = 0_u32;
    while gather(&mut unsent, &mut batches).await {
        let entries = unsent.take();
        let report = Report { at: clock.now(), entries: entries.clone() };
        let Err(error) = store.submit(Command::Report(report)).await else {
            failures = 0;
            continue;
        };
        unsent.put_back(entries);
        failures = failures.saturating_add(1);
        let wait_ms = store_wait_ms(failures, rng.as_mut());
        tracing::warn!(%error, again_in_ms = wait_ms, "the reports could not be stored; they are sent again");
        sleep(Duration::from_millis(wait_ms)).await;
    }
}

/// Waits until there are reports to send and their waiting time is over. False when no more can come.
async fn gather(unsent: &mut UnsentReports, batches: &mut mpsc::UnboundedReceiver<ReportBatch>) -> bool {
    let mut due = (!unsent.is_empty()).then(Instant::now);
    loop {
        let next = match due {
            None => batches.recv().await,
            // Without a timer: even one of zero length takes a millisecond.
            Some(due) if due <= Instant::now() => match batches.try_recv() {
                Ok(next) => Some(next),
                Err(_) => return true,
            },
            Some(due) => match timeout_at(due, batches.recv()).await {
                Ok(next) => next,
                Err(_) => return true,
            },
        };
        let Some(ReportBatch { reports, delay_max }) = next else { return false };
        unsent.add(reports);
        let until = Instant::now() + delay_max;
        due = Some(due.map_or(until, |due| due.min(until)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::{Condition, Generation, PlacementPhase, Revision, Timestamp};

    fn report(name: &str, generation: u64) -> PlacementReport {
        PlacementReport {
            key: Key::new("network", name),
            uid: Revision(1),
            member: "node1".into(),
            generation: Generation(generation),
            phase: Some(PlacementPhase::Created),
            condition: Condition::ready(Timestamp(0)),
            computed: BTreeMap::new(),
            inputs: String::new(),
        }
    }

    #[test]
    fn a_report_that_was_not_stored_is_sent_again_unless_a_newer_one_has_come() {
        let mut unsent = UnsentReports::default();
        unsent.add(vec![report("a", 1), report("b", 1)]);
        let sent = unsent.take();
        unsent.add(vec![report("a", 2)]);
        unsent.put_back(sent);
        assert_eq!(unsent.take(), [report("a", 2), report("b", 1)]);
        assert!(unsent.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn reports_wait_for_others_no_longer_than_they_may() {
        let (outbox, mut batches) = mpsc::unbounded_channel();
        let mut unsent = UnsentReports::default();
        let begun = Instant::now();
        for (name, delay_max) in [("a", COALESCE), ("b", COALESCE)] {
            outbox.send(ReportBatch { reports: vec![report(name, 1)], delay_max }).expect("it is heard");
        }
        assert!(gather(&mut unsent, &mut batches).await);
        let waited = begun.elapsed();
        assert!(unsent.take().len() == 2 && waited >= COALESCE && waited < COALESCE * 2, "{waited:?}");
        for (name, delay_max) in [("a", COALESCE), ("b", Duration::ZERO)] {
            outbox.send(ReportBatch { reports: vec![report(name, 1)], delay_max }).expect("it is heard");
        }
        assert!(gather(&mut unsent, &mut batches).await);
        assert_eq!((unsent.take().len(), begun.elapsed()), (2, waited), "the second report may not wait");
        drop(outbox);
        assert!(!gather(&mut unsent, &mut batches).await);
    }
}
