//! Invisible and deceptive characters: no-break spaces, zero-width characters, control characters.

use std::borrow::Cow;

use seedbed_model::{is_printable, written_out};

/// The name of a character that cannot be shown: `U+200B (zero width space)`.
pub fn name(character: char) -> String {
    let known = KNOWN.iter().find(|(known, _)| *known == character).map(|(_, name)| format!(" ({name})"));
    format!("U+{:04X}{}", u32::from(character), known.unwrap_or_default())
}

const KNOWN: [(char, &str); 16] = [
    ('\0', "null"),
    ('\u{7}', "bell"),
    ('\u{8}', "backspace"),
    ('\u{1b}', "escape"),
    ('\u{7f}', "delete"),
    ('\u{a0}', "no-break space"),
    ('\u{ad}', "soft hyphen"),
    ('\u{200b}', "zero width space"),
    ('\u{200c}', "zero width non-joiner"),
    ('\u{200d}', "zero width joiner"),
    ('\u{202f}', "narrow no-break space"),
    ('\u{2060}', "word joiner"),
    ('\u{3000}', "ideographic space"),
    ('\u{2007}', "figure space"),
    ('\u{2003}', "em space"),
    ('\u{feff}', "byte-order mark"),
];

/// Whether a character is invisible within a word, or looks like a space without being one.
pub fn is_invisible(character: char) -> bool {
    // Some languages need joiners, and terminals render them properly. In a key they are deceptive.
    let is_joiner = matches!(character, '\u{200c}' | '\u{200d}');
    let is_line_end = matches!(character, '\u{2028}' | '\u{2029}');
    let is_hidden = !is_printable(character) && !character.is_control() && !is_line_end;
    is_joiner || is_hidden || is_false_space(character)
}

/// Whether a character looks like a space but is none in YAML.
pub fn is_false_space(character: char) -> bool {
    !character.is_ascii() && character.is_whitespace() && !matches!(character, '\u{85}' | '\u{2028}' | '\u{2029}')
}

/// Whether YAML forbids a character everywhere, even in quotes (YAML 1.2.2, section 5.1).
pub fn is_forbidden(character: char) -> bool {
    let is_control = character.is_control() && !matches!(character, '\t' | '\n' | '\r' | '\u{85}');
    is_control || matches!(character, '\u{fffe}' | '\u{ffff}')
}

/// The text with invisible characters escaped: `a\u{200b}b`.
pub fn shown(text: &str) -> Cow<'_, str> {
    written_out(text, |character| is_invisible(character) || is_forbidden(character))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_nobody_sees_is_written_out_and_what_people_write_is_not() {
        assert_eq!(shown("a\u{200b}b\u{1b}[31m"), "a\\u{200b}b\\u{1b}[31m");
        assert_eq!(shown("café 中 😀"), "café 中 😀");
        assert_eq!((name('\u{a0}'), name('\u{1}')), ("U+00A0 (no-break space)".to_owned(), "U+0001".to_owned()));
        assert!(!is_forbidden('\u{85}') && is_forbidden('\u{7f}') && is_false_space('\u{a0}') && !is_false_space(' '));
    }
}
