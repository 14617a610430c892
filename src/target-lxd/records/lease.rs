//! The locks of a server: one keeps two applies apart, and one for each source chooses the controller that acts.
//!
//! A server checks `If-Match` and writes in separate transactions, so two writers with one `ETag` both succeed. Only a create has
//! exactly one winner. A lock is therefore the profile `seedbed-lock-N` with the highest N. Whoever finds it expired creates
//! N + 1, and has the lock unless a higher one exists by then. The highest is never deleted, so no number is won twice.
//!
//! Expiry is judged by the server's clock. The holder stops by its own clock, a margin earlier: a server does no fencing.

use std::time::Duration;

use bytes::Bytes;
use hyper::Method;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout_at};

use super::LOCK_PREFIX;
use crate::snapshot::{clock, users};
use crate::write::control::ApplyControl;
use crate::write::requests::{delete, write};
use crate::{paths, records};
use seedbed_client::{Client, ClientError};
use seedbed_kinds::Resource as _;
use seedbed_kinds::project::Project;
use seedbed_model::{Key, ProjectName, Timestamp, decode};
use seedbed_target::controller::LEASE;
use seedbed_target::{Outage, RefusalKind, TargetError, TargetErrorKind};

/// The `Date` header has whole seconds, and the clocks of members differ.
const MARGIN: Duration = Duration::from_secs(3);
pub(super) const RENEWAL_INTERVAL: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long an apply waits for another.
const WAIT_MAX: Duration = Duration::from_secs(60);

/// The name of a lock without its number, and its project.
#[derive(Clone, Debug)]
pub struct LockName(String, ProjectName);

#[derive(Debug, Default, Serialize, Deserialize)]
struct LockRecord {
    holder: String,
    /// The end of the lease in Unix seconds, by the server's clock; 0 when the lock is released.
    until: u64,
}

/// A lock that is held.
pub struct ServerLock {
    client: Client,
    name: LockName,
    holder: String,
    number: u64,
    /// When the holder has to stop, unless it has renewed the lease.
    deadline: Instant,
}

/// The records of a server, and its time.
pub(super) struct RecordList {
    pub keys: Vec<Key>,
    now: u64,
    read_at: Instant,
}

/// Whether a process has a lock.
pub(super) enum LeaseState {
    Held {
        holder: String,
    },
    /// `renewed` is when the last holder was heard, unless it has released the lock.
    Ended {
        renewed: Option<Timestamp>,
    },
}

impl LockName {
    pub fn of_applies(home: ProjectName) -> Self {
        Self(LOCK_PREFIX.to_owned(), home)
    }

    pub fn of_controller(source: &str, home: ProjectName) -> Self {
        Self(format!("{LOCK_PREFIX}watch-{source}-"), home)
    }

    fn key(&self, number: u64) -> Key {
        paths::profile(&self.1, &format!("{}{number}", self.0))
    }

    /// The state of this lock when the list was read.
    pub(super) async fn state(&self, client: &Client, list: &RecordList) -> Result<LeaseState, TargetError> {
        let LockRecord { holder, until } = match self.numbers(list).last() {
            Some(number) => record(client, &self.key(*number)).await?,
            None => LockRecord::default(),
        };
        if until >= list.now {
            return Ok(LeaseState::Held { holder });
        }
        Ok(LeaseState::Ended { renewed: until.checked_sub(LEASE.as_secs()).map(timestamp) })
    }

    /// The numbers of this lock, in ascending order.
    fn numbers(&self, list: &RecordList) -> Vec<u64> {
        let mut numbers: Vec<u64> =
            list.keys.iter().filter_map(|key| key.name.strip_prefix(&self.0)?.parse().ok()).collect();
        numbers.sort_unstable();
        numbers
    }
}

