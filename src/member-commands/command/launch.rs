//! `seedbed launch`: makes an instance from an image, and starts it. An instance that does not start is deleted.

use std::collections::BTreeMap;

use clap::Args;
use hyper::Method;
use serde_json::{Value, json};

use crate::instance::{InProject, image_source, naming_image, operate};
use crate::session::Session;
use seedbed_api::{Instance, InstanceSource, Operation, paths};
use seedbed_client::ClientError;
use seedbed_kinds::device::hazards;
use seedbed_model::{CollectMap as _, Key, PlacementPhase, decode};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::layers::variable;

/// The arguments of `seedbed launch`.
#[derive(Args, Debug)]
pub struct LaunchArgs {
    /// The alias of an image, 12 digits of its fingerprint, or one of another server: images:debian/12
    image: String,
    /// Its name; the cluster chooses one when it is left out
    name: Option<String>,
    /// The member that gets it; the cluster chooses one when it is left out
    #[arg(long, value_name = "MEMBER")]
    target: Option<String>,
    /// A profile to use instead of the default one; may be given several times
    #[arg(short, long = "profile", value_name = "PROFILE")]
    profiles: Vec<String>,
    /// Use no profile
    #[arg(long, conflicts_with = "profiles")]
    no_profiles: bool,
    /// A key, as in limits.memory=512MiB; may be given several times
    #[arg(short, long = "config", value_name = "KEY=VALUE", value_parser = variable)]
    config: Vec<(String, String)>,
    /// The storage pool for its root
    #[arg(short, long, value_name = "POOL")]
    storage: Option<String>,
    /// The network of its first interface
    #[arg(short, long, value_name = "NETWORK")]
    network: Option<String>,
    /// Delete it when it stops
    #[arg(short, long)]
    ephemeral: bool,
    /// Do not start it
    #[arg(long)]
    stopped: bool,
    #[command(flatten)]
    place: InProject,
}

/// Launches it.
///
/// # Errors
/// Why it cannot be made or started.
pub async fn run(args: &LaunchArgs, session: &Session) -> Result<Exit, Failure> {
    let query: Vec<String> = args.target.iter().map(|member| format!("target={}", paths::escape(member))).collect();
    let path = args.place.all(&query);
    let doing = format!("Creating {}", args.name.as_deref().unwrap_or("an instance"));
    let created = operate(session, (Method::POST, &path), &body(args, &image_source(&args.image)?), &doing).await;
    let operation = created.map_err(|failure| naming_image(failure, &args.image, &args.place))?;
    let name = name_of(&operation).or(args.name.clone()).unwrap_or_default();
    if !args.stopped {
        let start = json!({"action": "start"});
        let path = args.place.one(&name, "/state", &[]);
        if let Err(failure) = operate(session, (Method::PUT, &path), &start, &format!("Starting {name}")).await {
            return Err(take_back(args, session, &name, failure).await);
        }
    }
    let (shown, _) = session.fetch(&args.place.one(&name, "", &[])).await?;
    if session.screen.format.is_for_programs() {
        session.screen.write_value(&shown)?;
        return Ok(Exit::Done);
    }
    let instance: Instance = decode::value(&shown).map_err(|cause| Failure::because("read the instance", &cause))?;
    if let Some(warning) = hazards::confined_systemd(&instance.expanded_config) {
        session.screen.say(&format!("warning: {}", warning.message));
    }
    let location = if instance.location == "none" { String::new() } else { format!(" on {}", instance.location) };
    session.screen.say(&format!("{name} is {}{location}", instance.status.to_lowercase()));
    Ok(Exit::Done)
}

/// Deletes an instance whose start has failed, and adds the result to the failure.
async fn take_back(args: &LaunchArgs, session: &Session, name: &str, mut failure: Failure) -> Failure {
    // The daemon has not answered in time: the start may still succeed.
    if failure.exit == Exit::Timeout {
        return failure;
    }
    let (state, path) = (args.place.one(name, "/state", &[]), args.place.one(name, "", &[]));
    let stop = json!({"action": "stop", "force": true});
    let cause = reported_failure(&args.place.key(name), session).await;
    // This ends the member's further attempts. If it fails, the deletion shows whether that matters.
    let _stopped = operate(session, (Method::PUT, &state), &stop, &format!("Stopping {name}")).await;
    let deleted = operate(session, (Method::DELETE, &path), &Value::Null, &format!("Deleting {name}")).await;
    // An ephemeral instance is deleted by its stop.
    let is_gone = matches!(session.client.get::<Value>(&path).await, Err(ClientError::Api { status: 404, .. }));
    match deleted {
        Err(kept) if !is_gone => failure.detail(format!("{name} was created, and cannot be deleted: {}", kept.message)),
        Ok(_) | Err(_) => {
            failure.message = cause.unwrap_or(failure.message);
            let hint = "to keep it for a diagnosis, launch it with --stopped, and then start it";
            failure.untouched(format!("{name} did not start, and was deleted.")).hint(hint)
        }
    }
}

/// The cause that the member has reported. The error of the start also announces a retry, which the deletion cancels.
async fn reported_failure(key: &Key, session: &Session) -> Option<String> {
    let instance = session.client.objects(std::slice::from_ref(key)).await.ok()?.objects.pop()?;
    let (member, failed) = instance.assigned().find(|(_, placement)| placement.phase == PlacementPhase::Errored)?;
    Some(format!("{key} on {member}: {}", failed.condition.cause()))
}

fn body(args: &LaunchArgs, source: &InstanceSource) -> Value {
    let config: BTreeMap<&String, &String> = args.config.iter().map(|(key, value)| (key, value)).collect_map();
    let mut devices = BTreeMap::new();
    if let Some(pool) = &args.storage {
        devices.insert("root", json!({"type": "disk", "path": "/", "pool": pool}));
    }
    if let Some(network) = &args.network {
        devices.insert("eth0", json!({"type": "nic", "name": "eth0", "network": network}));
    }
    let mut body = json!({
        "name": args.name.as_deref().unwrap_or_default(),
        "source": source,
        "config": config,
        "devices": devices,
        "ephemeral": args.ephemeral,
    });
    // Without this field the server takes the profiles of the image, or the usual one.
    if args.no_profiles || !args.profiles.is_empty() {
        body["profiles"] = json!(args.profiles);
    }
    body
}

/// The name that the server has given to a new instance.
fn name_of(operation: &Operation) -> Option<String> {
    let path = operation.resources.as_ref()?.values().find_map(|paths| paths.get(0)?.as_str())?;
    path.rsplit('/').next().map(str::to_owned)
}
