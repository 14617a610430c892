//! `seedbed history`: lists past applies, and shows the changes of one.

use clap::{Args, Subcommand};
use serde_json::Value;

use crate::session::{Session, failure};
use crate::status_view::DisplayTime;
use seedbed_api::paths;
use seedbed_model::{Revision, Timestamp, decode};
use seedbed_plan::AppliedChange;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::{Format, Palette, Table};

/// The arguments of `seedbed history`.
#[derive(Args, Debug)]
pub struct HistoryArgs {
    #[command(subcommand)]
    verb: Option<HistoryVerb>,
}

/// The commands of `seedbed history`.
#[derive(Subcommand, Debug)]
enum HistoryVerb {
    /// List past applies, newest first; this is the default
    #[command(visible_alias = "ls")]
    List,
    /// Show the changes of one apply
    Show {
        /// The revision, as the list shows it
        revision: u64,
        /// Show the secret values and the environment of instances and profiles
        #[arg(long)]
        show_secrets: bool,
    },
}

/// Lists or shows.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &HistoryArgs, session: &Session) -> Result<Exit, Failure> {
    match args.verb {
        None | Some(HistoryVerb::List) => list(session).await?,
        Some(HistoryVerb::Show { revision, show_secrets }) => show(revision, show_secrets, session).await?,
    }
    Ok(Exit::Done)
}

/// The past applies, newest first.
pub(super) async fn all(session: &Session) -> Result<Value, Failure> {
    match session.lxd() {
        Some(lxd) => lxd.history().await.map(Value::Array).map_err(failure),
        None => Ok(session.fetch(paths::HISTORY).await?.0),
    }
}

async fn list(session: &Session) -> Result<(), Failure> {
    let value = all(session).await?;
    let mut table = Table::new(["REVISION", "WHEN", "BY", "WHAT", "OBJECTS", "REASON"]);
    for apply in value.as_array().into_iter().flatten() {
        table.push([
            &number(&apply["revision"]),
            &when(apply),
            &by(apply),
            &what(apply),
            &objects(apply),
            &reason(apply),
        ]);
    }
    session.screen.write_table(&table, &value)?;
    if session.screen.format == Format::Table {
        session
            .screen
            .say("To see its changes: seedbed history show REVISION. To roll back to it: seedbed rollback REVISION");
    }
    Ok(())
}

async fn show(revision: u64, shows_secrets: bool, session: &Session) -> Result<(), Failure> {
    let value = one(revision, shows_secrets, session).await?;
    let screen = session.screen;
    if screen.format.is_for_programs() {
        return screen.write_value(&value);
    }
    let mut text = format!(
        "{}  {}, {} by {}\n",
        screen.data.strong(&format!("Revision {revision}")),
        what(&value),
        when(&value),
        by(&value)
    );
    if !reason(&value).is_empty() {
        text.push_str(&format!("Reason: {}\n", reason(&value)));
    }
    text.push_str(&change_lines(&value, screen.data)?);
    screen.write(&text)
}

/// Lists the changes of the apply with this revision as messages, without secrets.
///
/// # Errors
/// When the history cannot be read, or lacks the revision.
pub async fn report_changes(revision: Revision, session: &Session) -> Result<(), Failure> {
    let apply = one(revision.0, false, session).await?;
    let text = change_lines(&apply, session.screen.talk)?;
    text.lines().for_each(|line| session.screen.say(line));
    Ok(())
}

fn change_lines(apply: &Value, palette: Palette) -> Result<String, Failure> {
    let mut text = String::new();
    for change in apply["changes"].as_array().into_iter().flatten() {
        let change: AppliedChange = decode::value(change)
            .map_err(|cause| Failure::because(format!("read the changes of revision {}", apply["revision"]), &cause))?;
        text.push_str(&lines(&change, palette));
    }
    Ok(text)
}

async fn one(revision: u64, shows_secrets: bool, session: &Session) -> Result<Value, Failure> {
    let Some(lxd) = session.lxd() else {
        let query = if shows_secrets { "?secrets=1" } else { "" };
        return Ok(session.fetch(&format!("{}/{revision}{query}", paths::HISTORY)).await?.0);
    };
    let found = lxd.history().await.map_err(failure)?.into_iter().find(|apply| apply["revision"] == revision);
    let missing = || {
        Failure::new(Exit::Failed, format!("the history has no revision {revision}")).hint("list them: seedbed history")
    };
    found.ok_or_else(missing)
}

fn lines(change: &AppliedChange, palette: Palette) -> String {
    let symbol = match change.action.as_str() {
        "create" | "resume" => palette.good("+"),
        "delete" | "rename" => palette.error("-"),
        "adopt" => palette.dim("="),
        _ => palette.warning("~"),
    };
    let mut text = format!("  {symbol} {}\n", palette.strong(&change.key.to_string()));
    let own = change.members.iter().flat_map(|row| row.fields.iter().map(|field| (row.member.as_str(), field)));
    for (member, field) in change.fields.iter().map(|field| ("", field)).chain(own) {
        let space = if member.is_empty() { "" } else { " " };
        text.push_str(&format!("      {member}{space}{}\n", field.shown()));
    }
    text.extend(change.diff_lines().iter().map(|line| format!("      {}\n", seedbed_model::printable(line))));
    text
}

fn number(value: &Value) -> String {
    value.as_u64().map_or_else(String::new, |number| number.to_string())
}

fn when(apply: &Value) -> String {
    let at = apply["at"].as_str().and_then(|text| text.parse::<jiff::Timestamp>().ok());
    let since = at.map_or_else(String::new, |at| DisplayTime::here().since(Timestamp(at.as_millisecond())));
    // The time of day is only of use for what is still going on.
    format!("{} ago", since.split(" (").next().unwrap_or_default())
}

fn by(apply: &Value) -> String {
    let by = apply["by"].as_str().unwrap_or_default();
    // The start of a fingerprint is enough to recognise it.
    if by.len() == 64 { by.chars().take(12).collect() } else { by.to_owned() }
}

fn what(apply: &Value) -> String {
    let summary = apply["summary"].as_str().unwrap_or_default();
    let times =
        apply["times"].as_u64().filter(|times| *times > 1).map(|times| format!(" ({times} times)")).unwrap_or_default();
    match apply["why"].as_str() {
        None | Some("") => format!("{summary}{times}"),
        Some(why) => format!("{why}: {summary}{times}"),
    }
}

fn reason(apply: &Value) -> String {
    apply["reason"].as_str().unwrap_or_default().to_owned()
}

fn objects(apply: &Value) -> String {
    let keys = apply["objects"].as_array().into_iter().flatten();
    let mut named: Vec<String> =
        keys.filter_map(|key| decode::value(key).ok()).map(|key: seedbed_model::Key| key.to_string()).collect();
    let all: u64 =
        apply["counts"].as_object().into_iter().flat_map(|counts| counts.values()).filter_map(Value::as_u64).sum();
    let more = usize::try_from(all).unwrap_or(usize::MAX).saturating_sub(named.len());
    if more > 0 {
        named.push(format!("and {more} more"));
    }
    named.join(", ")
}
