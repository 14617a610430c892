//! Request bodies have limits in size and time, and share one memory budget, so that memory use is bounded whatever the
//! number of requests.
//!
//! The limits for size and memory are for bodies that a handler needs whole. It may also pass a body on while it
//! arrives, to another member or into a file ([`BodyControl::stream`]): such a body may have any size, because none of
//! it is kept.

use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::stream;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::{Body, Bytes, Frame};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout, timeout_at};

use seedbed_api::ApiError;

/// The budget for all request bodies together. Those of members do not count.
const BUDGET_BYTES: usize = 256 << 20;
/// The unit in which the budget is counted.
const PIECE_BYTES: usize = 4 << 10;
/// After this pause between two chunks a body counts as broken off.
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// The limits of one request body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BodyLimit {
    /// The largest size in bytes.
    pub bytes_max: usize,
    /// The longest time until all of it has arrived; `None` for trusted callers, which have no such limit.
    pub time_max: Option<Duration>,
    /// Whether it counts towards the budget. Traffic between members must not wait behind clients.
    pub is_budgeted: bool,
}

/// The budget for request bodies.
pub struct Bodies {
    pieces: Arc<Semaphore>,
}

impl Default for Bodies {
    fn default() -> Self {
        Self { pieces: Arc::new(Semaphore::new(BUDGET_BYTES / PIECE_BYTES)) }
    }
}

/// A body that breaks off when it exceeds its limits.
pub type LimitedBody = UnsyncBoxBody<Bytes, ApiError>;

/// A complete body. It holds its part of the budget until it is dropped.
pub struct ReceivedBody {
    /// The content.
    pub bytes: Bytes,
    _held: Arc<BodyControl>,
}

/// What a limited body shares with the middleware that limits it and the handler that reads it. It holds the body's
/// part of the budget until it is dropped.
#[derive(Default)]
pub struct BodyControl {
    is_streamed: AtomicBool,
    error: Mutex<Option<ApiError>>,
    held: Mutex<Option<OwnedSemaphorePermit>>,
}

impl BodyControl {
    /// Lifts the limits for size and memory, because the handler passes the body on while it arrives.
    pub fn stream(&self) {
        self.is_streamed.store(true, Ordering::Relaxed);
    }

    /// Why the body has broken off.
    pub fn error(&self) -> Option<ApiError> {
        self.error.lock().clone()
    }
}

impl Bodies {
    /// Reads a body to its end.
    ///
    /// # Errors
    /// 413 when it is too large, 408 when it does not arrive in time, 503 when the budget is used up.
    pub async fn read<B>(&self, body: B, limit: BodyLimit) -> Result<ReceivedBody, ApiError>
    where
        B: Body<Data = Bytes> + Send + Unpin + 'static,
        B::Error: Display,
    {
        let (body, control) = self.limit(body, limit, || true);
        Ok(ReceivedBody { bytes: body.collect().await?.to_bytes(), _held: control })
    }

    /// Limits a body that is read later. It breaks off with the errors of [`Self::read`]; a streamed one also with 403
    /// as soon as `may_send` is false.
    pub fn limit<B>(
        &self,
        body: B,
        limit: BodyLimit,
        may_send: impl Fn() -> bool + Send + 'static,
    ) -> (LimitedBody, Arc<BodyControl>)
    where
        B: Body<Data = Bytes> + Send + Unpin + 'static,
        B::Error: Display,
    {
        let control = Arc::new(BodyControl::default());
        let reader = Reader {
            body,
            received: 0,
            limit,
            deadline: limit.time_max.map(|limit| Instant::now() + limit),
            may_send: Box::new(may_send),
            pieces: Arc::clone(&self.pieces),
            control: Arc::clone(&control),
        };
        (StreamBody::new(stream::try_unfold(reader, Reader::next)).boxed_unsync(), control)
    }
}

/// A limited body while it is read.
struct Reader<B> {
    body: B,
    /// In bytes.
    received: usize,
    limit: BodyLimit,
    deadline: Option<Instant>,
    may_send: Box<dyn Fn() -> bool + Send>,
    pieces: Arc<Semaphore>,
    control: Arc<BodyControl>,
}

impl<B> Reader<B>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    async fn next(mut self) -> Result<Option<(Frame<Bytes>, Self)>, ApiError> {
        match self.frame().await {
            Ok(frame) => Ok(frame.map(|frame| (frame, self))),
            Err(error) => {
                *self.control.error.lock() = Some(error.clone());
                Err(error)
            }
        }
    }

    /// The next frame. What has arrived so far is checked first, and once more when the end is read.
    async fn frame(&mut self) -> Result<Option<Frame<Bytes>>, ApiError> {
        if self.control.is_streamed.load(Ordering::Relaxed) {
            // A large body may take longer than its sender is trusted.
            if !(self.may_send)() {
                return Err(ApiError::forbidden());
            }
        } else {
            self.check_size()?;
            self.reserve()?;
        }
        let frame = next(&mut self.body, self.deadline).await?;
        self.received += frame.as_ref().and_then(Frame::data_ref).map_or(0, Bytes::len);
        Ok(frame)
    }

    /// A body whose announced length is too large is refused before it is sent.
    fn check_size(&self) -> Result<(), ApiError> {
        let expected = self.body.size_hint().lower().saturating_add(self.received as u64);
        if expected <= self.limit.bytes_max as u64 {
            return Ok(());
        }
        Err(ApiError::new(413, format!("the body of the request is larger than {}", self.limit.bytes_max)))
    }

    /// Takes what has arrived from the budget.
    fn reserve(&self) -> Result<(), ApiError> {
        let mut held = self.control.held.lock();
        let more = self.received.div_ceil(PIECE_BYTES) - held.as_ref().map_or(0, OwnedSemaphorePermit::num_permits);
        if !self.limit.is_budgeted || more == 0 {
            return Ok(());
        }
        let full = |_| ApiError::unavailable("too many large requests are under way: try again in a moment");
        let more = u32::try_from(more).unwrap_or(u32::MAX);
        let more = Arc::clone(&self.pieces).try_acquire_many_owned(more).map_err(full)?;
        match &mut *held {
            Some(held) => held.merge(more),
            None => *held = Some(more),
        }
        Ok(())
    }
}

