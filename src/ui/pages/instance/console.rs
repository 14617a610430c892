//! The end of an instance's console log.

use crate::budget::clipped;
use seedbed_model::printable;

/// So many of the last lines are shown.
const LINES_MAX: usize = 100;

/// The guest writes the log. Its colours are removed, and other control characters are written out.
pub fn last_lines(log: &[u8]) -> Vec<String> {
    let text = String::from_utf8_lossy(log);
    let plain = |line: &str| {
        let mut parts = line.split("\u{1b}[");
        let first = parts.next().unwrap_or_default();
        let rest = parts.map(|part| part.split_once(|it: char| it.is_ascii_alphabetic()).map_or("", |(_, rest)| rest));
        clipped(&printable(std::iter::once(first).chain(rest).collect::<String>().trim_end()))
    };
    let mut lines: Vec<String> = text.lines().rev().take(LINES_MAX).map(plain).collect();
    lines.reverse();
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_console_has_no_colours_and_a_bounded_length() {
        assert_eq!(last_lines(b"[\x1b[0;32m OK \x1b[0m] up\r\n\x07"), ["[ OK ] up", "\\u{7}"]);
        assert_eq!(last_lines("line\n".repeat(500).as_bytes()).len(), LINES_MAX);
    }
}
