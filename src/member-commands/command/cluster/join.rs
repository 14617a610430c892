//! `seedbed cluster join`: joins a cluster with a token, in one step.

use std::io::{self, IsTerminal as _};
use std::net::{SocketAddr, ToSocketAddrs as _, UdpSocket};
use std::time::Duration;

use clap::Args;
use serde_json::json;

use crate::command::init::machine::PORT;
use crate::command::init::{join_questions, outcome_line};
use crate::duration;
use crate::session::{Session, failure};
use seedbed_api::{ClusterSection, Environment, InitOutcome, InitRequest, JoinToken, MemberConfigKey};
use seedbed_kinds::tables::value::address_fault;
use seedbed_kinds::token::{admits, is_pattern};
use seedbed_model::{Secret, millis, split_address, suggest, text_file};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The arguments of `seedbed cluster join`.
#[derive(Args, Debug)]
pub struct JoinArgs {
    /// The token from `seedbed cluster add`; - reads it from standard input, where other users cannot see it
    #[arg(value_parser = read_secret)]
    token: Secret,
    /// The name of this member; by default that in the token, or the host name
    #[arg(long)]
    name: Option<String>,
    /// Where the others reach this member; by default the address from which it reaches them
    #[arg(long)]
    address: Option<String>,
    /// A key of this member, as in storage-pool/data:source=/dev/sdb
    #[arg(long = "set", value_parser = read_key, value_name = "KIND/NAME:KEY=VALUE")]
    keys: Vec<MemberConfigKey>,
    /// Do not ask for keys that other members have
    #[arg(long)]
    yes: bool,
    /// Only list what prevents the join
    #[arg(long)]
    dry_run: bool,
    /// How long to wait until this member has created its objects
    #[arg(long, value_parser = duration::parse, default_value = "60s", value_name = "TIME")]
    timeout: Duration,
}

/// Joins, unless this member has done so.
///
/// # Errors
/// All that prevents the join.
pub async fn run(args: &JoinArgs, session: &Session) -> Result<(), Failure> {
    let server = session.client.server().await.map_err(failure)?.environment.unwrap_or_default();
    let mut section = section(args, &server, session).await?;
    if args.dry_run || !server.server_clustered {
        preflight(args, &mut section, session).await?;
    }
    if args.dry_run {
        return Ok(());
    }
    let request =
        InitRequest { cluster: Some(section), timeout_ms: Some(millis(args.timeout)), ..InitRequest::default() };
    let reply = session.client.init(&request).await.map_err(failure)?;
    if session.screen.format.is_for_programs() {
        return session.screen.write_value(&json!(reply));
    }
    session.screen.say(&match reply.outcome {
        InitOutcome::Unchanged => format!("Nothing to do: {} has joined this cluster already.", reply.server_name),
        _ => outcome_line(&reply),
    });
    Ok(())
}

async fn preflight(args: &JoinArgs, section: &mut ClusterSection, session: &Session) -> Result<(), Failure> {
    let screen = session.screen;
    let mut checked = join_questions::check(section, session).await.map_err(failure)?;
    if io::stdin().is_terminal() && !args.yes && !args.dry_run {
        checked = join_questions::ask_keys(section, checked, session).await?;
    } else {
        for open in &checked.open_keys {
            screen.say(&format!("This member is given no {}; another one has {}.", open.description, open.value));
        }
    }
    if args.dry_run && screen.format.is_for_programs() {
        screen.write_value(&json!(checked))?;
    }
    join_questions::passed(checked)?;
    screen.say(&format!(
        "{} at {} has passed the preflight check. Its firewall must admit the members to that port.",
        section.server_name, section.server_address
    ));
    Ok(())
}

async fn section(args: &JoinArgs, server: &Environment, session: &Session) -> Result<ClusterSection, Failure> {
    let text = match args.token.reveal() {
        "-" => text_file::read_from(io::stdin()).map_err(|cause| Failure::because("read the token", &cause))?,
        text => text.to_owned(),
    };
    let token = JoinToken::decode(&text).ok_or_else(|| {
        Failure::usage("the join token is incomplete").hint("copy the whole token from `seedbed cluster add NAME`")
    })?;
    let made_for = &token.server_name;
    let name = args.name.as_ref().unwrap_or(if is_pattern(made_for) { &server.server_name } else { made_for });
    if !admits(made_for, name) {
        return Err(Failure::new(Exit::Refused, format!("the token was made for {made_for}, not for {name}")).hint(
            format!("choose the name with --name, or make another token: {}", suggest!("cluster add {}", name)),
        ));
    }
    let server_address = match &args.address {
        Some(address) => address.clone(),
        None if server.server_clustered => {
            let me = session.client.member(&server.server_name.as_str().into()).await.map_err(failure)?;
            me.url.trim_start_matches("https://").to_owned()
        }
        None if session.remote.remote_url.is_some() => return Err(Failure::usage("--remote needs --address")),
        None => own_address(server, &token).ok_or_else(|| {
            Failure::new(Exit::Failed, format!("this machine has no route to {}", token.addresses.join(" or ")))
        })?,
    };
    Ok(ClusterSection {
        enabled: true,
        server_name: name.clone(),
        server_address,
        cluster_token: Secret::new(text.trim()),
        member_config: args.keys.clone(),
        ..ClusterSection::default()
    })
}

/// The address that the server listens on, or else the one from which this machine reaches the cluster.
fn own_address(server: &Environment, token: &JoinToken) -> Option<String> {
    let listening = server.addresses.first();
    if let Some(address) = listening.filter(|address| address_fault(address).is_none()) {
        return Some(address.clone());
    }
    let port = listening.and_then(|address| split_address(address)?.1).unwrap_or(PORT);
    token.addresses.iter().filter_map(|address| address.to_socket_addrs().ok()).flatten().find_map(|member| {
        // Connecting a UDP socket chooses a route, and sends nothing.
        let socket = UdpSocket::bind(if member.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).ok()?;
        socket.connect(member).ok()?;
        Some(SocketAddr::new(socket.local_addr().ok()?.ip(), port).to_string())
    })
}

fn read_secret(text: &str) -> Result<Secret, String> {
    if text.is_empty() { Err("it is empty".to_owned()) } else { Ok(Secret::new(text)) }
}

fn read_key(text: &str) -> Result<MemberConfigKey, String> {
    let read = || {
        let (place, value) = text.split_once('=').filter(|(_, value)| !value.is_empty())?;
        let (object, key) = place.split_once(':')?;
        let (entity, name) = object.split_once('/')?;
        let [entity, name, key, value] = [entity, name, key, value].map(str::to_owned);
        Some(MemberConfigKey { entity, name, key, value, description: String::new() })
    };
    read().ok_or_else(|| "write it as in storage-pool/data:source=/dev/sdb".to_owned())
}
