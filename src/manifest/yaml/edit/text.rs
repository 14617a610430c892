//! Positions in the lines of a text, and replacements of its bytes.

use std::ops::Range;

use seedbed_model::text_file::MARK;

const LINE_ENDS: [char; 2] = ['\n', '\r'];

/// A replacement of some bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Splice {
    pub bytes: Range<usize>,
    /// The new text, with `\n` for each line end.
    pub text: String,
}

impl Splice {
    pub fn insert(at: usize, text: impl Into<String>) -> Self {
        Self { bytes: at..at, text: text.into() }
    }

    pub fn delete(bytes: Range<usize>) -> Self {
        Self { bytes, text: String::new() }
    }
}

/// The text after all replacements, which get its line ends. `None` if two of them overlap.
pub fn spliced(text: &str, mut splices: Vec<Splice>) -> Option<String> {
    splices.sort_by_key(|splice| (splice.bytes.start, splice.bytes.end));
    let newline = newline(text);
    let mut result = String::with_capacity(text.len());
    let mut copied = 0;
    for splice in splices {
        result.push_str(text.get(copied..splice.bytes.start)?);
        result.push_str(&splice.text.replace('\n', newline));
        copied = splice.bytes.end;
    }
    result.push_str(text.get(copied..)?);
    Some(result)
}

/// The end of the first line.
fn newline(text: &str) -> &'static str {
    match &text[line_end(text, 0)..] {
        rest if rest.starts_with("\r\n") => "\r\n",
        rest if rest.starts_with('\r') => "\r",
        _ => "\n",
    }
}

pub fn line_start(text: &str, at: usize) -> usize {
    let first = if text.starts_with(MARK) { MARK.len_utf8().min(at) } else { 0 };
    text[..at].rfind(LINE_ENDS).map_or(first, |end| end + 1)
}

/// The byte before the line break.
pub fn line_end(text: &str, at: usize) -> usize {
    text[at..].find(LINE_ENDS).map_or(text.len(), |length| at + length)
}

/// The column of a byte, from 0.
pub fn column(text: &str, at: usize) -> usize {
    text[line_start(text, at)..at].chars().count()
}

pub fn begins_line(text: &str, at: usize) -> bool {
    text[line_start(text, at)..at].trim().is_empty()
}

/// The first of the blanks before a byte.
pub fn blanks_start(text: &str, at: usize) -> usize {
    text[..at].trim_end_matches([' ', '\t']).len()
}

/// The lines of these bytes with one line break: the one before them, so that the end of the text keeps its form.
pub fn whole_lines(text: &str, bytes: Range<usize>) -> Range<usize> {
    let start = line_start(text, bytes.start);
    let end = line_end(text, bytes.end);
    let breaks = ["\r\n", "\n", "\r"];
    if let Some(before) = breaks.iter().find(|line_break| text[..start].ends_with(**line_break)) {
        return start - before.len()..end;
    }
    let after = breaks.iter().find(|line_break| text[end..].starts_with(**line_break));
    start..end + after.map_or(0, |line_break| line_break.len())
}

/// The next byte that is no white space, comment, anchor or tag.
pub fn skip_trivia(text: &str, mut at: usize) -> usize {
    loop {
        let rest = text[at..].trim_start_matches([' ', '\t', '\n', '\r', MARK]);
        at = text.len() - rest.len();
        if rest.starts_with('#') {
            at = line_end(text, at);
        } else if rest.starts_with(['&', '!']) {
            at += rest.find([' ', '\t', '\n', '\r', ',', ']', '}']).unwrap_or(rest.len());
        } else {
            return at;
        }
    }
}
