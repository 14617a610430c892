//! `seedbed cluster group`: the groups of members, as in LXD's client.

use clap::Subcommand;
use hyper::Method;
use serde_json::{Value, json};

use super::noun::{self, ScopeArgs};
use crate::session::Session;
use seedbed_api::paths;
use seedbed_kinds::cluster_group::ClusterGroup;
use seedbed_terminal::failure::Failure;

/// The commands of `seedbed cluster group`.
#[derive(Subcommand, Debug)]
pub enum GroupVerb {
    /// List the groups
    #[command(visible_alias = "ls")]
    List,
    /// Show one group with its members
    Show {
        /// The group
        group: String,
    },
    /// Create a group
    Create {
        /// The name of the group
        group: String,
        /// Free text
        #[arg(long, default_value = "", value_name = "TEXT", hide_default_value = true)]
        description: String,
    },
    /// Delete a group that has no members
    #[command(visible_alias = "rm")]
    Delete {
        /// The group
        group: String,
    },
    /// Put a member into exactly these groups
    Assign {
        /// The member
        member: String,
        /// The groups, separated by commas
        #[arg(required = true, value_delimiter = ',', value_name = "GROUP")]
        groups: Vec<String>,
    },
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(verb: &GroupVerb, session: &Session) -> Result<(), Failure> {
    match verb {
        GroupVerb::List => list(session).await,
        GroupVerb::Show { group } => show(group, session).await,
        GroupVerb::Create { group, description } => {
            let body = json!({ "name": group, "description": description });
            session.change(Method::POST, paths::GROUPS, &body, None).await?;
            session.screen.say(&format!("Cluster group {group} created"));
            Ok(())
        }
        GroupVerb::Delete { group } => {
            session.change(Method::DELETE, &path(group), &Value::Null, None).await?;
            session.screen.say(&format!("Cluster group {group} deleted"));
            Ok(())
        }
        GroupVerb::Assign { member, groups } => assign(member, groups, session).await,
    }
}

/// Prints all groups.
///
/// # Errors
/// An error of the daemon.
pub async fn list(session: &Session) -> Result<(), Failure> {
    noun::list(&ClusterGroup, &ScopeArgs { target: None, project: None }, session).await
}

/// Prints one group in the form of LXD's API.
///
/// # Errors
/// An error of the daemon.
pub async fn show(group: &str, session: &Session) -> Result<(), Failure> {
    let (value, _) = session.fetch(&path(group)).await?;
    session.screen.write_value(&value)
}

/// The rest of the member stays, unless somebody else has changed it in between.
async fn assign(member: &str, groups: &[String], session: &Session) -> Result<(), Failure> {
    let path = paths::member(&member.into());
    let (mut shown, etag) = session.fetch(&path).await?;
    shown["groups"] = json!(groups);
    session.change(Method::PUT, &path, &shown, etag.as_deref()).await?;
    session.screen.say(&format!("Member {member} is in {}", groups.join(", ")));
    Ok(())
}

fn path(group: &str) -> String {
    format!("{}/{}", paths::GROUPS, paths::escape(group))
}
