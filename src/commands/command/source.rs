//! `seedbed source`: manages the directories and repositories that a cluster or a controller applies.

pub mod access;
pub(super) mod rollback;
mod show;
pub mod statuses;
mod sync;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::{Map, Value, json};

use self::access::RepositoryAccess;
use self::statuses::CommitStatusArgs;
use crate::duration;
use crate::session::{Session, failure};
use crate::site::server::stored_source;
use seedbed_api::paths;
use seedbed_kinds::source::access::AGE_KEY;
use seedbed_kinds::source::{READER, ROLLBACK, Reason};
use seedbed_kinds::source::{SourceLayers, signers};
use seedbed_model::{CollectMap as _, suggest, text_file};
use seedbed_target::{Capability, RoundRequest, SOURCES_PATH, source_path};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::layers::variable;
use seedbed_terminal::usage::Switch as _;

const TAKEOVER_LIMIT: Duration = Duration::from_secs(10);
const TAKEOVER_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The arguments of `seedbed source`.
#[derive(Args, Debug)]
pub struct SourceArgs {
    #[command(subcommand)]
    verb: SourceVerb,
}

/// The commands of `seedbed source`.
#[derive(Subcommand, Debug)]
enum SourceVerb {
    /// List the sources with their status
    #[command(visible_alias = "ls")]
    List,
    /// Show a source: its settings, what it has applied, and its errors
    Show {
        /// The name of the source
        name: String,
    },
    /// Add a directory of a member, or a git repository
    Add(Box<AddArgs>),
    /// Remove a source; its objects stay, on a Seedbed cluster without an owner
    #[command(visible_alias = "rm")]
    Remove {
        /// The name of the source
        name: String,
    },
    /// Change the variables, limits and permissions of a source
    Set {
        /// The name of the source
        name: String,
        /// Follow this branch or tag, as in main or refs/tags/v1; '' for the repository's default
        #[arg(long = "ref", value_name = "NAME")]
        reference: Option<String>,
        /// How often to poll for changes; less than 1s counts as 1s
        #[arg(long, value_name = "TIME")]
        interval: Option<String>,
        /// A value for ${NAME}; the other variables stay
        #[arg(long = "var", value_name = "NAME=VALUE", value_parser = variable)]
        variables: Vec<(String, String)>,
        #[command(flatten)]
        limits: Box<Limits>,
        #[command(flatten)]
        grants: Box<Grants>,
        #[command(flatten)]
        access: Box<RepositoryAccess>,
        #[command(flatten)]
        statuses: Box<CommitStatusArgs>,
    },
    /// Read and apply a source now, even if nothing changed, and wait until its objects have converged
    Sync(sync::SyncArgs),
    /// Try a set again that was rolled back, and wait as sync does
    Retry(sync::SyncArgs),
    /// Suspend a source: it changes nothing in the cluster for a time
    Suspend {
        /// The name of the source
        name: String,
        /// The duration; the source resumes automatically
        #[arg(long = "for", value_parser = duration::parse, value_name = "TIME")]
        time: Duration,
    },
    /// End a suspension
    Resume {
        /// The name of the source
        name: String,
    },
}

/// The arguments of `seedbed source add`.
#[derive(Args, Debug)]
#[command(group(clap::ArgGroup::new("origin").args(["path", "git"]).required(true)))]
struct AddArgs {
    /// The name of the source
    #[arg(required_unless_present = "site")]
    name: Option<String>,
    /// Follow this site of the .seedbed.yaml in the directory or the repository; the source gets its name
    #[arg(long, value_name = "NAME", conflicts_with_all = ["layers", "variables", "merge", "prune", "max_deletes"])]
    site: Option<String>,
    /// A directory (every .yaml and .yml below) or a file
    #[arg(long, value_name = "DIR")]
    path: Option<PathBuf>,
    /// A git repository: https, ssh or file
    #[arg(long, value_name = "URL")]
    git: Option<String>,
    /// The branch or tag; the repository's own default when it is left out
    #[arg(long = "ref", value_name = "NAME", requires = "git")]
    reference: Option<String>,
    /// Accept only commits that are signed by a key of this allowed signers file (see ssh-keygen); its text is stored
    #[arg(long, value_name = "FILE", requires = "git")]
    verify_signatures: Option<PathBuf>,
    /// A subdirectory to apply as an overlay; may be given several times, the base first
    #[arg(long = "overlay", value_name = "DIR")]
    layers: Vec<String>,
    /// A value for ${NAME}; without any, ${ is plain text
    #[arg(long = "var", value_name = "NAME=VALUE", value_parser = variable)]
    variables: Vec<(String, String)>,
    /// The member that has the directory: this one when it is left out
    #[arg(long, value_name = "MEMBER", conflicts_with = "git")]
    member: Option<String>,
    /// How often to poll for changes; less than 1s counts as 1s
    #[arg(long, value_name = "TIME", default_value = "30s")]
    interval: String,
    #[command(flatten)]
    limits: Limits,
    #[command(flatten)]
    grants: Grants,
    #[command(flatten)]
    access: RepositoryAccess,
    #[command(flatten)]
    statuses: CommitStatusArgs,
}

