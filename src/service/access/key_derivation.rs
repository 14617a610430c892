//! Key derivation: the costly step of checking a password. Callers that are not trusted can trigger it, so one thread
//! derives one key at a time. That bounds memory and processor time, whatever the number of requests.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;

use argon2::{Algorithm, Argon2, Block, Params, Version};
use parking_lot::Mutex;
use tokio::sync::oneshot;

use seedbed_api::ApiError;
use seedbed_model::Secret;

/// The length of a key.
pub const KEY_BYTES: usize = 32;

/// The largest number of waiting requests from strangers. Each takes some 50 ms.
const WAITING_MAX: usize = 4;

/// After this time without a request the memory is freed. Somebody who guesses passwords sends the next one sooner.
const IDLE: Duration = Duration::from_secs(1);

/// The origin of a request for a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Requester {
    /// A trusted caller, or this member itself. The request waits for its turn.
    Trusted,
    /// Any other caller. The request is refused when too many are waiting.
    Stranger,
}

/// Derives keys one after the other on its own thread.
///
/// The memory for a hash, some 20 MiB, is kept between requests and freed when there are none.
#[derive(Default)]
pub struct KeyDerivation {
    jobs: Mutex<Option<Sender<Job>>>,
    strangers: Arc<AtomicUsize>,
}

struct Job {
    password: Secret,
    parameters: Params,
    salt: Vec<u8>,
    /// Held until the key is derived, also when the caller has closed its connection.
    place: Option<QueuePlace>,
    answer: oneshot::Sender<Result<Vec<u8>, argon2::Error>>,
}

impl KeyDerivation {
    /// The argon2id key of a password.
    ///
    /// # Errors
    /// 429 when too many requests of strangers are waiting; 400 when the parameters cannot be used.
    pub async fn derive(
        &self,
        password: &Secret,
        parameters: Params,
        salt: Vec<u8>,
        requester: Requester,
    ) -> Result<Vec<u8>, ApiError> {
        let place = match requester {
            Requester::Trusted => None,
            Requester::Stranger => Some(QueuePlace::take(&self.strangers)?),
        };
        let (answer, answered) = oneshot::channel();
        self.send(Job { password: password.clone(), parameters, salt, place, answer })?;
        let derived = answered.await.map_err(|_| ApiError::unavailable("the daemon is shutting down"))?;
        derived.map_err(|cause| ApiError::bad_request(format!("the password cannot be hashed: {cause}")))
    }

    fn send(&self, job: Job) -> Result<(), ApiError> {
        let failed =
            |cause: String| ApiError::failed(format!("cannot start the thread that checks passwords: {cause}"));
        let mut jobs = self.jobs.lock();
        let sender = match jobs.take() {
            Some(sender) => sender,
            None => {
                let (sender, receiver) = channel();
                let thread = std::thread::Builder::new().name("passwords".to_owned());
                thread.spawn(move || work(&receiver)).map_err(|cause| failed(cause.to_string()))?;
                sender
            }
        };
        // If the thread has ended, the next request starts another one.
        sender.send(job).map_err(|_| failed("it has stopped".to_owned()))?;
        *jobs = Some(sender);
        Ok(())
    }
}

/// Runs until all senders are dropped.
fn work(jobs: &Receiver<Job>) {
    let mut memory = Vec::new();
    loop {
        let job = match jobs.recv_timeout(IDLE) {
            Ok(job) => job,
            Err(RecvTimeoutError::Timeout) => {
                memory = Vec::new();
                let Ok(job) = jobs.recv() else { return };
                job
            }
            Err(RecvTimeoutError::Disconnected) => return,
        };
        let Job { password, parameters, salt, place, answer } = job;
        let key = key(&password, parameters, &salt, &mut memory);
        drop(place);
        // The receiver is gone when the caller has closed its connection.
        let _ = answer.send(key);
    }
}

fn key(password: &Secret, parameters: Params, salt: &[u8], memory: &mut Vec<Block>) -> Result<Vec<u8>, argon2::Error> {
    let mut key = vec![0; KEY_BYTES];
    memory.resize(parameters.block_count(), Block::new());
    let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, parameters);
    argon2.hash_password_into_with_memory(password.reveal().as_bytes(), salt, &mut key, memory)?;
    Ok(key)
}

/// The place of a stranger's request in the queue.
struct QueuePlace {
    taken: Arc<AtomicUsize>,
}

impl QueuePlace {
    fn take(taken: &Arc<AtomicUsize>) -> Result<Self, ApiError> {
        let place = Self { taken: Arc::clone(taken) };
        if taken.fetch_add(1, Ordering::Relaxed) >= WAITING_MAX {
            return Err(ApiError::new(429, "too many passwords are being checked now: try again in a moment"));
        }
        Ok(place)
    }
}

impl Drop for QueuePlace {
    fn drop(&mut self) {
        self.taken.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;

    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn the_key_is_argon2s_and_a_crowd_of_strangers_is_sent_away_while_the_trusted_wait() {
        let salt = vec![7; 16];
        let mut wanted = [0; KEY_BYTES];
        let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, Params::default());
        argon2.hash_password_into(b"sekret", &salt, &mut wanted).expect("a key");
        let (derivation, password) = (KeyDerivation::default(), Secret::new("sekret"));
        let ask = |requester| derivation.derive(&password, Params::default(), salt.clone(), requester);
        let strangers = join_all((0..40).map(|_| ask(Requester::Stranger)));
        let trusted = join_all((0..8).map(|_| ask(Requester::Trusted)));
        let (strangers, trusted) = tokio::join!(strangers, trusted);
        assert!(trusted.iter().all(|key| key.as_deref() == Ok(&wanted[..])));
        let (served, refused): (Vec<_>, Vec<_>) = strangers.into_iter().partition(Result::is_ok);
        assert!(served.iter().all(|key| key.as_deref() == Ok(&wanted[..])));
        assert!(!served.is_empty() && served.len() <= WAITING_MAX, "{} were served", served.len());
        assert!(refused.iter().all(|refused| refused.as_ref().is_err_and(|error| error.status == 429)));
        ask(Requester::Stranger).await.expect("once they are gone");
    }
}
