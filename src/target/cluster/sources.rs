//! The sources of a cluster, which are objects with a route for each request.

use std::time::Duration;

use hyper::Method;
use serde_json::{Value, json};

use super::super::lease::{ControllerIdentity, SeatClaim};
use super::super::{
    ChangeStream, RoundRequest, SOURCES_PATH, StoredSource, TargetError, TargetFuture, TargetSources, source_path,
};
use super::changes::RevisionStream;
use super::lease;
use super::requests::change;
use seedbed_client::Client;
use seedbed_kinds::Resource as _;
use seedbed_kinds::source::{Reason, SourceKind, SourceSpec};
use seedbed_model::{Revision, Timestamp, decode};
use seedbed_plan::Plan;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl TargetSources for Client {
    fn sources(&self) -> TargetFuture<'_, Vec<StoredSource>> {
        Box::pin(async move {
            let objects: Vec<Value> = self.get(&format!("{SOURCES_PATH}?recursion=1")).await?;
            let mut all = Vec::new();
            for object in objects {
                all.push(with_status(self, object).await?);
            }
            Ok(all)
        })
    }

    fn source<'a>(&'a self, name: &'a str) -> TargetFuture<'a, StoredSource> {
        Box::pin(async move {
            let object = self.get(&source_path(name)).await?;
            with_status(self, object).await
        })
    }

    fn source_settings<'a>(&'a self, name: &'a str) -> TargetFuture<'a, Option<SourceSpec>> {
        Box::pin(async move {
            let key = SourceKind::key(name);
            let objects = self.objects(std::slice::from_ref(&key)).await?.objects;
            let spec = objects.iter().find(|object| object.key == key).map(|object| object.spec.read()).transpose();
            spec.map_err(|cause| TargetError::invalid(format!("cannot read {key}: {cause}")))
        })
    }

    fn source_poll_interval(&self) -> Duration {
        POLL_INTERVAL
    }

    fn request_round<'a>(&'a self, name: &'a str, request: RoundRequest) -> TargetFuture<'a, u64> {
        let verb = match request {
            RoundRequest::Sync => "sync",
            RoundRequest::Retry => "retry",
        };
        Box::pin(async move {
            let answer: Value = self.post(&format!("{}/{verb}", source_path(name)), &json!({})).await?;
            Ok(answer["requested"].as_u64().unwrap_or(0))
        })
    }

    fn suspend_source<'a>(&'a self, name: &'a str, until: Timestamp) -> TargetFuture<'a, ()> {
        let path = format!("{}/suspend", source_path(name));
        Box::pin(async move { change(self, Method::POST, &path, Some(json!({ "until": until }))).await })
    }

    fn suspended_until<'a>(&'a self, name: &'a str) -> TargetFuture<'a, Option<Timestamp>> {
        Box::pin(async move { Ok(self.source_settings(name).await?.and_then(|spec| spec.suspended_until)) })
    }

    fn resume_source<'a>(&'a self, name: &'a str) -> TargetFuture<'a, bool> {
        Box::pin(async move {
            change(self, Method::POST, &format!("{}/resume", source_path(name)), Some(json!({}))).await?;
            Ok(self.source(name).await?.status.reason != Reason::ReaderLost)
        })
    }

    fn remove_source<'a>(&'a self, name: &'a str) -> TargetFuture<'a, ()> {
        Box::pin(async move { change(self, Method::DELETE, &source_path(name), None).await })
    }

    /// The entry of the rollback suspends them, and a controller asks for that before each commit.
    fn suspend_for_rollback<'a>(&'a self, _: &'a Plan, _: Timestamp) -> TargetFuture<'a, Vec<String>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// The leader corrects the status.
    fn forget_undone_set<'a>(&'a self, _: &'a str, _: Timestamp) -> TargetFuture<'a, ()> {
        Box::pin(async { Ok(()) })
    }

    fn claim_source(&self, controller: ControllerIdentity) -> TargetFuture<'_, SeatClaim> {
        Box::pin(lease::claim(self, controller))
    }

    fn follow_changes<'a>(&'a self, source: &'a str) -> TargetFuture<'a, Box<dyn ChangeStream>> {
        let source = SourceKind::key(source);
        let stream: Box<dyn ChangeStream> =
            Box::new(RevisionStream { client: self.clone(), source, revision: Revision::default() });
        Box::pin(async { Ok(stream) })
    }
}

async fn with_status(client: &Client, object: Value) -> Result<StoredSource, TargetError> {
    let name = object["name"].as_str().unwrap_or_default().to_owned();
    let status = client.get(&format!("{}/status", source_path(&name))).await?;
    let mut fields = object.as_object().cloned().unwrap_or_default();
    fields.retain(|field, _| !matches!(field.as_str(), "name" | "used_by"));
    let spec = decode::value(&Value::Object(fields)).unwrap_or_default();
    Ok(StoredSource { name, object, spec, status })
}
