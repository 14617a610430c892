//! The status of each controller of a server, and the requests of clients to it.
//!
//! They are two profiles, because a server cannot compare and write at once: only the controller writes the first, and only
//! clients write the second. Their names begin like those of locks, which every release leaves out of plans and exports.

use hyper::Method;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::LOCK_PREFIX;
use super::lease::{LeaseState, LockName, RecordList};
use crate::link::{READ_LIMIT, ServerLink};
use crate::write::masking::without_values;
use crate::write::requests::{delete, write};
use crate::{paths, records, state};
use seedbed_api::ObjectsReply;
use seedbed_client::{Client, ClientError};
use seedbed_kinds::Resource as _;
use seedbed_kinds::records::trial::TrialVerdict;
use seedbed_kinds::source::{Reason, SourceKind, SourceSpec, SourceState, SourceStatus, Suspension};
use seedbed_model::{Key, ProjectName, Spec, Timestamp, decode};
use seedbed_target::controller::{
    ControllerOrders, ControllerReport, resume_hint, taken_over, without_controller, without_undone_set,
};
use seedbed_target::{RefusalKind, TargetError, TargetErrorKind, health};

/// What a controller stores.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct StatusRecord {
    /// What it follows, without variables and credentials.
    spec: SourceSpec,
    report: ControllerReport,
}

/// What clients have asked of a controller.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ControllerRequests {
    /// The number of requested rounds.
    pub requested: u64,
    /// The number of the last one that was a retry.
    pub retried: u64,
    /// The end of its suspension.
    pub suspended_until: Option<Timestamp>,
}

/// A controller as its server knows it.
#[derive(Clone, Debug)]
pub struct StoredController {
    /// The name of its source.
    pub name: String,
    /// What it follows, and until when it is suspended.
    pub spec: SourceSpec,
    /// Its last report. The status says so if it has stopped answering.
    pub report: ControllerReport,
}

/// The records of the controllers of one server.
pub struct ControllerRecords {
    client: Client,
    home: ProjectName,
}

impl ControllerRequests {
    /// Puts them into the orders of a controller.
    pub fn add_to(&self, orders: &mut ControllerOrders) {
        orders.stored.status.requested = self.requested;
        orders.retried = self.retried;
        orders.suspended_until = self.suspended_until;
    }
}

impl ControllerRecords {
    pub(crate) async fn of(link: &ServerLink) -> Result<Self, TargetError> {
        Ok(Self { client: link.client.with_timeout(READ_LIMIT), home: link.home().await? })
    }

    fn status_key(&self, name: &str) -> Key {
        paths::profile(&self.home, &format!("{}{name}", status_prefix()))
    }

    fn requests_key(&self, name: &str) -> Key {
        paths::profile(&self.home, &format!("{}{name}", requests_prefix()))
    }

    /// All controllers that have reported, ordered by name.
    pub async fn all(&self) -> Result<Vec<StoredController>, TargetError> {
        let list = RecordList::read(&self.client, &self.home).await?;
        let prefix = status_prefix();
        let mut names: Vec<&str> = list.keys.iter().filter_map(|key| key.name.strip_prefix(&prefix)).collect();
        names.sort_unstable();
        let mut all = Vec::new();
        for name in names {
            all.extend(self.find_in(&list, name).await?);
        }
        Ok(all)
    }

    /// The sources that are suspended, except those whose status the caller has read.
    ///
    /// A second look for the status would lose a source whose controller has started in between.
    pub async fn suspended_without_status(
        &self,
        reported: &[StoredController],
    ) -> Result<Vec<StoredController>, TargetError> {
        let list = RecordList::read(&self.client, &self.home).await?;
        let now = list.time();
        let prefix = requests_prefix();
        let mut all = Vec::new();
        for name in list.keys.iter().filter_map(|key| key.name.strip_prefix(&prefix)) {
            let suspended_until = self.requests(name).await?.suspended_until;
            let Some(suspension) = Suspension::read(suspended_until, now) else { continue };
            if reported.iter().any(|controller| controller.name == name) {
                continue;
            }
            let message = format!("no controller is running; {}", resume_hint(name, suspension));
            let status = SourceStatus {
                state: SourceState::Suspended,
                reason: Reason::Suspended,
                message,
                ..SourceStatus::default()
            };
            // A controller that has not reported yet may have read its requests before the suspension.
            let status = match self.lease(&list, name).await? {
                LeaseState::Held { holder } => taken_over(status, &holder, list.time()),
                LeaseState::Ended { .. } => status,
            };
            all.push(StoredController {
                name: name.to_owned(),
                spec: SourceSpec { suspended_until, ..SourceSpec::default() },
                report: ControllerReport { status, ..ControllerReport::default() },
            });
        }
        Ok(all)
    }

