//! Splits text into lines by the rules of YAML: at a line feed, a carriage return, or both (YAML 1.2.2, section 5.4).

use super::dom::Span;

/// One line, without its end.
pub struct Line<'a> {
    /// The number, from 1.
    pub number: usize,
    /// The first byte.
    pub start: usize,
    /// The text, without the line end.
    pub text: &'a str,
}

/// Splits texts into lines.
pub struct Lines;

impl Lines {
    /// All lines of a text.
    pub fn of(text: &str) -> impl Iterator<Item = Line<'_>> {
        let mut start = 0;
        let mut number = 0;
        std::iter::from_fn(move || {
            let rest = text.get(start..).filter(|rest| !rest.is_empty())?;
            let length = memchr::memchr2(b'\n', b'\r', rest.as_bytes()).unwrap_or(rest.len());
            let end = match rest.as_bytes().get(length..) {
                Some([b'\r', b'\n', ..]) => length + 2,
                Some([_, ..]) => length + 1,
                _ => length,
            };
            let line = Line { number: number + 1, start, text: &rest[..length] };
            (start, number) = (start + end, number + 1);
            Some(line)
        })
    }
}

impl<'a> Line<'a> {
    /// The leading white space.
    pub fn indentation(&self) -> &'a str {
        &self.text[..self.text.len() - self.text.trim_start().len()]
    }

    /// The span of the content, without surrounding white space.
    pub fn span(&self) -> Span {
        let indentation = self.indentation();
        Span {
            start: self.start + indentation.len(),
            end: self.start + self.text.trim_end().len(),
            ..self.span_at(indentation.len(), 0)
        }
    }

    /// The span of `length` bytes from byte `at` of the line.
    pub fn span_at(&self, at: usize, length: usize) -> Span {
        let narrow = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        let column = self.text.get(..at).map_or(at, |before| before.chars().count()) + 1;
        let start = self.start + at;
        Span { start, end: start + length, line: narrow(self.number), column: narrow(column) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_three_ends_of_lines_end_lines() {
        let lines: Vec<(usize, usize, &str)> =
            Lines::of("a\nb\r\n\rc\n").map(|line| (line.number, line.start, line.text)).collect();
        assert_eq!(lines, [(1, 0, "a"), (2, 2, "b"), (3, 5, ""), (4, 6, "c")]);
        assert_eq!(Lines::of("").count(), 0);
    }
}
