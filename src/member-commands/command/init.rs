//! `seedbed init`: forms a cluster, joins one, or only applies, as a manifest says. Questions and options are ways to
//! write that manifest.

mod auto;
mod changes;
mod draft;
pub mod join_questions;
pub mod machine;
mod prompt;
mod questions;

use std::io::IsTerminal as _;
use std::path::Path;
use std::time::Duration;

use clap::Args;

use super::export;
use crate::apply;
use crate::duration;
use crate::session::{Session, failure_in};
use seedbed_api::{ClusterSection, DeclaredMember, InitOutcome, InitReply, InitRequest, MemberConfigKey};
use seedbed_kinds::certificate::is_certificate;
use seedbed_manifest::{self as manifest, DeclaredCluster, Source};
use seedbed_model::{Desired, millis, printable, suggest, text_file};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
use seedbed_terminal::layers::LayerArgs;

/// The arguments of `seedbed init`.
#[derive(Args, Debug)]
pub struct InitArgs {
    /// Read a manifest in preseed form instead of asking questions
    #[arg(long, group = "mode", num_args = 0..=1, require_equals = true, default_missing_value = "true", default_value_t = false,
        action = clap::ArgAction::Set, value_name = "BOOL", hide_default_value = true, hide_possible_values = true)]
    preseed: bool,
    /// Without questions, add the storage pool and the bridge that the default profile lacks, and what the options say
    #[arg(long, group = "mode")]
    auto: bool,
    /// The same without options: a dir storage pool and a bridge
    #[arg(long, group = "mode")]
    minimal: bool,
    /// Print the stored state as a manifest: the same as seedbed export
    #[arg(long, group = "mode")]
    dump: bool,
    /// The manifest; standard input when it is left out
    #[arg(value_name = "FILE")]
    file: Option<String>,
    /// Form the cluster without making sure that it does not exist: only if it was never formed before
    #[arg(long, conflicts_with_all = ["auto", "minimal", "dump"])]
    new_cluster: bool,
    /// How long to wait for all members
    #[arg(long, value_parser = duration::parse, default_value = "60s", value_name = "TIME")]
    timeout: Duration,
    #[command(flatten)]
    options: auto::AutoArgs,
}

/// Sends the manifest to this machine's daemon, which takes its own part from it.
///
/// # Errors
/// Findings in the manifest, or an error of the daemon.
pub async fn run(args: &InitArgs, session: &Session) -> Result<Exit, Failure> {
    if args.options.is_given() && !args.auto {
        return Err(Failure::usage("the options for the network and the storage need --auto"));
    }
    if args.file.is_some() && !args.preseed {
        return Err(Failure::usage("a file needs --preseed").hint("seedbed init --preseed FILE"));
    }
    if args.dump {
        return export::run(&export::ExportArgs::default(), session).await;
    }
    let input = if args.preseed {
        let paths = [args.file.clone().unwrap_or_else(|| Source::STDIN.to_owned())];
        let mut input = session.gather_manifests(&paths, &LayerArgs::default())?;
        input.loaded.findings.retain(|finding| !is_of_partial_device(finding));
        input.loaded.findings.iter_mut().for_each(manifest::as_in_preseed);
        input.checked(&paths, session.screen)?
    } else {
        let Some(text) = compose(args, session).await? else { return Ok(Exit::Done) };
        Input::of_source(Source::new("answers.yaml", text), session.screen)?
    };
    let Input { sources, loaded, .. } = input;
    let cluster = loaded.cluster.map(section).transpose()?;
    let timeout_ms = Some(millis(args.timeout));
    let desired = apply::resolved(loaded.desired, session).await?;
    let request = InitRequest { desired, cluster, timeout_ms, new_cluster: args.new_cluster };
    let reply = session.client.init(&request).await.map_err(|error| failure_in(error, &sources))?;
    trusted(&request.desired).for_each(|line| session.screen.say(&line));
    if args.preseed {
        changes::report(&reply, &request.desired, session).await;
    }
    session.screen.say(&outcome_line(&reply));
    Ok(Exit::Done)
}

/// A line for each declared certificate, since a preseed shows no plan.
fn trusted(desired: &Desired) -> impl Iterator<Item = String> {
    let certificates = desired.objects.iter().filter(|(key, _)| is_certificate(key));
    certificates.map(|(key, declared)| {
        let name = printable(declared.spec.text("name"));
        format!("The {} certificate {:.12} ({name}) is trusted.", declared.spec.text("type"), key.name)
    })
}

