//! `seedbed history`: lists past applies, and shows the changes of one.

use std::collections::{BTreeMap, BTreeSet};

use clap::{Args, Subcommand};
use serde_json::json;

use crate::session::{Session, failure};
use crate::status_view::DisplayTime;
use seedbed_model::{PriorAction, Revision, Timestamp, is_sha256_hex, suggest};
use seedbed_plan::AppliedChange;
use seedbed_target::{HistoryEntry, SecretsInPlan};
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

async fn list(session: &Session) -> Result<(), Failure> {
    let applies = session.target().history().await.map_err(failure)?;
    let mut names = BTreeMap::new();
    for caller in applies.iter().map(|apply| &apply.by).collect::<BTreeSet<_>>() {
        names.insert(caller, by(caller, session).await);
    }
    let mut table = Table::new(["REVISION", "WHEN", "BY", "WHAT", "OBJECTS", "REASON"]);
    for apply in &applies {
        table.push([
            &apply.revision.to_string(),
            &when(apply),
            &names[&apply.by],
            &what(apply),
            &objects(apply),
            &apply.reason,
        ]);
    }
    session.screen.write_table(&table, &json!(applies))?;
    if session.screen.format == Format::Table {
        session.screen.say(&format!(
            "To see its changes: {}. To roll back to it: {}",
            suggest!("history show REVISION"),
            suggest!("rollback REVISION")
        ));
    }
    Ok(())
}

async fn show(revision: u64, shows_secrets: bool, session: &Session) -> Result<(), Failure> {
    let secrets = if shows_secrets { SecretsInPlan::Shown } else { SecretsInPlan::Masked };
    let apply = session.target().past_apply(Revision(revision), secrets).await.map_err(failure)?;
    let screen = session.screen;
    if screen.format.is_for_programs() {
        return screen.write_value(&json!(apply));
    }
    let mut text = format!(
        "{}  {}, {} by {}\n",
        screen.data.strong(&format!("Revision {revision}")),
        what(&apply),
        when(&apply),
        by(&apply.by, session).await
    );
    if !apply.reason.is_empty() {
        text.push_str(&format!("Reason: {}\n", apply.reason));
    }
    text.push_str(&change_lines(&apply, screen.data));
    screen.write(&text)
}

/// Lists the changes of the apply with this revision as messages, without secrets.
///
/// # Errors
/// When the history cannot be read, or lacks the revision.
pub async fn report_changes(revision: Revision, session: &Session) -> Result<(), Failure> {
    let apply = session.target().past_apply(revision, SecretsInPlan::Masked).await.map_err(failure)?;
    let text = change_lines(&apply, session.screen.talk);
    text.lines().for_each(|line| session.screen.say(line));
    Ok(())
}

fn change_lines(apply: &HistoryEntry, palette: Palette) -> String {
    apply.changes.iter().flatten().map(|change| lines(change, palette)).collect()
}

fn lines(change: &AppliedChange, palette: Palette) -> String {
    let symbol = match change.action {
        PriorAction::Create | PriorAction::Resume => palette.good("+"),
        PriorAction::Delete | PriorAction::Rename => palette.error("-"),
        PriorAction::Adopt => palette.dim("="),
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

fn when(apply: &HistoryEntry) -> String {
    let at = apply.at.parse::<jiff::Timestamp>().ok();
    let age = at.map_or_else(String::new, |at| DisplayTime::here().age(Timestamp(at.as_millisecond())));
    format!("{age} ago")
}

async fn by(caller: &str, session: &Session) -> String {
    // The start of a fingerprint is enough to recognise it.
    match (session.trusted_name(caller).await, is_sha256_hex(caller)) {
        (Some(name), _) => format!("{name} ({caller:.12})"),
        (None, true) => format!("{caller:.12}"),
        (None, false) => caller.to_owned(),
    }
}

fn what(apply: &HistoryEntry) -> String {
    let HistoryEntry { why, summary, repair, .. } = apply;
    let times = match repair {
        Some(repair) if repair.times > 1 => format!(" ({} times)", repair.times),
        _ => String::new(),
    };
    if why.is_empty() { format!("{summary}{times}") } else { format!("{why}: {summary}{times}") }
}

fn objects(apply: &HistoryEntry) -> String {
    let mut named: Vec<String> = apply.objects.iter().map(ToString::to_string).collect();
    let more = apply.counts.values().sum::<usize>().saturating_sub(named.len());
    if more > 0 {
        named.push(format!("and {more} more"));
    }
    named.join(", ")
}
