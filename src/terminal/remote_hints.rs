//! Gives the commands in hints the `--remote` and the program's name of this process, so that they can be typed as printed.
//!
//! Most hints are written by code that does not know how the user has named the server, or by the server itself. So a command is
//! recognised by its form: `seedbed …` in backticks, at the start of a line, or after a colon, a semicolon or a word such as "see".

use std::borrow::Cow;
use std::sync::OnceLock;

use seedbed_model::program;

static OPTIONS: OnceLock<String> = OnceLock::new();
static OWN_COMMANDS: OnceLock<fn(&str) -> bool> = OnceLock::new();

const PROGRAM: &str = "seedbed ";

/// The words that may precede a command, beside punctuation.
const LEADS: [&str; 5] = ["see", "with", "or", "and", "run"];

/// The words with which a sentence goes on after a command.
const SEQUELS: [&str; 9] = ["and", "or", "says", "lists", "prints", "defines", "shows", "first", "for"];

/// The words after a command that is to be typed on a certain machine.
const PLACES: [&str; 3] = ["on", "there", "here"];

/// The commands that act on the machine where they are typed, or on none.
const LOCAL: [&str; 14] = [
    "daemon",
    "sandbox",
    "init",
    "explain",
    "schema",
    "remote add",
    "remote list",
    "remote remove",
    "cluster join",
    "cluster edit",
    "cluster renumber",
    "cluster list-database",
    "cluster recover-from-quorum-loss",
    "--help",
];

/// Declares the arguments that name the server of this process.
pub fn declare(arguments: &[String]) {
    OPTIONS.get_or_init(|| arguments.iter().map(|argument| format!(" {}", shell_word(argument))).collect());
}

/// Declares which commands a program has that is not `seedbed`. Hints call the full program only for the others.
pub fn declare_commands(has_command: fn(&str) -> bool) {
    OWN_COMMANDS.get_or_init(|| has_command);
}

/// The text with `--remote` in each of its commands, for a process that talks to several servers.
pub fn for_remote(text: &str, remote: &str) -> String {
    let options = format!(" --remote {}", shell_word(remote));
    text.split_inclusive('\n').map(|line| in_line(line, &options, &|_| None)).collect()
}

/// The text with the declared arguments in each of its commands. It must be advice: values and quoted files have to stay as they are.
pub fn with_remote(text: &str) -> Cow<'_, str> {
    if !text.contains(PROGRAM) || (OPTIONS.get().is_none() && OWN_COMMANDS.get().is_none()) {
        return Cow::Borrowed(text);
    }
    let options = OPTIONS.get().map_or("", String::as_str);
    let own_program =
        |command: &str| OWN_COMMANDS.get().is_some_and(|has_command| has_command(command)).then(program::name);
    text.split_inclusive('\n').map(|line| in_line(line, options, &own_program)).collect()
}

fn shell_word(word: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_./:@%+=,".contains(letter);
    if !word.is_empty() && word.chars().all(is_plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', "'\\''"))
    }
}

/// `own_program` gives the name of this program for a command that it has.
fn in_line(line: &str, options: &str, own_program: &dyn Fn(&str) -> Option<&'static str>) -> String {
    let (mut result, mut copied) = (String::new(), 0);
    for (start, _) in line.match_indices(PROGRAM) {
        if start < copied || !leads_to_command(&line[..start]) {
            continue;
        }
        let end = start + command_length(&line[start..]);
        let arguments = line.get(start + PROGRAM.len()..end).unwrap_or_default();
        let begins_with =
            |words: &&str| arguments.strip_prefix(words).is_some_and(|it| it.is_empty() || it.starts_with(' '));
        let next_word = line[end..].trim_start_matches(['`', ' ']).split([' ', ',', '.', ';', '\n']).next();
        let is_elsewhere = next_word.is_some_and(|word| PLACES.contains(&word));
        let command = arguments.split(' ').next().filter(|_| !is_elsewhere);
        if let Some(name) = command.and_then(own_program) {
            result.extend([&line[copied..start], name, " "]);
            copied = start + PROGRAM.len();
        }
        let is_local = LOCAL.iter().any(begins_with) || is_elsewhere;
        if !is_local && !arguments.is_empty() && !arguments.contains("--remote") {
            result.extend([&line[copied..end], options]);
            copied = end;
        }
    }
    result + &line[copied..]
}

