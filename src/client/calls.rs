//! Typed calls of the API.

use std::time::Duration;

use bytes::Bytes;
use hyper::Method;
use serde::de::{DeserializeOwned, IgnoredAny};

use super::{Client, ClientError, json};
use seedbed_api::paths;
use seedbed_api::{
    ApplyReply, ApplyRequest, Cluster, ClusterMember, Envelope, InitReply, InitRequest, ObjectsReply, Operation,
    OperationStatus, PlanRequest, RunningStep, ServerInfo,
};
use seedbed_model::{Key, MemberName, Revision};

/// The largest number of keys in a URL. More are sent in a body.
const LINE_KEYS_MAX: usize = 40;

/// The length of one wait for an operation. Incus closes a connection that is idle for 30 seconds.
const WAIT_SECONDS: u32 = 20;

/// The error with which Incus and newer LXD end such a wait.
const WAIT_IS_OVER: &str = "context deadline exceeded";

/// The outcome of a wait for changes.
#[derive(Debug)]
pub enum Waited {
    /// The state has changed.
    Changed(ObjectsReply),
    /// The time limit was reached first.
    Unchanged(ObjectsReply),
}

#[expect(clippy::missing_errors_doc, reason = "`ClientError` describes the errors of all calls")]
impl Client {
    /// The server with its configuration and environment.
    pub async fn server(&self) -> Result<ServerInfo, ClientError> {
        self.get(paths::SERVER).await
    }

    /// Whether the server is a member of a cluster, and its name there.
    pub async fn cluster(&self) -> Result<Cluster, ClientError> {
        self.get(paths::CLUSTER).await
    }

    /// All members with their status.
    pub async fn members(&self) -> Result<Vec<ClusterMember>, ClientError> {
        self.get(&format!("{}?recursion=1", paths::MEMBERS)).await
    }

    /// One member.
    pub async fn member(&self, name: &MemberName) -> Result<ClusterMember, ClientError> {
        self.get(&paths::member(name)).await
    }

    /// All stored objects, or those with these keys when there are any.
    pub async fn objects(&self, keys: &[Key]) -> Result<ObjectsReply, ClientError> {
        self.some_objects(keys, Vec::new()).await
    }

    /// Waits for changes after the revision `after`. The reply has only these, for [`ObjectsReply::update`].
    pub async fn objects_after(&self, keys: &[Key], after: Revision, timeout: Duration) -> Result<Waited, ClientError> {
        let wait = format!("after={after}&timeout_ms={}", timeout.as_millis());
        let reply = self.some_objects(keys, vec![wait]).await?;
        Ok(if reply.revision > after { Waited::Changed(reply) } else { Waited::Unchanged(reply) })
    }

    async fn some_objects(&self, keys: &[Key], mut query: Vec<String>) -> Result<ObjectsReply, ClientError> {
        let path = |query: &[String]| match query {
            [] => paths::OBJECTS.to_owned(),
            parts => format!("{}?{}", paths::OBJECTS, parts.join("&")),
        };
        if keys.len() > LINE_KEYS_MAX {
            return self.send(Method::POST, &path(&query), json(&keys)?).await?.large_metadata();
        }
        query.extend(keys.iter().map(|key| format!("key={}", paths::escape(&key.to_string()))));
        self.send(Method::GET, &path(&query), Bytes::new()).await?.large_metadata()
    }

    /// The long steps of all members.
    pub async fn steps(&self) -> Result<Vec<RunningStep>, ClientError> {
        self.get(paths::STEPS).await
    }

    /// Plans an apply.
    pub async fn plan<P: DeserializeOwned>(&self, request: &PlanRequest) -> Result<P, ClientError> {
        self.post(paths::PLAN, request).await
    }

    /// The same with a query, for a plan that may be large.
    pub async fn plan_with<P: DeserializeOwned>(&self, query: &str, request: PlanRequest) -> Result<P, ClientError> {
        let body = json(&request)?;
        drop(request);
        self.send(Method::POST, &format!("{}{query}", paths::PLAN), body).await?.large_metadata()
    }

    /// Applies a manifest as one log entry. With `expect` only if the plan still has this digest.
    pub async fn apply(&self, request: &ApplyRequest) -> Result<ApplyReply, ClientError> {
        self.post(&request.path(), request).await
    }

    /// Bootstraps, joins or applies, and waits until all of it is done.
    pub async fn init(&self, request: &InitRequest) -> Result<InitReply, ClientError> {
        self.post(paths::INIT, request).await
    }

    /// Removes a member from the cluster. With `force` also when it is offline.
    pub async fn remove_member(&self, name: &MemberName, force: Force) -> Result<(), ClientError> {
        let query = match force {
            Force::No => "",
            Force::Yes => "?force=1",
        };
        self.send(Method::DELETE, &format!("{}{query}", paths::member(name)), bytes::Bytes::new()).await.map(|_| ())
    }

    /// Waits for the end of an operation (`/1.0/operations/ID`).
    pub async fn wait(&self, operation: &str) -> Result<Operation, ClientError> {
        let failed = |message| ClientError::Api { status: 400, message, findings: Vec::new() };
        loop {
            let now: Operation = match self.wait_once(operation).await {
                // The operation itself may have failed with these words.
                Err(ClientError::Api { message, .. }) if message == WAIT_IS_OVER => self.get(operation).await?,
                answer => answer?,
            };
            match now.status_code {
                OperationStatus::Failure | OperationStatus::Cancelled => return Err(failed(now.err)),
                OperationStatus::Success => return Ok(now),
                OperationStatus::Running | OperationStatus::Cancelling => {}
            }
        }
    }

    /// Incus and newer LXD send the status 200 before they wait, so their errors are only in the envelope.
    async fn wait_once(&self, operation: &str) -> Result<Operation, ClientError> {
        let path = format!("{operation}/wait?timeout={WAIT_SECONDS}");
        let answer = self.send(Method::GET, &path, bytes::Bytes::new()).await?;
        match serde_json::from_slice::<Envelope<IgnoredAny>>(&answer.body) {
            Ok(Envelope { error_code: status @ 400.., error: message, .. }) => {
                Err(ClientError::Api { status, message, findings: Vec::new() })
            }
            _ => answer.metadata(),
        }
    }
}

/// Whether a member takes part in its removal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Force {
    /// It must be online, and takes its objects down.
    No,
    /// It is lost, and the removal goes on without it.
    Yes,
}
