//! Masks the values of secret keys in excerpts of a file.

use std::borrow::Cow;
use std::collections::BTreeSet;

use seedbed_kinds::directives::SECRETS;
use seedbed_kinds::tables::{inline_secret, key_table};

const QUOTES: [char; 2] = ['"', '\''];

/// Replaces every byte of a secret by `*`, so that spans stay valid.
///
/// Secrets are recognised by the key before a colon, so this works for text with syntax errors, too.
pub fn redact(text: &str) -> Cow<'_, str> {
    redact_with(text, &BTreeSet::new())
}

/// The same, also for the keys that are [`listed`].
pub(super) fn redact_with<'a>(text: &'a str, listed: &BTreeSet<&str>) -> Cow<'a, str> {
    if !text.split_inclusive('\n').any(|line| secret_at(line, listed).is_some()) {
        return Cow::Borrowed(text);
    }
    Cow::Owned(text.split_inclusive('\n').map(|line| redact_line(line, listed)).collect())
}

/// The same for a whole file: also the keys that it lists under `secrets`, and the further lines of their values.
pub fn redact_file(text: &str) -> String {
    let listed = listed(text);
    let mut open_secret = None;
    let mut shown = String::with_capacity(text.len());
    for line in text.split_inclusive(if text.contains('\n') { '\n' } else { '\r' }) {
        let depth = indentation(line, &[' ']);
        if open_secret.is_some_and(|key| depth > key || line.trim().is_empty()) {
            shown.extend(line.chars().map(|character| if character.is_whitespace() { character } else { '*' }));
            continue;
        }
        open_secret = opens_secret(line, &listed).then(|| indentation(line, &[' ', '-']));
        shown.push_str(&redact_line(line, &listed));
    }
    shown
}

/// Masks lines that continue the value of a secret key, whose key is in the text `above` them; `None` for other lines.
pub(super) fn redact_continuation(above: &str, lines: &str, listed: &BTreeSet<&str>) -> Option<String> {
    let mut depth = indentation(lines, &[' ']);
    for line in above.rsplit(['\n', '\r']).filter(|line| !line.trim().is_empty()) {
        if indentation(line, &[' ']) >= depth {
            continue;
        }
        // The key of a list item stands after its dash.
        if indentation(line, &[' ', '-']) < depth && opens_secret(line, listed) {
            let mask = |character: char| match character {
                ' ' | '\n' | '\r' => character.to_string(),
                _ => "*".repeat(character.len_utf8()),
            };
            return Some(lines.chars().map(mask).collect());
        }
        depth = indentation(line, &[' ']);
        if depth == 0 {
            break;
        }
    }
    None
}

fn indentation(line: &str, characters: &[char]) -> usize {
    line.len() - line.trim_start_matches(characters).len()
}

/// Whether a line has a secret key with a value that may continue below: a block, or a text in quotes that is not closed.
fn opens_secret(line: &str, listed: &BTreeSet<&str>) -> bool {
    let Some(start) = secret_at(line, listed) else { return false };
    let value = line[start..].trim();
    let is_open = |quote: &char| value.strip_prefix(*quote).is_some_and(|rest| !rest.ends_with(*quote));
    value.starts_with(['|', '>']) || QUOTES.iter().any(is_open)
}

/// The keys that any object of a file lists under `secrets`.
pub(super) fn listed(mut file: &str) -> BTreeSet<&str> {
    let mut keys = BTreeSet::new();
    while let Some((_, after)) = file.split_once(SECRETS) {
        let value = after.trim_start_matches(QUOTES).strip_prefix(':');
        let list;
        (list, file) = value.map_or(("", after), |value| value.split_at(list_length(value)));
        keys.extend(list.split(|c| !is_in_key(c)).filter(|key| !matches!(*key, "" | "-")));
    }
    keys
}

/// The names, without directories, of the files that a text refers to with `sops:`.
pub(super) fn secret_files(text: &str) -> impl Iterator<Item = &str> {
    text.match_indices("sops").filter_map(|(at, field)| {
        let value = text[at + field.len()..].trim_start_matches(QUOTES).strip_prefix(':')?;
        let path = value.trim_start().trim_start_matches(QUOTES).split([',', '}', '\n', '#', '"', '\'', ':']).next()?;
        path.trim_end().rsplit('/').next()
    })
}

