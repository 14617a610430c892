//! `seedbed logs`: the logs of the daemons of all members, merged by time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use clap::Args;
use serde_json::json;

use crate::duration;
use crate::session::{Session, failure};
use crate::status_view::{DisplayTime, Skew, rfc3339};
use seedbed_api::{LogLevel, LogRecord, MemberLog, paths};
use seedbed_model::{MemberName, OrderBy as _, Timestamp, printable_json, suggest};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::{Format, Screen, Table};

/// The pause between two questions with `--follow`.
const INTERVAL: Duration = Duration::from_millis(500);

/// The number of lines without `--lines` and `--since`.
const LINES: usize = 100;

/// The arguments of `seedbed logs`.
#[derive(Args, Debug)]
pub struct LogsArgs {
    /// Only these members
    #[arg(value_name = "MEMBER")]
    members: Vec<String>,
    /// Keep printing new lines until Ctrl-C
    #[arg(short = 'F', long)]
    follow: bool,
    /// The number of lines, counted from the end [default: 100, or all with --since]
    #[arg(short = 'n', long, value_name = "N")]
    lines: Option<usize>,
    /// Only lines that are newer than this, as in 10m
    #[arg(long, value_name = "TIME", value_parser = duration::parse)]
    since: Option<Duration>,
    /// Only lines that are at least this severe
    #[arg(long, value_parser = ["debug", "info", "warn", "error"])]
    level: Option<String>,
    /// Only lines that contain this text
    #[arg(long, value_name = "TEXT")]
    grep: Option<String>,
}

/// Prints the logs. There is an exit code for members that could not be asked.
///
/// # Errors
/// An error of the daemon, or a member that does not exist.
pub async fn run(args: &LogsArgs, session: &Session) -> Result<Exit, Failure> {
    // A log is current without a leader.
    session.hush();
    let skew = session.skew().await;
    let since = args.since.map(|since| skew.display_time().before(since));
    let mut reader = Reader { args, session, skew, since, cursors: BTreeMap::new(), missing: BTreeSet::new() };
    let limit = args.lines.or(since.is_none().then_some(LINES));
    let logs = reader.fetch(limit).await?;
    if let Some(name) = args.members.iter().find(|name| logs.iter().all(|log| log.member.0 != **name)) {
        return Err(Failure::new(Exit::Failed, format!("there is no member {name}"))
            .hint(format!("list the members: {}", suggest!("cluster list"))));
    }
    reader.print(&logs, limit)?;
    for log in &logs {
        if let Some(oldest) = log.oldest.filter(|oldest| since.is_some_and(|since| since < *oldest)) {
            session.screen.say(&format!(
                "{} has no lines from before {}.",
                log.member,
                skew.display_time().when(oldest)
            ));
        }
    }
    if !args.follow {
        return Ok(if reader.missing.is_empty() { Exit::Done } else { Exit::NotConverged });
    }
    tokio::select! {
        ended = reader.follow() => ended,
        _ = tokio::signal::ctrl_c() => Ok(Exit::Done),
    }
}

struct Reader<'a> {
    args: &'a LogsArgs,
    session: &'a Session,
    skew: Skew,
    since: Option<Timestamp>,
    cursors: BTreeMap<MemberName, u64>,
    /// The members that did not answer the last time.
    missing: BTreeSet<MemberName>,
}

impl Reader<'_> {
    async fn follow(&mut self) -> Result<Exit, Failure> {
        let (screen, mut has_answered) = (self.session.screen, true);
        while !screen.is_unread() {
            tokio::time::sleep(INTERVAL).await;
            let logs = self.fetch(None).await;
            match &logs {
                Ok(logs) => self.print(logs, None)?,
                // The daemon may only be restarting.
                Err(lost) if has_answered => screen.say(&screen.talk.warning(&format!("! Trying again: {lost}"))),
                Err(_) => {}
            }
            has_answered = logs.is_ok();
        }
        Ok(Exit::Done)
    }

    /// What is new.
    async fn fetch(&self, limit: Option<usize>) -> Result<Vec<MemberLog>, Failure> {
        self.session.client.get(&self.path(limit)).await.map_err(failure)
    }

    fn print(&mut self, logs: &[MemberLog], limit: Option<usize>) -> Result<(), Failure> {
        self.cursors.extend(logs.iter().filter(|log| log.error.is_none()).map(|log| (log.member.clone(), log.cursor)));
        let mut records: Vec<(&MemberName, &LogRecord)> =
            logs.iter().flat_map(|log| log.records.iter().map(move |record| (&log.member, record))).collect();
        records.order_by(|(_, record)| record.at);
        let (first, display_time) =
            (limit.map_or(0, |limit| records.len().saturating_sub(limit)), self.skew.display_time());
        for (member, record) in &records[first..] {
            write(member, record, &display_time, self.session.screen)?;
        }
        logs.iter().for_each(|log| self.report_gaps(log));
        Ok(())
    }

    fn path(&self, limit: Option<usize>) -> String {
        let mut query = form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(self.cursors.iter().map(|(member, cursor)| ("after", format!("{member}:{cursor}"))));
        query.extend_pairs(self.args.members.iter().map(|name| ("of", name)));
        query.extend_pairs(self.since.map(|since| ("since", since.0.to_string())));
        query.extend_pairs(limit.map(|limit| ("limit", limit.to_string())));
        query.extend_pairs(self.args.level.as_deref().map(|level| ("level", level)));
        query.extend_pairs(self.args.grep.as_deref().map(|text| ("text", text)));
        format!("{}?{}", paths::LOGS, query.finish())
    }

    fn report_gaps(&mut self, log: &MemberLog) {
        let (screen, MemberLog { member, dropped, error, .. }) = (self.session.screen, log);
        let warn = |what: String| screen.say(&screen.talk.warning(&format!("! {what}. There: journalctl -u seedbed")));
        if *dropped > 0 {
            warn(format!("{member} has dropped {dropped} lines before they were read"));
        }
        match error {
            Some(error) if self.missing.insert(member.clone()) => {
                warn(format!("The log of {member} is missing: {error}"))
            }
            Some(_) => {}
            None => _ = self.missing.remove(member),
        }
    }
}

fn write(member: &MemberName, record: &LogRecord, display_time: &DisplayTime, screen: Screen) -> Result<(), Failure> {
    let LogRecord { at, level, target, message } = record;
    let value = json!({"at": rfc3339(*at), "member": member, "level": level, "target": target, "message": message});
    // A line break in a message must not pass for another record.
    let (word, message) = (format!("{level:?}").to_uppercase(), message.replace('\n', "\\n"));
    match screen.format {
        Format::Json => screen.write_exactly(&format!("{}\n", printable_json(&value.to_string()))),
        Format::Yaml => screen.write("---\n").and_then(|()| screen.write_value(&value)),
        Format::Csv => {
            let mut table = Table::new(["TIME", "MEMBER", "LEVEL", "MESSAGE"]);
            table.push([rfc3339(*at), member.to_string(), word, message]);
            screen.write(&table.csv())
        }
        Format::Table | Format::Compact => {
            let word = format!("{word:5}");
            let word = match level {
                LogLevel::Error => screen.data.error(&word),
                LogLevel::Warn => screen.data.warning(&word),
                LogLevel::Info | LogLevel::Debug => screen.data.dim(&word),
            };
            screen.write(&format!("{}  {member}  {word}  {message}\n", display_time.when(*at)))
        }
    }
}
