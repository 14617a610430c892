//! Flow control for the leader's calls to the learners of a large cluster.
//!
//! openraft abandons a call after the time of one heartbeat and makes the next, which needs another connection. On busy
//! machines the TLS handshakes would make more calls late, until the leader does nothing else and loses its voters.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Mutex, Semaphore};
use tokio::time::timeout;

use super::transport::TransportError;

/// The least time limit of a call to a learner.
pub const CALL_LIMIT_MIN: Duration = Duration::from_secs(5);
/// How many links may connect at once. Their handshakes share a thread with the heartbeats to the voters.
const CONNECTING_MAX: usize = 6;
/// After this time a link no longer counts as connecting, so that dead learners do not hold up the others.
const CONNECTING_FOR: Duration = Duration::from_millis(100);

/// Creates the links of one store.
#[derive(Clone)]
pub struct LearnerLinks(Arc<Semaphore>);

impl Default for LearnerLinks {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(CONNECTING_MAX)))
    }
}

impl LearnerLinks {
    pub fn create(&self) -> LearnerLink {
        LearnerLink { connecting: Arc::clone(&self.0), is_connected: Arc::default() }
    }
}

/// A sequence of calls to one learner, which never overlap and so need one connection.
pub struct LearnerLink {
    connecting: Arc<Semaphore>,
    /// Whether the last call was answered. It is locked for the length of a call.
    is_connected: Arc<Mutex<bool>>,
}

impl LearnerLink {
    /// Runs `call` after the previous one. Once that has ended, `call` runs to its end even if this future is dropped.
    pub async fn run<T: Send + 'static>(
        &self,
        call: impl Future<Output = Result<T, TransportError>> + Send + 'static,
    ) -> Result<T, TransportError> {
        let mut is_connected = Arc::clone(&self.is_connected).lock_owned().await;
        let connecting = Arc::clone(&self.connecting);
        let task = tokio::spawn(async move {
            let answer = if *is_connected { call.await } else { with_permit(&connecting, call).await };
            *is_connected = matches!(answer, Ok(_) | Err(TransportError::Failed(_)));
            answer
        });
        task.await.unwrap_or_else(|cause| Err(TransportError::Unreachable(cause.to_string())))
    }
}

async fn with_permit<T>(connecting: &Semaphore, call: impl Future<Output = T>) -> T {
    // The semaphore is never closed.
    let (permit, mut call) = (connecting.acquire().await, pin!(call));
    if let Ok(answer) = timeout(CONNECTING_FOR, &mut call).await {
        return answer;
    }
    drop(permit);
    call.await
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use futures_util::future::join_all;
    use tokio::time::{Instant, sleep};

    use super::*;

    /// Makes a call of this length on each link. Returns when the last one has ended, in milliseconds.
    async fn call_all(links: &[LearnerLink], length_ms: u64, answer: Result<(), TransportError>) -> u128 {
        let begun = Instant::now();
        let call = |answer| async move {
            sleep(Duration::from_millis(length_ms)).await;
            answer
        };
        join_all(links.iter().map(|link| link.run(call(answer.clone())))).await;
        begun.elapsed().as_millis()
    }

    #[tokio::test(start_paused = true)]
    async fn an_abandoned_call_completes_and_those_abandoned_behind_it_are_never_made() {
        let (link, completed) = (LearnerLinks::default().create(), Arc::new(AtomicUsize::new(0)));
        for _ in 0..8 {
            let completed = Arc::clone(&completed);
            let call = link.run(async move {
                sleep(Duration::from_secs(3)).await;
                Ok(completed.fetch_add(1, Ordering::Relaxed))
            });
            timeout(Duration::from_millis(250), call).await.expect_err("the learner is slow");
        }
        sleep(Duration::from_secs(60)).await;
        assert_eq!(completed.load(Ordering::Relaxed), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn only_links_without_a_connection_wait_for_each_other() {
        let all = LearnerLinks::default();
        let links: Vec<_> = (0..3 * CONNECTING_MAX).map(|_| all.create()).collect();
        assert_eq!(call_all(&links, 10, Ok(())).await, 30, "new links");
        assert_eq!(call_all(&links, 10, Err(TransportError::Timeout)).await, 10, "connected links");
        assert_eq!(call_all(&links, 5000, Err(TransportError::Timeout)).await, 5200, "dead learners");
    }
}