impl ServerLock {
    /// Runs `work` under a lock.
    pub(crate) async fn with<T>(
        client: &Client,
        name: LockName,
        holder: &str,
        work: impl Future<Output = Result<T, TargetError>>,
    ) -> Result<T, TargetError> {
        Self::acquire(client, name, holder, &ApplyControl::default()).await?.during(work).await
    }

    /// Runs `work`, and releases the lock. When the lease cannot be renewed in time, `work` is cancelled.
    pub(crate) async fn during<T>(
        mut self,
        work: impl Future<Output = Result<T, TargetError>>,
    ) -> Result<T, TargetError> {
        let outcome = tokio::select! {
            biased;
            lost = self.keep() => Err(lost),
            done = work => done,
        };
        self.release().await;
        outcome
    }

    /// Takes a lock, after waiting for its holder.
    pub(crate) async fn acquire(
        client: &Client,
        name: LockName,
        holder: &str,
        control: &ApplyControl,
    ) -> Result<Self, TargetError> {
        let (begun, mut has_reported) = (Instant::now(), false);
        loop {
            control.check()?;
            match Self::try_acquire(client, name.clone(), holder).await? {
                Ok(lease) => return Ok(lease),
                Err(other) if begun.elapsed() >= WAIT_MAX => {
                    let seconds = WAIT_MAX.as_secs();
                    return Err(TargetError::not_ready(format!(
                        "another apply ({other}) has not ended in {seconds} s: apply again later"
                    )));
                }
                Err(other) => {
                    if !std::mem::replace(&mut has_reported, true) {
                        let (seconds, lease) = (WAIT_MAX.as_secs(), LEASE.as_secs());
                        control.report(&format!(
                            "Waiting up to {seconds} s for the lock of another apply ({other}). If that was killed, its lock ends within {lease} s."
                        ));
                    }
                    sleep(POLL_INTERVAL).await;
                }
            }
        }
    }

    /// Takes a lock, or names its holder.
    pub(crate) async fn try_acquire(
        client: &Client,
        name: LockName,
        holder: &str,
    ) -> Result<Result<Self, String>, TargetError> {
        let list = RecordList::read(client, &name.1).await?;
        let highest = name.numbers(&list).last().copied();
        let record = match highest {
            Some(number) => record(client, &name.key(number)).await?,
            None => LockRecord::default(),
        };
        if record.until >= list.now {
            return Ok(Err(record.holder));
        }
        let number = highest.map_or(1, |number| number.saturating_add(1));
        let lease = Self { client: client.clone(), name, holder: holder.to_owned(), number, deadline: list.deadline() };
        Ok(if lease.claim(list.now).await? { Ok(lease) } else { Err("another process".to_owned()) })
    }

    async fn claim(&self, now: u64) -> Result<bool, TargetError> {
        let path = paths::of_collection(&self.name.key(self.number), None);
        let created = write(&self.client, Method::POST, &path, &self.profile(now + LEASE.as_secs())).await;
        let numbers = self.name.numbers(&RecordList::read(&self.client, &self.name.1).await?);
        match created {
            // The loser of a create gets 500, like any other failure.
            Err(_) if numbers.last() >= Some(&self.number) => return Ok(false),
            created => created?,
        }
        for number in numbers.iter().rev().skip(1) {
            // A lock that stays is deleted by the next holder.
            drop(delete(&self.client, &paths::of_object(&self.name.key(*number), None)).await);
        }
        Ok(numbers.last() == Some(&self.number))
    }

    /// Renews the lease for as long as that succeeds, and returns why the lock is lost.
    pub async fn keep(&mut self) -> TargetError {
        let mut why = "the server has not answered in time".to_owned();
        loop {
            let renewal = async {
                sleep(RENEWAL_INTERVAL).await;
                self.renew().await
            };
            match timeout_at(self.deadline, renewal).await {
                Ok(Ok(Some(deadline))) => self.deadline = deadline,
                Ok(Ok(None)) => return TargetError::not_ready("another process has taken the lock"),
                Ok(Err(error)) => why = error.to_string(),
                Err(_) => return TargetError::not_ready(format!("the lock could not be renewed: {why}")),
            }
        }
    }

