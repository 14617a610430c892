//! `seedbed hold`: suspends sources and healing for an object for a time.

use std::time::Duration;

use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::{Value, json};

use crate::duration;
use crate::session::{Session, failure};
use crate::status_view::rfc3339;
use seedbed_api::paths;
use seedbed_kinds::hold::name_of;
use seedbed_model::{Key, Spec, Timestamp};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

const HOLDS: &str = "/1.0/holds";

/// The arguments of `seedbed hold`.
#[derive(Args, Debug)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub struct HoldArgs {
    #[command(subcommand)]
    verb: Option<HoldVerb>,
    /// The object, as in network/lxdbr0
    #[arg(required = true)]
    key: Option<Key>,
    /// How long the hold lasts
    #[arg(long = "for", value_parser = duration::parse, value_name = "TIME", required = true)]
    time: Option<Duration>,
    /// The reason, which other users see
    #[arg(long, value_name = "TEXT", required = true)]
    reason: Option<String>,
}

/// The commands of `seedbed hold`.
#[derive(Subcommand, Debug)]
enum HoldVerb {
    /// List the holds, with their end and their reason
    #[command(visible_alias = "ls")]
    List,
    /// End a hold early
    Release {
        /// The object
        key: Key,
    },
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &HoldArgs, session: &Session) -> Result<Exit, Failure> {
    match (&args.verb, &args.key, args.time, &args.reason) {
        (Some(HoldVerb::List), ..) => list(None, session).await?,
        (Some(HoldVerb::Release { key }), ..) => {
            selected(Some(&key.to_string()), session).await?;
            set(key, None, session).await?;
            session.screen.say(&format!("{key} is no longer held"));
        }
        (None, Some(key), Some(time), Some(reason)) => hold(key, time, reason, session).await?,
        (None, ..) => {
            return Err(Failure::usage("an object to hold is missing: seedbed hold KEY --for 4h --reason TEXT"));
        }
    }
    Ok(Exit::Done)
}

fn path(key: &Key) -> String {
    format!("{HOLDS}/{}", paths::escape(&name_of(key)))
}

async fn hold(key: &Key, time: Duration, reason: &str, session: &Session) -> Result<(), Failure> {
    let display_time = session.skew().await.display_time();
    let until = display_time.after(time);
    let held = all(session).await?;
    match held.iter().find(|hold| hold["key"] == key.to_string()) {
        // A hold that has ended is replaced.
        Some(hold) if display_time.is_past(end(hold)) => {
            set(key, None, session).await?;
        }
        Some(hold) => {
            let (until, why) = (display_time.when(end(hold)), hold["description"].as_str().unwrap_or_default());
            return Err(Failure::new(Exit::Refused, format!("{key} is held already until {until}: {why}"))
                .hint(format!("to change that, release it first: seedbed hold release {key}")));
        }
        None => {}
    }
    let body = json!({"name": name_of(key), "key": key.to_string(), "description": reason, "until": until});
    set(key, Some(body), session).await?;
    session.screen.say(&format!(
        "{key} is held until {}: no source changes or deletes it, and its members repair nothing. To end it: seedbed hold release {key}",
        display_time.when(until)
    ));
    Ok(())
}

/// Stores a hold, or deletes it.
async fn set(key: &Key, hold: Option<Value>, session: &Session) -> Result<(), Failure> {
    match (session.lxd(), hold) {
        (Some(lxd), hold) => lxd.set_hold(key, hold.and_then(|hold| Spec::of(&hold).ok())).await.map_err(failure),
        (None, Some(hold)) => session.change(Method::POST, HOLDS, &hold, None).await,
        (None, None) => session.change(Method::DELETE, &path(key), &Value::Null, None).await,
    }
}

async fn all(session: &Session) -> Result<Vec<Value>, Failure> {
    if let Some(lxd) = session.lxd() {
        return lxd.holds().await.map_err(failure);
    }
    let (value, _) = session.fetch(&format!("{HOLDS}?recursion=1")).await?;
    Ok(value.as_array().cloned().unwrap_or_default())
}

/// The objects that are held now.
pub(super) async fn held_keys(session: &Session) -> Result<Vec<String>, Failure> {
    let display_time = session.skew().await.display_time();
    let current = all(session).await?.into_iter().filter(|hold| !display_time.is_past(end(hold)));
    Ok(current.filter_map(|hold| Some(hold["key"].as_str()?.to_owned())).collect())
}

// All holds, or the one of an object, which must exist.
async fn selected(only: Option<&str>, session: &Session) -> Result<Vec<Value>, Failure> {
    let mut holds = all(session).await?;
    let Some(key) = only else { return Ok(holds) };
    holds.retain(|hold| hold["key"] == key);
    if holds.is_empty() {
        return Err(Failure::new(Exit::Failed, format!("{key} is not held")).hint("list the holds: seedbed hold list"));
    }
    Ok(holds)
}

fn end(hold: &Value) -> Timestamp {
    Timestamp(hold["until"].as_i64().unwrap_or(0))
}

/// Lists all holds, or the one of an object.
///
/// # Errors
/// An error of the daemon, or an object that is not held.
pub async fn list(only: Option<&str>, session: &Session) -> Result<(), Failure> {
    let display_time = session.skew().await.display_time();
    let mut table = Table::new(["OBJECT", "UNTIL", "REASON"]);
    let mut values = Vec::new();
    for hold in selected(only, session).await? {
        let text = |field: &str| hold[field].as_str().unwrap_or_default().to_owned();
        let is_over = display_time.is_past(end(&hold));
        let until = if is_over { "ended".to_owned() } else { display_time.when(end(&hold)) };
        table.push([text("key"), until, text("description")]);
        values.push(json!({
            "key": hold["key"], "until": rfc3339(end(&hold)), "reason": hold["description"], "ended": is_over,
        }));
    }
    session.screen.write_table(&table, &Value::Array(values))
}
