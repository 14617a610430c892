//! The progress of one copy.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use http_body_util::BodyExt as _;
use hyper::header::{CONTENT_LENGTH, CONTENT_TYPE, HeaderValue};
use indicatif::HumanBytes;

use crate::duration;
use crate::session::failure;
use seedbed_client::{Body, Client, body};
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Screen;

/// The time between two reports at a terminal, and in a log.
const LIVE_INTERVAL: Duration = Duration::from_millis(200);
const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// Shows what is being done to an object, and how many of its bytes have passed.
pub struct CopyMeter {
    screen: Screen,
    label: String,
    begun: Instant,
    passed: Arc<AtomicU64>,
    /// 0 while it is not known.
    total: AtomicU64,
}

impl CopyMeter {
    pub fn new(screen: Screen, label: String) -> Self {
        Self { screen, label, begun: Instant::now(), passed: Arc::default(), total: AtomicU64::new(0) }
    }

    /// Runs one step of the copy.
    pub async fn step<T>(&self, doing: &str, work: impl Future<Output = T>) -> T {
        let is_live = self.screen.is_live && !self.screen.is_quiet;
        let mut ticks = tokio::time::interval(if is_live { LIVE_INTERVAL } else { LINE_INTERVAL });
        let mut work = std::pin::pin!(work);
        loop {
            tokio::select! {
                biased;
                _ = ticks.tick() => {
                    let line = format!("{}: {doing}{}", self.label, self.amount());
                    if is_live { self.screen.print_over(&line) } else { self.screen.say(&line) }
                }
                result = &mut work => {
                    is_live.then(|| self.screen.print_over(""));
                    return result;
                }
            }
        }
    }

    /// Opens a download, whose bytes are counted. Returns its content type too.
    pub async fn download(&self, client: &Client, path: &str) -> Result<(Body, Option<HeaderValue>), Failure> {
        let request = hyper::Request::get(path).body(body(bytes::Bytes::new()));
        let request = request.map_err(|cause| Failure::because(format!("request {path}"), &cause))?;
        let (mut head, bytes) = client.download(request).await.map_err(failure)?.into_parts();
        let total = head.headers.get(CONTENT_LENGTH).and_then(|it| it.to_str().ok()?.parse().ok());
        self.total.store(total.unwrap_or(0), Ordering::Relaxed);
        self.passed.store(0, Ordering::Relaxed);
        let passed = Arc::clone(&self.passed);
        let counted = bytes.map_err(std::io::Error::other).map_frame(move |frame| {
            passed.fetch_add(frame.data_ref().map_or(0, |data| data.len() as u64), Ordering::Relaxed);
            frame
        });
        Ok((counted.boxed_unsync(), head.headers.remove(CONTENT_TYPE)))
    }

    /// Reports how the copy has ended.
    pub fn end(&self, how: &str) {
        let size = match self.passed.load(Ordering::Relaxed) {
            0 => String::new(),
            bytes => format!(" ({} in {})", HumanBytes(bytes), duration::show(self.begun.elapsed())),
        };
        self.screen.say(&format!("{}: {how}{size}", self.label));
    }

    fn amount(&self) -> String {
        match (self.passed.load(Ordering::Relaxed), self.total.load(Ordering::Relaxed)) {
            (0, _) => String::new(),
            (passed, 0) => format!(", {}", HumanBytes(passed)),
            (passed, total) => format!(", {} of {}", HumanBytes(passed), HumanBytes(total)),
        }
    }
}
