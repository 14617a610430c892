//! What both programs add to clap's reading of a command line: a short `-h`, and help with what people type first.

use std::ffi::OsString;
use std::path::Path;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{ArgMatches, Command};

/// The options that `-h` shows of the commands with many, and of their subcommands.
const COMMON_OPTIONS: [(&str, &str); 5] = [
    ("validate", "dialect fail-on overlay var report"),
    ("plan", "source prune only overlay var base out"),
    ("apply", "source prune only overlay var rollback confirm canary timeout yes"),
    ("watch", "source prune git ref overlay var rollback canary once dry-run"),
    ("source", "path prune git ref overlay var rollback canary token ssh-key"),
];
/// A command with no more options than this shows all of them.
const FEW_OPTIONS: usize = 10;
/// The global options that `-h` shows.
const COMMON_GLOBALS: [&str; 2] = ["remote", "format"];

/// Reads a command line. `program` builds the grammar, and `brief` shortens its list of commands for `-h`.
///
/// # Errors
/// Help, the version, or a usage error.
pub fn matches(
    arguments: &[OsString],
    program: &dyn Fn() -> Command,
    brief: fn(Command) -> Command,
) -> Result<ArgMatches, clap::Error> {
    let joined = with_joined_values(arguments).and_then(|it| program().try_get_matches_from(it).ok());
    if let Some(joined) = joined.filter(|it| COMMON_OPTIONS.iter().any(|(name, _)| it.subcommand_name() == Some(name)))
    {
        return Ok(joined);
    }
    let has = |word: &str| arguments.iter().any(|it| it == word);
    program().try_get_matches_from(arguments).or_else(|mut error| {
        if arguments.len() == 1 || error.kind() == ErrorKind::DisplayHelp && has("-h") {
            return with_common_options(brief(program()), None).try_get_matches_from(arguments);
        }
        let is_of_format = error.get(ContextKind::InvalidArg).is_some_and(|it| it.to_string().starts_with("--format"));
        let meant = if ["delete", "rm", "remove", "stop", "restart"].into_iter().any(has) {
            Some("to force it, write --force")
        } else {
            ["validate", "plan", "diff", "apply"].into_iter().any(has).then_some("name the manifests without it")
        };
        if let Some(meant) = meant.filter(|_| is_of_format && has("-f")) {
            error.remove(ContextKind::SuggestedValue);
            error.insert(
                ContextKind::Suggested,
                ContextValue::StyledStrs(vec![format!("-f is --format; {meant}").into()]),
            );
        }
        Err(error)
    })
}

/// Turns `--canary 2` and `--rollback 5m` into the form with `=`; `None` if there are none. Their values are optional, so a word
/// that names a file stays a path.
fn with_joined_values(arguments: &[OsString]) -> Option<Vec<OsString>> {
    let is_value = |option: &OsString, word: &str| match option.to_str() {
        Some("--canary") => word.parse::<usize>().is_ok() || word.contains(['%', ',']),
        Some("--rollback") => word == "off" || seedbed_model::read_duration(word).is_some(),
        _ => false,
    };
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
