//! Shows sources on a screen.

use std::time::Duration;

use serde_json::{Value, json};

use crate::session::{Session, failure};
use crate::status_view::{DisplayTime, rfc3339};
use seedbed_kinds::source::{SITES_FILE, SourceSpec, SourceState, SourceStatus, forge};
use seedbed_model::{Finding, HintReader, suggest};
use seedbed_status::DEGRADED;
use seedbed_status::source_health::{SourceHealth, SourceObjects};
use seedbed_target::StoredSource;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::plural;
use seedbed_terminal::screen::{Format, Table};

/// Prints all.
///
/// # Errors
/// An error of the daemon.
pub async fn list(session: &Session) -> Result<(), Failure> {
    let screen = session.screen;
    let sources = session.target().sources().await.map_err(failure)?;
    let mut table = Table::new(["NAME", "FROM", "READER", "STATE", "IN FORCE", "SINCE", "MESSAGE"]);
    let (mut values, all) = (Vec::new(), source_objects(session).await?);
    for StoredSource { name, object, spec, status } in &sources {
        let (state, health) = (format!("{:?}", status.state), all.health(name));
        let state = match status.state {
            SourceState::Ready if health.state == DEGRADED => screen.data.warning(&state),
            SourceState::Ready => screen.data.good(&state),
            SourceState::Reconciling | SourceState::Suspended => screen.data.warning(&state),
            SourceState::Stalled => screen.data.error(&state),
        };
        let since = if status.since.0 == 0 { String::new() } else { DisplayTime::here().since(status.since) };
        let message = match degraded(&health) {
            Some(degraded) => format!("{degraded}; {}", status.message),
            None => status.message.clone(),
        };
        table.push([name, &spec.shown(), &status.reader, &state, &in_force(status), &since, &message]);
        values.push(document(object, status, &health));
    }
    screen.write_table(&table, &Value::Array(values))
}

/// Prints one.
///
/// # Errors
/// An error of the daemon.
pub async fn one(source: &StoredSource, session: &Session) -> Result<(), Failure> {
    let screen = session.screen;
    let StoredSource { name, object, spec, status } = source;
    let all = source_objects(session).await?;
    let health = all.health(name);
    if screen.format != Format::Table {
        return screen.write_value(&document(object, status, &health));
    }
    let display_time = DisplayTime::here();
    let reader = HintReader::current();
    let message = seedbed_status::source_message(name, &status.message, &reader);
    let mut lines = vec![format!("{name}  {}", spec.shown()), format!("  {:?}: {message}", status.state)];
    if status.since.0 != 0 {
        lines.push(format!("  for {}", display_time.since(status.since)));
    }
    lines.extend(degraded(&health).map(|degraded| format!("  {degraded}; see {}", suggest!("status --problems"))));
    if !status.reader.is_empty() {
        lines.push(format!("  read by {}, at least every {} s", status.reader, spec.interval_ms() / 1000));
    }
    if spec.follows_site() {
        lines.push(format!("  follows the site {name} of {SITES_FILE}"));
    }
    if !spec.verify.is_empty() {
        let signers = spec.verify.lines().filter(|line| !line.trim().is_empty() && !line.starts_with('#')).count();
        lines.push(format!("  only commits of {}", plural(signers, "signer")));
    }
    if !spec.windows.is_empty() {
        lines.push(format!("  applies only within {} (UTC)", spec.windows.join(" or ")));
    }
    if forge::is_configured(spec) {
        lines.push(format!("  reports on its commits as {}", forge::context(name, spec)));
    }
    if let Some(required) = spec.config.value(forge::REQUIRES) {
        lines.push(format!("  only commits with a success of {required}"));
    }
    lines.extend(given(spec));
    let owned = owned(name, &all);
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
        Some(_) if status.digest.is_empty() => lines.push(
            "  in force: nothing that it has read; a rollback, a recovery or `apply --source` has overridden that"
                .to_owned(),
        ),
        // Its first round has found all objects as declared.
        Some(at) if status.applied == Default::default() => {
            lines.push(format!("  in force: {}, {}", in_force(status), rfc3339(at)))
        }
        Some(at) => {
            lines.push(format!("  in force: {} at revision {}, {}", in_force(status), status.applied, rfc3339(at)))
        }
        None if owned.is_some() => lines.push(
            "  in force: no complete set of manifests yet; the objects that it owns stay as they were last applied"
                .to_owned(),
        ),
        None => lines.push("  in force: nothing yet".to_owned()),
    }
    lines.extend(status.findings.iter().flat_map(finding_lines));
    // The findings are stored for all readers.
    if let Some(server) = reader.server
        && status.findings.iter().any(|finding| !finding.help.is_empty())
    {
        lines.push(format!("  add {} to any command of Seedbed in these findings", server.words().line()));
    }
    screen.write(&(lines.join("\n") + "\n"))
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

async fn source_objects(session: &Session) -> Result<SourceObjects, Failure> {
    let now = session.skew().await.display_time().after(Duration::ZERO);
    Ok(SourceObjects::of(session.target().read(&[]).await.map_err(failure)?, now))
}

/// The state of a source says only whether its manifests are applied.
fn degraded(health: &SourceHealth) -> Option<String> {
    (health.state == DEGRADED).then(|| format!("its objects are degraded ({})", health.counts()))
}

/// The objects that it owns, in one line.
fn owned(name: &str, all: &SourceObjects) -> Option<String> {
    const NAMED_MAX: usize = 4;
    let own = all.reply.objects.iter().filter(|object| object.management.source.as_deref() == Some(name));
    let keys: Vec<String> = own.map(|object| object.key.to_string()).collect();
    let more = if keys.len() > NAMED_MAX { ", …" } else { "" };
    let named = keys.iter().take(NAMED_MAX).cloned().collect::<Vec<_>>().join(", ");
    (!keys.is_empty()).then(|| format!("  owns {}: {named}{more}", plural(keys.len(), "object")))
}

fn in_force(status: &SourceStatus) -> String {
    let text = if status.commit.is_empty() { &status.digest } else { &status.commit };
    text.chars().take(12).collect()
}

fn document(object: &Value, status: &SourceStatus, health: &SourceHealth) -> Value {
    let mut value = object.clone();
    value["status"] = status.shown();
    value["health"] = json!(health);
    value
}