/// Rights that only a person can give to a source. Each of them makes everybody who can change its manifests root on
/// some member.
#[derive(Args, Debug)]
struct Grants {
    /// Allow keys that run programs, write files or give access; see seedbed explain SB195
    #[arg(long, value_name = "WHETHER", num_args = 0..=1, default_missing_value = "on", value_parser = ["on", "off"])]
    allow_raw: Option<String>,
    /// Allow secrets as exec:PROGRAM …, which runs as root on the member that reads; includes --allow-raw
    #[arg(long, value_name = "WHETHER", num_args = 0..=1, default_missing_value = "on", value_parser = ["on", "off"])]
    allow_exec: Option<String>,
    /// Allow secrets as env:NAME, for this NAME in the environment of the daemon; '' for none
    #[arg(long, value_name = "NAME")]
    allow_env: Vec<String>,
    /// Decrypt {sops: FILE} with the age key at this absolute path, on the member that reads; '' for none
    #[arg(long, value_name = "PATH")]
    age_key: Option<String>,
    /// Allow secrets as file:/… below this directory of the member that reads; '' for none
    #[arg(long, value_name = "DIR")]
    secrets_dir: Option<String>,
}

impl Grants {
    fn fields(&self) -> Map<String, Value> {
        let raw = self.allow_raw.as_ref().map(|word| ("raw".to_owned(), json!(word == "on")));
        let exec = self.allow_exec.as_ref().map(|word| ("exec".to_owned(), json!(word == "on")));
        let names: Vec<&String> = self.allow_env.iter().filter(|name| !name.is_empty()).collect();
        let env = (!self.allow_env.is_empty()).then(|| ("env".to_owned(), json!(names)));
        let dir = self.secrets_dir.as_ref().map(|dir| ("secrets_dir".to_owned(), json!(dir)));
        [raw, exec, env, dir].into_iter().flatten().collect_map()
    }
}

/// Limits for what a source does by itself.
#[derive(Args, Debug)]
struct Limits {
    /// Keep the keys that an earlier revision set and a later one does not
    #[arg(long, switch())]
    merge: Option<bool>,
    /// Delete objects that it has applied and no longer declares: on or off
    #[arg(long, value_name = "WHETHER", num_args = 0..=1, default_missing_value = "on", value_parser = ["on", "off"])]
    prune: Option<String>,
    /// Refuse a set that would delete more objects than this (10 by default)
    #[arg(long, value_name = "N")]
    max_deletes: Option<u32>,
    /// Whether members repair its objects when they change on their hosts: on, or off to only report it
    #[arg(long, value_name = "WHETHER", value_parser = ["on", "off"])]
    heal: Option<String>,
    /// Roll changes out in waves of members: one by one, or as in node1,25%; '' for all at once
    #[arg(long, value_name = "WAVES", num_args = 0..=1, default_missing_value = "1")]
    canary: Option<String>,
    /// With --canary: stop the rollout when more than this many members have failed
    #[arg(long, value_name = "N")]
    max_failures: Option<u32>,
    /// Roll back a revision whose objects fail, or are not healthy within TIME (10m by default); off to disable it
    #[arg(long, value_name = "TIME", num_args = 0..=1, require_equals = true, default_missing_value = "10m")]
    rollback: Option<String>,
    /// Apply only at these times, in UTC, as in 'sat,sun 02:00-04:00'; may be given several times; '' for always
    #[arg(long = "window", value_name = "WINDOW")]
    windows: Vec<String>,
}

