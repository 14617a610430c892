//! The last events of this member, for the other members. They are numbered, so that a member that was cut off for a
//! while continues where it was: it gets every event once and in order, as long as the event is kept.

use std::collections::VecDeque;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;
use uuid::Uuid;

use seedbed_api::{Event, EventPosition, MemberEvent};

/// The number of events that are kept. A member that was cut off for longer misses the oldest ones.
const KEPT_MAX: usize = 1024;

/// The last events of this run of the daemon.
pub struct EventBacklog {
    run: u64,
    kept: Mutex<VecDeque<KeptEvent>>,
    /// The number of the last event; 0 before the first one.
    last: watch::Sender<u64>,
}

struct KeptEvent {
    at: Instant,
    event: MemberEvent,
}

impl Default for EventBacklog {
    fn default() -> Self {
        let (run, _) = Uuid::new_v4().as_u64_pair();
        Self { run, kept: Mutex::default(), last: watch::Sender::new(0) }
    }
}

impl EventBacklog {
    /// Adds an event, and drops the oldest one when there are too many.
    pub fn push(&self, event: Event) {
        let mut kept = self.kept.lock();
        let number = *self.last.borrow() + 1;
        let event = MemberEvent { position: EventPosition { run: self.run, number }, event };
        if kept.len() == KEPT_MAX {
            kept.pop_front();
        }
        kept.push_back(KeptEvent { at: Instant::now(), event });
        // Still under the lock, so that no number is given twice.
        self.last.send_replace(number);
    }

    /// The number of the last event that another member needs no more. `received` is the last one that it got. Without
    /// one it gets those since it began to try, which is this long ago.
    pub fn resume(&self, received: Option<EventPosition>, waited: Duration) -> u64 {
        match received {
            Some(position) if position.run == self.run => position.number,
            // This daemon has started since then: the other member has none of its events.
            Some(_) => 0,
            None => {
                let kept = self.kept.lock();
                let earlier = kept.iter().rev().find(|kept| kept.at.elapsed() >= waited);
                earlier.map_or(0, |kept| kept.event.position.number)
            }
        }
    }

    /// Waits for events after this number, and returns all that are kept.
    pub async fn after(&self, number: u64) -> Vec<MemberEvent> {
        let mut last = self.last.subscribe();
        // The sender lives in this struct. The guard must not be held while `kept` is locked.
        drop(last.wait_for(|last| *last > number).await);
        let kept = self.kept.lock();
        kept.iter().map(|kept| &kept.event).filter(|event| event.position.number > number).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn push(backlog: &EventBacklog, texts: &[&str]) {
        for text in texts {
            backlog.push(Event {
                kind: Event::OPERATION.to_owned(),
                timestamp: String::new(),
                metadata: json!(text),
                location: String::new(),
                project: String::new(),
            });
        }
    }

    /// What another member gets, and its new position.
    async fn read(backlog: &EventBacklog, from: u64) -> (Vec<String>, Option<EventPosition>) {
        let events = backlog.after(from).await;
        let texts = events.iter().map(|it| it.event.metadata.as_str().expect("a text").to_owned()).collect();
        (texts, events.last().map(|it| it.position))
    }

    #[tokio::test]
    async fn a_member_that_was_cut_off_gets_what_it_has_missed_once_and_in_order() {
        let backlog = EventBacklog::default();
        push(&backlog, &["a", "b"]);
        let (texts, position) = read(&backlog, 0).await;
        assert_eq!(texts, ["a", "b"]);
        push(&backlog, &["c", "d"]);
        let (texts, position) = read(&backlog, backlog.resume(position, Duration::ZERO)).await;
        assert_eq!(texts, ["c", "d"]);
        // A daemon that has started again has other events.
        let restarted = EventBacklog::default();
        push(&restarted, &["e"]);
        assert_eq!(read(&restarted, restarted.resume(position, Duration::ZERO)).await.0, ["e"]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_member_without_a_position_gets_what_has_happened_since_it_began_to_try() {
        let backlog = EventBacklog::default();
        push(&backlog, &["before"]);
        tokio::time::advance(Duration::from_secs(60)).await;
        push(&backlog, &["meanwhile"]);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert_eq!(read(&backlog, backlog.resume(None, Duration::from_secs(30))).await.0, ["meanwhile"]);
        let new = backlog.resume(None, Duration::ZERO);
        assert!(tokio::time::timeout(Duration::from_secs(1), backlog.after(new)).await.is_err(), "nothing is new");
    }

    #[tokio::test]
    async fn the_oldest_events_are_dropped() {
        let backlog = EventBacklog::default();
        push(&backlog, &["x"; KEPT_MAX + 10]);
        let (texts, position) = read(&backlog, 5).await;
        assert_eq!((texts.len(), position.map(|it| it.number)), (KEPT_MAX, Some(KEPT_MAX as u64 + 10)));
    }
}
