//! The commands that have the options of lists. They are not global: `delete --filter` must be refused before it acts.

use clap::{Arg, ArgAction, ArgMatches, Command};

const OPTIONS: [&str; 3] = ["columns", "sort", "filter"];

/// Commands that show a list without being called so.
const OTHER_LISTS: [&str; 7] = ["audit verify", "doctor", "drift", "explain", "get", "history", "status"];

/// Adds the options to these commands, to `cluster upgrade`, and to every command that is called `list` or `list-…`.
pub fn with_list_options(program: Command) -> Command {
    below(program, "")
}

fn below(parent: Command, prefix: &str) -> Command {
    parent.mut_subcommands(|command| {
        let path = format!("{prefix}{}", command.get_name());
        if path == "cluster upgrade" {
            // Only while it shows: `--all --filter` would seem to restart some members, and restart all.
            // Their group cannot be named, because completions are made without groups.
            return command.args(options().map(|it| it.conflicts_with_all(["members", "all", "cancel", "finalize"])));
        }
        let is_list = command.get_name().split('-').next() == Some("list") || OTHER_LISTS.contains(&path.as_str());
        let command = below(command, &format!("{path} "));
        if is_list { command.args(options()) } else { command }
    })
}

fn options() -> [Arg; 3] {
    let [columns, sort, filter] =
        OPTIONS.map(|name| Arg::new(name).long(name).action(ArgAction::Append).help_heading("Options of lists"));
    [
        columns.value_name("COLUMNS").value_delimiter(',').help("Only these columns, as in name,state"),
        sort.value_name("COLUMNS")
            .value_delimiter(',')
            .allow_hyphen_values(true)
            .help("Sort by these columns; -COLUMN descends"),
        filter
            .value_name("FILTER")
            .help("Only rows with TEXT, or with COLUMN=VALUE (also !=, <, >, <=, >=; * is any text); may be repeated"),
    ]
}

/// The values of `--columns`, `--sort` and `--filter`, at whichever level of the command they stand.
pub fn values(matches: &ArgMatches) -> [Vec<String>; 3] {
    OPTIONS.map(|name| {
        let levels = std::iter::successors(Some(matches), |&level| level.subcommand().map(|(_, inner)| inner));
        levels.filter_map(|level| level.try_get_many::<String>(name).ok().flatten()).flatten().cloned().collect()
    })
}
