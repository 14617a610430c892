//! Adds to the help of the main commands: a description, groups of options, and examples.

mod texts;

use clap::{Arg, Command};

use seedbed_model::program;
use texts::{COMMANDS, CommandHelp, OPTION_GROUPS};

/// A command with no more options than this lists them without groups.
const UNGROUPED_MAX: usize = 10;

/// The program with the help of those main commands that it has.
pub fn explained(program: Command) -> Command {
    program.mut_subcommands(|command| match COMMANDS.iter().find(|help| help.name == command.get_name()) {
        Some(help) => with_groups(with_texts(command, help)),
        None => command,
    })
}

/// The command lines of all examples, without the name of the program.
pub fn example_lines() -> impl Iterator<Item = &'static str> {
    COMMANDS.iter().flat_map(|help| help.examples).map(|example| example.line)
}

fn with_texts(command: Command, help: &CommandHelp) -> Command {
    let name = program::name();
    let summary = command.get_about().map(ToString::to_string).unwrap_or_default();
    let description = help.description.replace("`seedbed ", &format!("`{name} "));
    let mut ending = "Examples:".to_owned();
    for example in help.examples {
        ending.push_str(&format!("\n  # {}\n  {name} {}", example.purpose, example.line));
    }
    if let Some(own) = command.get_after_help() {
        ending.push_str(&format!("\n\n{own}"));
    }
    command.long_about(format!("{summary}\n\n{description}")).after_help(ending)
}

fn with_groups(command: Command) -> Command {
    let command = command.mut_subcommands(with_groups);
    if command.get_arguments().count() <= UNGROUPED_MAX { command } else { command.mut_args(in_its_group) }
}

fn in_its_group(option: Arg) -> Arg {
    let (Some(name), None) = (option.get_long(), option.get_help_heading()) else { return option };
    match OPTION_GROUPS.iter().find(|group| group.options.contains(&name)) {
        Some(group) => option.help_heading(group.heading),
        None => option,
    }
}
