//! `seedbed doctor`: what is missing on this machine, what is wrong in this cluster, and what to do about each.

mod cluster;
mod diagnosis;
mod id_range;
mod other_product;

use std::time::Duration;

use serde_json::json;

use self::diagnosis::{CheckSeverity, Diagnosis};
use super::check::{self, Prerequisite};
use crate::session::{Session, failure};
use seedbed_model::OrderBy as _;
use seedbed_target::Capability;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::plural;
use seedbed_terminal::screen::{Format, Screen, Table, wrapped};

/// A daemon that hangs is a finding.
const ANSWER_LIMIT: Duration = Duration::from_secs(10);

/// The width of the severities on the screen.
const INDENT: usize = 9;

/// Runs all checks, and changes nothing. It fails on errors and warnings.
///
/// # Errors
/// When standard output cannot be written.
pub async fn run(session: &Session) -> Result<Exit, Failure> {
    session.hush();
    let detected = if session.remote.remote_url.is_some() { Some(session.detected().await) } else { None };
    let mut all = match detected {
        Some(Ok(detected)) if detected.can(Capability::ExaminesMembers) => of_seedbed(session).await,
        Some(Ok(detected)) => other_product::examine(&detected).await,
        Some(Err(Failure { message, hints, .. })) => {
            vec![CheckSeverity::Error.of("daemon", &message, hints.first().map_or("", String::as_str))]
        }
        None => of_seedbed(session).await,
    };
    // The worst comes last, where it does not scroll away.
    all.order_by(|it| it.severity);
    show(&all, session.screen)?;
    let count = |severity: CheckSeverity| all.iter().filter(|it| it.severity == severity).count();
    let (errors, warnings) = (count(CheckSeverity::Error), count(CheckSeverity::Warning));
    if !session.screen.format.is_for_programs() {
        session.screen.say(&format!("{}, {}", plural(errors, "error"), plural(warnings, "warning")));
    }
    Ok(if errors + warnings == 0 { Exit::Done } else { Exit::Failed })
}

async fn of_seedbed(session: &Session) -> Vec<Diagnosis> {
    // With `--remote` this machine is no member, and needs nothing.
    let is_local = session.client.socket().is_some();
    let tools = if is_local { check::tools(&session.state_dir).await } else { Vec::new() };
    let mut all: Vec<Diagnosis> = tools.iter().map(of_need).collect();
    if is_local {
        all.extend(id_range::examine(&session.state_dir).await);
    }
    match cluster::examine(&session.client.with_timeout(ANSWER_LIMIT)).await.map_err(failure) {
        Ok(found) => all.extend(found),
        Err(Failure { exit, message, hints, .. }) => {
            all.extend(check::rights(&session.state_dir).iter().filter(|_| is_local).map(of_need));
            let hint = hints.first().filter(|_| exit != Exit::Timeout);
            all.push(CheckSeverity::Error.of("daemon", &message, hint.map_or("journalctl -u seedbed", String::as_str)));
        }
    }
    all
}

fn of_need(need: &Prerequisite) -> Diagnosis {
    let severity = if need.is_vital { CheckSeverity::Error } else { CheckSeverity::Note };
    match &need.found {
        Ok(version) => CheckSeverity::Ok.of(&need.what, version, ""),
        // The errors of the host end with their hint; a storage driver only names what it lacks.
        Err(lack) => match lack.split_once("; ") {
            Some((message, hint)) => severity.of(&need.what, message, hint),
            None => severity.of(&need.what, &format!("not available: {lack}"), &command_for(lack).unwrap_or_default()),
        },
    }
}

fn command_for(lack: &str) -> Option<String> {
    let name_after = |words: &str| Some(lack.split_once(words)?.1.trim_end_matches([')', '`']));
    let install = name_after("Debian package ").map(|package| format!("apt install {package}"));
    install.or_else(|| name_after("module `").map(|module| format!("modprobe {module}")))
}

fn show(all: &[Diagnosis], screen: Screen) -> Result<(), Failure> {
    if screen.format == Format::Table && screen.list.is_none() {
        return screen.write(&all.iter().map(|it| paragraph(it, screen)).collect::<String>());
    }
    let mut table = Table::new(["SEVERITY", "SUBJECT", "MESSAGE", "REMEDY"]);
    for Diagnosis { severity, subject, message, remedy } in all {
        table.push([&severity.painted(screen.data, 0), subject, message, remedy]);
    }
    screen.write_table(&table, &json!(all))
}

/// A remedy is not wrapped, so that its command can be copied.
fn paragraph(diagnosis: &Diagnosis, screen: Screen) -> String {
    let Diagnosis { severity, subject, message, remedy } = diagnosis;
    let text = if message.is_empty() { subject.clone() } else { format!("{subject}: {message}") };
    let mut lines = wrapped(&text, screen.columns.map_or(usize::MAX, |width| width - INDENT));
    lines.extend(remedy.lines().map(|line| screen.data.hint(&format!("→ {line}"))));
    format!("{}{}\n", severity.painted(screen.data, INDENT), lines.join(&format!("\n{}", " ".repeat(INDENT))))
}
