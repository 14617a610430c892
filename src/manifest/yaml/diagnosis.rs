//! Diagnoses syntax errors in YAML: the most likely mistake of the author.

use granit_parser::ErrorKind;

use super::brackets;
use super::dom::{Span, place};
use super::invisible::{self, is_false_space, is_forbidden};
use super::lines::{Line, Lines};
use crate::source::Source;
use seedbed_model::{Code, Finding, Severity};

/// Explains why the parser stopped.
///
/// `bracket` is the innermost open bracket at that place.
pub fn explain(source: &Source, kind: &ErrorKind, at: Span, bracket: Option<Span>) -> Finding {
    let failure = ParseFailure { source, kind, at, bracket };
    failure
        .elided_certificate()
        .or_else(|| failure.conflict())
        .or_else(|| failure.fence())
        .or_else(|| failure.forbidden())
        .or_else(|| failure.tab())
        .or_else(|| failure.template())
        .or_else(|| failure.open_bracket())
        .or_else(|| failure.unknown_anchor())
        .or_else(|| failure.false_space())
        .or_else(|| failure.colon())
        .or_else(|| failure.unquoted())
        .unwrap_or_else(|| failure.plain())
}

/// Findings about the encoding that do not prevent the parsing.
pub fn encoding_notes(source: &Source) -> Vec<Finding> {
    let mut found = Vec::new();
    let mut note = |message: &str, end: usize| {
        let span = Span { start: 0, end, line: 1, column: 1 };
        let finding = Finding { severity: Severity::Note, ..Code::UnusualEncoding.error(message) };
        found.push(finding.at(place(&source.path, span, String::new())));
    };
    if source.text.starts_with('\u{feff}') {
        note("the file starts with a byte-order mark, which is skipped", 0);
    }
    if let Some(end) = source.text.find("\r\n") {
        note("the file has Windows line ends, which are read as plain ones", end);
    }
    found
}

/// The finding about a text without a document.
pub fn no_document(source: &Source) -> Finding {
    let span = Span { start: 0, end: 0, line: 1, column: 1 };
    let message = match source.text.trim().is_empty() {
        true => "this file is empty",
        false => "this file contains no document",
    };
    let finding = Finding { severity: Severity::Note, ..Code::EmptyFile.error(message) };
    finding.at(place(&source.path, span, String::new()))
}

/// Detects a text that has lost its indentation by pasting: all lines start in the first column although sections have
/// content.
pub fn lost_indentation(source: &Source) -> Option<Finding> {
    let lines = || Lines::of(&source.text).filter(|line| !line.text.trim().is_empty() && !line.text.starts_with('#'));
    if lines().any(|line| line.text.starts_with([' ', '\t'])) {
        return None;
    }
    let opens = |line: &Line<'_>| line.text.trim_end().strip_suffix(':').is_some_and(|key| !key.contains(['.', ' ']));
    let belongs_inside = |line: &Line<'_>| {
        let key = line.text.split(':').next().unwrap_or_default();
        // These keys never occur at the top level of a manifest.
        key.contains('.')
            || matches!(key, "server_name" | "enabled" | "description" | "source" | "size" | "name" | "type")
    };
    let (_, inside) = lines().zip(lines().skip(1)).find(|(one, next)| opens(one) && belongs_inside(next))?;
    let finding = Code::LostIndentation
        .error("the indentation is lost: every line starts at the first column")
        .at(place(&source.path, inside.span(), String::new()))
        .noting("this belongs inside the line above");
    Some(finding.helping("paste the text again with its leading spaces: they define the structure"))
}

/// Reports indentation with characters that only look like spaces. YAML treats them as a part of the key.
pub fn false_spaces(source: &Source) -> Vec<Finding> {
    if source.text.is_ascii() {
        return Vec::new();
    }
    let found = Lines::of(&source.text).filter_map(|line| {
        let indentation = line.indentation();
        let (at, character) = indentation.char_indices().find(|(_, c)| is_false_space(*c))?;
        (at < line.text.trim_end().len()).then(|| (line.span_at(at, indentation.len() - at), character))
    });
    // A pasted text has many such lines; only the first one is reported.
    let Some((span, character)) = found.into_iter().next() else { return Vec::new() };
    let message =
        format!("this line is indented with {}, which YAML does not treat as a space", invisible::name(character));
    let finding = Code::InvisibleCharacter.error(message).at(place(&source.path, span, String::new()));
    vec![finding.helping(
        "type the spaces again, here and in the lines below: text from web pages and chats has such characters",
    )]
}

