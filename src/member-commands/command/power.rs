//! `seedbed start`, `stop`, `restart`, `pause` and `delete`: for one instance, or for several.

use clap::Args;
use hyper::Method;
use serde_json::{Value, json};

use crate::instance::{InProject, operate};
use crate::session::Session;
use seedbed_model::{ShellWords, read_bool, read_duration, suggest};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

const PROTECTION: &str = "security.protection.delete";

/// The arguments of `seedbed start` and `pause`.
#[derive(Args, Debug)]
pub struct InstancesArgs {
    /// The instances
    #[arg(required = true, value_name = "NAME")]
    names: Vec<String>,
    #[command(flatten)]
    place: InProject,
}

/// The arguments of `seedbed stop` and `restart`.
#[derive(Args, Debug)]
pub struct StopArgs {
    #[command(flatten)]
    instances: InstancesArgs,
    /// Kill the instances instead of shutting them down
    #[arg(short = 'F', long)]
    force: bool,
    /// How long to wait for a clean shutdown: seconds, or a duration such as 2m
    #[arg(long, value_name = "SECONDS", conflicts_with = "force", value_parser = seconds)]
    timeout: Option<u32>,
}

/// The arguments of a command that starts instances.
#[derive(Args, Debug)]
pub struct StartArgs<T: Args> {
    #[command(flatten)]
    others: T,
    /// Do not wait for the instances that `after` names
    #[arg(long)]
    ignore_after: bool,
}

/// The arguments of `seedbed delete`.
#[derive(Args, Debug)]
pub struct DeleteArgs {
    #[command(flatten)]
    instances: InstancesArgs,
    /// Kill running instances, and delete them
    #[arg(short = 'F', long)]
    force: bool,
}

/// Starts instances, and thaws frozen ones.
///
/// # Errors
/// When one cannot be started.
pub async fn start(
    StartArgs { others: args, ignore_after }: &StartArgs<InstancesArgs>,
    session: &Session,
) -> Result<Exit, Failure> {
    each(args, session, async |name: &str| {
        let (shown, _) = session.fetch(&args.place.one(name, "", &[])).await?;
        let action = if shown["status"] == "Frozen" { "unfreeze" } else { "start" };
        switch(args, session, name, &json!({ "action": action, "ignore_after": ignore_after }), "Starting").await?;
        session.screen.say(&format!("{name} is running"));
        Ok(())
    })
    .await
}

/// Freezes instances.
///
/// # Errors
/// When one does not run.
pub async fn pause(args: &InstancesArgs, session: &Session) -> Result<Exit, Failure> {
    each(args, session, async |name: &str| {
        switch(args, session, name, &json!({"action": "freeze"}), "Pausing").await?;
        session.screen.say(&format!(
            "{name} is frozen; to resume it: {}",
            suggest!("start {} {}", name, args.place.option_words())
        ));
        Ok(())
    })
    .await
}

/// Stops instances.
///
/// # Errors
/// When one does not stop.
pub async fn stop(args: &StopArgs, session: &Session) -> Result<Exit, Failure> {
    each(&args.instances, session, async |name: &str| {
        switch(&args.instances, session, name, &args.body("stop"), "Stopping").await?;
        session.screen.say(&format!("{name} is stopped"));
        Ok(())
    })
    .await
}

/// Restarts instances.
///
/// # Errors
/// When one does not stop, or does not start again.
pub async fn restart(
    StartArgs { others: args, ignore_after }: &StartArgs<StopArgs>,
    session: &Session,
) -> Result<Exit, Failure> {
    let mut body = args.body("restart");
    body["ignore_after"] = json!(ignore_after);
    each(&args.instances, session, async |name: &str| {
        switch(&args.instances, session, name, &body, "Restarting").await?;
        session.screen.say(&format!("{name} is running"));
        Ok(())
    })
    .await
}

