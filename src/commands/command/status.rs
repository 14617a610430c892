//! `seedbed status`: shows the status of every object on every member.

mod sites;

use std::io::IsTerminal;
use std::time::Duration;

use clap::Args;
use seedbed_kinds::Resource as _;
use seedbed_kinds::hold::{self, Hold};
use seedbed_kinds::source::{SourceKind, SourceStatus};
use serde_json::{Value, json};

use crate::session::{Session, failure};
use crate::status_view::copies::DataCopies;
use crate::status_view::{
    DisplayTime, RenderStatus as _, RowState, RowStates, StatusView, add_uncompared, drift_lines, say_uncompared,
};
use seedbed_api::{DriftItem, ObjectsReply};
use seedbed_model::{Key, suggest};
use seedbed_target::{Capability, ManualChanges, ProblemList, UncomparedSecret};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::{Format, Screen};

/// The arguments of `seedbed status`.
#[derive(Args, Debug)]
pub struct StatusArgs {
    /// Objects, as in storage-pool/data; without any, all that manifests declare, or in a repository of sites one row for each site
    #[arg(value_name = "KEY")]
    keys: Vec<Key>,
    /// Keep showing changes until Ctrl-C
    #[arg(short, long)]
    watch: bool,
    /// Show only the objects that need attention; fast with any number, so it looks for no manual changes on a Seedbed cluster
    #[arg(long, conflicts_with_all = ["keys", "watch"])]
    problems: bool,
}

/// Time limit of one long poll. The daemon answers earlier if there is a change.
const POLL_LIMIT: Duration = Duration::from_secs(20);
/// The same while a member may be at work: the progress of its steps is no change.
const PROGRESS_LIMIT: Duration = Duration::from_secs(1);

/// All that one status shows.
struct Snapshot {
    view: StatusView,
    states: RowStates,
    /// The number of objects, with the converged ones that the view may lack.
    total: usize,
    drift: FoundDrift,
    copies: DataCopies,
}

/// The manual changes of the objects in a status.
#[derive(Default)]
struct FoundDrift {
    items: Vec<DriftItem>,
    /// The secrets whose change would go unseen.
    uncompared_secrets: Vec<UncomparedSecret>,
}

/// Shows the status.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &StatusArgs, session: &Session) -> Result<Exit, Failure> {
    if args.keys.is_empty() && !args.watch && !args.problems && crate::site::fleet::is_meant(session) {
        return sites::run(session).await;
    }
    if let Some(notice) = session.client.cluster().await.ok().and_then(|cluster| cluster.removal) {
        session.screen.say(&session.screen.talk.warning(&format!("! {}", notice.replace('\n', "\n  "))));
    }
    if args.problems {
        return only_problems(session).await;
    }
    if !args.watch {
        return once(&args.keys, session).await;
    }
    tokio::select! {
        ended = watch(&args.keys, session) => ended,
        _ = tokio::signal::ctrl_c() => Ok(Exit::Done),
    }
}

/// Shows the status once. There is an exit code for objects that have not converged, for stalled sources, and for members
/// with trouble in their log.
///
/// # Errors
/// An error of the daemon, or an object that does not exist.
pub async fn once(keys: &[Key], session: &Session) -> Result<Exit, Failure> {
    let reply = read_with_sources(keys, session).await?;
    let view = with_steps(&reply, keys, session).await;
    for list in session.target().unread_lists() {
        session.screen.say(&format!("note: {list}: they are unknown"));
    }
    for key in keys {
        if !view.rows.iter().any(|row| row.key == *key) {
            return Err(Failure::new(Exit::Failed, format!("there is no {key}"))
                .hint(format!("list all objects: {}", suggest!("status"))));
        }
    }
    let copies = DataCopies::of(if keys.is_empty() { &reply.objects } else { &[] }, session).await;
    let drift = drift(&view, keys, session).await?;
    let total = view.rows.len();
    report(&Snapshot { states: states(&reply, &drift), view, total, drift, copies }, session).await
}

/// The keys with those of their holds, and of the records in which the sources among them have their status.
fn with_records(keys: &[Key]) -> Vec<Key> {
    let sources = keys.iter().filter(|key| **key == SourceKind::key(&key.name));
    let statuses = sources.map(|key| SourceStatus::key(&key.name));
    let holds = keys.iter().map(|key| Hold::key(&hold::name_of(key)));
    keys.iter().cloned().chain(statuses).chain(holds).collect()
}

