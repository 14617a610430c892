//! What the requests to a cluster share.

use hyper::Method;
use serde_json::Value;

use super::super::{SecretsInPlan, TargetError};
use seedbed_client::Client;

/// The query that asks for secret values, if they are to be shown.
pub fn query_of(secrets: SecretsInPlan) -> &'static str {
    match secrets {
        SecretsInPlan::Shown => "?secrets=1",
        SecretsInPlan::Masked => "",
    }
}

/// Sends a change, and waits for its operation when there is one.
pub async fn change(client: &Client, method: Method, path: &str, body: Option<Value>) -> Result<(), TargetError> {
    let body = body.map(|body| body.to_string()).unwrap_or_default();
    let answer = client.send(method, path, body.into()).await?;
    if let Some(operation) = answer.operation() {
        client.wait(&operation).await?;
    }
    Ok(())
}
