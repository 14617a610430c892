//! The readiness of an instance after its restart or rebuild. The next instance has its turn only then.

use std::time::Duration;

use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::control::ApplyControl;
use crate::paths;
use seedbed_client::Client;
use seedbed_model::Key;
use seedbed_target::{TargetError, WaitEnd};

/// How long an instance may take to get an address again.
const READY_MAX: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Whether an instance has an address at which others can reach it.
pub async fn has_address(client: &Client, instance: &Key) -> Result<bool, TargetError> {
    Ok(!addresses(client, instance).await?.is_empty())
}

/// Those addresses.
pub async fn addresses(client: &Client, instance: &Key) -> Result<Vec<String>, TargetError> {
    let state: Value = client.get(&paths::below_object(instance, "/state", None)).await?;
    let interfaces = state["network"].as_object().into_iter().flat_map(|interfaces| interfaces.values());
    Ok(interfaces
        .filter_map(|it| it["addresses"].as_array())
        .flatten()
        .filter(|it| it["scope"] == "global")
        .filter_map(|it| Some(it["address"].as_str()?.to_owned()))
        .collect())
}

pub async fn wait_for_address(client: &Client, instance: &Key, control: &ApplyControl) -> Result<(), TargetError> {
    let line = format!("Waiting up to {} s for {instance} to get an address again.", READY_MAX.as_secs());
    let wait = control.reporting(line, poll_address(client, instance, control));
    control.waiting(WaitEnd::Superseded, &format!("the address of {instance}"), wait).await
}

async fn poll_address(client: &Client, instance: &Key, control: &ApplyControl) -> Result<(), TargetError> {
    let begun = Instant::now();
    while !has_address(client, instance).await? {
        control.check()?;
        if begun.elapsed() >= READY_MAX {
            let seconds = READY_MAX.as_secs();
            return Err(TargetError::not_ready(format!(
                "{instance} had an address before its restart, and has none after {seconds} s"
            )));
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}