/// Whether a command for the user's own terminal may follow this text. One after "on MEMBER:" is for that member.
fn leads_to_command(before: &str) -> bool {
    let mut words = before.split_whitespace().rev();
    let Some(last) = words.next() else { return true };
    if last.ends_with(':') && words.next().is_some_and(|word| word == "on") {
        return false;
    }
    before.ends_with(['`', '('])
        || (before.ends_with(' ') && (last.ends_with([':', ';', ',', '·']) || LEADS.contains(&last)))
}

/// The length of the command at the start of a text, up to the place where further options belong.
fn command_length(text: &str) -> usize {
    // A control character ends the line, or a colour.
    let text = text.split(|letter: char| letter == '`' || letter.is_control()).next().unwrap_or_default();
    let (mut end, mut before_option, mut is_quoted) = (0, None, false);
    for word in text.split(' ') {
        let start = if end == 0 { 0 } else { end + 1 };
        if !is_quoted && (SEQUELS.contains(&word) || ["", "·", "--"].contains(&word) || word.starts_with('(')) {
            // The word may also be the value of the option before it.
            return before_option.filter(|_| SEQUELS.contains(&word)).unwrap_or(end);
        }
        if !is_quoted && PLACES.contains(&word.trim_end_matches(['.', ',', ';'])) && before_option.is_none() {
            return end;
        }
        is_quoted ^= word.matches('\'').count() % 2 == 1;
        let bare = word.trim_end_matches(['.', ',', ';', ')']);
        // `.` and `..` are paths.
        let bare = if bare.is_empty() || bare.ends_with('/') { word.trim_end_matches([',', ';', ')']) } else { bare };
        if !is_quoted && bare.len() < word.len() {
            return start + bare.len();
        }
        before_option = word.starts_with('-').then_some(end);
        end = start + word.len();
    }
    end
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `^` marks where the options belong.
    #[test]
    fn options_go_to_the_end_of_each_command_for_the_server() {
        for marked in [
            "list all objects: seedbed status^\n",
            "  seedbed status --watch^ · seedbed plan FILE^ · lxc cluster list",
            "the result is unknown: check it with `seedbed status^`",
            "To keep it: seedbed confirm^. To roll it back now: seedbed confirm --revert^",
            "to take it away: seedbed adopt profile/a --release^, or apply with --take-over",
            "or by hand: seedbed stop a^; seedbed rebuild 'a, b. c' a^",
            "in a copy of them: seedbed apply . --source site^",
            "revoke some (seedbed cluster revoke-token^)",
            "seedbed status^ says why",
            "to move it: seedbed move a^ --target first",
            "to try it: seedbed exec a^ -- ls",
            "to remove it: seedbed remote release^\u{1}",
            "to resume it: seedbed start 東京^",
            "then: seedbed remote add NAME https://HOST:PORT --token TOKEN",
            "next: seedbed export --remote other",
            "start it with `seedbed daemon`",
            "on node2: seedbed doctor",
            "check with `seedbed cluster list` there, or see seedbed status there. To take",
            "another seedbed daemon uses it; the cluster runs seedbed bc97785; see /usr/bin/seedbed status: seedbed ",
        ] {
            let line = in_line(&marked.replace('^', ""), " --remote lxd", &|_| None);
            assert_eq!(line, marked.replace('^', " --remote lxd"));
        }
    }

    /// `~` marks where the name of the small program ends.
    #[test]
    fn the_small_program_names_itself_for_the_commands_that_it_has() {
        let own_program = |command: &str| ["status", "remote"].contains(&command).then_some("seedbed-lite");
        for marked in [
            "see seedbed~ status^ · seedbed list^ · `seedbed~ status --watch^`",
            "then: seedbed~ remote add NAME URL",
            "next: seedbed~ status --remote other",
            "on node2: seedbed status",
            "see seedbed status there",
            "start it with `seedbed daemon`; seedbed ",
        ] {
            let line = in_line(&marked.replace(['^', '~'], ""), " --remote lxd", &own_program);
            assert_eq!(line, marked.replace('^', " --remote lxd").replace('~', "-lite"));
        }
    }

    #[test]
    fn a_shell_reads_an_argument_as_it_was_given() {
        for word in ["lxd", "https://[::1]:8443", "/run/my dir/it's $HOME", ""] {
            let script = format!("printf '<%s>' {}", shell_word(word));
            let shell = std::process::Command::new("sh").args(["-c", &script]).output().expect("it runs");
            assert_eq!(String::from_utf8_lossy(&shell.stdout), format!("<{word}>"));
        }
    }
}
