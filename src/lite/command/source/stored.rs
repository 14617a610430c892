//! Where sources are stored: in a Seedbed cluster, or in the records of the controllers of an LXD or Incus.

use std::time::Duration;

use hyper::Method;
use serde_json::{Value, json};

use crate::session::{Session, failure};
use crate::status_view::DisplayTime;
use seedbed_api::paths;
use seedbed_kinds::source::{Reason, SourceSpec, SourceStatus};
use seedbed_model::{Timestamp, decode};
use seedbed_remote::{ControllerRecords, StoredController};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

pub const SOURCES: &str = "/1.0/sources";

/// A source with its status.
pub struct StoredSource {
    pub name: String,
    /// The source as the API has it.
    pub object: Value,
    pub spec: SourceSpec,
    pub status: SourceStatus,
}

/// What a client can ask of the loop of a source.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum RoundRequest {
    Sync,
    Retry,
}

/// The sources of one server.
pub enum SourceStore<'a> {
    Cluster(&'a Session),
    Controllers(ControllerRecords),
}

pub fn path(name: &str) -> String {
    format!("{SOURCES}/{}", paths::escape(name))
}

impl From<StoredController> for StoredSource {
    fn from(StoredController { name, spec, report }: StoredController) -> Self {
        let mut object = json!(spec);
        object["name"] = json!(name);
        Self { name, object, spec, status: report.status }
    }
}

impl<'a> SourceStore<'a> {
    pub async fn of(session: &'a Session) -> Result<Self, Failure> {
        match session.lxd() {
            Some(lxd) => Ok(Self::Controllers(lxd.controllers().await.map_err(failure)?)),
            None => Ok(Self::Cluster(session)),
        }
    }

    pub async fn all(&self) -> Result<Vec<StoredSource>, Failure> {
        let session = match self {
            Self::Cluster(session) => session,
            Self::Controllers(records) => {
                let mut all = records.all().await.map_err(failure)?;
                let suspended = suspended_without_status(records, &all).await?;
                all.extend(suspended);
                all.sort_by(|left, right| left.name.cmp(&right.name));
                return Ok(all.into_iter().map(StoredSource::from).collect());
            }
        };
        let (objects, _) = session.fetch(&format!("{SOURCES}?recursion=1")).await?;
        let mut all = Vec::new();
        for object in objects.as_array().into_iter().flatten() {
            all.push(with_status(object.clone(), session).await?);
        }
        Ok(all)
    }

    pub async fn one(&self, name: &str) -> Result<StoredSource, Failure> {
        match self {
            Self::Cluster(session) => with_status(session.fetch(&path(name)).await?.0, session).await,
            Self::Controllers(records) => controller(records, name).await.map(StoredSource::from),
        }
    }

    /// Requests a round, and returns its number.
    pub async fn request(&self, name: &str, request: RoundRequest) -> Result<u64, Failure> {
        let records = match self {
            Self::Controllers(records) => records,
            Self::Cluster(session) => {
                let verb = if request == RoundRequest::Retry { "retry" } else { "sync" };
                let answer: Value =
                    session.client.post(&format!("{}/{verb}", path(name)), &json!({})).await.map_err(failure)?;
                return Ok(answer["requested"].as_u64().unwrap_or(0));
            }
        };
        let report = controller(records, name).await?.report;
        if request == RoundRequest::Retry && report.trial.is_none() {
            return Err(Failure::new(
                Exit::Refused,
                format!("source {name} has no set that was rolled back; to read it again: seedbed source sync {name}"),
            ));
        }
        let mut requests = records.requests(name).await.map_err(failure)?;
        requests.requested = requests.requested.max(report.status.handled) + 1;
        if request == RoundRequest::Retry {
            requests.retried = requests.requested;
        }
        records.set_requests(name, &requests).await.map_err(failure)?;
        Ok(requests.requested)
    }

    /// Suspends a source until a time, or with `None` resumes it.
    pub async fn suspend(&self, name: &str, until: Option<Timestamp>) -> Result<(), Failure> {
        match (self, until) {
            (Self::Cluster(session), Some(until)) => {
                session.change(Method::POST, &format!("{}/suspend", path(name)), &json!({ "until": until }), None).await
            }
            (Self::Cluster(session), None) => {
                session.change(Method::POST, &format!("{}/resume", path(name)), &json!({}), None).await
            }
            (Self::Controllers(records), _) => {
                controller(records, name).await?;
                records.suspend(name, until).await.map_err(failure)
            }
        }
    }

    /// Ends a suspension, and returns whether anything follows the source.
    pub async fn resume(&self, name: &str) -> Result<bool, Failure> {
        self.suspend(name, None).await?;
        let status = match self {
            Self::Cluster(_) => Some(self.one(name).await?.status),
            Self::Controllers(records) => records.find(name).await.map_err(failure)?.map(|found| found.report.status),
        };
        Ok(status.is_some_and(|status| status.reason != Reason::ReaderLost))
    }

    pub async fn remove(&self, name: &str) -> Result<(), Failure> {
        match self {
            Self::Cluster(session) => session.change(Method::DELETE, &path(name), &Value::Null, None).await,
            Self::Controllers(records) => {
                controller(records, name).await?;
                records.remove(name).await.map_err(failure)
            }
        }
    }
}

async fn controller(records: &ControllerRecords, name: &str) -> Result<StoredController, Failure> {
    if let Some(reported) = records.find(name).await.map_err(failure)? {
        return Ok(reported);
    }
    suspended_without_status(records, &[]).await?.into_iter().find(|source| source.name == name).ok_or_else(|| {
        Failure::new(Exit::Failed, format!("no controller of this server has reported a source `{name}`"))
            .hint("list the sources: seedbed source list")
    })
}

async fn suspended_without_status(
    records: &ControllerRecords,
    reported: &[StoredController],
) -> Result<Vec<StoredController>, Failure> {
    records.suspended_without_status(reported, DisplayTime::here().after(Duration::ZERO)).await.map_err(failure)
}

async fn with_status(object: Value, session: &Session) -> Result<StoredSource, Failure> {
    let name = object["name"].as_str().unwrap_or_default().to_owned();
    let (status, _) = session.fetch(&format!("{}/status", path(&name))).await?;
    let status = decode::value(&status).map_err(|cause| Failure::because("read the status of the source", &cause))?;
    let mut fields = object.as_object().cloned().unwrap_or_default();
    fields.retain(|field, _| !matches!(field.as_str(), "name" | "used_by"));
    let spec = decode::value(&Value::Object(fields)).unwrap_or_default();
    Ok(StoredSource { name, object, spec, status })
}
