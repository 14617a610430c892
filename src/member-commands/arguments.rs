//! The command line: global options, the verbs, and one noun for each resource kind.

use std::ffi::OsString;

use clap::{ArgMatches, Args, Command, CommandFactory, FromArgMatches, Parser, Subcommand};
use seedbed_terminal::usage;

use super::command::{
    audit, backup, cluster, completions, config, console, copy, daemon, exec, failover, file, get, image, info, init,
    launch, list, logs, man, monitor, noun, operation, power, publish, rebuild, snapshot, template, ui, undelete,
    volume, waitready, warning, webhook,
};
use super::{help, sandbox};
use seedbed_commands::global::Global;
use seedbed_commands::{explain, migrate, schema};
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::{Kind, Resource as _};
use seedbed_lite::ManifestVerb;
use seedbed_model::program::full_version;
use seedbed_terminal::process::exit_codes;
use seedbed_terminal::screen::with_list_options;

const PROGRAM: &str = "seedbed";

/// Keeps a cluster of container hosts in the state that a YAML file describes.
#[derive(Parser, Debug)]
#[command(name = PROGRAM, version = full_version(), arg_required_else_help = true, max_term_width = 110, after_help = exit_codes())]
pub struct Cli {
    /// Options of every command.
    #[command(flatten)]
    pub global: Global,
    /// The command.
    #[command(subcommand)]
    pub verb: Verb,
}

/// The commands that do not belong to a resource kind.
#[derive(Subcommand, Debug)]
pub enum Verb {
    #[command(flatten)]
    Manifests(Box<ManifestVerb>),
    /// Cancel the deletion of objects while it is in progress
    Undelete(undelete::UndeleteArgs),
    /// Watch objects, members and instances in a full-screen view
    Top,
    /// Show what is missing on this machine and wrong in this cluster, with the command for each
    Doctor,
    /// Show the logs of the daemons of all members
    Logs(logs::LogsArgs),
    /// Print a link that opens the web page of the cluster
    Ui(ui::UiArgs),
    /// Show who changed what, and verify the audit log
    Audit(audit::AuditArgs),
    /// Print the events of the whole cluster as they happen
    Monitor(monitor::MonitorArgs),
    /// Show, wait for and cancel operations
    Operation(operation::OperationArgs),
    /// List and acknowledge warnings
    Warning(warning::WarningArgs),
    /// Send events of the cluster to external URLs
    Webhook(webhook::WebhookArgs),
    /// List the objects of a kind, or show one
    Get(get::GetArgs),
    /// Create an instance from an image, and start it
    Launch(launch::LaunchArgs),
    /// List the instances
    #[command(visible_alias = "ls")]
    List(list::ListArgs),
    /// Show an instance and its resource usage
    Info(info::InfoArgs),
    /// Run a program in an instance
    Exec(exec::ExecArgs),
    /// Attach to the console of an instance
    Console(console::ConsoleArgs),
    /// Manage the templates that an instance has from its image
    #[command(subcommand)]
    Template(template::TemplateVerb),
    /// Copy files into instances and out of them
    File(file::FileArgs),
    /// Start instances
    Start(power::StartArgs<power::InstancesArgs>),
    /// Stop instances
    Stop(power::StopArgs),
    /// Restart instances
    Restart(power::StartArgs<power::StopArgs>),
    /// Freeze instances
    Pause(power::InstancesArgs),
    /// Delete instances with everything in them
    #[command(visible_alias = "rm")]
    Delete(power::DeleteArgs),
    /// Create or delete a snapshot of an instance
    Snapshot(snapshot::SnapshotArgs),
    /// Replace the root of a stopped instance from an image
    Rebuild(rebuild::RebuildArgs),
    /// Restore a snapshot of an instance, or a backup of the database
    Restore(snapshot::RestoreArgs),
    /// Copy an instance or a snapshot to a new instance
    Copy(copy::CopyArgs),
    /// Move an instance to another member, pool or project
    Move(copy::MoveArgs),
    /// Rename an instance or a snapshot
    Rename(copy::RenameArgs),
    /// Back up and restore instances, volumes and the database
    Backup(backup::BackupArgs),
    /// Run an instance on its standby member; show and test replicas
    Failover(failover::FailoverArgs),
    /// Create an image from an instance or a snapshot
    Publish(publish::PublishArgs),
    /// Migrate an LXD or Incus: its configuration, images, volumes and containers
    Migrate(migrate::MigrateArgs),
    /// Manage the members
    Cluster(cluster::ClusterArgs),
    /// Manage the configuration of the server and of instances
    Config(config::ConfigArgs),
    /// Manage images
    Image(image::ImageArgs),
    /// Set up this server, form a cluster or join one, interactively or from a manifest
    Init(init::InitArgs),
    /// Run the daemon of this machine
    Daemon(daemon::DaemonArgs),
    /// Wait until the daemon answers
    Waitready(waitready::WaitreadyArgs),
    /// Stop the daemon, which hands over its roles first
    Shutdown(super::command::shutdown::ShutdownArgs),
    /// Explain a finding's code, a configuration key or a field of manifests
    Explain(explain::ExplainArgs),
    /// Print the JSON Schema of manifests
    Schema(schema::SchemaArgs),
    /// Run a whole cluster on this machine, from one manifest
    Sandbox(sandbox::SandboxArgs),
    /// Print the completions of a shell
    Completions(completions::CompletionsArgs),
    /// Write the manual pages
    Man(man::ManArgs),
}

