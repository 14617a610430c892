//! `seedbed cluster`: the members, as in LXD's client.

mod maintenance;
mod member;
mod member_info;
mod recovery;

mod join;
mod joining;
mod upgrade;

use std::io::{IsTerminal, Write};
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::{Value, json};

use super::cluster_group::{self, GroupVerb};
use crate::session::{Session, failure};
use seedbed_api::{ClusterCertificatePut, ClusterMember, ClusterPut, JoinToken, Operation, paths};
use seedbed_client::Force;
use seedbed_model::{MemberName, OrderBy as _, Secret, decode, printable, suggest, text_file};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

/// The arguments of `seedbed cluster`.
#[derive(Args, Debug)]
pub struct ClusterArgs {
    #[command(subcommand)]
    verb: ClusterVerb,
}

/// The commands of `seedbed cluster`.
#[derive(Subcommand, Debug)]
enum ClusterVerb {
    /// List the members
    #[command(visible_alias = "ls")]
    List,
    /// Show one member
    Show {
        /// The member
        member: String,
    },
    #[command(flatten)]
    Member(member::MemberVerb),
    #[command(flatten)]
    Joining(joining::JoiningVerb),
    /// Remove a member; its objects leave it first
    #[command(visible_alias = "rm")]
    Remove {
        /// The member
        member: String,
        /// Do not contact the member: for one that does not come back
        #[arg(long)]
        force: bool,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// List the unused tokens
    ListTokens,
    /// Revoke a token
    RevokeToken {
        /// The name that the token was made for
        member: String,
    },
    /// Replace the certificate of the cluster, with which all members answer
    ///
    /// Without files, a new certificate is generated. Clients and scrapers that trust the old one need the new one
    /// (cluster.crt on any member), and unused tokens become invalid.
    UpdateCertificate {
        /// The certificate as PEM, with its chain
        #[arg(requires = "key")]
        certificate: Option<PathBuf>,
        /// Its private key as PEM
        key: Option<PathBuf>,
    },
    #[command(flatten)]
    Recovery(recovery::RecoveryVerb),
    #[command(flatten)]
    Maintenance(maintenance::MaintenanceVerb),
    /// Manage the groups of members
    #[command(subcommand)]
    Group(GroupVerb),
    /// Form a cluster with this daemon as its first member
    Enable {
        /// The name that this member gets
        member: String,
    },
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &ClusterArgs, session: &Session) -> Result<Exit, Failure> {
    match &args.verb {
        ClusterVerb::Member(verb) => return member::run(verb, session).await,
        ClusterVerb::List => list(session).await?,
        ClusterVerb::Show { member } => show(member, session).await?,
        ClusterVerb::Joining(verb) => return joining::run(verb, session).await,
        ClusterVerb::Remove { member, force, yes } => return remove(member, *force, *yes, session).await,
        ClusterVerb::ListTokens => list_tokens(session).await?,
        ClusterVerb::RevokeToken { member } => revoke(member, session).await?,
        ClusterVerb::UpdateCertificate { certificate, key } => {
            return update_certificate(certificate.as_deref(), key.as_deref(), session).await;
        }
        ClusterVerb::Recovery(verb) => return recovery::run(verb, session).await,
        ClusterVerb::Maintenance(verb) => return maintenance::run(verb, session).await,
        ClusterVerb::Group(verb) => cluster_group::run(verb, session).await?,
        ClusterVerb::Enable { member } => enable(member, session).await?,
    }
    Ok(Exit::Done)
}

/// Prints all members.
///
/// # Errors
/// An error of the daemon, or that it is not in a cluster.
pub async fn list(session: &Session) -> Result<(), Failure> {
    clustered(session).await?;
    let mut members: Vec<ClusterMember> = session.client.members().await.map_err(failure)?;
    members.order_by(|member| seedbed_model::natural_order(&member.server_name));
    let mut table =
        Table::new(["NAME", "URL", "ROLES", "ARCHITECTURE", "FAILURE DOMAIN", "DESCRIPTION", "STATE", "MESSAGE"]);
    for member in &members {
        let ClusterMember {
            server_name, url, roles, architecture, failure_domain, description, status, message, ..
        } = member;
        let (roles, state) = (roles.join("\n"), status.to_uppercase());
        table.push([server_name, url, &roles, architecture, failure_domain, description, &state, message]);
    }
    session.screen.write_table(&table, &json!(members))?;
    for member in &members {
        member
            .conditions
            .iter()
            .flat_map(|it| it.lines(&member.server_name))
            .for_each(|line| session.screen.say(&line));
    }
    Ok(())
}

/// Prints one member in the form of LXD's API.
///
/// # Errors
/// An error of the daemon.
pub async fn show(member: &str, session: &Session) -> Result<(), Failure> {
    let (value, _) = session.fetch(&paths::member(&member.into())).await?;
    session.screen.write_value(&value)
}

async fn clustered(session: &Session) -> Result<(), Failure> {
    let cluster = session.client.cluster().await.map_err(failure)?;
    if cluster.enabled {
        return Ok(());
    }
    if let Some(notice) = cluster.removal {
        let alone = Failure::new(Exit::Failed, "this daemon is no longer part of a cluster");
        return Err(notice.lines().fold(alone, Failure::detail));
    }
    Err(Failure::new(Exit::Failed, "this daemon is not part of a cluster")
        .hint(format!("form one: {}, or seedbed init --preseed FILE", suggest!("cluster enable NAME"))))
}

/// The join token of an operation, encoded as text.
///
/// # Errors
/// When the operation holds no token.
pub fn token(operation: &Operation) -> Result<String, Failure> {
    let metadata = operation.metadata.clone().unwrap_or_default();
    let text = |key: &str| metadata.get(key).and_then(Value::as_str).unwrap_or_default().to_owned();
    let addresses = metadata.get("addresses").and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
    let token = JoinToken {
        server_name: text("serverName"),
        fingerprint: text("fingerprint"),
        addresses: addresses.iter().filter_map(Value::as_str).map(str::to_owned).collect(),
        secret: Secret::new(text("secret")),
        expires_at: text("expiresAt"),
    };
    if token.secret.is_empty() {
        return Err(Failure::new(Exit::Failed, "the daemon did not return a token: its response has no secret"));
    }
    Ok(STANDARD.encode(json!(token).to_string()))
}

async fn remove(member: &str, force: bool, yes: bool, session: &Session) -> Result<Exit, Failure> {
    clustered(session).await?;
    if force && !yes && !is_sure(member) {
        session.screen.say("Nothing was changed.");
        return Ok(Exit::Refused);
    }
    let unread = read_by(member, session).await?;
    let force = if force { Force::Yes } else { Force::No };
    session.client.remove_member(&MemberName::from(member), force).await.map_err(failure)?;
    session.screen.say(&format!("Member {member} removed"));
    if force == Force::Yes {
        session.screen.say(
            "The cluster has a new certificate: clients that trust the old one need the new cluster.crt. The removed \
             machine still has the data of the cluster: change core.trust_password, or unset it.",
        );
    }
    for source in unread {
        session.screen.say(&format!(
            "The source {source} was read by {member}, and is no longer read; its objects stay. To remove it: {}",
            suggest!("source remove {}", source)
        ));
    }
    Ok(Exit::Done)
}

/// The sources whose directory is on this member.
async fn read_by(member: &str, session: &Session) -> Result<Vec<String>, Failure> {
    let (sources, _) = session.fetch("/1.0/sources?recursion=1").await?;
    let its = sources.as_array().into_iter().flatten().filter(|source| source["member"] == member);
    Ok(its.filter_map(|source| source["name"].as_str().map(str::to_owned)).collect())
}

// Only a person at a terminal is asked to confirm --force.
fn is_sure(member: &str) -> bool {
    if !std::io::stdin().is_terminal() {
        return true;
    }
    let question = format!(
        "Data that only {member} has is lost, and it must never start again with its old state.\n\
         Are you really sure you want to force removing {member}? (yes/no): "
    );
    let _ = std::io::stderr().write_all(printable(&question).as_bytes());
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer).is_ok() && answer.trim() == "yes"
}

