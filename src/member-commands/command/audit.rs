//! `seedbed audit`: shows who changed what, when and from where, and verifies that record.

use std::time::Duration;

use clap::{Args, Subcommand};
use serde_json::Value;

use crate::duration;
use crate::session::{Session, failure};
use crate::status_view::DisplayTime;
use seedbed_api::{AuditOfMember, AuditRecord, AuditVerdict, paths};
use seedbed_model::{AuditedChange, Key, OrderBy as _, decode, is_sha256_hex};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

/// The arguments of `seedbed audit`.
#[derive(Args, Debug)]
pub struct AuditArgs {
    #[command(subcommand)]
    verb: AuditVerb,
}

/// The commands of `seedbed audit`.
#[derive(Subcommand, Debug)]
enum AuditVerb {
    /// List the changes, newest first
    #[command(visible_alias = "ls")]
    List(ListArgs),
    /// Verify on every member that no entry was changed or removed
    Verify,
}

/// The arguments of `seedbed audit list`.
#[derive(Args, Debug)]
struct ListArgs {
    /// Only changes of this object, as in network/lxdbr0
    #[arg(long, value_name = "KEY")]
    object: Option<Key>,
    /// Only changes that are newer than this, as in 30m or 12h
    #[arg(long, value_name = "TIME", value_parser = duration::parse)]
    since: Option<Duration>,
    /// How many entries to show; 0 shows all
    #[arg(long, value_name = "N", default_value_t = 50)]
    limit: usize,
}

/// Limit for the changes that are shown of one entry. A manifest may hold thousands of objects.
const CHANGES_MAX: usize = 6;

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &AuditArgs, session: &Session) -> Result<Exit, Failure> {
    match &args.verb {
        AuditVerb::List(args) => list(args, session).await,
        AuditVerb::Verify => verify(session).await,
    }
}

async fn list(args: &ListArgs, session: &Session) -> Result<Exit, Failure> {
    let display_time = DisplayTime::here();
    let mut path = format!("{}?limit={}", paths::AUDIT, args.limit);
    if let Some(key) = &args.object {
        path.push_str(&format!("&object={}", paths::escape(&key.to_string())));
    }
    if let Some(since) = args.since {
        path.push_str(&format!("&since={}", display_time.before(since).0));
    }
    let (value, _) = session.fetch(&path).await?;
    let records: Vec<AuditRecord> =
        decode::value(&value).map_err(|cause| Failure::because("read the audit log", &cause))?;
    let mut table = Table::new(["REVISION", "WHEN", "WHO", "FROM", "WHAT"]);
    for record in &records {
        let what = shown(&record.what, args.object.as_ref());
        table.push([record.revision.to_string(), display_time.when(record.at), who(record), from(record), what]);
    }
    session.screen.write_table(&table, &value)?;
    if records.is_empty() && !session.screen.format.is_for_programs() {
        session.screen.say("No such entry in the audit log, which keeps the last 32768 entries, up to 32 MiB");
    }
    Ok(Exit::Done)
}

/// The start of a certificate's fingerprint is enough to recognise it.
fn who(record: &AuditRecord) -> String {
    let is_print = is_sha256_hex(&record.by);
    if is_print { record.by[..12].to_owned() } else { record.by.clone() }
}

fn from(record: &AuditRecord) -> String {
    let revision: String = record.source_revision.chars().take(12).collect();
    let via = if record.via.is_empty() { String::new() } else { format!("via member:{}", record.via) };
    [record.address.clone(), via, revision].into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}

/// The changes, one object a line; all changes of an object that was selected.
fn shown(changes: &[AuditedChange], selected: Option<&Key>) -> String {
    let is_selected = |change: &&AuditedChange| selected.is_none_or(|key| change.key == key.to_string());
    let lines: Vec<String> = changes.iter().filter(is_selected).map(line).collect();
    let more = lines.len().saturating_sub(CHANGES_MAX);
    let mut text = lines.into_iter().take(CHANGES_MAX).collect::<Vec<_>>().join("\n");
    if more > 0 {
        text.push_str(&format!("\n… and {more} more"));
    }
    text
}

