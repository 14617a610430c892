//! `seedbed status`: shows the status of every object on every member.

use std::collections::BTreeSet;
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
    DisplayTime, RenderStatus as _, RowState, RowStates, StatusView, add_merged, add_uncompared, drift_lines,
    merged_objects, say_uncompared, warn_of_merged,
};
use seedbed_api::maintenance::UnconfirmedAccess;
use seedbed_api::{DriftItem, DriftReport, DriftRequest, ObjectsReply, ProblemsReply, paths};
use seedbed_model::Key;
use seedbed_remote::{LxdTarget, ServerDrift, UncomparedSecret};
use seedbed_status::problems;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::{Format, Screen};

/// The arguments of `seedbed status`.
#[derive(Args, Debug)]
pub struct StatusArgs {
    /// Objects, as in storage-pool/data; without any, all that manifests declare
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

/// The time that a Seedbed cluster gets to find manual changes. The status is shown without them after that.
const DRIFT_LIMIT: Duration = Duration::from_secs(5);

/// All that one status shows.
struct Snapshot {
    view: StatusView,
    states: RowStates,
    /// The number of objects, with the converged ones that the view may lack.
    total: usize,
    drift: FoundDrift,
    unconfirmed: Vec<UnconfirmedAccess>,
    copies: DataCopies,
}

/// The manual changes of the objects in a status.
#[derive(Default)]
struct FoundDrift {
    items: Vec<DriftItem>,
    /// The secrets whose change would go unseen.
    uncompared_secrets: Vec<UncomparedSecret>,
    /// The objects of a Seedbed cluster whose merged values would change unseen.
    merged: Vec<Key>,
}

/// Shows the status.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &StatusArgs, session: &Session) -> Result<Exit, Failure> {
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
    let read = with_records(keys);
    let reply = with_controllers(session.target().read(&read).await.map_err(failure)?, keys, session).await?;
    let view = with_steps(&reply, keys, session).await;
    let unread = session.lxd().and_then(|lxd| lxd.with_last_read(|server| server.unread.clone())).unwrap_or_default();
    unread.iter().for_each(|list| session.screen.say(&format!("note: {list}: they are unknown")));
    for key in keys {
        if !view.rows.iter().any(|row| row.key == *key) {
            return Err(
                Failure::new(Exit::Failed, format!("there is no {key}")).hint("list all objects: seedbed status")
            );
        }
    }
    let unconfirmed = if keys.is_empty() { unconfirmed_access(&view, session).await } else { Vec::new() };
    let copies = DataCopies::of(if keys.is_empty() { &reply.objects } else { &[] }, session).await;
    let drift = drift(&reply, &view, keys, session).await?;
    let total = view.rows.len();
    report(&Snapshot { states: states(&reply, &drift), view, total, drift, unconfirmed, copies }, session).await
}

/// The keys with those of their holds, and of the records in which the sources among them have their status.
fn with_records(keys: &[Key]) -> Vec<Key> {
    let sources = keys.iter().filter(|key| **key == SourceKind::key(&key.name));
    let statuses = sources.map(|key| SourceStatus::key(&key.name));
    let holds = keys.iter().map(|key| Hold::key(&hold::name_of(key)));
    keys.iter().cloned().chain(statuses).chain(holds).collect()
}

/// The objects of an LXD or Incus with the sources of its controllers, as a Seedbed cluster has them.
async fn with_controllers(mut reply: ObjectsReply, keys: &[Key], session: &Session) -> Result<ObjectsReply, Failure> {
    if let Some(lxd) = session.lxd() {
        lxd.controllers().await.map_err(failure)?.add_to(&mut reply, keys).await.map_err(failure)?;
    }
    Ok(reply)
}