    /// The controller of one source.
    pub async fn find(&self, name: &str) -> Result<Option<StoredController>, TargetError> {
        self.find_in(&RecordList::read(&self.client, &self.home).await?, name).await
    }

    async fn find_in(&self, list: &RecordList, name: &str) -> Result<Option<StoredController>, TargetError> {
        let Some(mut controller) = self.as_stored(name).await? else { return Ok(None) };
        let lease = self.lease(list, name).await?;
        let mut status = current_status(controller.report.status, lease, list.time());
        if let Some(suspension) = controller.spec.suspension(list.time())
            && status.reason == Reason::ReaderLost
        {
            status.message.push_str(&format!("; it is also suspended; {}", resume_hint(name, suspension)));
        }
        controller.report.status = status;
        Ok(Some(controller))
    }

    /// The controller that has reported last, whether or not it still has the lease.
    pub async fn as_stored(&self, name: &str) -> Result<Option<StoredController>, TargetError> {
        let Some(StatusRecord { mut spec, mut report }) = self.read(&self.status_key(name)).await? else {
            return Ok(None);
        };
        let requests = self.requests(name).await?;
        spec.suspended_until = requests.suspended_until;
        report.status.requested = requests.requested;
        if requests.retried > report.status.handled {
            report.trial = None;
        }
        Ok(Some(StoredController { name: name.to_owned(), spec, report }))
    }

    async fn lease(&self, list: &RecordList, name: &str) -> Result<LeaseState, TargetError> {
        LockName::of_controller(name, self.home.clone()).state(&self.client, list).await
    }

    /// The requests to a controller.
    pub async fn requests(&self, name: &str) -> Result<ControllerRequests, TargetError> {
        Ok(self.read(&self.requests_key(name)).await?.unwrap_or_default())
    }

    /// Replaces them.
    pub async fn set_requests(&self, name: &str, requests: &ControllerRequests) -> Result<(), TargetError> {
        self.write(&self.requests_key(name), &json!(requests)).await
    }

    /// Suspends the controller of a source until a time, or with `None` resumes it. This also holds for one that starts later.
    pub async fn suspend(&self, name: &str, until: Option<Timestamp>) -> Result<(), TargetError> {
        let requests = ControllerRequests { suspended_until: until, ..self.requests(name).await? };
        self.set_requests(name, &requests).await
    }

    /// Corrects the status after a rollback, for a controller that is not running.
    pub async fn forget_undone_set(&self, name: &str, now: Timestamp) -> Result<(), TargetError> {
        let Some(StoredController { spec, report, .. }) = self.as_stored(name).await? else { return Ok(()) };
        let Some(status) = without_undone_set(&report.status, name, spec.suspended_until, now) else { return Ok(()) };
        self.report(name, &spec, &ControllerReport { status, ..report }).await
    }

    /// Stores the report of a controller. The values that a server quotes in its errors are left out.
    pub async fn report(&self, name: &str, spec: &SourceSpec, report: &ControllerReport) -> Result<(), TargetError> {
        let mut report = report.clone();
        let masked = |text: &mut String| {
            *text = text.split("; ").map(|part| without_values(part, None)).collect::<Vec<_>>().join("; ")
        };
        if matches!(report.status.reason, Reason::ApplyFailed | Reason::Refused | Reason::ReaderLost) {
            report.status = report.status.masked(masked);
        }
        if let Some(TrialVerdict::RolledBack { cause, left }) =
            report.trial.as_mut().and_then(|trial| trial.verdict.as_mut())
        {
            masked(cause);
            left.iter_mut().for_each(|change| masked(&mut change.why));
        }
        self.write(&self.status_key(name), &json!(StatusRecord { spec: spec.clone(), report })).await
    }

    /// Removes the status of a controller that is stopping. A suspension stays for the next one.
    pub async fn withdraw(&self, name: &str) -> Result<(), TargetError> {
        self.delete(&self.status_key(name)).await
    }

