//! `seedbed cluster evacuate` and `restore`: a member is taken out of service, and back.

use clap::Subcommand;
use hyper::Method;
use serde_json::{Value, json};

use super::upgrade::{self, UpgradeArgs};
use crate::instance::operate;
use crate::session::Session;
use seedbed_api::maintenance::{ClusterMemberStatePost, MemberAction};
use seedbed_api::paths;
use seedbed_kinds::instance::EvacuationPolicy;
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_model::suggest;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The commands for maintenance.
#[derive(Subcommand, Debug)]
pub enum MaintenanceVerb {
    /// Move the instances of a member away, or stop them, and give it no new ones
    ///
    /// The key cluster.evacuate of each instance decides. The cluster continues when this command is interrupted; to
    /// cancel: seedbed cluster restore MEMBER.
    Evacuate {
        /// The member
        member: String,
        /// Do this with all instances, whatever their keys say
        #[arg(long, value_parser = EvacuationPolicy::MODES)]
        action: Option<String>,
        /// Even if the cluster has no quorum without this member
        #[arg(long)]
        force: bool,
    },
    /// Return the instances of an evacuated member; cancels an evacuation that is under way
    #[command(visible_alias = "uncordon")]
    Restore {
        /// The member
        member: String,
        /// Leave instances that have moved where they are
        #[arg(long, value_parser = [Evacuation::SKIP])]
        action: Option<String>,
    },
    /// Show each member's version, or restart members one by one with the program that is installed there
    Upgrade(UpgradeArgs),
}

/// Runs one.
///
/// # Errors
/// An error of the daemon.
pub async fn run(verb: &MaintenanceVerb, session: &Session) -> Result<Exit, Failure> {
    let (member, action, mode, force) = match verb {
        MaintenanceVerb::Evacuate { member, action, force } => (member, MemberAction::Evacuate, action, *force),
        MaintenanceVerb::Restore { member, action } => (member, MemberAction::Restore, action, false),
        MaintenanceVerb::Upgrade(args) => return upgrade::run(args, session).await,
    };
    let post = ClusterMemberStatePost { action, mode: mode.clone().unwrap_or_default(), force };
    let path = format!("{}/state", paths::member(&member.as_str().into()));
    let (doing, done) = match action {
        MemberAction::Evacuate => {
            ("Evacuating", format!("evacuated. Afterwards: {}", suggest!("cluster restore {}", member)))
        }
        MemberAction::Restore => ("Restoring", "restored".to_owned()),
    };
    let ended = operate(session, (Method::POST, path.as_str()), &json!(post), &format!("{doing} {member}")).await?;
    let mut result = ended.metadata.unwrap_or_default();
    result.remove("evacuation_progress");
    let result = Value::Object(result);
    if session.screen.format.is_for_programs() {
        return session.screen.write_value(&result).map(|()| Exit::Done);
    }
    for key in result["moved"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        session.screen.say(&format!("{key} has moved"));
    }
    for (key, reason) in result["stopped"].as_object().into_iter().flatten() {
        session.screen.say(&format!("{key} stays, stopped: {}", reason.as_str().unwrap_or_default()));
    }
    session.screen.say(&format!("Member {member} {done}"));
    Ok(Exit::Done)
}