impl Limits {
    fn fields(&self) -> Map<String, Value> {
        let prune = self.prune.as_ref().map(|word| ("prune".to_owned(), json!(word == "on")));
        let max = self.max_deletes.map(|max| ("max_deletes".to_owned(), json!(max)));
        let heal = self.heal.as_ref().map(|word| ("heal".to_owned(), json!(word == "on")));
        let canary = self.canary.as_ref().map(|waves| ("canary".to_owned(), json!(waves)));
        let failures = self.max_failures.map(|max| ("max_failures".to_owned(), json!(max)));
        let named: Vec<&String> = self.windows.iter().filter(|window| !window.is_empty()).collect();
        let windows = (!self.windows.is_empty()).then(|| ("windows".to_owned(), json!(named)));
        let merge = self.merge.map(|merge| ("merge".to_owned(), json!(merge)));
        [merge, prune, max, heal, canary, failures, windows].into_iter().flatten().collect_map()
    }
}

/// The fields of a source that `add` and `set` share.
fn settings(
    limits: &Limits,
    grants: &Grants,
    access: &RepositoryAccess,
    statuses: &CommitStatusArgs,
) -> Result<Map<String, Value>, Failure> {
    let mut fields = limits.fields();
    fields.extend(grants.fields());
    fields.extend(access.field()?);
    let keys = [
        (ROLLBACK, limits.rollback.as_deref().map(|time| if time == "off" { "" } else { time })),
        (AGE_KEY, grants.age_key.as_deref()),
    ];
    for (key, value) in keys.into_iter().filter_map(|(key, value)| Some((key, value?))) {
        fields.entry("config").or_insert(Value::Null)[key] = json!(value);
    }
    for (key, value) in statuses.keys()? {
        fields.entry("config").or_insert(Value::Null)[key] = json!(value);
    }
    Ok(fields)
}

fn variables_field(mut all: Value, given: &[(String, String)]) -> Option<(String, Value)> {
    given.iter().for_each(|(name, value)| all[name] = json!(value));
    (!given.is_empty()).then(|| ("variables".to_owned(), all))
}

/// Runs it.
///
/// # Errors
/// An error of the daemon.
pub async fn run(args: &SourceArgs, session: &Session) -> Result<Exit, Failure> {
    if matches!(args.verb, SourceVerb::Add(_) | SourceVerb::Set { .. }) {
        let alternative = format!("there, a controller has the settings: {}", suggest!("watch --site NAME"));
        session.require(Capability::StoresSources, "this command", &alternative)?;
    }
    let target = session.target();
    match &args.verb {
        SourceVerb::List => show::list(session).await?,
        SourceVerb::Show { name } => show::one(&target.source(name).await.map_err(failure)?, session).await?,
        SourceVerb::Add(args) => add(args, session).await?,
        SourceVerb::Remove { name } => {
            target.remove_source(name).await.map_err(failure)?;
            let objects = match session.can(Capability::StoresSources) {
                false => format!(
                    "stay, and it still owns them. To take them from it: {}",
                    suggest!("apply PATH --take-over")
                ),
                true => "stay, without an owner".to_owned(),
            };
            session.screen.say(&format!("Source {name} removed; its objects {objects}"));
        }
        SourceVerb::Set { name, reference, interval, variables, limits, grants, access, statuses } => {
            let mut fields = settings(limits, grants, access, statuses)?;
            fields.extend(reference.as_ref().map(|reference| ("ref".to_owned(), json!(reference))));
            fields.extend(interval.as_ref().map(|interval| ("interval".to_owned(), json!(interval))));
            if !variables.is_empty() {
                // A PATCH replaces all variables.
                let stored = session.fetch(&source_path(name)).await?.0["variables"].take();
                fields.extend(variables_field(stored, variables));
            }
            if fields.is_empty() {
                return Err(Failure::usage(format!(
                    "nothing to change: see {}",
                    suggest!("source set --help").without_remote()
                )));
            }
            session.change(Method::PATCH, &source_path(name), &Value::Object(fields), None).await?;
            session.screen.say(&format!("Source {name} changed"));
        }
        SourceVerb::Sync(args) => return sync::run(RoundRequest::Sync, args, session).await,
        SourceVerb::Retry(args) => return sync::run(RoundRequest::Retry, args, session).await,
        SourceVerb::Suspend { name, time } => {
            let until = session.skew().await.display_time().after(*time);
            target.suspend_source(name, until).await.map_err(failure)?;
            sync::await_suspension(name, session).await?;
            session
                .screen
                .say(&format!("Source {name} is suspended; to end it: {}", suggest!("source resume {}", name)));
        }
        SourceVerb::Resume { name } => {
            let is_followed = target.resume_source(name).await.map_err(failure)?;
            let remark = if is_followed { "" } else { ", but nothing follows it now" };
            session.screen.say(&format!("Source {name} resumed{remark}"));
        }
    }
    Ok(Exit::Done)
}

