//! Shows edits of files without their secrets. Pure.

use std::collections::BTreeSet;

use similar::{ChangeTag, TextDiff, udiff::UnifiedHunkHeader};

use seedbed_manifest::edit::file::FileEdit;
use seedbed_manifest::report::redact::redact_file;
use seedbed_model::text_file;
use seedbed_plan::masked_text::{self, MASK};

const CONTEXT_LINES: usize = 2;

/// The edits as a unified diff. A line that may have a secret is masked, also as context.
pub fn unified(files: &[FileEdit]) -> String {
    let mut shown = String::new();
    for FileEdit { path, before, after } in files {
        let old_path = if before.is_some() { path } else { "/dev/null" };
        shown += &format!("--- {old_path}\n+++ {path}\n");
        let before = before.as_deref().unwrap_or_default();
        let old = lines(before);
        let new = lines(after);
        let mut old_masked = masked_lines(before);
        let mut new_masked = masked_lines(after);
        // An edit can make a value secret, by correcting its key or the list of secrets.
        let hidden_before = hidden_words(&old, &old_masked);
        let hidden_after = hidden_words(&new, &new_masked);
        let hidden_on_one_side: BTreeSet<&str> = hidden_before.symmetric_difference(&hidden_after).copied().collect();
        mask_words(&mut old_masked, &hidden_on_one_side);
        mask_words(&mut new_masked, &hidden_on_one_side);
        let diff = TextDiff::from_slices(&old, &new);
        for hunk in diff.grouped_ops(CONTEXT_LINES) {
            shown += &format!("{}\n", UnifiedHunkHeader::new(&hunk));
            for change in hunk.iter().flat_map(|operation| diff.iter_changes(operation)) {
                let masked = match change.old_index() {
                    Some(index) => old_masked.get(index),
                    None => change.new_index().and_then(|index| new_masked.get(index)),
                };
                let sign = match change.tag() {
                    ChangeTag::Equal => ' ',
                    ChangeTag::Delete => '-',
                    ChangeTag::Insert => '+',
                };
                shown += &format!("{sign}{}\n", masked.map_or(MASK, String::as_str));
            }
        }
    }
    shown
}

fn words(line: &str) -> impl Iterator<Item = &str> {
    let is_separator = |character: char| character.is_whitespace() || "{}[],:\"'".contains(character);
    line.split(is_separator).filter(|word| word.contains(char::is_alphanumeric))
}

/// The words that masking has removed.
fn hidden_words<'a>(lines: &[&'a str], masked: &[String]) -> BTreeSet<&'a str> {
    let mut hidden = BTreeSet::new();
    for (line, shown) in lines.iter().zip(masked).filter(|(line, shown)| *line != shown) {
        hidden.extend(words(line).filter(|word| !words(shown).any(|kept| kept == *word)));
    }
    hidden
}

/// Masks each value that has one of these words.
fn mask_words(lines: &mut [String], hidden: &BTreeSet<&str>) {
    for line in lines {
        let indentation = line.len() - line.trim_start().len();
        let start = line.find(": ").map_or(indentation, |colon| colon + 2);
        if words(&line[start..]).any(|word| hidden.contains(word)) {
            line.replace_range(start.., MASK);
        }
    }
}

/// Whether one of the lines of a text that these bytes touch may have a secret.
pub fn has_secret(text: &str, bytes: std::ops::Range<usize>) -> bool {
    let line_of = |at: usize| lines(&format!("{}.", &text[..at])).len() - 1;
    let pairs = lines(text).into_iter().zip(masked_lines(text));
    pairs.take(line_of(bytes.end) + 1).skip(line_of(bytes.start)).any(|(line, masked)| line != masked)
}

fn lines(text: &str) -> Vec<&str> {
    let text = text_file::without_mark(text);
    if text.contains('\n') { text.lines().collect() } else { text.split_terminator('\r').collect() }
}

/// Masks by the rules of findings, and then by those of plans.
fn masked_lines(text: &str) -> Vec<String> {
    let without_environment = |line: &str| {
        let key = line.find("environment.")?;
        Some(format!("{} {MASK}", &line[..=key + line[key..].find(':')?]))
    };
    let redacted = redact_file(text);
    let redacted: Vec<String> = lines(text).into_iter().zip(lines(&redacted)).map(without_length).collect();
    let masked = masked_text::masked(&Vec::from_iter(redacted.iter().map(String::as_str)));
    let mut below_variable = None;
    let mut shown = Vec::new();
    for line in masked {
        let indentation = line.len() - line.trim_start().len();
        if below_variable.is_some_and(|key| indentation > key || line.trim().is_empty()) {
            shown.push(if line.trim().is_empty() { line } else { format!("{:indentation$}{MASK}", "") });
            continue;
        }
        let hidden = without_environment(&line);
        below_variable = hidden.as_ref().map(|_| line.len() - line.trim_start_matches([' ', '-']).len());
        shown.push(hidden.unwrap_or(line));
    }
    shown
}

/// A finding covers each byte of a secret, so that its spans stay valid. A diff need not show the length.
fn without_length((line, redacted): (&str, &str)) -> String {
    match line.char_indices().zip(redacted.chars()).find(|((_, own), shown)| own != shown) {
        Some(((start, _), _)) => format!("{}{MASK}", &line[..start]),
        None => line.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_that_an_edit_makes_secret_is_masked_on_both_sides() {
        for (before, wrong, right) in [
            ("config:\n  core.trust_pw: hidden\n", "pw", "password"),
            ("config: {core.trust_pw: hidden}\n", "pw", "password"),
            ("secrts: [user.pin]\nconfig:\n  user.pin: hidden\n", "secrts", "secrets"),
        ] {
            let after = before.replace(wrong, right);
            let shown = unified(&[FileEdit { path: "a.yaml".to_owned(), before: Some(before.to_owned()), after }]);
            assert!(shown.contains(MASK) && !shown.contains("hidden") && !shown.contains('*'), "{shown}");
        }
    }

    #[test]
    fn the_context_of_an_edit_shows_no_secret() {
        let secrets = [
            "core.trust_password: hidden",
            "environment.A: hidden",
            "environment.A: |\n    hidden",
            "user.pin: |\n    hidden",
            "user.url: https://a:hidden@example.org",
        ];
        for secret in secrets {
            let before = format!("secrets: [user.pin]\nconfig:\n  {secret}\n  limits.cpu: 1\n");
            let after = before.replace("cpu: 1", "cpu: 2");
            let shown = unified(&[FileEdit { path: "a.yaml".to_owned(), before: Some(before.clone()), after }]);
            assert!(shown.ends_with("\n-  limits.cpu: 1\n+  limits.cpu: 2\n") && !shown.contains("hidden"), "{shown}");
            let has_secret_at = |word: &str| before.find(word).is_some_and(|at| has_secret(&before, at..at + 1));
            assert!(has_secret_at("hidden") && !has_secret_at("limits"), "{secret}");
        }
    }
}