fn line(change: &AuditedChange) -> String {
    let AuditedChange { did, key, member, names } = change;
    let at = if member.is_empty() { String::new() } else { format!(" on {member}") };
    let mut names: Vec<&str> = names.iter().map(String::as_str).collect();
    let more = names.len().saturating_sub(CHANGES_MAX);
    let rest = format!("and {more} more");
    if more > 0 {
        names.truncate(CHANGES_MAX);
        names.push(&rest);
    }
    let names = if names.is_empty() { String::new() } else { format!(": {}", names.join(", ")) };
    format!("{did} {key}{at}{names}")
}

async fn verify(session: &Session) -> Result<Exit, Failure> {
    let mut verdict: AuditVerdict = session.client.get(paths::AUDIT_VERIFY).await.map_err(failure)?;
    verdict.members.order_by(|it| seedbed_model::natural_order(it.member.as_str()));
    let screen = session.screen;
    let mut table = Table::new(["MEMBER", "ENTRIES", "FIRST", "LAST", "HEAD", "VERDICT"]);
    for member in &verdict.members {
        let name = member.member.to_string();
        let text = verdict_text(member);
        let verdict = if text == "whole" { screen.data.good(&text) } else { screen.data.error(&text) };
        table.push(match &member.check {
            Some(it) => {
                let head = it.head.chars().take(12).collect();
                [name, it.entries.to_string(), it.first.to_string(), it.last.to_string(), head, verdict]
            }
            None => [name, String::new(), String::new(), String::new(), String::new(), verdict],
        });
    }
    let value = serde_json::to_value(&verdict).unwrap_or(Value::Null);
    screen.write_table(&table, &value)?;
    if !verdict.is_whole() {
        let broken = verdict.members.iter().find_map(|it| Some((&it.member, it.check.as_ref()?.broken.as_ref()?)));
        return Err(match broken {
            Some((member, broken)) => Failure::new(
                Exit::Failed,
                format!("the audit log of {member} is broken at revision {}: {}", broken.revision, broken.why),
            )
            .hint("the other members keep the same log: compare `seedbed audit list` there"),
            None => Failure::new(Exit::Failed, "the audit logs of the members differ: see VERDICT"),
        });
    }
    if !verdict.is_complete() {
        screen.say("All audit logs that could be read are intact; at least one member gave no answer");
        return Ok(Exit::NotConverged);
    }
    Ok(Exit::Done)
}

fn verdict_text(member: &AuditOfMember) -> String {
    match &member.check {
        None => format!("unknown: {}", member.error),
        Some(check) => match &check.broken {
            Some(broken) => format!("broken at {}", broken.revision),
            None if member.differs => "differs from the others".to_owned(),
            None if member.lacks.is_some() => {
                let upto = member.lacks.unwrap_or_default();
                format!("behind: it is at revision {}, the cluster at {upto}", check.applied)
            }
            None => "whole".to_owned(),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::AuditedAction;

    fn change(did: AuditedAction, key: &str, member: &str, names: &[&str]) -> AuditedChange {
        let names = names.iter().map(|name| (*name).to_owned()).collect();
        AuditedChange { did, key: key.to_owned(), member: member.to_owned(), names }
    }

    #[test]
    fn a_deed_is_one_line_and_many_are_cut_short() {
        let changed = change(AuditedAction::Change, "profile/web", "", &["config.limits.cpu", "description"]);
        assert_eq!(line(&changed), "change profile/web: config.limits.cpu, description");
        assert_eq!(line(&change(AuditedAction::Healed, "network/br0", "node2", &[])), "healed network/br0 on node2");
        let many: Vec<AuditedChange> =
            (0..9).map(|n| change(AuditedAction::Create, &format!("profile/p{n}"), "", &[])).collect();
        assert!(shown(&many, None).ends_with("create profile/p5\n… and 3 more"));
        assert_eq!(shown(&many, Some(&Key::new("profile", "p8"))), "create profile/p8");
    }
}
