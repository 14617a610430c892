//! Reports placeholders in place of secrets: unfilled templates, and the output of `lxd init --dump` for hidden values.

use crate::set::object_set::{ObjectSet, SetObject};
use seedbed_kinds::Spot;
use seedbed_kinds::tables::key_table;
use seedbed_model::{Code, Finding};

/// Warns about every secret key with a placeholder as its value.
pub fn check(set: &mut ObjectSet<'_>) {
    set.findings.extend(set.objects.values().flat_map(of_object));
}

fn of_object(found: &SetObject<'_>) -> Vec<Finding> {
    let config = found.declared.spec.config_entries();
    let left = config.filter(|(key, value)| key_table::is_secret_key(key) && is_placeholder(value));
    left.map(|(key, _)| finding(key).at(found.place(&["config".to_owned(), key.to_owned()], Spot::Key))).collect()
}

/// Whether a secret is a placeholder. Missing variables are reported for all keys by another rule.
pub fn is_placeholder(secret: &str) -> bool {
    const WORDS: [&str; 6] = ["changeme", "change_me", "change-me", "placeholder", "todo", "redacted"];
    const MARKS: [&str; 4] = ["<", "{{", "__", "(secret)"];
    let lower = secret.to_ascii_lowercase();
    let is_marked = MARKS.iter().any(|mark| secret.starts_with(mark));
    matches!(lower.as_str(), "true" | "false") || is_marked || WORDS.iter().any(|word| lower.contains(word))
}

/// The finding for a key.
pub fn finding(key: &str) -> Finding {
    let help =
        "`lxd init --dump` prints `true` for hidden values, and templates leave placeholders: write the secret itself";
    Code::PlaceholderSecret.warning(format!("the value of `{key}` looks like a placeholder")).helping(help)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_and_hidden_values_are_recognised_and_passwords_are_not() {
        for left in ["true", "<ChangeMe>", "PLACEHOLDER-PASSWORD", "{{ secret }}"] {
            assert!(is_placeholder(left), "{left}");
        }
        for chosen in ["sekret", "trueblue", "a<b", "password"] {
            assert!(!is_placeholder(chosen), "{chosen}");
        }
    }
}