/// The place and the message of the parser's error.
struct ParseFailure<'a> {
    source: &'a Source,
    kind: &'a ErrorKind,
    at: Span,
    bracket: Option<Span>,
}

/// The line prefixes of an unresolved git merge conflict.
const CONFLICT: [&str; 4] = ["<<<<<<< ", "||||||| ", "=======", ">>>>>>> "];

impl ParseFailure<'_> {
    fn finding(&self, code: Code, message: impl Into<String>, span: Span) -> Finding {
        code.error(message).at(place(&self.source.path, span, String::new()))
    }

    fn plain(&self) -> Finding {
        self.finding(Code::InvalidYaml, format!("this is not YAML: {}", self.kind), self.at)
    }

    fn line(&self) -> Option<Line<'_>> {
        Lines::of(&self.source.text).nth(self.at.line.saturating_sub(1) as usize)
    }

    fn elided_certificate(&self) -> Option<Finding> {
        // The parser marks the start of the scalar. The certificate may start later in the same line.
        let line = self.line()?;
        let begin = self.source.text[..line.start + line.text.len()].rfind("-----BEGIN ")?;
        let body = &self.source.text[begin..];
        let body = &body[..body.find("-----END ").unwrap_or(body.len())];
        let dots = body.find("\n...")? + 1;
        let line = Lines::of(&self.source.text).find(|line| line.start == begin + dots)?;
        let finding = self.finding(Code::TruncatedCertificate, "the certificate is cut short with `...`", line.span());
        Some(
            finding
                .noting("YAML reads this as the end of the document")
                .helping("paste the whole certificate, or name its file with cluster_certificate_path"),
        )
    }

    // The parser may stop at any of these lines or at the one below.
    fn conflict(&self) -> Option<Finding> {
        let number = self.at.line as usize;
        let is_mark = |line: &Line<'_>| CONFLICT.iter().any(|mark| line.text.starts_with(mark));
        let near = Lines::of(&self.source.text).skip(number.saturating_sub(2)).take(3).find(is_mark)?;
        let first = Lines::of(&self.source.text).take(near.number).filter(|line| line.text.starts_with(CONFLICT[0]));
        let finding = self.finding(Code::MergeConflict, "this is an unresolved merge conflict", first.last()?.span());
        Some(finding.helping("keep one side, and remove the lines with `<<<<<<<`, `=======` and `>>>>>>>`"))
    }

    fn forbidden(&self) -> Option<Finding> {
        let line = self.line()?;
        let is_mark = |c: char| c == '\u{feff}' && matches!(self.kind, ErrorKind::BomInsideDocument);
        let (at, character) = line.text.char_indices().find(|(_, c)| is_forbidden(*c) || is_mark(*c))?;
        let (what, help) = match character {
            '\u{feff}' => {
                ("is allowed only at the start of a file", "remove it: it was probably left by joining files")
            }
            '\0' => ("is not allowed in YAML", "the file is not text, or was not written completely"),
            _ => ("is not allowed in YAML, even in quotes", "remove it, or write it as \"\\xNN\" in double quotes"),
        };
        let span = line.span_at(at, character.len_utf8());
        let message = format!("the character {} {what}", invisible::name(character));
        let help = help.replace("NN", &format!("{:02X}", u32::from(character)));
        Some(self.finding(Code::InvalidYaml, message, span).helping(help))
    }

    fn open_bracket(&self) -> Option<Finding> {
        let open = self.bracket.filter(|open| brackets::is_never_closed(&self.source.text, *open))?;
        let closing = if self.source.text[open.start..].starts_with('{') { '}' } else { ']' };
        let finding =
            self.finding(Code::InvalidYaml, "this bracket is never closed", Span { end: open.start + 1, ..open });
        let finding = match self.at.line > open.line {
            true => finding.with(place(&self.source.path, self.at, String::new()), "reading ends here"),
            false => finding,
        };
        Some(finding.helping(format!("close it with `{closing}`")))
    }

    fn tab(&self) -> Option<Finding> {
        let is_tab = matches!(
            self.kind,
            ErrorKind::TabNotAllowed
                | ErrorKind::TabInBlockIndentation
                | ErrorKind::TabAtBlockScalarStart
                | ErrorKind::TabInIndentation
                | ErrorKind::TabInPlainScalar
        );
        let number = self.at.line as usize;
        let around = Lines::of(&self.source.text).skip(number.saturating_sub(2)).take(3);
        let line =
            around.filter(|line| is_tab || line.number == number).find(|line| line.indentation().contains('\t'))?;
        let tab = line.start + line.indentation().find('\t')?;
        let span = line.span_at(tab - line.start, 1);
        let finding = self.finding(Code::TabIndentation, "this line is indented with a tab, which YAML forbids", span);
        Some(finding.helping("use spaces: two for each level"))
    }

    fn template(&self) -> Option<Finding> {
        let line = self.line().filter(|line| line.text.contains("{{") || line.text.contains("{%"))?;
        let finding = self.finding(Code::KeyNotText, "this looks like a template that was not filled in", line.span());
        Some(finding.helping("render the template first and validate the result"))
    }

    // `name:a`, or `networks` without a colon, is a scalar, so the following lines do not parse.
    fn fence(&self) -> Option<Finding> {
        let line = self.line().filter(|line| line.text.trim_start().starts_with("```"))?;
        let finding = self.finding(Code::InvalidYaml, "this line is a Markdown code fence", line.span());
        Some(finding.helping("remove the lines with ``` before and after the manifest"))
    }

    // The parser stops in that line, or in the next one.
    fn false_space(&self) -> Option<Finding> {
        let mut lines =
            Lines::of(&self.source.text).take(self.at.line as usize).skip(self.at.line.saturating_sub(2) as usize);
        lines.find_map(|line| {
            let (key, value) = line.text.split_once(':')?;
            let character = value.chars().next().filter(|first| is_false_space(*first))?;
            let message = format!(
                "the colon is followed by {}, which YAML does not treat as a space",
                invisible::name(character)
            );
            let finding =
                self.finding(Code::InvisibleCharacter, message, line.span_at(key.len() + 1, character.len_utf8()));
            Some(finding.helping("delete it, and type a space"))
        })
    }

    fn colon(&self) -> Option<Finding> {
        let is_colon = matches!(self.kind, ErrorKind::MappingValueNotAllowed | ErrorKind::SimpleKeyExpected);
        let number = self.at.line as usize;
        let before =
            Lines::of(&self.source.text).take(number.saturating_sub(1)).filter(|line| !line.text.trim().is_empty());
        let line = before.last().filter(|_| is_colon)?;
        let text = line.text.trim().trim_start_matches("- ");
        let is_name = |text: &str| {
            !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.'))
        };
        let (message, help) = match text.split_once(':') {
            None if is_name(text) => {
                ("a colon is missing at the end of this line", "write `key: value`, or `key:` before a list")
            }
            Some((key, value)) if is_name(key) && !value.starts_with([' ', '/']) && !value.is_empty() => {
                ("a space is missing after the colon", "write `key: value`")
            }
            _ => return None,
        };
        Some(self.finding(Code::InvalidYaml, message, line.span()).helping(help))
    }

    fn unknown_anchor(&self) -> Option<Finding> {
        let ErrorKind::UnknownAnchor = self.kind else { return None };
        let finding = self.finding(Code::InvalidAlias, "this alias names an anchor that does not exist", self.at);
        Some(finding.helping("text that starts with `*` must be quoted; an alias needs its `&NAME` further up"))
    }

    fn unquoted(&self) -> Option<Finding> {
        let (message, help) = match self.kind {
            ErrorKind::MappingValueNotAllowed | ErrorKind::InvalidColonPlacement => (
                "this line has a second `: `, or its indentation does not match the line above",
                "quote text with a colon and a space",
            ),
            ErrorKind::UnexpectedCharacter { .. } => {
                ("no value can start with this character", "put the value into quotes")
            }
            ErrorKind::SimpleKeyExpected | ErrorKind::InvalidSimpleKey => (
                "this line is neither `key: value` nor part of the text above",
                "is the colon or the indentation missing?",
            ),
            ErrorKind::UnclosedQuotedScalar => {
                ("this quote is never closed", "close it, or double a quote that belongs to the text")
            }
            ErrorKind::InvalidIndentation | ErrorKind::ExpectedBlockMappingKey => (
                "the indentation of this line matches no line above it",
                "entries of one mapping start in the same column",
            ),
            _ => return None,
        };
        Some(self.finding(Code::InvalidYaml, message, self.at).helping(help))
    }
}
