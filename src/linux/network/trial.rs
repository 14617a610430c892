//! Tests the settings of the DHCP and DNS server, before the running one is stopped to apply them.

use std::process::{Output, Stdio};
use std::time::Duration;

use tokio::io::AsyncWriteExt;
use tokio::process::Command;
use tokio::time::timeout;

use super::service::{doing, line};
use crate::SEARCH_PATH;
use crate::files::Files;
use crate::run::start_failure;
use seedbed_host::{HostError, RejectedSetting, Service};
use seedbed_model::ReasonCode;

const LIMIT: Duration = Duration::from_secs(5);

/// The setting that the server rejects; `None` when it accepts all. Nothing is written: the server reads the operator's
/// settings from its standard input.
pub async fn judge(files: &Files, bridge: &str, service: &Service) -> Result<Option<RejectedSetting>, HostError> {
    let doing = doing(bridge);
    let mut arguments = line(files, bridge, service);
    arguments.retain(|argument| !argument.starts_with("--conf-file="));
    arguments.extend(["--conf-file=-", "--test"].map(str::to_owned));
    let output = timeout(LIMIT, dry_run(&arguments, &service.raw)).await;
    let output =
        output.map_err(|_| HostError::transient(&doing, ReasonCode::ToolFailed, "dnsmasq --test does not end"))?;
    let Output { status, stderr, .. } = output.map_err(|cause| start_failure(&doing, "dnsmasq", &cause))?;
    if status.success() {
        return Ok(None);
    }
    let message = String::from_utf8_lossy(&stderr);
    let setting = if service.raw.is_empty() { "the configuration of the network" } else { "raw.dnsmasq" };
    let (setting, program) = (setting.to_owned(), Some("dnsmasq".to_owned()));
    Ok(Some(RejectedSetting { doing, setting, program, why: why(&message, &service.raw), hint: None }))
}

async fn dry_run(arguments: &[String], raw: &str) -> std::io::Result<Output> {
    let mut child = Command::new("dnsmasq")
        .args(arguments)
        .env_clear()
        .env("LC_ALL", "C")
        .env("PATH", SEARCH_PATH)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()?;
    if let Some(mut stdin) = child.stdin.take() {
        // An error is ignored: the server may reject a setting before it has read all.
        drop(stdin.write_all(raw.as_bytes()).await);
    }
    child.wait_with_output().await
}

/// The error message of the server, with the line that it refers to.
fn why(message: &str, raw: &str) -> String {
    let message = message.lines().map(str::trim).rfind(|line| !line.is_empty()).unwrap_or("no reason was given");
    let message = message.strip_prefix("dnsmasq: ").unwrap_or(message);
    let place = message.rsplit_once(" at line ").and_then(|(what, at)| {
        let number: usize = at.split_whitespace().next()?.parse().ok()?;
        Some((what, number, raw.lines().nth(number.checked_sub(1)?)?.trim()))
    });
    match place {
        Some((what, number, line)) => format!("{what} `{line}` (line {number})"),
        None => message.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_of_the_error_is_shown() {
        let message = "\ndnsmasq: bad option at line 2 of stdin\n";
        assert_eq!(why(message, "domain=x\n nonsense\n"), "bad option `nonsense` (line 2)");
        assert_eq!(why("dnsmasq: bad dhcp-range", ""), "bad dhcp-range");
        assert_eq!(why("dnsmasq: bad option at line 7 of stdin", "one"), "bad option at line 7 of stdin");
        assert_eq!(why("", ""), "no reason was given");
    }
}
