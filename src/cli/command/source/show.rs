//! Shows sources on a screen.

use serde_json::Value;

use super::{SOURCES, path, status};
use crate::session::{Session, failure};
use crate::status_view::{DisplayTime, rfc3339};
use seedbed_kinds::source::{SourceSpec, SourceState, SourceStatus};
use seedbed_model::Finding;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::plural;
use seedbed_terminal::screen::{Format, Table};

/// Prints all.
///
/// # Errors
/// An error of the daemon.
pub async fn list(session: &Session) -> Result<(), Failure> {
    let screen = session.screen;
    let (objects, _) = session.fetch(&format!("{SOURCES}?recursion=1")).await?;
    let mut table = Table::new(["NAME", "FROM", "READER", "STATE", "IN FORCE", "SINCE", "MESSAGE"]);
    let mut values = Vec::new();
    for object in objects.as_array().into_iter().flatten() {
        let name = object["name"].as_str().unwrap_or_default();
        let spec = spec(object);
        let status = status(name, session).await?;
        let state = format!("{:?}", status.state);
        let state = match status.state {
            SourceState::Ready => screen.data.good(&state),
            SourceState::Reconciling | SourceState::Suspended => screen.data.warning(&state),
            SourceState::Stalled => screen.data.error(&state),
        };
        let since = if status.since.0 == 0 { String::new() } else { DisplayTime::here().since(status.since) };
        table.push([name, &spec.shown(), &status.reader, &state, &in_force(&status), &since, &status.message]);
        values.push(both(object, &status));
    }
    screen.write_table(&table, &Value::Array(values))
}

/// Prints one.
///
/// # Errors
/// An error of the daemon.
pub async fn one(name: &str, session: &Session) -> Result<(), Failure> {
    let screen = session.screen;
    let (object, _) = session.fetch(&path(name)).await?;
    let status = status(name, session).await?;
    if screen.format != Format::Table {
        return screen.write_value(&both(&object, &status));
    }
    let spec = spec(&object);
    let display_time = DisplayTime::here();
    let mut lines = vec![format!("{name}  {}", spec.shown()), format!("  {:?}: {}", status.state, status.message)];
    if status.since.0 != 0 {
        lines.push(format!("  for {}", display_time.since(status.since)));
    }
    if !status.reader.is_empty() {
        lines.push(format!("  read by {}, at least every {} s", status.reader, spec.interval_ms() / 1000));
    }
    if !spec.verify.is_empty() {
        let signers = spec.verify.lines().filter(|line| !line.trim().is_empty() && !line.starts_with('#')).count();
        lines.push(format!("  only commits of {}", plural(signers, "signer")));
    }
    if !spec.windows.is_empty() {
        lines.push(format!("  applies only within {} (UTC)", spec.windows.join(" or ")));
    }
    lines.extend(given(&spec));
    let owned = owned(name, session).await?;
    lines.extend(owned.clone());
    if let Some(max) = spec.deletes_max() {
        lines.push(format!("  deletes objects that it no longer declares, up to {max} at once"));
    }
    if let Some(canary) = spec.canary() {
        let (waves, max) = (canary.waves, canary.max_failures);
        lines
            .push(format!("  rolls changes out in waves of {waves}; stops after more than {}", plural(max, "failure")));
    }
    match status.last_success {
        Some(at) => {
            lines.push(format!("  in force: {} at revision {}, {}", in_force(&status), status.applied, rfc3339(at)))
        }
        None if owned.is_some() => lines.push(
            "  in force: no complete set of manifests yet; the objects that it owns stay as they were last applied"
                .to_owned(),
        ),
        None => lines.push("  in force: nothing yet".to_owned()),
    }
    lines.extend(status.findings.iter().flat_map(finding_lines));
    screen.write_advice(&(lines.join("\n") + "\n"))
}

/// A finding and what to do about it.
pub fn finding_lines(finding: &Finding) -> Vec<String> {
    let helps = finding.help.iter().map(|help| format!("    {help}"));
    std::iter::once(format!("  {finding}")).chain(helps).collect()
}

/// The rights that a person has given to it, one line each.
fn given(spec: &SourceSpec) -> Vec<String> {
    let raw = spec.raw.then(|| "may have keys that run programs, write files or give access (--allow-raw)".to_owned());
    let exec =
        spec.exec.then(|| "may run programs as root for secrets, and all of --allow-raw (--allow-exec)".to_owned());
    let dir = Some(&spec.secrets_dir).filter(|dir| !dir.is_empty());
    let dir = dir.map(|dir| format!("may read secrets below {dir} (--secrets-dir)"));
    let env = (!spec.env.is_empty()).then(|| format!("may read the variables {} (--allow-env)", spec.env.join(", ")));
    [raw, exec, dir, env].into_iter().flatten().map(|line| format!("  {line}")).collect()
}

/// The objects that it owns, in one line.
async fn owned(name: &str, session: &Session) -> Result<Option<String>, Failure> {
    const NAMED_MAX: usize = 4;
    let all = session.client.objects(&[]).await.map_err(failure)?.objects;
    let own = all.iter().filter(|object| object.management.source.as_deref() == Some(name));
    let keys: Vec<String> = own.map(|object| object.key.to_string()).collect();
    let more = if keys.len() > NAMED_MAX { ", …" } else { "" };
    let named = keys.iter().take(NAMED_MAX).cloned().collect::<Vec<_>>().join(", ");
    Ok((!keys.is_empty()).then(|| format!("  owns {}: {named}{more}", plural(keys.len(), "object"))))
}

fn spec(object: &Value) -> SourceSpec {
    let mut fields = object.as_object().cloned().unwrap_or_default();
    fields.retain(|field, _| !matches!(field.as_str(), "name" | "used_by"));
    serde_json::from_value(Value::Object(fields)).unwrap_or_default()
}

fn in_force(status: &SourceStatus) -> String {
    let text = if status.commit.is_empty() { &status.digest } else { &status.commit };
    text.chars().take(12).collect()
}

fn both(object: &Value, status: &SourceStatus) -> Value {
    let mut value = object.clone();
    value["status"] = status.shown();
    value
}
