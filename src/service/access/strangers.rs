//! Strangers: callers that the store does not trust. This lists the requests that they may send, and limits how often.
//! All other requests are refused before they are read.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use hyper::Method;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::image_secrets::ImageSecrets;
use super::misdirected_calls::MisdirectedCalls;
use super::permission::segments;
use super::rate_limit::{Rate, RateLimit};
use super::summary::EventSummary;
use crate::peers::request_origin;
use seedbed_api::{ApiError, internal, paths};

/// The requests of a join.
const JOIN: [&str; 5] =
    [internal::JOIN_HELLO, internal::JOIN_PREVIEW, internal::JOIN_OFFER, internal::JOIN_COMMIT, internal::JOIN_UNDO];

/// How long a joiner that has shown a password or a token may take to send its join request.
const PROVEN: Duration = Duration::from_secs(120);
/// How many such joiners are remembered. A further one replaces the oldest, which has most likely joined.
const PROVEN_MAX: usize = 1024;

const REQUESTS_OF_ADDRESS: Rate = Rate { burst: 100.0, per_second: 20.0 };
const REQUESTS_OF_ALL: Rate = Rate { burst: 1000.0, per_second: 200.0 };
const GUESSES_OF_ADDRESS: Rate = Rate { burst: 10.0, per_second: 1.0 / 6.0 };
const GUESSES_OF_ALL: Rate = Rate { burst: 60.0, per_second: 1.0 };

/// The rate limits for strangers, and the joiners that have proven themselves.
pub struct Strangers {
    /// Those that took this server for a member of their cluster.
    pub misdirected: MisdirectedCalls,
    /// What lets one of them have a private image.
    pub image_secrets: ImageSecrets,
    requests: RateLimit,
    guesses: RateLimit,
    wrong: EventSummary,
    proven: Mutex<HashMap<String, Instant>>,
}

impl Default for Strangers {
    fn default() -> Self {
        Self {
            misdirected: MisdirectedCalls::default(),
            image_secrets: ImageSecrets::default(),
            requests: RateLimit::new(REQUESTS_OF_ADDRESS, REQUESTS_OF_ALL),
            guesses: RateLimit::new(GUESSES_OF_ADDRESS, GUESSES_OF_ALL),
            wrong: EventSummary::new("untrusted clients sent a wrong trust password or token"),
            proven: Mutex::default(),
        }
    }
}

/// Whether strangers may send this request. The default is no.
pub fn is_open(method: &Method, path: &str) -> bool {
    match *method {
        Method::GET | Method::HEAD => {
            matches!(path, "/" | paths::SERVER | internal::JOIN_CHALLENGE)
                || path.starts_with(internal::MEMBERSHIP)
                || path.starts_with(internal::EPOCH)
                || is_of_images(path)
        }
        Method::POST => path == paths::CERTIFICATES || JOIN.contains(&path) || is_push_hook(path),
        _ => false,
    }
}

/// Whether a path is one through which other servers get images. Its handler shows only public ones, and those of a secret.
fn is_of_images(path: &str) -> bool {
    match segments(path).as_slice() {
        ["1.0", "images", "aliases"] => false,
        ["1.0", "images", rest @ ..] => matches!(rest, [] | [_] | [_, "export"] | ["aliases", ..]),
        _ => false,
    }
}

/// Whether a path is that of the push hook of a source.
pub fn is_push_hook(path: &str) -> bool {
    let name = path.strip_prefix("/1.0/sources/").and_then(|rest| rest.strip_suffix("/hook"));
    name.is_some_and(|name| !name.is_empty() && !name.contains('/'))
}

/// Whether a member that is still joining may send this request: only those of the join.
pub fn is_open_to_joiner(method: &Method, path: &str) -> bool {
    is_open(method, path) && path != paths::CERTIFICATES && !is_push_hook(path) && !is_of_images(path)
}

impl Strangers {
    /// Counts a request of a stranger.
    ///
    /// # Errors
    /// 429 when there were too many.
    pub fn count(&self) -> Result<(), ApiError> {
        match address() {
            Some(address) if !self.requests.take(address, Instant::now()) => {
                Err(ApiError::new(429, "too many requests: try again in a moment"))
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Counts an attempt with a password or token as a wrong one, until [`Self::attempt_succeeded`] is called.
    ///
    /// # Errors
    /// 429 when there were too many wrong ones.
    pub fn count_attempt(&self) -> Result<(), ApiError> {
        match address() {
            Some(address) if !self.guesses.take(address, Instant::now()) => {
                self.wrong.note(Some(address));
                Err(ApiError::new(429, "too many wrong passwords or tokens: try again in a minute"))
            }
            Some(_) | None => Ok(()),
        }
    }

    /// The password or token was right: the attempt does not count.
    pub fn attempt_succeeded(&self) {
        if let Some(address) = address() {
            self.guesses.give_back(address);
        }
    }

    /// The password or token was wrong: it is logged.
    pub fn attempt_failed(&self) {
        self.wrong.note(address());
    }

    /// Remembers that the joiner with this certificate has proven that it may join.
    pub fn mark_proven(&self, fingerprint: &str) {
        let (mut proven, now) = (self.proven.lock(), Instant::now());
        proven.retain(|_, until| *until > now);
        if proven.len() >= PROVEN_MAX
            && let Some(oldest) = proven.iter().min_by_key(|(_, until)| **until).map(|(key, _)| key.clone())
        {
            proven.remove(&oldest);
        }
        proven.insert(fingerprint.to_owned(), now + PROVEN);
    }

    /// Whether the joiner with this certificate has proven that it may join.
    pub fn is_proven(&self, fingerprint: &str) -> bool {
        let proven = self.proven.lock();
        proven.get(fingerprint).is_some_and(|until| *until > Instant::now())
    }
}

/// The address of the current request; `None` for the unix socket.
fn address() -> Option<IpAddr> {
    let from: SocketAddr = request_origin::now()?.address.parse().ok()?;
    Some(from.ip())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_joiner_of_a_long_series_may_send_its_request() {
        let strangers = Strangers::default();
        for joiner in (0..PROVEN_MAX + 10).map(|number| number.to_string()) {
            assert!(!strangers.is_proven(&joiner));
            strangers.mark_proven(&joiner);
            assert!(strangers.is_proven(&joiner), "joiner {joiner}");
        }
        assert_eq!(strangers.proven.lock().len(), PROVEN_MAX);
    }
}
