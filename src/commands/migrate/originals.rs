//! Stops containers on the source, and starts them again.

use std::time::Duration;

use futures_util::future::BoxFuture;
use hyper::Method;
use serde_json::{Value, json};

use super::origin::{SourceServer, call, is_stopped};
use seedbed_client::ClientError;
use seedbed_model::Key;

/// The power of the source's containers.
pub struct Originals<'a> {
    origin: &'a SourceServer,
    /// The stop that is under way. It outlasts an interruption: until its end, the container still seems to run.
    stopping: Option<BoxFuture<'a, Result<(), ClientError>>>,
}

impl<'a> Originals<'a> {
    pub fn new(origin: &'a SourceServer) -> Self {
        Self { origin, stopping: None }
    }

    /// Shuts a container down.
    pub async fn stop(&mut self, container: &Key, limit: Duration) -> Result<(), ClientError> {
        let (client, path) = (&self.origin.client, self.origin.path(container, "/state"));
        let request = json!({"action": "stop", "timeout": limit.as_secs().max(1)});
        self.stopping = Some(Box::pin(async move { call(client, Method::PUT, &path, &request).await }));
        self.end_of_stop().await
    }

    /// Starts a container unless it runs, and returns whether it has.
    pub async fn start(&mut self, container: &Key) -> Result<bool, ClientError> {
        let _its_state_tells = self.end_of_stop().await;
        let origin = self.origin;
        if !is_stopped(&origin.client.get::<Value>(&origin.path(container, "")).await?) {
            return Ok(false);
        }
        call(&origin.client, Method::PUT, &origin.path(container, "/state"), &json!({"action": "start"})).await?;
        Ok(true)
    }

    async fn end_of_stop(&mut self) -> Result<(), ClientError> {
        let Some(stop) = &mut self.stopping else { return Ok(()) };
        let result = stop.await;
        self.stopping = None;
        result
    }
}
