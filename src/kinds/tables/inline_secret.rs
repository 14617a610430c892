//! Finds the secrets that are only a part of a value, as in a URL or a connection string.

use super::key_table::is_secret_key;
use super::value::url_password;

/// Where the first secret in a line begins: the password of a URL, or what follows a name such as `token=`.
pub fn start(line: &str) -> Option<usize> {
    let is_in_name = |letter: char| letter.is_ascii_alphanumeric() || "_-.".contains(letter);
    let assigned = line.match_indices('=').find_map(|(at, _)| {
        let before = &line[..at];
        let name = &before[before.trim_end_matches(is_in_name).len()..];
        let name = name.to_ascii_lowercase().replace('-', "_");
        let is_named = is_secret_key(&name) || name.ends_with("apikey");
        let has_value = line[at + 1..].starts_with(|letter: char| !letter.is_whitespace() && !"&;".contains(letter));
        (is_named && has_value).then_some(at + 1)
    });
    let password = url_password(line).map(|range| range.start);
    assigned.into_iter().chain(password).min()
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
            "lxc.environment=DB_PASSWORD=hush",
        ] {
            assert_eq!(start(line), line.find("hush"), "{line}");
        }
        for line in ["https://example.org/?page=2", "token=&page=2", "token_expiry=3H", "keymap=de", "password", "="] {
            assert_eq!(start(line), None, "{line}");
        }
    }
}