async fn next<B>(body: &mut B, deadline: Option<Instant>) -> Result<Option<Frame<Bytes>>, ApiError>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    let late = |_| ApiError::new(408, "the body of the request did not arrive in time");
    let frame = match deadline {
        Some(deadline) => timeout_at(deadline, body.frame()).await.map_err(late)?,
        None => timeout(PAUSE_MAX, body.frame()).await.map_err(late)?,
    };
    let broken = |cause: B::Error| ApiError::bad_request(format!("the request body was cut off: {cause}"));
    frame.transpose().map_err(broken)
}

#[cfg(test)]
mod tests {
    use futures_util::{Stream, TryStreamExt as _};

    use super::*;

    const LIMIT: BodyLimit = BodyLimit { bytes_max: 100 << 20, time_max: None, is_budgeted: true };

    type Sent = UnsyncBoxBody<Bytes, std::io::Error>;

    fn sent(pieces: impl Stream<Item = std::io::Result<Vec<u8>>> + Send + 'static) -> Sent {
        StreamBody::new(pieces.map_ok(|piece| Frame::data(Bytes::from(piece)))).boxed_unsync()
    }

    fn chunks(count: usize, size: usize) -> Sent {
        sent(stream::iter((0..count).map(move |_| Ok(vec![7; size]))))
    }

    /// One that says beforehand how large it is.
    fn sized(size: usize) -> Sent {
        http_body_util::Full::from(vec![7; size]).map_err(|never| match never {}).boxed_unsync()
    }

    fn status<T>(outcome: &Result<T, ApiError>) -> Option<u16> {
        outcome.as_ref().err().map(|error| error.status)
    }

    #[tokio::test]
    async fn a_body_arrives_whole_or_is_too_large() {
        let bodies = Bodies::default();
        let arrived = bodies.read(chunks(3, 5000), LIMIT).await.expect("arrived");
        assert_eq!(arrived.bytes, vec![7; 15_000]);
        let small = BodyLimit { bytes_max: 14_999, ..LIMIT };
        for body in [chunks(3, 5000), sized(15_000)] {
            assert_eq!(status(&bodies.read(body, small).await), Some(413));
        }
    }

    #[tokio::test]
    async fn a_body_that_drips_or_stops_is_given_up() {
        let drips = sent(stream::unfold((), |()| async {
            tokio::time::sleep(Duration::from_millis(50)).await;
            Some((Ok(vec![7]), ()))
        }));
        let silent = sent(stream::pending());
        let (bodies, limit) = (Bodies::default(), BodyLimit { time_max: Some(Duration::from_millis(500)), ..LIMIT });
        for body in [drips, silent] {
            assert_eq!(status(&bodies.read(body, limit).await), Some(408));
        }
    }

    #[tokio::test]
    async fn all_bodies_together_have_a_budget_which_comes_back() {
        let bodies = Bodies::default();
        let mut kept = Vec::new();
        loop {
            match bodies.read(chunks(64, 1 << 20), LIMIT).await {
                Ok(arrived) => kept.push(arrived),
                Err(error) => break assert_eq!(error.status, 503),
            }
        }
        assert_eq!(kept.len(), BUDGET_BYTES / (64 << 20));
        let of_member = BodyLimit { is_budgeted: false, ..LIMIT };
        bodies.read(chunks(1, 1 << 20), of_member).await.expect("members do not wait behind clients");
        kept.pop();
        bodies.read(chunks(64, 1 << 20), LIMIT).await.expect("there is room again");
    }
    #[tokio::test]
    async fn a_streamed_body_has_any_size_and_takes_no_memory() {
        let bodies = Bodies::default();
        let small = BodyLimit { bytes_max: 1000, ..LIMIT };
        let (mut body, control) = bodies.limit(chunks(300, 1 << 20), small, || true);
        control.stream();
        let mut received = 0;
        while let Some(frame) = body.frame().await {
            received += frame.expect("no limit").into_data().expect("data").len();
            assert_eq!(bodies.pieces.available_permits(), BUDGET_BYTES / PIECE_BYTES);
        }
        assert_eq!((received, control.error()), (300 << 20, None));
    }

    #[tokio::test(start_paused = true)]
    async fn a_streamed_body_has_to_keep_coming_and_its_sender_trusted() {
        for (may_send, status) in [(true, 408), (false, 403)] {
            let (mut body, control) = Bodies::default().limit(sent(stream::pending()), LIMIT, move || may_send);
            control.stream();
            let error = body.frame().await.expect("an error").expect_err("an error");
            assert_eq!((error.status, control.error()), (status, Some(error)));
        }
    }
}
