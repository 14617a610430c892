//! Texts that stand in the place of a secret. Everybody knows them, so none may become a secret.

/// What LXD and Seedbed show for a secret of the server configuration. Given back, it keeps the stored value.
pub const DUMPED: &str = "true";

/// The marks around the name of a value in a template.
const BRACKETS: [[&str; 2]; 3] = [["<", ">"], ["{{", "}}"], ["__", "__"]];
/// Whole values.
const VALUES: [&str; 3] = [DUMPED, "false", "(secret)"];
/// These are too long to be in a password by chance.
const PARTS: [&str; 5] = ["changeme", "change_me", "change-me", "placeholder", "redacted"];

/// Whether a text is the output for a hidden value, or the mark of an unfilled template.
pub fn is_placeholder(text: &str) -> bool {
    let text = text.trim().to_ascii_lowercase();
    let is_bracketed = BRACKETS.iter().any(|[open, close]| text.starts_with(open) && text.ends_with(close));
    let is_reminder = text.split(|letter: char| !letter.is_ascii_alphanumeric()).next() == Some("todo");
    is_bracketed || is_reminder || VALUES.contains(&text.as_str()) || PARTS.iter().any(|part| text.contains(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_and_hidden_values_are_recognised_and_passwords_are_not() {
        for left in ["true", "True", "<ChangeMe>", "PLACEHOLDER-PASSWORD", "{{ secret }}", "__PW__", "TODO: ask"] {
            assert!(is_placeholder(left), "{left}");
        }
        for chosen in ["sekret", "trueblue", "a<b", "<k3!x9", "__9fQ", "mastodon", "password"] {
            assert!(!is_placeholder(chosen), "{chosen}");
        }
    }
}