/// These objects with their records, or all.
async fn read_with_sources(keys: &[Key], session: &Session) -> Result<ObjectsReply, Failure> {
    let objects = session.target().read(&with_records(keys)).await.map_err(failure)?;
    session.target().with_sources(objects, keys).await.map_err(failure)
}

async fn only_problems(session: &Session) -> Result<Exit, Failure> {
    let ProblemList { reply, total } = session.target().problems().await.map_err(failure)?;
    let mut view = with_steps(&reply, &[], session).await;
    let total = total.unwrap_or_default().max(view.rows.len());
    let drift = match session.can(Capability::ListsDriftWithStatus) {
        true => drift(&view, &[], session).await?,
        false => FoundDrift::default(),
    };
    let states = states(&reply, &drift);
    view.rows.retain(|row| {
        let state = states.state(row);
        row.has_problem()
            || matches!(state, RowState::Drifted | RowState::LeftOver | RowState::Source(_)) && !state.is_well()
    });
    let copies = DataCopies::of(&reply.objects, session).await;
    let snapshot = Snapshot { view, states, total, drift, copies };
    if snapshot.view.rows.is_empty() && session.screen.list.is_none() && session.screen.format == Format::Table {
        let display_time = session.skew().await.display_time();
        let lines = [snapshot.view.problems(&display_time), snapshot.copies.problem_lines(&display_time)].concat();
        session.screen.write(&lines.iter().map(|line| format!("{line}\n")).collect::<String>())?;
        show_drift(&snapshot.drift, session.screen)?;
        return Ok(conclude(&snapshot, session));
    }
    report(&snapshot, session).await
}

async fn report(snapshot: &Snapshot, session: &Session) -> Result<Exit, Failure> {
    let Snapshot { view, states, drift, copies, .. } = snapshot;
    let (screen, display_time) = (session.screen, session.skew().await.display_time());
    if matches!(screen.format, Format::Json | Format::Yaml) && screen.list.is_none() {
        let mut value = as_value(view, drift, &display_time, session);
        copies.add_to(&mut value, &display_time);
        screen.write_value(&value)?;
    } else {
        show(view, states, &display_time, session)?;
        show_drift(drift, screen)?;
        show_lines(&copies.summaries(&display_time), screen)?;
        show_lines(&copies.problem_lines(&display_time), screen)?;
    }
    Ok(conclude(snapshot, session))
}

fn states(reply: &ObjectsReply, drift: &FoundDrift) -> RowStates {
    RowStates::of(reply, drift.items.iter().map(|item| item.key.clone()).collect())
}

/// The drift of these objects, or of all.
/// Says what could not be compared.
async fn drift(view: &StatusView, keys: &[Key], session: &Session) -> Result<FoundDrift, Failure> {
    if view.outdated.is_some() {
        return Ok(FoundDrift::default());
    }
    let ManualChanges { items, notes, uncompared_secrets } =
        session.target().manual_changes().await.map_err(failure)?;
    notes.iter().for_each(|note| session.screen.say(&format!("note: {note}")));
    let mut found = FoundDrift { items, uncompared_secrets };
    let is_selected = |key: &Key| keys.is_empty() || keys.contains(key) || keys.contains(&key.unlocated());
    found.items.retain(|item| is_selected(&item.key));
    found.uncompared_secrets.retain(|secret| is_selected(&secret.key));
    say_uncompared(&found.uncompared_secrets, session.screen);
    Ok(found)
}

fn as_value(view: &StatusView, drift: &FoundDrift, display_time: &DisplayTime, session: &Session) -> Value {
    let mut value = view.json(display_time);
    if session.can(Capability::ListsDriftWithStatus) || !drift.items.is_empty() {
        value["drift"] = json!(drift.items);
    }
    add_uncompared(&drift.uncompared_secrets, &mut value);
    value
}

fn show_drift(drift: &FoundDrift, screen: Screen) -> Result<(), Failure> {
    show_lines(&drift_lines(&drift.items), screen)
}

