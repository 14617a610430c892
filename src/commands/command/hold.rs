//! `seedbed hold`: suspends sources and healing for an object for a time.

use std::time::Duration;

use clap::{Args, Subcommand};
use serde_json::{Value, json};

use crate::duration;
use crate::session::{Session, failure};
use crate::status_view::rfc3339;
use seedbed_kinds::hold::HoldSpec;
use seedbed_model::{Key, suggest};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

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
            session.target().release_hold(key).await.map_err(failure)?;
            session.screen.say(&format!("{key} is no longer held"));
        }
        (None, Some(key), Some(time), Some(reason)) => hold(key, time, reason, session).await?,
        (None, ..) => {
            return Err(Failure::usage(format!(
                "an object to hold is missing: {}",
                suggest!("hold KEY --for 4h --reason TEXT")
            )));
        }
    }
    Ok(Exit::Done)
}

async fn hold(key: &Key, time: Duration, reason: &str, session: &Session) -> Result<(), Failure> {
    let display_time = session.skew().await.display_time();
    let until = display_time.after(time);
    let held = all(session).await?;
    match held.iter().find(|hold| hold.key == key.to_string()) {
        // A hold that has ended is replaced.
        Some(hold) if display_time.is_past(hold.until) => {
            session.target().release_hold(key).await.map_err(failure)?;
        }
        Some(hold) => {
            let until = display_time.when(hold.until);
            let why = &hold.description;
            return Err(Failure::new(Exit::Refused, format!("{key} is held already until {until}: {why}"))
                .hint(format!("to change that, release it first: {}", suggest!("hold release {}", key))));
        }
        None => {}
    }
    session.target().hold(key, until, reason).await.map_err(failure)?;
    session.screen.say(&format!(
        "{key} is held until {}: no source changes or deletes it, and its members repair nothing. To end it: {}",
        display_time.when(until),
        suggest!("hold release {}", key)
    ));
    Ok(())
}

async fn all(session: &Session) -> Result<Vec<HoldSpec>, Failure> {
    session.target().holds().await.map_err(failure)
}

/// The objects that are held now.
pub(super) async fn held_keys(session: &Session) -> Result<Vec<String>, Failure> {
    let display_time = session.skew().await.display_time();
    let current = all(session).await?.into_iter().filter(|hold| !display_time.is_past(hold.until));
    Ok(current.map(|hold| hold.key).collect())
}

// All holds, or the one of an object, which must exist.
async fn selected(only: Option<&str>, session: &Session) -> Result<Vec<HoldSpec>, Failure> {
    let mut holds = all(session).await?;
    let Some(key) = only else { return Ok(holds) };
    holds.retain(|hold| hold.key == key);
    if holds.is_empty() {
        return Err(Failure::new(Exit::Failed, format!("{key} is not held"))
            .hint(format!("list the holds: {}", suggest!("hold list"))));
    }
    Ok(holds)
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
        let is_over = display_time.is_past(hold.until);
        let until = if is_over { "ended".to_owned() } else { display_time.when(hold.until) };
        table.push([&hold.key, &until, &hold.description]);
        values.push(json!({
            "key": hold.key, "until": rfc3339(hold.until), "reason": hold.description, "ended": is_over,
        }));
    }
    session.screen.write_table(&table, &Value::Array(values))
}
