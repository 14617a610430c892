//! `seedbed failover`: runs an instance on its standby, and shows and tests replicas.

use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::{Value, json};

use super::backup::stored::report;
use crate::instance::{InProject, operate};
use crate::session::{Session, failure};
use seedbed_api::paths;
use seedbed_api::replication::{FailoverPausePost, FailoverPost, FailoverTestPost, ReplicaStatus, ReplicationOverview};
use seedbed_commands::consent::ask;
use seedbed_kinds::Resource as _;
use seedbed_kinds::replication::{ReplicatedPart, Replication};
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_model::{Object, suggest, words};
use seedbed_status::replicas;
use seedbed_status::time::spoken;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::Table;

/// The arguments of `seedbed failover`.
#[derive(Args, Debug)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true, arg_required_else_help = true)]
pub struct FailoverArgs {
    /// The instance that is to run on its standby. If its member answers, it is stopped first, and no data is lost
    #[arg(required = true)]
    name: Option<String>,
    /// Use the replica as it is, although the member answers; for a member that is broken
    #[arg(long)]
    force: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    place: InProject,
    #[command(subcommand)]
    verb: Option<FailoverVerb>,
}

#[derive(Subcommand, Debug)]
enum FailoverVerb {
    /// Show the standby of each replicated instance, and the age of its replica
    #[command(visible_alias = "ls")]
    List,
    /// Boot a clone of the replica without a network, and delete it again
    Test {
        /// The instance
        name: String,
        /// Leave the clone running
        #[arg(long)]
        keep: bool,
        #[command(flatten)]
        place: InProject,
    },
    /// Pause automatic failover, for example during work on the network
    Pause(SomeInstances),
    /// Resume automatic failover
    Resume {
        #[command(flatten)]
        instances: SomeInstances,
        /// Instead, thaw the instances of this member that have no lease. Their standbys must be switched off
        #[arg(long)]
        alone: bool,
        /// Do not ask for confirmation
        #[arg(long, requires = "alone")]
        yes: bool,
    },
}

#[derive(Args, Debug)]
struct SomeInstances {
    /// The instance; without it, all replicated instances of all projects
    name: Option<String>,
    #[command(flatten)]
    place: InProject,
}

/// Runs it.
///
/// # Errors
/// An error of the daemon, or no confirmation.
pub async fn run(args: &FailoverArgs, session: &Session) -> Result<Exit, Failure> {
    match &args.verb {
        None => fail_over(args, session).await?,
        Some(FailoverVerb::List) => return list(session).await,
        Some(FailoverVerb::Test { name, keep, place }) => {
            test(&FailoverTestPost { instance: instance_of(name, place), keep: *keep }, session).await?;
        }
        Some(FailoverVerb::Pause(instances)) => {
            instances.request(FailoverPausePost { paused: true, ..FailoverPausePost::default() }, session).await?;
            let name = instances
                .name
                .as_ref()
                .map(|name| words!("{} {}", name, instances.place.key(name).project.option_words()));
            let name = name.unwrap_or_default();
            session
                .screen
                .say(&format!("Automatic failover is paused; to resume it: {}", suggest!("failover resume {}", name)));
        }
        Some(FailoverVerb::Resume { instances, alone: false, .. }) => {
            instances.request(FailoverPausePost::default(), session).await?;
            session.screen.say(&format!(
                "Automatic failover is resumed where the member of the instance answers; see: {}",
                suggest!("failover list")
            ));
        }
        Some(FailoverVerb::Resume { instances, alone: true, yes }) => {
            session
                .screen
                .say("This member cannot tell whether a standby has taken over. If one has, two copies will run.");
            ask(*yes, session)?;
            // With a session of its own, the lost quorum does not change the exit code.
            let own = Session::open(&session.state_dir, session.remote.clone(), session.screen)?;
            own.hush();
            instances.request(FailoverPausePost { alone: true, ..FailoverPausePost::default() }, &own).await?;
            session.screen.say("They run without a lease until this member reaches the quorum again");
        }
    }
    Ok(Exit::Done)
}

impl SomeInstances {
    async fn request(&self, post: FailoverPausePost, session: &Session) -> Result<(), Failure> {
        let instance = self.name.as_ref().map(|name| instance_of(name, &self.place)).unwrap_or_default();
        session.change(Method::POST, paths::FAILOVER_PAUSE, &json!(FailoverPausePost { instance, ..post }), None).await
    }
}

/// The key of an instance, from its name or from the key that lists show.
fn instance_of(name: &str, place: &InProject) -> String {
    if name.contains('/') { name.to_owned() } else { place.key(name).to_string() }
}