/// Prints the unused tokens.
///
/// # Errors
/// An error of the daemon, or that it is not in a cluster.
pub async fn list_tokens(session: &Session) -> Result<(), Failure> {
    let tokens = tokens(session).await?;
    let mut table = Table::new(["NAME", "USES LEFT", "EXPIRES AT"]);
    for operation in &tokens {
        let uses = operation.metadata.as_ref().and_then(|metadata| metadata.get("uses")?.as_u64()).unwrap_or(1);
        table.push([metadata(operation, "serverName"), uses.to_string(), metadata(operation, "expiresAt")]);
    }
    session.screen.write_table(&table, &json!(tokens))
}

async fn revoke(member: &str, session: &Session) -> Result<(), Failure> {
    let tokens = tokens(session).await?;
    let Some(operation) = tokens.iter().find(|operation| metadata(operation, "serverName") == member) else {
        return Err(Failure::new(Exit::Failed, format!("there is no unused token for `{member}`"))
            .hint(format!("list them: {}", suggest!("cluster list-tokens"))));
    };
    session.change(Method::DELETE, &paths::operation(&operation.id), &Value::Null, None).await?;
    session.screen.say(&format!("Token of {member} revoked"));
    Ok(())
}

async fn tokens(session: &Session) -> Result<Vec<Operation>, Failure> {
    clustered(session).await?;
    let (mut all, _) = session.fetch(&format!("{}?recursion=1", paths::OPERATIONS)).await?;
    let running = all.get_mut("running").map(Value::take).unwrap_or_else(|| json!([]));
    let operations: Vec<Operation> =
        decode::value(&running).map_err(|cause| Failure::because("read the list of operations", &cause))?;
    Ok(operations.into_iter().filter(|operation| !metadata(operation, "serverName").is_empty()).collect())
}

fn metadata(operation: &Operation, key: &str) -> String {
    let value = operation.metadata.as_ref().and_then(|metadata| metadata.get(key));
    value.and_then(Value::as_str).unwrap_or_default().to_owned()
}

async fn update_certificate(
    certificate: Option<&Path>,
    key: Option<&Path>,
    session: &Session,
) -> Result<Exit, Failure> {
    let text = |path: Option<&Path>| match path {
        None => Ok(String::new()),
        Some(path) => {
            text_file::read(path).map_err(|cause| Failure::because(format!("read {}", path.display()), &cause))
        }
    };
    let put = ClusterCertificatePut {
        cluster_certificate: text(certificate)?,
        cluster_certificate_key: Secret::new(text(key)?),
    };
    let answer: Value = session.client.put(paths::CLUSTER_CERTIFICATE, &put).await.map_err(failure)?;
    let fingerprint = answer["fingerprint"].as_str().unwrap_or_default();
    session.screen.say(&format!("The cluster's certificate is {fingerprint} now"));
    let late: Vec<&str> = answer["late"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    for member in late {
        session.screen.say(&format!("{member} is offline, and takes it when it is back"));
    }
    Ok(Exit::Done)
}

async fn enable(member: &str, session: &Session) -> Result<(), Failure> {
    let put = ClusterPut { server_name: member.to_owned(), enabled: true, ..ClusterPut::default() };
    session.change(Method::PUT, paths::CLUSTER, &json!(put), None).await?;
    session.screen.say("Clustering enabled");
    Ok(())
}