    /// The next deadline; `None` when the lock is lost.
    async fn renew(&self) -> Result<Option<Instant>, TargetError> {
        let list = RecordList::read(&self.client, &self.name.1).await?;
        if self.name.numbers(&list).last() != Some(&self.number) {
            return Ok(None);
        }
        self.put(list.now + LEASE.as_secs()).await?;
        Ok(Some(list.deadline()))
    }

    /// Releases the lock. If that fails, the lock expires.
    pub async fn release(self) {
        drop(timeout_at(self.deadline, self.put(0)).await);
    }

    async fn put(&self, until: u64) -> Result<(), ClientError> {
        write(&self.client, Method::PUT, &paths::of_object(&self.name.key(self.number), None), &self.profile(until))
            .await
    }

    fn profile(&self, until: u64) -> Value {
        let record = json!(LockRecord { holder: self.holder.clone(), until });
        records::profile(&self.name.key(self.number).name, &record.to_string())
    }
}

/// Deletes all records of a server, unless a controller is at work there. `first` runs under the lock before that.
pub async fn remove_records(
    (client, home): (&Client, &ProjectName),
    holder: &str,
    first: impl Future<Output = Result<(), TargetError>>,
) -> Result<(), TargetError> {
    let lease =
        ServerLock::acquire(client, LockName::of_applies(home.clone()), holder, &ApplyControl::default()).await?;
    let (list, own) = (RecordList::read(client, home).await?, lease.name.key(lease.number));
    let others = || list.keys.iter().filter(|key| **key != own);
    for key in others() {
        let LockRecord { holder, until } = record(client, key).await?;
        if until >= list.now {
            lease.release().await;
            return Err(TargetError::new(
                TargetErrorKind::Refused(RefusalKind::Conflict),
                format!("a controller ({holder}) is watching this server: stop it first"),
            ));
        }
    }
    if let Err(error) = first.await {
        lease.release().await;
        return Err(error);
    }
    for key in others().chain([&own]) {
        delete(client, &paths::of_object(key, None)).await?;
    }
    Ok(())
}

impl RecordList {
    /// The project names its profiles much faster than LXD 5.0 lists them.
    pub async fn read(client: &Client, home: &ProjectName) -> Result<Self, TargetError> {
        let (read_at, path) = (Instant::now(), paths::of_object(&Project::key(home.as_str()), None));
        let answer = client.send(Method::GET, &path, Bytes::new()).await?;
        let now = clock::date(&answer).and_then(|date| u64::try_from(date.as_second()).ok());
        let now = now.ok_or_else(|| {
            TargetError::new(
                TargetErrorKind::Unavailable(Outage::Failed),
                "the server's answers have no `Date`, which the lock needs",
            )
        })?;
        Ok(Self { keys: users(&answer.metadata()?).filter(records::is_record).collect(), now, read_at })
    }

    /// The server's time when the list was read.
    pub(super) fn time(&self) -> Timestamp {
        timestamp(self.now)
    }

    fn deadline(&self) -> Instant {
        self.read_at + LEASE.saturating_sub(MARGIN)
    }
}

fn timestamp(seconds: u64) -> Timestamp {
    Timestamp(i64::try_from(seconds).unwrap_or(i64::MAX).saturating_mul(1000))
}

/// A lock that is gone or unreadable counts as released.
async fn record(client: &Client, key: &Key) -> Result<LockRecord, TargetError> {
    match client.get::<Value>(&paths::of_object(key, None)).await {
        Ok(profile) => Ok(decode::text(&records::text(&profile)).unwrap_or_default()),
        Err(error) if error.status() == Some(404) => Ok(LockRecord::default()),
        Err(error) => Err(error.into()),
    }
}
