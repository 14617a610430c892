//! `seedbed cluster renumber|list-database|recover-from-quorum-loss|resync`, and `edit` without a member.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::Subcommand;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::command::database::consent::{execute, local_dir, refused, show_under};
use crate::editor::edited;
use crate::session::{Session, failure};
use seedbed_api::{MemberAddressPut, paths};
use seedbed_commands::consent::ask;
use seedbed_model::{MemberName, decode};
use seedbed_recovery::{DatabaseListing, StoppedMember, list_database};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

const RENUMBER_LIMIT: Duration = Duration::from_secs(90);
/// Longer than a daemon with a diverged log runs, and shorter than systemd waits before it starts the next one.
const RESTART_PAUSE: Duration = Duration::from_secs(3);
const OLD_ADDRESSES: &str = "Manifests, join tokens and clients that name an old address need the new one.";

// A docstring here would replace the help of `seedbed cluster`.
#[derive(Subcommand, Debug)]
pub enum RecoveryVerb {
    /// Move members to other addresses while the cluster runs
    ///
    /// Each machine needs its old and its new address for the moment. A member moves only if all that are online reach it at
    /// the new one. When the old addresses are gone: seedbed cluster edit
    Renumber {
        /// The members, which move in this order
        #[arg(required = true, value_name = "MEMBER=ADDRESS", value_parser = member_and_address)]
        members: Vec<(MemberName, String)>,
    },
    /// List the voters and the last entry on the disk of this member; needs no daemon
    ListDatabase,
    /// Make this stopped member the only voter, when most voters are permanently lost
    ///
    /// Run it on one member only: the one with the latest entry in list-database. The others follow when they are back.
    RecoverFromQuorumLoss {
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Replace the database of this stopped member with the cluster's, when their logs conflict
    ///
    /// It stays a member, with its instances and volumes. Its own database is kept as a backup.
    Resync {
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

/// The text of `seedbed cluster edit`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Addresses {
    addresses: BTreeMap<MemberName, String>,
}

/// Runs it.
///
/// # Errors
/// An error of the daemon or of the state directory, and a recovery that is not confirmed.
pub async fn run(verb: &RecoveryVerb, session: &Session) -> Result<Exit, Failure> {
    match verb {
        RecoveryVerb::Renumber { members } => renumber(members, session).await?,
        RecoveryVerb::Resync { yes } => resync(*yes, session).await?,
        RecoveryVerb::ListDatabase => list(session)?,
        RecoveryVerb::RecoverFromQuorumLoss { yes } => {
            let member = StoppedMember::open(local_dir(session)?).map_err(refused)?;
            let prepared = member.prepare_recovery().await.map_err(refused)?;
            execute(&member, prepared, *yes, session)?;
        }
    }
    Ok(Exit::Done)
}

fn member_and_address(text: &str) -> Result<(MemberName, String), String> {
    let (member, address) = text.split_once('=').ok_or_else(|| "write it as in node1=10.0.0.1:8443".to_owned())?;
    Ok((MemberName::from(member), address.to_owned()))
}

async fn renumber(members: &[(MemberName, String)], session: &Session) -> Result<(), Failure> {
    // A misspelt name is found before anybody has moved.
    for (member, _) in members {
        session.client.member(member).await.map_err(|error| failure(error).detail(member.as_str()))?;
    }
    let client = session.client.with_timeout(RENUMBER_LIMIT);
    for (member, address) in members {
        let (path, put) = (format!("{}/address", paths::member(member)), MemberAddressPut { address: address.clone() });
        let moved = client.put::<Value>(&path, &put).await;
        moved.map_err(|error| failure(error).hint("it is safe to run this command again"))?;
        session.screen.say(&format!("{member} is at {address} now"));
    }
    session.screen.say(OLD_ADDRESSES);
    Ok(())
}

async fn resync(yes: bool, session: &Session) -> Result<(), Failure> {
    let dir = local_dir(session)?;
    let mut member = StoppedMember::open(dir);
    if member.as_ref().is_err_and(|error| error.status == 409) {
        tokio::time::sleep(RESTART_PAUSE).await;
        member = StoppedMember::open(dir);
    }
    let member = member.map_err(refused)?;
    let prepared = member.prepare_resync().await.map_err(refused)?;
    let report = &prepared.report;
    let headline = format!("This member takes the database of {}, at revision {}.", report.member, report.revision);
    show_under(&headline, report, session)?;
    ask(yes, session)?;
    member.recover(prepared).map_err(refused)?;
    session.screen.say("Done. Start the daemon of this member, unless systemd does.");
    Ok(())
}

fn list(session: &Session) -> Result<(), Failure> {
    let listing = list_database(local_dir(session)?).map_err(refused)?;
    let DatabaseListing { epoch, term, last_index, members } = &listing;
    let mut table = Table::new(["NAME", "ADDRESS", "VOTER"]);
    for member in members {
        table.push([member.name.as_str(), member.address.as_str(), if member.voter { "yes" } else { "no" }]);
    }
    session.screen.write_table(&table, &json!(listing))?;
    session.screen.say(&format!(
        "The log here ends at epoch {epoch}, term {term}, entry {last_index}. A recovery here loses what others have \
         beyond that."
    ));
    Ok(())
}

/// Edits the addresses of all members on a stopped one.
///
/// # Errors
/// When its daemon runs, the text is wrong, or the change is not confirmed.
pub fn edit(yes: bool, session: &Session) -> Result<(), Failure> {
    let member = StoppedMember::open(local_dir(session)?);
    let member =
        member.map_err(|error| refused(error).hint("while it runs: seedbed cluster edit MEMBER, or renumber"))?;
    let old = Addresses { addresses: member.addresses().map_err(refused)? };
    let text = serde_saphyr::to_string(&old).map_err(|cause| Failure::because("write the addresses", &cause))?;
    let read: Value =
        serde_saphyr::from_str(&edited(&text)?).map_err(|cause| Failure::because("read the text", &cause))?;
    let read: Addresses = decode::value(&read).map_err(|cause| {
        Failure::because("read the addresses", &cause).hint(format!("they are written like this:\n{}", text.trim_end()))
    })?;
    let new = member.check_addresses(&read.addresses).map_err(refused)?;
    if new == old.addresses {
        session.screen.say("Nothing was changed.");
        return Ok(());
    }
    for ((name, from), to) in old.addresses.iter().zip(new.values()).filter(|((_, from), to)| from != to) {
        session.screen.write(&format!("{name}: {from} -> {to}\n"))?;
    }
    session.screen.write(&format!("No data is lost. {OLD_ADDRESSES}\n"))?;
    ask(yes, session)?;
    member.set_addresses(&new).map_err(refused)?;
    session.screen.say("Done. Do the same on every member that has a new address, and start the daemons.");
    Ok(())
}
