//! Packet rules of this machine, through `nft`. The record has the digest of the loaded text and that of what `nft`
//! listed afterwards, so that a rule that others change or remove is noticed.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{digest, ruleset};
use crate::files::Files;
use crate::{Output, Runner, ToolCommand};
use seedbed_host::{HostError, ServiceState};
use seedbed_model::{ReasonCode, decode};

const RECORD: &str = "rules.json";

#[derive(Serialize, Deserialize)]
struct Record {
    /// The digest of the text that was loaded; empty while it is being loaded.
    #[serde(rename = "asked")]
    desired_digest: String,
    /// The digest of what `nft` listed at the first check after that.
    installed: Option<String>,
}

/// A table of nftables, and the file with its record.
pub struct RuleTable<'a> {
    /// Runs `nft`.
    pub runner: &'a dyn Runner,
    /// The directory of the record.
    pub files: Files,
    /// The name of the record.
    pub record: String,
    /// The name of the table.
    pub name: String,
    /// What it holds, for errors.
    pub what: String,
}

impl<'a> RuleTable<'a> {
    /// The table with the NAT and the firewall of a bridge.
    pub fn of_bridge(runner: &'a dyn Runner, files: &Files, bridge: &str) -> Self {
        let (name, what) = (ruleset::table(bridge), format!("the packet rules of the bridge `{bridge}`"));
        Self { runner, files: files.clone(), record: RECORD.to_owned(), name, what }
    }

    /// Compares the table with the text that would load it; `None` when it is not wanted.
    pub async fn state(&self, text: Option<&str>) -> Result<ServiceState, HostError> {
        // The record is written before the rules are loaded. Without a record there are no rules.
        let Some(record) = self.files.read::<Record>(&self.record) else { return Ok(ServiceState::Absent) };
        let listed = match self.list().await {
            Ok(Some(listed)) => listed,
            Ok(None) => return Ok(ServiceState::Absent),
            // The rest of the bridge works without the tool. Loading the rules reports that it is missing.
            Err(error) if error.reason == ReasonCode::MissingTool => return Ok(ServiceState::Absent),
            Err(error) => return Err(error),
        };
        if text.is_none_or(|text| digest(&[text]) != record.desired_digest) {
            return Ok(ServiceState::Otherwise);
        }
        match record.installed {
            Some(installed) if installed == listed => Ok(ServiceState::AsDesired),
            Some(_) => Ok(ServiceState::Otherwise),
            None => {
                self.files.write(&self.record, &Record { installed: Some(listed), ..record })?;
                Ok(ServiceState::AsDesired)
            }
        }
    }

    /// Loads the rules in one transaction.
    pub async fn load(&self, text: &str) -> Result<(), HostError> {
        self.files.write(&self.record, &Record { desired_digest: String::new(), installed: None })?;
        nft(self.runner, ["-f", "-"], text).await?.checked(&format!("load {}", self.what))?;
        self.files.write(&self.record, &Record { desired_digest: digest(&[text]), installed: None })
    }

    /// Removes the rules. There need not be any.
    pub async fn remove(&self) -> Result<(), HostError> {
        nft(self.runner, ["-f", "-"], &ruleset::removal(&self.name))
            .await?
            .checked(&format!("remove {}", self.what))?;
        self.files.remove(&self.record)
    }

    /// The digest of the present rules; `None` when there are none.
    async fn list(&self) -> Result<Option<String>, HostError> {
        let output = nft(self.runner, ["-j", "list", "table", "inet", &self.name], "").await?;
        if !output.is_good() && output.stderr.contains("No such file or directory") {
            return Ok(None);
        }
        let doing = format!("list {}", self.what);
        let text = output.checked(&doing)?;
        let mut listed: Value = decode::text(&text).map_err(|cause| {
            HostError::transient(doing, ReasonCode::UnreadableAnswer, format!("nft wrote no JSON: {cause}"))
        })?;
        drop_handles(&mut listed);
        Ok(Some(digest(&[&listed.to_string()])))
    }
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
