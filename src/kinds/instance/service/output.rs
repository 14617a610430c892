//! The output of a guest's command as a status may show it: one short line, without the secrets of the instance. Pure.

use std::cmp::Reverse;

use super::files::DeclaredFile;
use crate::device::unsupported::ENVIRONMENT;
use crate::instance::InstanceSpec;
use crate::instance::expand::expand;
use crate::registry::Local;
use crate::secrets;
use crate::tables::key_table::is_secret_key;
use seedbed_host::ObservedContainer;
use seedbed_host::health::CheckFailure;
use seedbed_model::{Config, Spec, printable};

/// How much of the end is shown.
const CHARACTERS_MAX: usize = 300;
/// Shorter values may be part of any text.
const VALUE_BYTES_MIN: usize = 4;
/// The same for the words in a secret, such as the password in a line of a file.
const WORD_BYTES_MIN: usize = 8;

/// [`shown`] for an instance on its member. The earlier values of its variables are not known, so they could not be masked.
pub(super) fn of_member(
    failure: &CheckFailure,
    local: &Local<InstanceSpec>,
    container: Option<&ObservedContainer>,
) -> String {
    let has_earlier_values = container.is_some_and(|it| it.needs_restart.iter().any(|part| part == "environment"));
    if has_earlier_values && !failure.output.trim().is_empty() {
        return format!("{} (no output is shown until its restart: it runs with earlier variables)", failure.cause);
    }
    let config = expand(&local.spec, &local.inputs).config;
    shown(failure, &secret_values(local.spec.files.values(), &config, local.declared.as_ref()))
}

/// The values that must not be shown. All variables count, because a member does not read what profiles mark as secret.
pub fn secret_values<'a>(
    files: impl Iterator<Item = &'a DeclaredFile>,
    config: &Config,
    declared: Option<&Spec>,
) -> Vec<String> {
    let is_marked = |key: &str| declared.into_iter().flat_map(secrets::marked).any(|name| name == key);
    let of_keys = config.iter().filter(|(key, _)| key.starts_with(ENVIRONMENT) || is_secret_key(key) || is_marked(key));
    files
        .filter_map(|file| Some(file.secret.as_ref()?.reveal().to_owned()))
        .chain(of_keys.map(|(_, value)| value.clone()))
        .collect()
}

/// The cause of a failure, and the end of its output.
pub fn shown(failure: &CheckFailure, secrets: &[String]) -> String {
    let lines =
        secrets.iter().flat_map(|secret| secret.lines()).map(str::trim).filter(|line| line.len() >= VALUE_BYTES_MIN);
    let is_separator = |letter: char| letter.is_whitespace() || "=:;,@\"'".contains(letter);
    let words =
        secrets.iter().flat_map(|secret| secret.split(is_separator)).filter(|word| word.len() >= WORD_BYTES_MIN);
    let mut hidden: Vec<&str> = lines.chain(words).collect();
    hidden.sort_by_key(|text| Reverse(text.len()));
    let masked = hidden.into_iter().fold(failure.output.clone(), |output, text| output.replace(text, "(secret)"));
    let line = masked.split_whitespace().collect::<Vec<_>>().join(" ");
    match line.char_indices().rev().nth(CHARACTERS_MAX) {
        _ if line.is_empty() => failure.cause.clone(),
        Some((start, _)) => format!("{}: …{}", failure.cause, printable(&line[start..])),
        None => format!("{}: {}", failure.cause, printable(&line)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_masked_by_line_and_by_word_before_the_output_is_cut() {
        let secrets = ["user=app\npassword=correct-horse\n".to_owned()];
        let of = |output: String| shown(&CheckFailure { cause: "it failed".to_owned(), output }, &secrets);
        assert_eq!(
            of("user=app\n`correct-horse` is wrong\x1b\n".to_owned()),
            "it failed: (secret) `(secret)` is wrong\\u{1b}"
        );
        assert!(!of(format!("correct-horse{}", "x".repeat(CHARACTERS_MAX - 5))).contains("horse"));
        assert_eq!(of(" \n".to_owned()), "it failed");
    }
}
