//! Reads how a site is doing, as `status` does, whenever the listener is asked for that.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::board::SourceBoard;
use super::subject::WatchSubject;
use seedbed_commands::session::Session;
use seedbed_commands::status_view::standing::SiteStanding;

/// A server that takes longer counts as one that does not answer.
const READ_LIMIT: Duration = Duration::from_secs(10);
/// The shortest pause between two readings. Anybody who reaches the port can ask for one.
const PAUSE_MIN: Duration = Duration::from_millis(200);

/// Runs until it is dropped.
pub async fn run(subject: &WatchSubject, board: &SourceBoard) -> ! {
    let mut session = None;
    loop {
        board.reading_wanted().await;
        let begun = Instant::now();
        let standing = timeout(READ_LIMIT, read(subject, &mut session)).await.ok().flatten();
        let pause = if standing.is_some() { begun.elapsed().max(PAUSE_MIN) } else { PAUSE_MIN };
        board.set_reading(standing);
        sleep(pause).await;
    }
}

/// The session is its own, because that of the loop remembers what its plans have read.
async fn read(subject: &WatchSubject, session: &mut Option<Session>) -> Option<SiteStanding> {
    if session.is_none() {
        *session = subject.connect().await.ok()?.separate().await.ok();
    }
    SiteStanding::read(&subject.name, session.as_ref()?).await.ok()
}
