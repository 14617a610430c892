//! Shows values in a plan: in one line, and as a diff of several lines with its secrets masked.

use similar::{ChangeTag, TextDiff};

use super::change::{FieldChange, PlannedChange};
use super::diff::fields::{is_list_of_entries, is_variable};
use super::headline::count_of;
use super::masked_text::{COMPARED_LINES_MAX, MASK, is_user_data, masked};
use seedbed_model::FieldPath;

/// More lines of one diff are only counted.
const LINES_MAX: usize = 40;

/// The lines that show the diffs of lists of entries, and of an existing object's values of several lines.
pub fn of(change: &PlannedChange) -> Vec<(ChangeTag, String)> {
    of_fields(&change.fields, change.precondition.is_some())
}

/// The same for the fields of an object, which is new unless it `exists`.
pub fn of_fields(fields: &[FieldChange], exists: bool) -> Vec<(ChangeTag, String)> {
    let is_shown =
        |field: &&FieldChange| is_list_of_entries(&field.path) || exists && (field.secret || !is_variable(&field.path));
    let mut shown = Vec::new();
    for field in fields.iter().filter(is_shown) {
        let [before, after] = [&field.before, &field.after].map(|text| text.as_deref().unwrap_or_default());
        let lines = if is_list_of_entries(&field.path) {
            diff(before, after, true)
        } else {
            lines(before, after, field.secret)
        };
        shown.extend(lines.first().map(|_| (ChangeTag::Equal, format!("{}:", visible(field.path.as_str())))));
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

/// The diff of a text. A single line is shown beside its key instead.
fn lines(before: &str, after: &str, shows_secrets: bool) -> Vec<(ChangeTag, String)> {
    let has_several = [before, after].iter().any(|text| text.lines().nth(1).is_some());
    if has_several { diff(before, after, shows_secrets) } else { Vec::new() }
}

/// The changed lines with one line of context. The real lines are compared, so that a changed secret shows as a change.
fn diff(before: &str, after: &str, shows_secrets: bool) -> Vec<(ChangeTag, String)> {
    let (old, new): (Vec<&str>, Vec<&str>) = (before.lines().collect(), after.lines().collect());
    if old.len().max(new.len()) > COMPARED_LINES_MAX {
        return Vec::new();
    }
    let shown =
        |lines: &[&str]| if shows_secrets { lines.iter().map(|it| (*it).to_owned()).collect() } else { masked(lines) };
    let (old_shown, new_shown, diff) = (shown(&old), shown(&new), TextDiff::from_slices(&old, &new));
    let operations: Vec<_> = diff.grouped_ops(1).into_iter().flatten().collect();
    let line = |change: similar::Change<&str>| {
        let (old, new) = (change.old_index().map(|at| &old_shown[at]), change.new_index().map(|at| &new_shown[at]));
        // An unchanged line may be below a secret key on one side only.
        let shown = [old, new].into_iter().flatten().max_by_key(|line| line.ends_with(MASK))?;
        Some((change.tag(), format!("{} {shown}", change.tag())))
    };
    operations.iter().flat_map(|operation| diff.iter_changes(operation)).filter_map(line).collect()
}

/// A value in one line. Long values and values with several lines are shown by their size, because a plan is read line by line.
pub fn value(path: &FieldPath, text: Option<&str>) -> String {
    const CHARACTERS_MAX: usize = 60;
    let Some(text) = text else { return "(none)".to_owned() };
    let text = &visible(text);
    let lines = text.trim_end().lines().count();
    if is_list_of_entries(path) {
        return format!("({})", count_of(lines, "entry", "entries"));
    }
    if lines > 1 {
        return format!("({lines} lines)");
    }
    let text =
        &if is_user_data(path.as_str()) && !text.contains(MASK) { masked(&[text]).concat() } else { text.clone() };
    // As in the lists of images.
    if *path == seedbed_kinds::directives::IMAGE && seedbed_kinds::instance::is_fingerprint(text) {
        return text[..12].to_owned();
    }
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
        lines(before, after, false).into_iter().map(|(_, line)| line).collect()
    }

    #[test]
    fn what_a_terminal_would_obey_is_written_out() {
        assert_eq!(
            value(&FieldPath::parse("a"), Some("a\u{2028}b\u{1b}[2Jc\u{200b}")),
            "a\\u{2028}b\\u{1b}[2Jc\\u{200b}"
        );
        assert_eq!(value(&FieldPath::parse("a"), Some("Grüße, 東京")), "Grüße, 東京");
        assert_eq!(value(&FieldPath::parse("a"), Some("one\ntwo\n")), "(2 lines)");
        assert_eq!(
            value(&FieldPath::parse("config.cloud-init.user-data"), Some("password: hunter2")),
            "password: (secret)"
        );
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