async fn only_problems(session: &Session) -> Result<Exit, Failure> {
    // LXD, Incus and the daemons of earlier releases can only list everything.
    let counted = match session.lxd() {
        None => session.client.get::<ProblemsReply>(paths::PROBLEMS).await.ok(),
        Some(_) => None,
    };
    let (reply, total) = match counted {
        Some(ProblemsReply { counts, excerpt }) => (excerpt, problems::total(&counts)),
        None => (with_controllers(session.target().read(&[]).await.map_err(failure)?, &[], session).await?, 0),
    };
    let mut view = with_steps(&reply, &[], session).await;
    let total = total.max(view.rows.len());
    // Finding the drift of a Seedbed cluster takes a comparison of all its objects.
    let drift = if session.lxd().is_some() { drift(&reply, &view, &[], session).await? } else { FoundDrift::default() };
    let states = states(&reply, &drift);
    view.rows.retain(|row| {
        let state = states.state(row);
        row.has_problem() || matches!(state, RowState::Drifted | RowState::Source(_)) && !state.is_well()
    });
    let unconfirmed = unconfirmed_access(&view, session).await;
    let copies = DataCopies::of(&reply.objects, session).await;
    let snapshot = Snapshot { view, states, total, drift, unconfirmed, copies };
    if snapshot.view.rows.is_empty() && session.screen.list.is_none() && session.screen.format == Format::Table {
        let display_time = session.skew().await.display_time();
        let lines = [snapshot.view.problems(&display_time), snapshot.copies.problem_lines(&display_time)].concat();
        session.screen.write_advice(&lines.iter().map(|line| format!("{line}\n")).collect::<String>())?;
        show_drift(&snapshot.drift, session.screen)?;
        print_unconfirmed(&snapshot.unconfirmed, session.screen);
        return Ok(conclude(&snapshot, session));
    }
    report(&snapshot, session).await
}

async fn report(snapshot: &Snapshot, session: &Session) -> Result<Exit, Failure> {
    let Snapshot { view, states, drift, unconfirmed, copies, .. } = snapshot;
    let (screen, display_time) = (session.screen, session.skew().await.display_time());
    if matches!(screen.format, Format::Json | Format::Yaml) && screen.list.is_none() {
        let mut value = as_value(view, drift, &display_time, session);
        let notice = |it: &UnconfirmedAccess| json!({"about": it.key.to_string(), "state": "PublicUnconfirmed", "message": it.message, "open": it.open});
        if let Some(notices) = value["notices"].as_array_mut() {
            notices.extend(unconfirmed.iter().map(notice));
        }
        copies.add_to(&mut value, &display_time);
        screen.write_value(&value)?;
    } else {
        show(view, states, &display_time, session)?;
        show_drift(drift, screen)?;
        show_lines(&copies.summaries(&display_time), screen)?;
        show_lines(&copies.problem_lines(&display_time), screen)?;
        print_unconfirmed(unconfirmed, screen);
    }
    Ok(conclude(snapshot, session))
}

fn states(reply: &ObjectsReply, drift: &FoundDrift) -> RowStates {
    RowStates::of(reply, drift.items.iter().map(|item| item.key.clone()).collect())
}

/// The drift of these objects, or of all.
/// Says what could not be compared.
async fn drift(
    reply: &ObjectsReply,
    view: &StatusView,
    keys: &[Key],
    session: &Session,
) -> Result<FoundDrift, Failure> {
    let mut found = match session.lxd() {
        Some(lxd) => drift_of_lxd(lxd, session.screen).await?,
        None if view.outdated.is_some() => FoundDrift::default(),
        None => FoundDrift {
            items: manual_changes(session).await,
            uncompared_secrets: Vec::new(),
            merged: merged(reply, keys, session).await?,
        },
    };
    let is_selected = |key: &Key| keys.is_empty() || keys.contains(key) || keys.contains(&key.unlocated());
    found.items.retain(|item| is_selected(&item.key));
    found.uncompared_secrets.retain(|secret| is_selected(&secret.key));
    say_uncompared(&found.uncompared_secrets, session.screen);
    found.merged.retain(is_selected);
    warn_of_merged(&found.merged, session.screen);
    Ok(found)
}