/// The lines are data below a table for people, and messages beside any other.
fn show_lines(lines: &[String], screen: Screen) -> Result<(), Failure> {
    if screen.format.is_for_programs() || screen.format == Format::Csv || screen.list.is_some() {
        lines.iter().for_each(|line| screen.say(line));
        return Ok(());
    }
    screen.write(&lines.iter().map(|line| format!("{line}\n")).collect::<String>())
}

/// Prints the summary, and returns the exit code.
fn conclude(snapshot: &Snapshot, session: &Session) -> Exit {
    let view = &snapshot.view;
    if !session.screen.format.is_for_programs() {
        session.screen.say(&view.summary_of(snapshot.total, &snapshot.states));
    }
    let unknown = view.offline.iter().filter(|_| !session.can(Capability::KnowsSilentMembers));
    unknown.clone().for_each(|member| {
        session.screen.say(&format!("{member} does not answer: its keys and instances are unknown"))
    });
    let is_well = view.is_converged() && unknown.count() == 0 && view.log_faults.is_empty();
    if is_well { Exit::Done } else { Exit::NotConverged }
}

/// Prints the status in the chosen format.
///
/// # Errors
/// When standard output cannot be written.
pub fn show(
    view: &StatusView,
    states: &RowStates,
    display_time: &DisplayTime,
    session: &Session,
) -> Result<(), Failure> {
    let screen = session.screen;
    match screen.format {
        _ if screen.list.is_some() => {
            let format = if screen.format == Format::Table { Format::Compact } else { screen.format };
            Screen { format, ..screen }.write_table(&view.table(screen.data), &Value::Null)?;
            view.problems(display_time).iter().for_each(|line| screen.say(line));
            Ok(())
        }
        Format::Table | Format::Compact => {
            screen.write(&view.render_in(screen.data, display_time, states, screen.columns))
        }
        Format::Csv => screen.write(&view.table(seedbed_terminal::screen::Palette::plain()).csv()),
        Format::Json | Format::Yaml => screen.write_value(&view.json(display_time)),
    }
}

/// The status with the long steps of all members. When these cannot be read, the rest is still true.
async fn with_steps(reply: &ObjectsReply, keys: &[Key], session: &Session) -> StatusView {
    let mut view = StatusView::of(reply, keys);
    if !session.can(Capability::KnowsSilentMembers) {
        // The advice on silent members assumes that their objects are known.
        view.silent.clear();
    }
    if !view.is_in_progress() {
        return view;
    }
    let steps = session.target().running_steps().await.unwrap_or_default();
    view.with_steps(steps)
}

// On a terminal the screen is redrawn; elsewhere every state is one more block of lines.
async fn watch(keys: &[Key], session: &Session) -> Result<Exit, Failure> {
    let is_for_programs = session.screen.format.is_for_programs();
    let is_terminal = std::io::stdout().is_terminal() && !is_for_programs;
    let skew = session.skew().await;
    let read = with_records(keys);
    let mut reply = read_with_sources(keys, session).await?;
    let mut view = with_steps(&reply, keys, session).await;
    loop {
        let screen = session.screen;
        let drift = drift(&view, keys, session).await?;
        let states = states(&reply, &drift);
        if is_terminal {
            screen.clear()?;
        }
        if matches!(screen.format, Format::Json | Format::Yaml) && screen.list.is_none() {
            screen.write_value(&as_value(&view, &drift, &skew.display_time(), session))?;
        } else {
            show(&view, &states, &skew.display_time(), session)?;
            show_drift(&drift, screen)?;
        }
        if !is_for_programs {
            screen.say(&format!(
                "{} · Ctrl-C stops watching; the cluster continues",
                view.summary_of(view.rows.len(), &states)
            ));
        }
        loop {
            let limit = if view.is_in_progress() { PROGRESS_LIMIT } else { POLL_LIMIT };
            let update = session.target().wait(&read, reply.revision, limit).await.map_err(failure)?;
            let update = session.target().with_sources(update, keys).await.map_err(failure)?;
            let has_changed = update.revision > reply.revision
                || (!session.can(Capability::CountsEveryChange) && update.objects != reply.objects);
            reply.update(update);
            let steps = view.steps;
            view = with_steps(&reply, keys, session).await;
            // Without an entry in the log a member can become unreachable, and steps go on. A log is spared the latter.
            if has_changed || is_terminal || is_for_programs && view.steps != steps {
                break;
            }
        }
    }
}