    /// Removes all that is known of a controller that has stopped.
    pub async fn remove(&self, name: &str) -> Result<(), TargetError> {
        let list = RecordList::read(&self.client, &self.home).await?;
        if let LeaseState::Held { holder } = self.lease(&list, name).await? {
            return Err(TargetError::new(
                TargetErrorKind::Refused(RefusalKind::Conflict),
                format!("a controller ({holder}) follows the source {name}: stop it first"),
            ));
        }
        self.delete(&self.requests_key(name)).await?;
        self.withdraw(name).await
    }

    /// Adds the source and the status of each controller to the objects of the server, if `keys` is empty or names it.
    pub async fn add_to(&self, reply: &mut ObjectsReply, keys: &[Key]) -> Result<(), TargetError> {
        for StoredController { name, spec, report } in self.all().await? {
            if report.status.reason != Reason::ReaderLost {
                health::mark(reply, &report.lacking_health);
            }
            let key = SourceKind::key(&name);
            if !keys.is_empty() && !keys.contains(&key) {
                continue;
            }
            for (key, value) in [(key, json!(spec)), (SourceStatus::key(&name), json!(report.status))] {
                let spec: Spec = decode::value(&value).unwrap_or_default();
                if let Err(at) = reply.objects.binary_search_by(|object| object.key.cmp(&key)) {
                    reply.objects.insert(at, state::record(key, spec));
                }
            }
        }
        Ok(())
    }

    async fn read<T: DeserializeOwned>(&self, key: &Key) -> Result<Option<T>, TargetError> {
        let profile = match self.client.get::<Value>(&paths::of_object(key, None)).await {
            Err(error) if is_missing(&error) => return Ok(None),
            answer => answer?,
        };
        let record = decode::text(&records::text(&profile)).map_err(|cause| {
            TargetError::not_ready(format!(
                "{key} is no record of this version of Seedbed ({cause}): delete that profile"
            ))
        })?;
        Ok(Some(record))
    }

    async fn write(&self, key: &Key, record: &Value) -> Result<(), TargetError> {
        let profile = records::profile(&key.name, &record.to_string());
        let written = match write(&self.client, Method::PUT, &paths::of_object(key, None), &profile).await {
            Err(error) if is_missing(&error) => {
                write(&self.client, Method::POST, &paths::of_collection(key, None), &profile).await
            }
            written => written,
        };
        written.map_err(|error| TargetError::not_ready(format!("cannot write {key}: {error}")))
    }

    async fn delete(&self, key: &Key) -> Result<(), TargetError> {
        match delete(&self.client, &paths::of_object(key, None)).await {
            Err(error) if !is_missing(&error) => Err(error.into()),
            _ => Ok(()),
        }
    }
}

/// A report counts only while its author has the lease. A new controller takes the lease before it writes its first report.
fn current_status(reported: SourceStatus, lease: LeaseState, now: Timestamp) -> SourceStatus {
    match lease {
        LeaseState::Held { holder } if holder == reported.reader => reported,
        LeaseState::Held { holder } => taken_over(reported, &holder, now),
        LeaseState::Ended { renewed } => {
            let heard = renewed.unwrap_or(reported.since);
            without_controller(reported, heard)
        }
    }
}

fn status_prefix() -> String {
    format!("{LOCK_PREFIX}status-")
}

fn requests_prefix() -> String {
    format!("{LOCK_PREFIX}requests-")
}

fn is_missing(error: &ClientError) -> bool {
    error.status() == Some(404)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen_under(lease: LeaseState) -> SourceStatus {
        let reported = SourceStatus { reader: "first".to_owned(), ..SourceStatus::default() };
        let reported = reported.state(SourceState::Ready, Reason::Applied, "applied", Timestamp(1000));
        current_status(reported, lease, Timestamp(9000))
    }

    #[test]
    fn a_report_counts_only_while_its_author_has_the_lease() {
        let own = seen_under(LeaseState::Held { holder: "first".to_owned() });
        assert_eq!(own.state, SourceState::Ready);

        let ended = seen_under(LeaseState::Ended { renewed: None });
        assert_eq!(ended.reason, Reason::ReaderLost);

        let taken = seen_under(LeaseState::Held { holder: "second".to_owned() });
        assert_eq!(taken.state, SourceState::Reconciling);
        assert_eq!(taken.reader, "second");
    }
}
