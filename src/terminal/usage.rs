//! What both programs add to clap's reading of a command line: a short `-h`, and help with what people type first.

use std::ffi::OsString;
use std::path::Path;

use clap::builder::{PossibleValuesParser, TypedValueParser as _};
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, ArgAction, ArgMatches, Command};

use seedbed_model::suggest;

/// The options that `-h` shows of the commands with many, and of their subcommands.
const COMMON_OPTIONS: [(&str, &str); 5] = [
    ("validate", "dialect strict fix diff overlay var report"),
    ("plan", "source prune only overlay var base out"),
    ("apply", "source prune only overlay var rollback confirm canary timeout yes"),
    ("watch", "source prune git ref overlay var rollback canary once dry-run"),
    ("source", "path prune git ref overlay var rollback canary token ssh-key"),
];
/// A command with no more options than this shows all of them.
const FEW_OPTIONS: usize = 10;
/// The global options that `-h` shows.
const COMMON_GLOBALS: [&str; 2] = ["remote", "format"];

/// A script with that form would begin to prune on the day when a directory `off` appears.
const PRUNE_OFF: &str = "`--prune off` would prune, and read `off` as a path\nhint: write --prune=off\n";

/// Reads a command line. `program` builds the grammar, and `brief` shortens its list of commands for `-h`.
///
/// # Errors
/// Help, the version, or a usage error.
pub fn matches(
    arguments: &[OsString],
    program: &dyn Fn() -> Command,
    brief: fn(Command) -> Command,
) -> Result<ArgMatches, clap::Error> {
    parsed(arguments, program, brief).inspect(|matches| warn_of_values_as_paths(arguments, matches))
}

fn parsed(
    arguments: &[OsString],
    program: &dyn Fn() -> Command,
    brief: fn(Command) -> Command,
) -> Result<ArgMatches, clap::Error> {
    let joined_error = match with_joined_values(arguments).map(|it| program().try_get_matches_from(it)) {
        Some(Ok(joined)) if COMMON_OPTIONS.iter().any(|(name, _)| joined.subcommand_name() == Some(name)) => {
            let has_paths = matches!(joined.subcommand_name(), Some("plan" | "apply" | "watch"));
            if has_paths && arguments.windows(2).any(|it| it == ["--prune", "off"]) && !Path::new("off").exists() {
                return Err(clap::Error::raw(ErrorKind::NoEquals, PRUNE_OFF));
            }
            return Ok(joined);
        }
        joined => joined.and_then(Result::err),
    };
    program().try_get_matches_from(arguments).or_else(|error| {
        if let Some(matches) = with_bare_switches(arguments, program) {
            return Ok(matches);
        }
        let mut error = joined_error.unwrap_or(error);
        if arguments.len() == 1 || error.kind() == ErrorKind::DisplayHelp && arguments.iter().any(|it| it == "-h") {
            return with_common_options(brief(program()), None).try_get_matches_from(arguments);
        }
        if let Some(hint) = hint(&error, arguments) {
            error.remove(ContextKind::SuggestedValue);
            error.remove(ContextKind::SuggestedArg);
            error.remove(ContextKind::SuggestedSubcommand);
            error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![hint.into()]));
        }
        Err(error)
    })
}

/// Reads `source add --prune NAME`. These options of `source` also take their value as the next word, so this is only
/// tried when that has failed.
fn with_bare_switches(arguments: &[OsString], program: &dyn Fn() -> Command) -> Option<ArgMatches> {
    const SWITCHES: [&str; 4] = ["--prune=on", "--allow-raw=on", "--allow-exec=on", "--canary=1"];
    // Somebody who writes `--allow-raw false` must not get the grant.
    const VALUE_LIKE: [&str; 8] = ["on", "off", "yes", "no", "true", "false", "0", "1"];
    for (position, pair) in arguments.windows(2).enumerate() {
        let is_meant = |switch: &&&str| switch.split('=').next().is_some_and(|name| pair[0] == name);
        let Some(switch) = SWITCHES.iter().find(is_meant) else { continue };
        if VALUE_LIKE.iter().any(|word| pair[1].eq_ignore_ascii_case(word)) {
            continue;
        }
        let mut rewritten = arguments.to_vec();
        rewritten[position] = switch.into();
        let matches = program().try_get_matches_from(rewritten).ok();
        if matches.as_ref().is_some_and(|matches| matches.subcommand_name() == Some("source")) {
            return matches;
        }
    }
    None
}

/// What to run instead of a command that other programs have.
pub fn command_hint(command: &str) -> Option<String> {
    match command {
        "version" => Some("the version is an option: --version".to_owned()),
        "check" | "lint" => Some(format!("to check manifests: {}", suggest!("validate PATH"))),
        "sync" | "reconcile" => Some(format!(
            "to apply a source now: {}; for files: {}",
            suggest!("source sync NAME"),
            suggest!("apply PATH")
        )),
        "undo" | "revert" => Some(format!("to undo the last apply: {}", suggest!("rollback"))),
        "init" => Some(format!(
            "to apply a preseed to an LXD or Incus: {}",
            suggest!("apply FILE --remote NAME").without_remote()
        )),
        "import" => Some(format!("to write manifests for what a server has: {}", suggest!("export"))),
        _ => None,
    }
}

