//! Shows values in a plan: in one line, and as a diff of several lines with its secrets masked.

use similar::{ChangeTag, TextDiff};

use super::change::{FieldChange, PlannedChange};
use crate::kinds::tables::key_table::SECRET_WORDS;

/// More lines of one diff are only counted.
const LINES_MAX: usize = 40;
/// Larger values are not compared, because the time for that grows with the square of their lines.
const COMPARED_LINES_MAX: usize = 5_000;
const MASK: &str = "(secret)";
/// Public keys decide who may log in, so a reviewer has to see them.
const PUBLIC_WORDS: [&str; 2] = ["ssh_authorized_keys", "ssh-authorized-keys"];

/// The lines that show the diffs of an existing object's values of several lines.
pub fn of(change: &PlannedChange) -> Vec<(ChangeTag, String)> {
    let is_shown = |field: &&FieldChange| change.precondition.is_some() && !field.path.contains("environment.");
    let mut shown = Vec::new();
    for field in change.fields.iter().filter(is_shown) {
        let lines = lines(field.before.as_deref().unwrap_or_default(), field.after.as_deref().unwrap_or_default());
        shown.extend(lines.first().map(|_| (ChangeTag::Equal, format!("{}:", visible(&field.path)))));
        shown.extend(lines.iter().take(LINES_MAX).map(|(tag, line)| (*tag, format!("  {}", visible(line).trim_end()))));
        if lines.len() > LINES_MAX {
            shown.push((
                ChangeTag::Equal,
                format!("  and {} more lines; --format json has all", lines.len() - LINES_MAX),
            ));
        }
    }
    shown
}

/// The changed lines with one line of context. The real lines are compared, so that a changed secret shows as a change.
fn lines(before: &str, after: &str) -> Vec<(ChangeTag, String)> {
    let (old, new): (Vec<&str>, Vec<&str>) = (before.lines().collect(), after.lines().collect());
    if !(2..=COMPARED_LINES_MAX).contains(&old.len().max(new.len())) {
        return Vec::new();
    }
    let (old_shown, new_shown, diff) = (masked(&old), masked(&new), TextDiff::from_slices(&old, &new));
    let operations: Vec<_> = diff.grouped_ops(1).into_iter().flatten().collect();
    let line = |change: similar::Change<&str>| {
        let (old, new) = (change.old_index().map(|at| &old_shown[at]), change.new_index().map(|at| &new_shown[at]));
        // An unchanged line may be below a secret key on one side only.
        let shown = [old, new].into_iter().flatten().max_by_key(|line| line.ends_with(MASK))?;
        Some((change.tag(), format!("{} {shown}", change.tag())))
    };
    operations.iter().flat_map(|operation| diff.iter_changes(operation)).filter_map(line).collect()
}

/// A line with a secret word is masked, and so is the block below it.
fn masked(lines: &[&str]) -> Vec<String> {
    // The indentation of the secret key whose block is open, and whether a PEM block is open.
    let (mut block, mut is_in_pem) = (None, false);
    let mask = |line: &&str| {
        let content = line.trim_start();
        let indent = line.len() - content.len();
        let is_below = |key: &usize| content.is_empty() || indent > *key || indent == *key && content.starts_with("- ");
        block = block.filter(is_below);
        let is_hidden = is_in_pem || block.is_some();
        is_in_pem = (is_in_pem || content.contains("-----BEGIN")) && !content.contains("-----END");
        if is_hidden && !content.is_empty() {
            return format!("{}{MASK}", &line[..indent]);
        }
        let Some(start) = secret_start(line) else { return (*line).to_owned() };
        block = Some(line.len() - line.trim_start_matches([' ', '-']).len());
        format!("{} {MASK}", line[..start].trim_end())
    };
    lines.iter().map(mask).collect()
}

