//! While the apply of a round waits for an instance, the loop goes on listening, and ends that wait when it has other work.
//!
//! The apply then stores what it has left to do, as after a failure, and the repairs of the loop finish it.

use super::feed::{FeedWake, SetFeed};
use super::host::{HostSignal, RoundLookout};
use seedbed_target::WaitEnd;

/// Runs beside one round. `found` gets the fetch that has brought a newer commit.
pub(super) async fn attend(
    lookout: Option<impl RoundLookout>,
    feed: Option<&mut SetFeed>,
    found: &mut Option<FeedWake>,
) -> ! {
    if let Some((mut lookout, feed)) = lookout.zip(feed) {
        lookout.waiting().await;
        *found = until_superseded(&mut lookout, feed).await;
        lookout.end_waits(WaitEnd::Superseded);
    }
    std::future::pending().await
}

async fn until_superseded(lookout: &mut impl RoundLookout, feed: &mut SetFeed) -> Option<FeedWake> {
    loop {
        let requested = lookout.requested();
        let signal = tokio::select! {
            signal = lookout.signal() => signal,
            found = feed.next_set(requested) => return found,
        };
        match signal {
            HostSignal::End => return None,
            HostSignal::Request | HostSignal::Push => feed.look_now(),
            HostSignal::Drift | HostSignal::Health => lookout.end_waits(WaitEnd::OtherWork),
        }
    }
}