/// Deletes instances with everything that is in them.
///
/// # Errors
/// When one runs and that was not allowed, or is protected.
pub async fn delete(args: &DeleteArgs, session: &Session) -> Result<Exit, Failure> {
    let instances = &args.instances;
    each(instances, session, async |name: &str| {
        let (path, option) = (instances.place.one(name, "", &[]), instances.place.option_words());
        let (shown, _) = session.fetch(&path).await.map_err(|failure| match name.split_once('/') {
            Some((first, second)) => failure.hint(match seedbed_kinds::find(first) {
                Some(kind) => format!(
                    "to delete that object: {}",
                    suggest!("{} delete {} {}", ShellWords::fixed(kind.words().noun), second, option)
                ),
                None => {
                    format!("to delete a snapshot: {}", suggest!("snapshot {} {} --delete {}", first, second, option))
                }
            }),
            None => failure,
        })?;
        let is_up = shown["status"] == "Running" || shown["status"] == "Frozen";
        if is_up && !args.force {
            return Err(Failure::new(Exit::Refused, format!("{name} is running"))
                .untouched("Nothing was deleted.")
                .hint(format!("stop it first, or use: {}", suggest!("delete {} --force {}", name, option))));
        }
        // The server checks this only after the stop.
        if is_up && shown["expanded_config"][PROTECTION].as_str().and_then(read_bool) == Some(true) {
            return Err(Failure::new(Exit::Failed, format!("{name} is protected by {PROTECTION}"))
                .untouched("Nothing was stopped or deleted.")
                .hint(format!("to allow it: {}", suggest!("config set {} {}=false {}", name, PROTECTION, option))));
        }
        if is_up {
            switch(instances, session, name, &json!({"action": "stop", "force": true}), "Stopping").await?;
        }
        // An ephemeral instance is gone once it has stopped.
        if !is_up || shown["ephemeral"] != true {
            operate(session, (Method::DELETE, &path), &Value::Null, &format!("Deleting {name}")).await?;
        }
        session.screen.say(&format!("{name} is deleted"));
        Ok(())
    })
    .await
}

impl StopArgs {
    fn body(&self, action: &str) -> Value {
        json!({"action": action, "force": self.force, "timeout": self.timeout.map_or(-1, i64::from)})
    }
}

async fn switch(args: &InstancesArgs, session: &Session, name: &str, body: &Value, doing: &str) -> Result<(), Failure> {
    let path = args.place.one(name, "/state", &[]);
    operate(session, (Method::PUT, &path), body, &format!("{doing} {name}")).await.map(|_| ())
}

/// Does something with each instance, also when it has failed with another one.
async fn each(
    args: &InstancesArgs,
    session: &Session,
    work: impl AsyncFn(&str) -> Result<(), Failure>,
) -> Result<Exit, Failure> {
    let mut worst = Exit::Done;
    for name in &args.names {
        match work(name).await {
            Ok(()) => {}
            Err(failure) if args.names.len() == 1 => return Err(failure),
            Err(failure) => worst = session.screen.fail(&naming(name, failure)),
        }
    }
    Ok(worst)
}

/// The failure with the name of its instance, which LXD's texts lack.
fn naming(name: &str, failure: Failure) -> Failure {
    let is_named = failure.message.starts_with(&format!("{name} ")) || failure.message.contains(&format!("`{name}`"));
    if is_named { failure } else { Failure { message: format!("{name}: {}", failure.message), ..failure } }
}

fn seconds(text: &str) -> Result<u32, String> {
    let of_duration = || u32::try_from(read_duration(text)?.as_millis().div_ceil(1000)).ok();
    text.parse()
        .ok()
        .or_else(of_duration)
        .ok_or_else(|| "write a number of seconds, or a duration such as 2m".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_is_seconds_or_a_duration() {
        let read = ["30", "30s", "2m", "1ms", "soon", "-1"].map(|text| seconds(text).ok());
        assert_eq!(read, [Some(30), Some(30), Some(120), Some(1), None, None]);
    }

    #[test]
    fn a_failure_among_several_names_its_instance_once() {
        let named = |message: &str| naming("a", Failure::new(Exit::Failed, message)).message;
        assert_eq!(named("The instance is already running"), "a: The instance is already running");
        assert_eq!(named("Instance not found: `a`"), "Instance not found: `a`");
    }
}