async fn add(args: &AddArgs, session: &Session) -> Result<(), Failure> {
    let name = args.site.as_ref().or(args.name.as_ref()).map_or("", String::as_str);
    if args.name.as_ref().is_some_and(|given| given != name) {
        return Err(Failure::usage("the source of a site has the name of the site").hint("leave out the other name"));
    }
    let mut spec = settings(&args.limits, &args.grants, &args.access, &args.statuses)?;
    spec.extend(variables_field(Value::Null, &args.variables));
    let mut set = |field: &str, value: Value| drop(spec.insert(field.to_owned(), value));
    set("name", json!(name));
    set("interval", json!(args.interval));
    set("layers", if args.site.is_some() { json!(SourceLayers::Site) } else { json!(args.layers) });
    if let Some(path) = &args.path {
        let absolute = std::path::absolute(path).map_err(|cause| Failure::because("find the directory", &cause))?;
        set("path", json!(absolute));
        let member = match &args.member {
            Some(member) => member.clone(),
            None => here(session).await?,
        };
        set("member", json!(member));
    }
    if let Some(git) = &args.git {
        set("git", json!(git));
    }
    if let Some(reference) = &args.reference {
        set("ref", json!(reference));
    }
    if let Some(keys) = &args.verify_signatures {
        let text = text_file::read(keys)
            .map_err(|cause| Failure::because(format!("read the signers {}", keys.display()), &cause))?;
        if let Some(fault) = signers::fault(&text) {
            return Err(Failure::usage(format!("{} {fault}", keys.display())).hint(signers::FORMAT));
        }
        set("verify", json!(text));
    }
    if args.site.is_some() && is_unattended(name, session).await? {
        take_over(name, spec, session).await?;
    } else {
        session.change(Method::POST, SOURCES_PATH, &Value::Object(spec), None).await?;
    }
    session.screen.say(&format!("Source {name} added. To see its status: {}", suggest!("source show {}", name)));
    Ok(())
}

/// Whether `apply --site` or `watch --site` has added a source of this name, and no controller follows it now. The cluster
/// then takes it over with its objects.
async fn is_unattended(name: &str, session: &Session) -> Result<bool, Failure> {
    if !stored_source(name, session).await?.is_some_and(|spec| spec.is_read_by_client()) {
        return Ok(false);
    }
    Ok(session.target().source(name).await.map_err(failure)?.status.reason == Reason::ReaderLost)
}

/// Makes the cluster the reader of a site's source. Its grants stay.
async fn take_over(name: &str, mut spec: Map<String, Value>, session: &Session) -> Result<(), Failure> {
    // A PUT keeps the stored fields that it lacks, and these were the client's.
    for field in ["path", "git", "ref"] {
        spec.entry(field).or_insert(json!(""));
    }
    spec.entry("windows").or_insert(json!([]));
    spec.entry("config").or_insert(Value::Null)[READER] = json!("");
    session.change(Method::PUT, &source_path(name), &Value::Object(spec), None).await?;

    // `source sync` would take the status that a controller has left for the present one.
    let deadline = Instant::now() + TAKEOVER_LIMIT;
    while session.target().source(name).await.map_err(failure)?.status.reason == Reason::ReaderLost
        && Instant::now() < deadline
    {
        tokio::time::sleep(TAKEOVER_POLL_INTERVAL).await;
    }
    Ok(())
}

/// The name of the member that this command talks to.
async fn here(session: &Session) -> Result<String, Failure> {
    let (server, _) = session.fetch(paths::SERVER).await?;
    Ok(server["environment"]["server_name"].as_str().unwrap_or_default().to_owned())
}