/// The objects of a Seedbed cluster with merged values. The reply for some keys lacks the sources that own them.
async fn merged(reply: &ObjectsReply, keys: &[Key], session: &Session) -> Result<Vec<Key>, Failure> {
    let owners = reply.objects.iter().filter_map(|object| object.management.source.as_deref());
    let sources: BTreeSet<Key> = owners.map(SourceKind::key).collect();
    if keys.is_empty() || sources.is_empty() {
        return Ok(merged_objects(&DriftRequest::default(), reply));
    }
    let with_sources: Vec<Key> = keys.iter().cloned().chain(sources).collect();
    let reply = session.target().read(&with_sources).await.map_err(failure)?;
    Ok(merged_objects(&DriftRequest::default(), &reply))
}

async fn drift_of_lxd(lxd: &LxdTarget, screen: Screen) -> Result<FoundDrift, Failure> {
    let ServerDrift { report, uncompared_secrets } = lxd.compare(&DriftRequest::default()).await.map_err(failure)?;
    for unknown in report.unknown.iter().filter(|unknown| unknown.is_of_object()) {
        screen.say(&format!("note: {}", unknown.why));
    }
    Ok(FoundDrift { items: report.drift, uncompared_secrets, merged: Vec::new() })
}

/// The changes to the stored objects of a Seedbed cluster. Its members report the drift of their hosts by themselves.
/// A certificate for plans may not ask for this, and gets the rest of the status.
async fn manual_changes(session: &Session) -> Vec<DriftItem> {
    let request = DriftRequest::default();
    let path = paths::drift_without_hosts();
    let report = tokio::time::timeout(DRIFT_LIMIT, session.client.post::<DriftReport>(&path, &request)).await;
    report.ok().and_then(Result::ok).map(|report| report.drift).unwrap_or_default()
}

fn as_value(view: &StatusView, drift: &FoundDrift, display_time: &DisplayTime, session: &Session) -> Value {
    let mut value = view.json(display_time);
    if session.lxd().is_some() || !drift.items.is_empty() {
        value["drift"] = json!(drift.items);
    }
    add_uncompared(&drift.uncompared_secrets, &mut value);
    add_merged(&drift.merged, &mut value);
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
    screen.write_advice(&lines.iter().map(|line| format!("{line}\n")).collect::<String>())
}

/// When this cannot be read, the rest of the status is still true.
async fn unconfirmed_access(view: &StatusView, session: &Session) -> Vec<UnconfirmedAccess> {
    if session.lxd().is_some() || view.outdated.is_some() {
        return Vec::new();
    }
    session.client.unconfirmed_access().await.unwrap_or_default()
}

fn print_unconfirmed(unconfirmed: &[UnconfirmedAccess], screen: Screen) {
    unconfirmed.iter().for_each(|it| screen.say(&format!("{}\n  {}", it.message, it.remedies.join("\n  "))));
}

/// Prints the summary, and returns the exit code.
fn conclude(snapshot: &Snapshot, session: &Session) -> Exit {
    let view = &snapshot.view;
    if !session.screen.format.is_for_programs() {
        session.screen.say(&view.summary_of(snapshot.total, &snapshot.states));
    }
    let unknown = view.offline.iter().filter(|_| session.lxd().is_some());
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
    if session.lxd().is_some() {
        // The advice on silent members is for Seedbed's own.
        view.silent.clear();
        return view;
    }
    if !view.is_in_progress() {
        return view;
    }
    let steps = session.client.steps().await.unwrap_or_default();
    view.with_steps(steps)
}

// On a terminal the screen is redrawn; elsewhere every state is one more block of lines.
async fn watch(keys: &[Key], session: &Session) -> Result<Exit, Failure> {
    let is_for_programs = session.screen.format.is_for_programs();
    let is_terminal = std::io::stdout().is_terminal() && !is_for_programs;
    let skew = session.skew().await;
    let read = with_records(keys);
    let mut reply = with_controllers(session.target().read(&read).await.map_err(failure)?, keys, session).await?;
    let mut view = with_steps(&reply, keys, session).await;
    loop {
        let screen = session.screen;
        let drift = drift(&reply, &view, keys, session).await?;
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
            let update = with_controllers(update, keys, session).await?;
            // On LXD and Incus only applies count as revisions.
            let has_changed =
                update.revision > reply.revision || (session.lxd().is_some() && update.objects != reply.objects);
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
