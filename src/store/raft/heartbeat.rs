//! The heartbeats of the leader, and the timer of followers that wait for them.
//!
//! openraft's timer ticks five times per heartbeat on every member, which is most of what an idle member does. So it is
//! paused while a leader is heard: the leader's heartbeats are sent from here, and a follower that receives them needs
//! no timer. It resumes when they stop, in time for an election to begin as usual: openraft computes timeouts from the
//! last heartbeat, not from ticks.

use std::time::Duration;

use tokio::time::sleep;

use super::leadership::Leadership;
use crate::freshness;
use crate::inner::{Inner, Owner};
use crate::options::Timing;

/// Sends heartbeats, and pauses or resumes openraft's timer, until the store closes.
pub async fn keep(owner: Owner) {
    let Some(mut leadership) = owner.upgrade().map(|store| store.leadership.subscribe()) else { return };
    loop {
        let now = leadership.borrow_and_update().clone();
        let Some(store) = owner.upgrade() else { return };
        let wait = beat(&store, &now).await;
        drop(store);
        tokio::select! {
            () = sleep(wait) => {}
            changed = leadership.changed() => if changed.is_err() { return },
        }
    }
}

/// Runs one round, and returns the time until the next.
async fn beat(store: &Inner, leadership: &Leadership) -> Duration {
    let heartbeat = Duration::from_millis(store.timing.heartbeat_ms);
    if leadership.is_me {
        store.raft.runtime_config().tick(false);
        // Records how fresh the copy is as a leader: later, as a follower, it must not fall back to an older record.
        freshness::freshness(store);
        // When openraft has stopped, it sends nothing, and every later call of the store reports that.
        let _stopped = store.raft.trigger().heartbeat().await;
        return heartbeat;
    }
    let wait_max = wait_max(&store.timing);
    let silent = store.contact.last_heard().map(|at| at.elapsed()).filter(|_| leadership.leader.is_some());
    // Patience that has just ended is none: a clock that stands still while tasks run would never get past this moment.
    let left = silent.and_then(|silent| wait_max.checked_sub(silent)).filter(|left| !left.is_zero());
    store.raft.runtime_config().tick(left.is_none());
    left.unwrap_or(heartbeat)
}

/// The silence of the leader after which openraft's timer resumes. No election begins before `election_ms_max` and a
/// random part have passed.
fn wait_max(timing: &Timing) -> Duration {
    Duration::from_millis((timing.heartbeat_ms * 5 / 2).min(timing.election_ms_max))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_runs_before_an_election_may_begin_and_not_for_one_late_heartbeat() {
        for (heartbeat_ms, election_ms_min, election_ms_max) in [(250, 300, 600), (60, 400, 800), (100, 300, 300)] {
            let timing = Timing { heartbeat_ms, election_ms_min, election_ms_max, ..Timing::default() };
            let wait_max = wait_max(&timing);
            assert!(wait_max > Duration::from_millis(2 * heartbeat_ms), "{timing:?}");
            assert!(wait_max < Duration::from_millis(election_ms_max + election_ms_min), "{timing:?}");
        }
    }
}