/// Where the secret part of a line begins. A command, which may have it anywhere, is masked whole.
fn secret_start(line: &str) -> Option<usize> {
    let lower = PUBLIC_WORDS.iter().fold(line.to_ascii_lowercase(), |text, word| text.replace(word, ""));
    let has_user = lower.split_once("://").is_some_and(|(_, rest)| rest.contains('@'));
    if !has_user && !SECRET_WORDS.iter().any(|word| lower.contains(word)) {
        return None;
    }
    let start = line.len() - line.trim_start_matches([' ', '-']).len();
    let name = line[start..].find(|letter: char| !letter.is_ascii_alphanumeric() && !"_-.".contains(letter));
    let separator = name.map(|end| start + end).filter(|end| line[*end..].starts_with([':', '=']));
    Some(separator.map_or(start, |at| at + 1))
}

/// A value in one line. Long values and values with several lines are shown by their size, because a plan is read line by line.
pub fn value(path: &str, text: Option<&str>) -> String {
    const CHARACTERS_MAX: usize = 60;
    let Some(text) = text else { return "(none)".to_owned() };
    let text = &visible(text);
    let lines = text.trim_end().lines().count();
    if lines > 1 {
        return format!("({lines} lines)");
    }
    let text = &if path.ends_with("-data") { masked(&[text]).concat() } else { text.clone() };
    if text.chars().count() <= CHARACTERS_MAX {
        return text.trim_end().to_owned();
    }
    let start: String = text.chars().take(CHARACTERS_MAX - 1).collect();
    format!("{start}…")
}

/// Escapes control characters and invisible characters; line ends stay.
fn visible(text: &str) -> String {
    let is_hidden = |letter: char| {
        letter.is_control() && letter != '\n' && letter != '\t'
            || matches!(letter, '\u{ad}' | '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}')
            || matches!(letter, '\u{2060}'..='\u{206f}' | '\u{feff}')
    };
    let written = |letter: char| {
        if is_hidden(letter) { letter.escape_unicode().to_string() } else { letter.to_string() }
    };
    text.chars().map(written).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(before: &str, after: &str) -> Vec<String> {
        lines(before, after).into_iter().map(|(_, line)| line).collect()
    }

    #[test]
    fn what_a_terminal_would_obey_is_written_out() {
        assert_eq!(value("a", Some("a\u{2028}b\u{1b}[2Jc\u{200b}")), "a\\u{2028}b\\u{1b}[2Jc\\u{200b}");
        assert_eq!(value("a", Some("Grüße, 東京")), "Grüße, 東京");
        assert_eq!(value("a", Some("one\ntwo\n")), "(2 lines)");
        assert_eq!(value("config.cloud-init.user-data", Some("password: hunter2")), "password: (secret)");
    }

    #[test]
    fn changed_lines_are_shown_with_their_neighbours() {
        let before = "#cloud-config\nssh_authorized_keys:\n- ssh-ed25519 AAAA\npackages:\n- nginx\n";
        let after = before.replace("AAAA", "BBBB");
        assert_eq!(
            shown(before, &after),
            ["  ssh_authorized_keys:", "- - ssh-ed25519 AAAA", "+ - ssh-ed25519 BBBB", "  packages:"]
        );
        assert_eq!(shown("one line", "another"), [""; 0]);
    }

    #[test]
    fn secrets_are_masked_and_still_show_as_changed() {
        for text in [
            "a: b\npassword: hunter2",
            "users:\n- name: a\n  plain_text_passwd: hunter2",
            "chpasswd:\n  list: |\n    root:hunter2",
            "chpasswd:\n- root:hunter2",
            "content: |\n  -----BEGIN RSA THING-----\n  hunter2\n  -----END RSA THING-----",
            "runcmd:\n- echo root:hunter2 | chpasswd",
            "runcmd:\n- git clone https://me:hunter2@example.org/a",
            "#!/bin/sh\nAPI_TOKEN=hunter2",
        ] {
            let diff = shown(text, &text.replace("hunter2", "hunter3")).join("\n");
            assert!(!diff.contains("hunter") && diff.contains("\n+ ") && diff.contains(MASK), "{diff}");
        }
    }
}