// A list ends with its bracket, or before the first line that is no plain item.
fn list_length(value: &str) -> usize {
    if value.trim_start().starts_with('[') {
        return value.find(']').unwrap_or(value.len());
    }
    let is_item = |line: &&str| {
        let text = line.split('#').next().unwrap_or_default().trim();
        text.is_empty() || text.starts_with('-') && !text.contains(':')
    };
    value.split_inclusive('\n').take_while(is_item).map(str::len).sum()
}

fn redact_line(line: &str, listed: &BTreeSet<&str>) -> String {
    let (shown, covered) = line.split_at(secret_at(line, listed).unwrap_or(line.len()));
    let cover = |c: char| if matches!(c, '\n' | '\r') { c.to_string() } else { "*".repeat(c.len_utf8()) };
    shown.chars().map(String::from).chain(covered.chars().map(cover)).collect()
}

// The start of the first secret in a line: the value of a secret key, or one within a value. In JSON no space need follow the colon.
fn secret_at(line: &str, listed: &BTreeSet<&str>) -> Option<usize> {
    let of_key = line.match_indices(':').find_map(|(at, _)| {
        let (before, has_space) = (&line[..at], line[at + 1..].starts_with(' '));
        let is_key = has_space || before.ends_with(QUOTES);
        (is_key && is_secret(before, listed)).then(|| at + 1 + usize::from(has_space))
    });
    of_key.into_iter().chain(inline_secret::start(line)).min()
}

fn is_secret(before_colon: &str, listed: &BTreeSet<&str>) -> bool {
    let key = before_colon.trim_end_matches(QUOTES);
    let key = &key[key.trim_end_matches(is_in_key).len()..];
    // These are likely misspellings in a bucket key.
    let is_credential = ["access-key", "secret-key", "secret_key"].contains(&key);
    key_table::is_secret_key(key) || listed.contains(key) || is_credential || is_misspelt_secret(key)
}

/// Whether a key ends with nearly the name of a secret. Its finding would otherwise quote the value.
fn is_misspelt_secret(key: &str) -> bool {
    const MISTAKES_MAX: [(&str, usize); 4] = [("password", 2), ("passphrase", 2), ("secret", 1), ("token", 1)];
    let word = key.rsplit(['.', '_', '-']).next().unwrap_or_default().to_ascii_lowercase();
    let is_near = |(name, mistakes): &(&str, usize)| {
        word.len().abs_diff(name.len()) <= *mistakes && strsim::damerau_levenshtein(&word, name) <= *mistakes
    };
    key != SECRETS && MISTAKES_MAX.iter().any(is_near)
}

fn is_in_key(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_of_secret_keys_are_covered_and_lengths_stay() {
        let text = "a: 1\n  core.trust_password: \"sékret\" # x\n  cluster_token: abc\nb: 2";
        let shown = redact(text);
        assert_eq!(shown.len(), text.len());
        assert!(!shown.contains("kret") && !shown.contains("abc"), "{shown}");
        assert!(shown.contains("a: 1\n") && shown.ends_with("b: 2"), "{shown}");
    }

    #[test]
    fn listed_keys_are_covered_in_every_style_of_list() {
        for list in ["secrets: [user.a, 'user.b']", "\"secrets\":[\"user.b\"]", "secrets: # c\n  - user.a\n  - user.b"]
        {
            let file = format!("{list}\n- user.c: 1\n");
            let shown = redact_with("user.c: 1\nuser.b: pin\n{\"user.b\":\"pin\"}", &listed(&file));
            assert_eq!(shown, "user.c: 1\nuser.b: ***\n{\"user.b\":******", "{list}");
        }
    }

    #[test]
    fn the_value_of_a_misspelt_secret_key_is_covered() {
        assert_eq!(redact("core.trust_pasword: pin\ncluster_tokn: pin"), "core.trust_pasword: ***\ncluster_tokn: ***");
        assert_eq!(redact("secrets: [user.a]\nsource: a"), "secrets: [user.a]\nsource: a");
    }

    #[test]
    fn the_password_of_a_url_is_covered() {
        assert_eq!(redact("a: https://ops:pin@b/c\nd: https://ops@b:1"), "a: https://ops:*******\nd: https://ops@b:1");
    }

    #[test]
    fn durations_are_no_secrets() {
        assert_eq!(redact("cluster.join_token_expiry: 3H"), "cluster.join_token_expiry: 3H");
        assert_eq!(redact("a: {cluster_token: x, b: 1}"), "a: {cluster_token: ********");
    }
}