/// A parsed command line.
pub enum CommandLine {
    /// A verb.
    Verb(Verb),
    /// A noun with its own verb.
    Noun(&'static dyn Kind, ArgMatches),
    /// `storage volume`.
    Volume(volume::VolumeVerb),
}

/// The whole command line, with a noun for each resource kind. Volumes have theirs below that of their pools.
pub fn command() -> Command {
    help::grouped(completed(noun::nouns(Cli::command(), |_| true)))
}

/// The part of [`command`] that these arguments can reach: the commands whose names are among them. Building all of it
/// takes longer than many commands run.
fn reachable(arguments: &[OsString]) -> Command {
    let is_named = |name: &str| arguments.iter().any(|argument| argument == name);
    let verbs = Verb::augment_subcommands(Command::default());
    let named =
        verbs.get_subcommands().filter(|verb| is_named(verb.get_name()) || verb.get_all_aliases().any(is_named));
    let program = Global::augment_args(Command::new(PROGRAM)).subcommand_required(true).subcommands(named.cloned());
    completed(noun::nouns(program, is_named))
}

fn completed(program: Command) -> Command {
    let program = seedbed_commands::help::explained(program);
    with_list_options(help::with_examples(program).mut_subcommands(|noun| {
        match noun.get_name() == StoragePool::WORDS.noun {
            true => noun.subcommand(volume::grammar()),
            false => noun,
        }
    }))
}

/// Help and usage errors come from the whole command line, because they list and suggest other commands.
fn matches(arguments: &[OsString]) -> Result<ArgMatches, clap::Error> {
    usage::matches(arguments, &|| reachable(arguments), |all| all)
        .or_else(|_| usage::matches(arguments, &command, help::brief))
}

/// Parses a command line.
///
/// # Errors
/// Help, the version, or a usage error.
pub fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<(Global, CommandLine), clap::Error> {
    let matches = matches(&Vec::from_iter(arguments))?;
    let global = Global::of(&matches)?;
    if global.remote.remote_url.is_some() {
        refuse_local(&matches)?;
    }
    if let Some((word, inner)) = matches.subcommand()
        && !Verb::has_subcommand(word)
        && let Some(kind) = noun::find(word)
    {
        return Ok(match inner.subcommand() {
            Some((volume::NOUN, verb)) => (global, CommandLine::Volume(volume::VolumeVerb::from_arg_matches(verb)?)),
            Some(_) | None => (global, CommandLine::Noun(kind, inner.clone())),
        });
    }
    Ok((global, CommandLine::Verb(Verb::from_arg_matches(&matches)?)))
}

/// Commands that work on the files or processes of this machine. With `--remote` they would act on the wrong one.
const LOCAL_COMMANDS: &[&str] = &["cluster join", "daemon", "init", "sandbox", "shutdown"];

fn refuse_local(matches: &ArgMatches) -> Result<(), clap::Error> {
    let (mut words, mut rest) = (Vec::new(), matches);
    while let Some((word, inner)) = rest.subcommand() {
        words.push(word);
        rest = inner;
    }
    let name = words.join(" ");
    if LOCAL_COMMANDS.contains(&name.as_str()) {
        let hint = if name == "init" { "hint: for an LXD or Incus: seedbed apply FILE --remote NAME\n" } else { "" };
        let text = format!("`{name}` works on this machine only: run it on the member, without --remote\n{hint}");
        return Err(clap::Error::raw(clap::error::ErrorKind::ArgumentConflict, text));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<OsString> {
        line.split(' ').map(OsString::from).collect()
    }

    #[test]
    fn each_command_is_the_same_alone_as_among_all() {
        let described = |program: Command, name: &str| {
            let command = program.find_subcommand(name).unwrap_or_else(|| panic!("no `{name}`"));
            format!("{:?}", command.clone().display_order(0))
        };
        let whole = command();
        for name in whole.get_subcommands().flat_map(|it| it.get_all_aliases().chain([it.get_name()])) {
            let part = reachable(&words(&format!("seedbed {name}")));
            assert_eq!(part.get_subcommands().count(), 1, "{name}");
            assert_eq!(described(part, name), described(whole.clone(), name), "{name}");
        }
    }

    #[test]
    fn a_name_of_a_command_may_be_a_value() {
        for line in
            ["seedbed --state-dir plan ls -q", "seedbed profile show list -f json", "seedbed exec top -- network"]
        {
            let parsed = |program: Command| {
                let mut matches = program.try_get_matches_from(words(line)).expect(line);
                (matches.remove_one::<std::path::PathBuf>("state_dir"), matches.remove_subcommand())
            };
            assert_eq!(parsed(reachable(&words(line))), parsed(command()), "{line}");
        }
    }

    #[test]
    fn the_short_help_has_the_main_job() {
        for (command, common, rare) in [
            ("seedbed", "validate", "webhook"),
            ("seedbed apply", "--rollback", "--take-over"),
            ("seedbed source add", "--git", "--window"),
            ("seedbed list", "--project", "--client-key"),
        ] {
            let [short, long] =
                ["-h", "--help"].map(|it| matches(&words(&format!("{command} {it}"))).expect_err(it).to_string());
            assert!(short.contains(common) && !short.contains(rare) && long.contains(rare), "{short}");
        }
    }

    #[test]
    fn an_option_has_the_same_forms_in_every_command() {
        let parsed = |line: String| format!("{:?}", Verb::from_arg_matches(&matches(&words(&line)).expect(&line)));
        for command in ["seedbed apply site", "seedbed watch site", "seedbed source set site"] {
            for (one, other) in [
                ("--canary", "--canary=1"),
                ("--canary n,25% --rollback 1h30m", "--canary=n,25% --rollback=1h30m"),
                ("--merge", "--merge on"),
                ("--prune=off --rollback off", "--prune=off --rollback=off"),
            ] {
                assert_eq!(parsed(format!("{command} {one}")), parsed(format!("{command} {other}")));
            }
        }
        assert_eq!(parsed("seedbed apply --canary 2".into()), parsed("seedbed apply 2 --canary".into()));
        assert_eq!(parsed("seedbed apply a --prune=off --merge=off".into()), parsed("seedbed apply a".into()));
        assert_eq!(
            parsed("seedbed apply --source s --prune a".into()),
            parsed("seedbed apply a --source s --prune on".into())
        );
        assert_eq!(
            parsed("seedbed source set s --prune off".into()),
            parsed("seedbed source set s --prune=off".into())
        );
        for option in ["--prune", "--canary", "--allow-raw"] {
            let before_name = parsed(format!("seedbed source add {option} s --path p"));
            assert_eq!(before_name, parsed(format!("seedbed source add s --path p {option}")));
        }
        assert_eq!(parsed("seedbed diff a".into()), parsed("seedbed plan a".into()));
        assert!(!parsed("seedbed exec web -- deploy --canary 2".into()).contains("=2"));
    }

    #[test]
    fn the_short_option_of_other_tools_gets_a_hint() {
        for (line, hint) in [
            ("seedbed delete -f web", "--force"),
            ("seedbed stop web -f", "--force"),
            ("seedbed apply -f a.yaml", "without it"),
            ("seedbed apply a --dry-run", "seedbed plan"),
            ("seedbed source set s --merge off --max-deletes x", "--max-deletes"),
            ("seedbed apply a --prune", "--source"),
            ("seedbed apply a --source s --prune off", "write --prune=off"),
            ("seedbed watch a --prune off", "write --prune=off"),
            ("seedbed restore Cargo.toml", "backup import"),
            ("seedbed version", "--version"),
            ("seedbed check a.yaml", "seedbed validate"),
            ("seedbed sync site", "seedbed source sync"),
            ("seedbed source add site", "--path <DIR>|--git <URL>"),
            ("seedbed source add --site a --git b --allow-raw false", "invalid value 'false'"),
        ] {
            assert!(matches(&words(line)).expect_err(line).to_string().contains(hint), "{line}");
        }
    }

    #[test]
    fn help_and_suggestions_know_all_commands() {
        for line in ["seedbed --help", "seedbed help", "seedbed netwrk list"] {
            let refusal = matches(&words(line)).expect_err(line).to_string();
            assert!(refusal.contains("network"), "{line}: {refusal}");
        }
    }
}