/// What to write instead of a form that other programs have.
fn hint(error: &clap::Error, arguments: &[OsString]) -> Option<String> {
    let has = |words: &[&str]| words.iter().any(|word| arguments.iter().any(|it| it == word));
    if let Some(command) = error.get(ContextKind::InvalidSubcommand) {
        let is_top_level = arguments.get(1).is_some_and(|first| *first == *command.to_string());
        return command_hint(&command.to_string()).filter(|_| is_top_level);
    }
    let refused = error.get(ContextKind::InvalidArg)?.to_string();
    let is_short_format = refused.starts_with("--format") && has(&["-f"]);
    match refused.as_str() {
        _ if is_short_format && has(&["delete", "rm", "remove", "stop", "restart"]) => {
            Some("-f is --format; to force it, write --force".to_owned())
        }
        _ if is_short_format && has(&["validate", "plan", "diff", "apply"]) => {
            Some("-f is --format; name the manifests without it".to_owned())
        }
        "--dry-run" if has(&["apply"]) => {
            Some(format!("to see the changes without applying them: {}", suggest!("plan")))
        }
        "--preseed" if has(&["validate", "plan", "apply"]) => {
            Some("a preseed is a manifest: name the file without it".to_owned())
        }
        "--dry-run" if has(&["rollback"]) => Some("at a terminal, it shows its plan and asks first".to_owned()),
        _ if has(&["restore"])
            && error.kind() != ErrorKind::UnknownArgument
            && arguments.iter().skip(2).any(|it| Path::new(it).is_file()) =>
        {
            Some(format!(
                "to restore the database: {}; an export: {}",
                suggest!("restore --database FILE"),
                suggest!("backup import FILE")
            ))
        }
        _ => None,
    }
}

/// Options that are written alone, or with `on` or `off`.
pub trait Switch {
    /// Makes the option one of them. Its value is a `bool`.
    #[must_use]
    fn switch(self) -> Self;
}

impl Switch for Arg {
    fn switch(self) -> Self {
        self.action(ArgAction::Set)
            .required(false)
            .value_name("WHETHER")
            .num_args(0..=1)
            .require_equals(true)
            .default_missing_value("on")
            .hide_default_value(true)
            .value_parser(PossibleValuesParser::new(["on", "off"]).map(|word| word == "on"))
    }
}

/// Turns `--canary 2`, `--prune on` and `--rollback 5m` into the form with `=`; `None` if there are none. Their values are optional, so a word
/// that names a file stays a path.
fn with_joined_values(arguments: &[OsString]) -> Option<Vec<OsString>> {
    let mut joined: Vec<OsString> = Vec::new();
    for argument in arguments {
        match (joined.last_mut(), argument.to_str()) {
            (Some(option), Some(word))
                if is_value(option, word) && !word.starts_with('-') && !Path::new(word).exists() =>
            {
                option.push(format!("={word}"))
            }
            _ => joined.push(argument.clone()),
        }
    }
    (joined.len() < arguments.len()).then_some(joined)
}

fn is_value(option: &OsString, word: &str) -> bool {
    match option.to_str() {
        Some("--canary") => word.parse::<usize>().is_ok() || word.contains(['%', ',']),
        Some("--rollback") => word == "off" || seedbed_model::read_duration(word).is_some(),
        Some("--prune" | "--merge") => ["on", "off"].contains(&word),
        _ => false,
    }
}

/// Warns of each word that was read as a path, and could be the value of the option before it.
fn warn_of_values_as_paths(arguments: &[OsString], matches: &ArgMatches) {
    let paths = matches.subcommand().and_then(|(_, it)| it.try_get_raw("paths").ok()?);
    let paths: Vec<_> = paths.into_iter().flatten().collect();
    for (option, word) in arguments.iter().zip(arguments.iter().skip(1)) {
        if word.to_str().is_some_and(|it| is_value(option, it)) && paths.contains(&word.as_os_str()) {
            let (option, word) = (option.display(), word.display());
            eprintln!(
                "warning: `{word}` is read as a path, and {option} is on\nhint: write {option}={word} for the value, or ./{word} for the path"
            );
        }
    }
}

fn with_common_options(command: Command, inherited: Option<&'static str>) -> Command {
    let common = inherited.or(COMMON_OPTIONS.iter().find(|(name, _)| *name == command.get_name()).map(|it| it.1));
    let own = common.filter(|_| command.get_arguments().count() > FEW_OPTIONS);
    let ending =
        command.get_after_help().map(|text| format!("{}\n\n", text.to_string().trim_end())).unwrap_or_default();
    let command = command.mut_args(|option| {
        let is_rare = option.get_long().is_some_and(|name| match option.is_global_set() {
            true => !COMMON_GLOBALS.contains(&name),
            false => own.is_some_and(|all| all.split(' ').all(|it| it != name)),
        });
        if is_rare { option.hide(true) } else { option }
    });
    command
        .after_help(format!("{ending}--help shows everything."))
        .mut_subcommands(|it| with_common_options(it, common))
}
