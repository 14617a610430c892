//! The top-level help: commands in groups, and examples of the main ones.

use std::fmt::Write as _;

use clap::Command;

/// The groups, each with its commands separated by blanks. A command that is in none is listed under the last one.
const GROUPS: [(&str, &str); 6] = [
    ("Manifests", "validate render plan apply confirm history rollback kept export migrate explain schema"),
    ("GitOps and ownership", "source watch drift adopt protect hold undelete"),
    (
        "Instances",
        "launch list info exec console file start stop restart pause delete snapshot restore rebuild copy move rename \
         backup failover publish template",
    ),
    ("Diagnosis", "status top doctor logs ui audit monitor operation warning webhook"),
    ("Servers and clusters", "init cluster config remote daemon waitready shutdown sandbox"),
    ("Objects and tools", "get project storage network profile instance image completions man"),
];

/// The groups of `-h`.
const MAIN_GROUPS: [(&str, &str); 3] = [
    ("Manifests", "init validate plan apply rollback export"),
    ("GitOps", "watch source"),
    ("What runs", "status list exec doctor"),
];

/// Command lines without the name of the program, by their first word. The main commands have theirs in `seedbed_commands::help`.
const EXAMPLES: &[&str] = &[
    "launch busybox web --target node2",
    "exec web -- ps",
    "file push notes.txt web/root/",
    "snapshot web before-upgrade",
    "failover list",
    "failover test db",
    "failover db",
    "kept list",
    "kept restore db-3f9a1c07b2e4",
    "kept export db-42 --volume data/pgdata --file pgdata.tar",
    "backup status",
    "backup create db",
    "backup restore db --as db-copy",
    "backup pull db --path /etc/hosts",
    "logs node2 --since 10m --level warn",
    "audit list --object network/lxdbr0",
    "confirm --status",
    "migrate --from lxd --dry-run",
    "adopt profile/web --source site",
    "protect storage-pool/data",
    "hold network/lxdbr0 --for 2h --reason maintenance",
    "list web --all-projects",
    "info web --show-log",
    "console web --show-log",
    "start web db",
    "stop web --timeout 30",
    "restart web",
    "delete web --force",
    "restore web before-upgrade",
    "copy web web2 --target node3",
    "move web --target node3 --restart",
    "config set web limits.cpu=2",
    "config device add web logs disk source=/srv/logs path=/var/log/app",
    "remote add prod https://10.0.0.1:8443 --token TOKEN",
    "image import debian.tar.xz --alias debian",
    "storage create data dir",
    "storage volume create data home",
    "network create br0 ipv4.address=10.77.0.1/24",
    "profile set web limits.memory=2GiB",
    "cluster add node4",
    "cluster evacuate node2",
];

/// Adds its examples to each command that has some, before the text that ends its help.
pub fn with_examples(program: Command) -> Command {
    program.mut_subcommands(|command| {
        let own = EXAMPLES.iter().filter(|line| line.split(' ').next() == Some(command.get_name()));
        let lines: Vec<String> = own.map(|line| format!("  {} {line}", seedbed_model::program::FULL)).collect();
        if lines.is_empty() {
            return command;
        }
        let rest = command.get_after_help().map(|text| format!("\n\n{text}")).unwrap_or_default();
        command.after_help(format!("Examples:\n{}{rest}", lines.join("\n")))
    })
}

/// Lists all commands of the program in groups. clap has groups for options only.
pub fn grouped(program: Command) -> Command {
    listing(program, &GROUPS)
}

/// Lists only the commands of the main job.
pub fn brief(program: Command) -> Command {
    listing(program, &MAIN_GROUPS).after_help(None)
}

fn listing(program: Command, groups: &[(&str, &str)]) -> Command {
    let header = *program.get_styles().get_header();
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (title, names) in groups {
        let _ = writeln!(template, "\n{header}{title}:{header:#}");
        for command in names.split(' ').filter_map(|name| program.find_subcommand(name)) {
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            let aliases: String = command.get_visible_aliases().flat_map(|alias| [" [alias: ", alias, "]"]).collect();
            let _ = writeln!(template, "  {:<12} {about}{aliases}", command.get_name());
        }
    }
    let others = program.get_subcommands().filter(|it| {
        !it.is_hide_set() && GROUPS.iter().all(|(_, names)| names.split(' ').all(|name| name != it.get_name()))
    });
    for command in others.filter(|_| groups == GROUPS) {
        let _ = writeln!(template, "  {:<12} {}", command.get_name(), command.get_about().cloned().unwrap_or_default());
    }
    program.help_template(format!("{template}\n{header}Options:{header:#}\n{{options}}{{after-help}}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_in_a_group_and_every_example_parses() {
        let program = crate::arguments::command();
        let mut commands: Vec<&str> =
            program.get_subcommands().filter(|it| !it.is_hide_set()).map(Command::get_name).collect();
        let mut listed: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| names.split(' ')).collect();
        commands.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, commands);
        for line in EXAMPLES.iter().copied().chain(seedbed_commands::help::example_lines()) {
            let (plain, quoted) = line.split_once(" '").map_or((line, None), |(plain, last)| (plain, Some(last)));
            let words =
                ["seedbed"].into_iter().chain(plain.split(' ')).chain(quoted.map(|it| it.trim_end_matches('\'')));
            assert_eq!(crate::parses(words.map(str::to_owned)), Ok(()), "{line}");
        }
    }
}
