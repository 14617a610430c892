//! Packet rules of this machine, through `nft`. The record has the digest of the loaded text and that of what `nft`
//! listed afterwards, so that a rule that others change or remove is noticed.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{digest, ruleset};
use crate::files::Files;
use crate::{Output, Runner, ToolCommand};
use seedbed_host::{DesiredBridge, HostError, Rules, ServiceState};

const RECORD: &str = "rules.json";

#[derive(Serialize, Deserialize)]
struct Record {
    /// The digest of the text that was loaded; empty while it is being loaded.
    #[serde(rename = "asked")]
    desired_digest: String,
    /// The digest of what `nft` listed at the first check after that.
    installed: Option<String>,
}

/// Compares the rules of a bridge with the desired ones.
pub async fn state(runner: &dyn Runner, files: &Files, desired: &DesiredBridge) -> Result<ServiceState, HostError> {
    // The record is written before the rules are loaded. Without a record there are no rules.
    let Some(record) = files.read::<Record>(RECORD) else { return Ok(ServiceState::Absent) };
    let listed = match list(runner, &desired.name).await {
        Ok(Some(listed)) => listed,
        Ok(None) => return Ok(ServiceState::Absent),
        // The rest of the bridge works without the tool. Loading the rules reports that it is missing.
        Err(error) if error.reason == "MissingTool" => return Ok(ServiceState::Absent),
        Err(error) => return Err(error),
    };
    let text = desired.rules.as_ref().map(|rules| ruleset::load(&desired.name, rules));
    if text.is_none_or(|text| digest(&[&text]) != record.desired_digest) {
        return Ok(ServiceState::Otherwise);
    }
    match record.installed {
        Some(installed) if installed == listed => Ok(ServiceState::AsDesired),
        Some(_) => Ok(ServiceState::Otherwise),
        None => {
            files.write(RECORD, &Record { installed: Some(listed), ..record })?;
            Ok(ServiceState::AsDesired)
        }
    }
}

/// Loads the rules of a bridge in one transaction.
pub async fn load(runner: &dyn Runner, files: &Files, bridge: &str, rules: &Rules) -> Result<(), HostError> {
    let text = ruleset::load(bridge, rules);
    files.write(RECORD, &Record { desired_digest: String::new(), installed: None })?;
    let doing = format!("load the packet rules of the bridge `{bridge}`");
    nft(runner, ["-f", "-"], &text).await?.checked(&doing)?;
    files.write(RECORD, &Record { desired_digest: digest(&[&text]), installed: None })
}

/// Removes the rules of a bridge. There need not be any.
pub async fn remove(runner: &dyn Runner, files: &Files, bridge: &str) -> Result<(), HostError> {
    let doing = format!("remove the packet rules of the bridge `{bridge}`");
    nft(runner, ["-f", "-"], &ruleset::removal(bridge)).await?.checked(&doing)?;
    files.remove(RECORD)
}

/// The digest of the present rules of a bridge; `None` when there are none.
async fn list(runner: &dyn Runner, bridge: &str) -> Result<Option<String>, HostError> {
    let output = nft(runner, ["-j", "list", "table", "inet", &ruleset::table(bridge)], "").await?;
    if !output.is_good() && output.stderr.contains("No such file or directory") {
        return Ok(None);
    }
    let doing = format!("list the packet rules of the bridge `{bridge}`");
    let text = output.checked(&doing)?;
    let mut listed: Value = serde_json::from_str(&text)
        .map_err(|cause| HostError::passing(doing, "UnreadableAnswer", format!("nft wrote no JSON: {cause}")))?;
    drop_handles(&mut listed);
    Ok(Some(digest(&[&listed.to_string()])))
}

// The kernel assigns new handles at each load, and the first entry has the version of the tool. Neither is part of the
// rules.
fn drop_handles(value: &mut Value) {
    match value {
        Value::Object(map) => {
            map.remove("handle");
            map.remove("metainfo");
            map.values_mut().for_each(drop_handles);
        }
        Value::Array(items) => items.iter_mut().for_each(drop_handles),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

async fn nft<const N: usize>(runner: &dyn Runner, args: [&str; N], input: &str) -> Result<Output, HostError> {
    runner.run(ToolCommand::new("nft", args).reading(input)).await
}