/// Writes a manifest from answers or options, and shows it. `None` when nothing is to be applied.
async fn compose(args: &InitArgs, session: &Session) -> Result<Option<String>, Failure> {
    let asks = !args.auto && !args.minimal;
    if asks && !std::io::stdin().is_terminal() {
        return Err(Failure::usage("init needs a terminal for its questions, and standard input is not one")
            .hint("seedbed init --preseed FILE, or seedbed init --auto"));
    }
    if asks && session.remote.remote_url.is_some() {
        return Err(Failure::usage("init checks its answers on the machine that it runs on")
            .hint("run it there, without --remote"));
    }
    let machine = machine::Machine::read(session).await?;
    let draft = if asks { questions::ask(&machine, session).await? } else { args.options.draft(&machine)? };
    let text = draft.text();
    if text.is_empty() {
        session.screen.say("Nothing to do.");
        return Ok(None);
    }
    if session.screen.format.is_for_programs() {
        session.screen.write_value(&serde_json::json!({ "manifest": draft.shown() }))?;
    } else {
        session.screen.write(&format!("\n{}\n", draft.shown()))?;
    }
    if asks && !questions::conclude(prompt::Prompt(session.screen), &text)? {
        session.screen.say("Nothing was changed.");
        return Ok(None);
    }
    Ok(Some(text))
}

/// The outcome in one line.
pub fn outcome_line(reply: &InitReply) -> String {
    let InitReply { outcome, server_name, revision } = reply;
    let at = revision.map(|revision| format!(" at revision {revision}")).unwrap_or_default();
    match outcome {
        InitOutcome::Bootstrapped => {
            format!("{server_name} has formed a cluster{at}. Next: {}", suggest!("cluster add NAME"))
        }
        InitOutcome::Joined => format!("{server_name} has joined the cluster{at}. Next: {}", suggest!("cluster list")),
        InitOutcome::Applied => format!("Applied{at}. Next: {}", suggest!("status")),
        InitOutcome::Unchanged => {
            "Nothing to do: the server has all that the file declares. A preseed removes no keys; seedbed apply does."
                .to_owned()
        }
    }
}

/// Converts the section for the API.
///
/// # Errors
/// When the certificate's file cannot be read.
pub fn section(cluster: DeclaredCluster) -> Result<ClusterSection, Failure> {
    let DeclaredCluster {
        enabled,
        server_name,
        server_address,
        cluster_address,
        cluster_certificate,
        cluster_certificate_path,
        cluster_token,
        cluster_password,
        member_config,
        members,
        at: _,
    } = cluster;
    let certificate = match cluster_certificate_path {
        Some(path) if cluster_certificate.is_none() => read_certificate(Path::new(&path))?,
        _ => cluster_certificate.unwrap_or_default(),
    };
    Ok(ClusterSection {
        enabled: enabled.unwrap_or_default(),
        server_name: server_name.map(|name| name.0).unwrap_or_default(),
        server_address: server_address.unwrap_or_default(),
        cluster_address: cluster_address.unwrap_or_default(),
        cluster_certificate: certificate,
        cluster_password: cluster_password.unwrap_or_default(),
        cluster_token: cluster_token.unwrap_or_default(),
        member_config: member_config.into_iter().map(member_key).collect(),
        members: members.into_iter().map(declared).collect(),
    })
}

fn declared(section: manifest::MemberSection) -> DeclaredMember {
    DeclaredMember {
        name: section.name,
        address: section.address.unwrap_or_default(),
        failure_domain: section.failure_domain.unwrap_or_default(),
        description: section.description.unwrap_or_default(),
        config: section.config,
        roles: section.roles,
        groups: section.groups,
        here: section.here,
    }
}

fn member_key(entry: manifest::MemberConfig) -> MemberConfigKey {
    let manifest::MemberConfig { entity, name, key, value, description, index: _ } = entry;
    MemberConfigKey { entity, name, key, value, description }
}

fn read_certificate(path: &Path) -> Result<String, Failure> {
    text_file::read(path).map_err(|cause| {
        Failure::because(format!("read the cluster's certificate from {}", path.display()), &cause)
            .untouched("Nothing was sent to the cluster.")
            .hint("copy cluster.crt from a member of the cluster, and name it in cluster_certificate_path")
    })
}

/// Whether a finding only says that a device lacks a key. A preseed is merged into the stored device, and the plan checks the result.
fn is_of_partial_device(finding: &seedbed_model::Finding) -> bool {
    finding.detail == Some(seedbed_model::FindingDetail::MissingKey)
}