/// The replicas and the kept data.
pub async fn overview(session: &Session) -> Result<ReplicationOverview, Failure> {
    session.client.get(paths::FAILOVER).await.map_err(failure)
}

async fn list(session: &Session) -> Result<Exit, Failure> {
    let overview = ReplicationOverview { kept: Vec::new(), ..overview(session).await? };
    let mut table = Table::new(["INSTANCE", "MEMBER", "STANDBY", "FAILOVER", "STATE", "REPLICA"]);
    for row in &overview.replicas {
        table.push([&row.instance, &row.active, &row.standby, &row.mode, &row.state, &replicas::age(row)]);
    }
    session.screen.write_table(&table, &json!(overview.replicas))?;
    let problems = replicas::problem_lines(&overview);
    problems.iter().for_each(|line| session.screen.say(line));
    Ok(if problems.is_empty() { Exit::Done } else { Exit::NotConverged })
}

async fn fail_over(args: &FailoverArgs, session: &Session) -> Result<(), Failure> {
    let instance = instance_of(args.name.as_deref().unwrap_or_default(), &args.place);
    // Without a replica, the daemon says why.
    let replica =
        overview(session).await?.replicas.into_iter().find(|it| it.instance == instance && it.age_ms.is_some());
    if let Some(replica) = &replica {
        session.screen.say(&consequences(replica, args.force));
        let objects = session.client.objects(&[]).await.map_err(failure)?.objects;
        let records = objects.iter().filter_map(Replication::of).filter(|it| it.instance.to_string() == instance);
        let parts: Vec<ReplicatedPart> = records.flat_map(|it| it.parts).collect();
        let names: Vec<String> = parts.iter().map(|part| part.key.to_string()).collect();
        session.screen.say(&format!("Any staged backups of {} stay on {}.", names.join(", "), replica.active));
        if parts.iter().any(|part| is_on_btrfs(part, &objects)) {
            session.screen.say("On btrfs, the attributes of chattr, such as +C, are lost. Set them again afterwards.");
        }
        ask(args.yes, session)?;
    }
    let post = FailoverPost { instance, force: args.force, accept_loss: replica.is_some_and(|it| !it.active_answers) };
    let result = work(session, paths::FAILOVER, &json!(post), "Failing over").await?;
    let [from, to, kept] = ["from", "to", "kept"].map(|field| result[field].as_str().unwrap_or_default());
    let rest =
        if kept.is_empty() { "no data was lost".to_owned() } else { format!("{from} keeps its data aside as {kept}") };
    report(&result, &format!("{} is on {to}; {rest}", post.instance), session)
}

fn is_on_btrfs(part: &ReplicatedPart, objects: &[Object]) -> bool {
    let pool = StoragePool::key(&part.volume.id.pool);
    objects.iter().any(|object| object.key == pool && object.spec.text("driver") == "btrfs")
}

fn consequences(replica: &ReplicaStatus, is_forced: bool) -> String {
    let ReplicaStatus { instance, active, standby, .. } = replica;
    let age = format!("The replica of {instance} on {standby} is {}.", replicas::age(replica));
    if replica.active_answers && is_forced {
        return format!(
            "{age} What was written since then will be missing.\nThe instance is frozen on {active}, and starts on {standby} in 20 s."
        );
    }
    if replica.active_answers {
        return format!("{age} {active} answers, so the instance is stopped there, and moves with all its data.");
    }
    let safety = match replica.state.as_str() {
        "Ready" => format!("{active} must be switched off: nothing else keeps the instance from running twice."),
        _ => "The instance starts when its lease has ended, in 20 s.".to_owned(),
    };
    format!("{age} {active} does not answer, so what was written since then will be missing.\n{safety}")
}

async fn test(post: &FailoverTestPost, session: &Session) -> Result<(), Failure> {
    let result = work(session, paths::FAILOVER_TEST, &json!(post), "Booting a clone").await?;
    let (member, age) =
        (result["standby"].as_str().unwrap_or_default(), spoken(result["age_ms"].as_u64().unwrap_or_default()));
    let health = if result["health_checked"] == true { "passes its health check" } else { "has no health check" };
    let kept: Vec<&str> = result["kept"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    let kept = if kept.is_empty() { String::new() } else { format!("\nThe clone stays: {}", kept.join(", ")) };
    report(
        &result,
        &format!("The replica of {} on {member} is {age} old, boots, and {health}{kept}", post.instance),
        session,
    )
}

async fn work(session: &Session, path: &str, body: &Value, doing: &str) -> Result<Value, Failure> {
    let mut result = operate(session, (Method::POST, path), body, doing).await?.metadata.unwrap_or_default();
    result.retain(|name, _| !name.ends_with("_progress"));
    Ok(result.into())
}
