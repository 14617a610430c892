//! Finds the secrets that are only a part of a value, as in a URL or a connection string.

use super::key_table::is_secret_key;
use super::value::url_password;

/// Where the first secret in a line begins: the password of a URL, or what follows a name such as `token=` or `"token":`.
pub fn start(line: &str) -> Option<usize> {
    let mut separators = line.match_indices(['=', ':']).map(|(at, _)| at);
    let assigned = separators.find_map(|at| assigned_secret(line, at));
    let password = url_password(line).map(|range| range.start);
    assigned.into_iter().chain(password).min()
}

/// Where the value after a separator begins, if the name before it is that of a secret.
fn assigned_secret(line: &str, separator: usize) -> Option<usize> {
    let before = &line[..separator];
    let before = if line[separator..].starts_with(':') { before.strip_suffix('"')? } else { before.trim_end() };
    let is_in_name = |letter: char| letter.is_ascii_alphanumeric() || "_-.".contains(letter);
    let name = before[before.trim_end_matches(is_in_name).len()..].to_ascii_lowercase().replace('-', "_");
    let value = line[separator + 1..].trim_start();
    // In a shell, `PWD` is a directory.
    let is_short_password = name == "pwd" && !value.starts_with('/');
    let is_named = is_secret_key(&name) || name.ends_with("apikey") || is_short_password;
    let has_value = !value.is_empty() && !value.starts_with(['&', ';']);
    (is_named && has_value).then_some(line.len() - value.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_found_by_its_name_or_its_place_in_a_url() {
        for line in [
            "https://example.org/hook?token=hush",
            "https://example.org/?page=2&Access-Token=hush",
            "https://example.org/?apikey=hush",
            "https://ops:hush@example.org",
            "host=db password=hush",
            "host=db password = hush",
            "Server=db;Pwd=hush",
            r#"{"password":hush}"#,
            "lxc.environment=DB_PASSWORD=hush",
        ] {
            assert_eq!(start(line), line.find("hush"), "{line}");
        }
        for line in [
            "https://example.org/?page=2",
            "token=&page=2",
            "token_expiry=3H",
            "keymap=de",
            "PWD=/srv",
            "password",
            "=",
        ] {
            assert_eq!(start(line), None, "{line}");
        }
    }
}
