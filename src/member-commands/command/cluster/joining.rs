//! The commands of `seedbed cluster` that bring machines in, and name them.

use std::time::Duration;

use clap::Subcommand;
use hyper::Method;
use serde_json::json;

use super::join::{self, JoinArgs};
use super::{clustered, metadata, token};
use crate::duration;
use crate::session::{Session, failure};
use seedbed_api::joining::JoinTokenPost;
use seedbed_api::{Operation, paths};
use seedbed_kinds::data::KeptData;
use seedbed_kinds::replication::{Replication, ReplicationPhase};
use seedbed_model::{MemberName, millis, suggest};
use seedbed_plan::membership::has_only_copy;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

// A doc comment would become the help text of `seedbed cluster`.
#[derive(Subcommand, Debug)]
pub enum JoiningVerb {
    /// Print a token with which a new member joins
    Add {
        /// The name that the new member gets, or a pattern for several: 'web-*'
        member: String,
        /// How many members may join with it; 1 by default
        #[arg(long, value_name = "NUMBER")]
        uses: Option<u32>,
        /// How long it is valid; cluster.join_token_expiry by default
        #[arg(long, value_parser = duration::parse, value_name = "TIME")]
        expiry: Option<Duration>,
    },
    /// Join a cluster with a token
    Join(JoinArgs),
    /// Remove a dead member, and print a token with which another machine takes its place
    ///
    /// That machine gets its name, settings and member-specific keys. Its instances and volumes are recreated there,
    /// without their data.
    Replace {
        /// The dead member
        member: String,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Rename a member; its instances keep running
    Rename {
        /// The member
        member: String,
        /// Its new name
        name: String,
    },
    /// Print the fingerprint that `seedbed init` shows on a machine that joins
    Fingerprint,
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(verb: &JoiningVerb, session: &Session) -> Result<Exit, Failure> {
    if !matches!(verb, JoiningVerb::Join(_)) {
        clustered(session).await?;
    }
    match verb {
        JoiningVerb::Add { member, uses, expiry } => {
            let (server_name, expiry_ms) = (MemberName::from(member.as_str()), expiry.map(millis));
            invite(&JoinTokenPost { server_name, uses: *uses, expiry_ms, replace: false }, session).await?;
        }
        JoiningVerb::Join(args) => join::run(args, session).await?,
        JoiningVerb::Replace { member, yes } => return replace(member, *yes, session).await,
        JoiningVerb::Rename { member, name } => {
            let path = paths::member(&member.as_str().into());
            session.change(Method::POST, &path, &json!({ "server_name": name }), None).await?;
            session.screen.say(&format!("Member {member} renamed to {name}. Rename it in your manifests, too."));
        }
        JoiningVerb::Fingerprint => fingerprint(session).await?,
    }
    Ok(Exit::Done)
}

async fn invite(request: &JoinTokenPost, session: &Session) -> Result<(), Failure> {
    let operation: Operation = session.client.post(paths::MEMBERS, request).await.map_err(failure)?;
    let (name, token, expires_at) = (&request.server_name, token(&operation)?, metadata(&operation, "expiresAt"));
    if session.screen.format.is_for_programs() {
        return session.screen.write_value(&json!({ "server_name": name, "token": token, "expires_at": expires_at }));
    }
    session.screen.say(&format!("Member {name} join token:"));
    session.screen.write(&format!("{token}\n"))?;
    session.screen.say("Next, on the new machine: seedbed cluster join TOKEN");
    Ok(())
}

async fn replace(member: &str, yes: bool, session: &Session) -> Result<Exit, Failure> {
    let objects = session.client.objects(&[]).await.map_err(failure)?.objects;
    // The daemon refuses until these have failed over.
    let replicas = objects.iter().filter_map(Replication::of).filter(|it| it.phase != ReplicationPhase::Seeding);
    let replicated: Vec<_> = replicas.flat_map(|it| it.parts).map(|part| part.key).collect();
    for object in objects.iter().filter(|object| !replicated.contains(&object.key)) {
        if has_only_copy(&member.into(), object) {
            let loss = match object.is_moving() {
                true => "its move is not finished, and its files are lost",
                false => "a replacement recreates it, without its data",
            };
            session.screen.say(&format!("{} is on {member}: {loss}.", object.key));
        }
    }
    for kept in objects.iter().filter_map(KeptData::of).filter(|it| it.member.as_str() == member) {
        session.screen.say(&format!("With {member}, {} are lost.", kept.description()));
    }
    session.screen.say(&format!("{member} must be switched off: its containers keep running without their daemon."));
    seedbed_commands::consent::ask(yes, session)?;
    invite(&JoinTokenPost { server_name: member.into(), replace: true, ..JoinTokenPost::default() }, session).await?;
    session.screen.say(&format!(
        "The old {member} is removed, and the cluster has a new certificate: clients need the new cluster.crt. To \
         do without a replacement: {}",
        suggest!("cluster remove {}", member)
    ));
    Ok(Exit::Done)
}

async fn fingerprint(session: &Session) -> Result<(), Failure> {
    let server = session.client.server().await.map_err(failure)?.environment.unwrap_or_default();
    if session.screen.format.is_for_programs() {
        return session.screen.write_value(&json!({ "fingerprint": server.certificate_fingerprint }));
    }
    session.screen.write(&format!("{}\n", server.certificate_fingerprint))
}
