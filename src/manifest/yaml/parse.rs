//! Parses a text into documents and reports syntax errors.

use granit_parser::{Event, Marker, Parser, ScanError, StrInput, options};

use super::compose::Composer;
use super::diagnosis;
use super::dom::{Document, Span};
use crate::lint::suppress::{self, Suppressions};
use crate::loaded::InputLimits;
use crate::source::Source;
use seedbed_model::{Code, Finding};

/// The maximum number of broken documents. Then the rest of the source is skipped.
const BROKEN_MAX: usize = 100;

/// The maximum number of findings about comments in one source.
const FAULTY_COMMENTS_MAX: usize = 1_100;

/// The result of parsing a source.
pub struct Parsed<'a> {
    /// The valid documents, without empty ones.
    pub documents: Vec<Document<'a>>,
    /// The suppression comments.
    pub suppressions: Suppressions,
    /// The syntax errors and warnings.
    pub findings: Vec<Finding>,
    /// Whether parts of the source could not be parsed.
    pub is_partial: bool,
}

impl Parsed<'_> {
    // The dots of an elided certificate end the document early. It is complete for YAML, but not for its author.
    fn forget_cut_document(&mut self, source: &Source, finding: &Finding) {
        let dots =
            finding.place.as_ref().filter(|_| finding.code == Code::TruncatedCertificate).map(|place| place.start);
        let first = self.documents.last().map(|document| document.root.span.start);
        if let (Some(dots), Some(first)) = (dots, first)
            && first < dots
            && !source.text[first..dots].contains("\n---\n")
        {
            self.documents.pop();
        }
    }
}

/// Parses one source. A broken document affects neither the earlier ones nor those after the next `---`.
pub fn parse<'a>(source: &'a Source, limits: &InputLimits) -> Parsed<'a> {
    let mut parsed = Parsed {
        documents: Vec::new(),
        suppressions: Suppressions::default(),
        findings: Vec::new(),
        is_partial: false,
    };
    if source.text.len() > limits.source_bytes_max {
        parsed.findings.push(super::encoding::too_large(&source.path, limits.source_bytes_max));
        parsed.is_partial = true;
        return parsed;
    }
    parsed.findings.extend(diagnosis::encoding_notes(source));
    parsed.findings.extend(diagnosis::false_spaces(source));
    if let Some(finding) = diagnosis::lost_indentation(source) {
        parsed.findings.push(finding);
        parsed.is_partial = true;
        return parsed;
    }
    let mut composer = Composer::new(&source.path, limits.source_nodes_max);
    let mut parser = parser(&source.text);
    loop {
        let failed = match parser.next_event() {
            None | Some(Ok((Event::StreamEnd { .. }, _))) => break,
            Some(Ok((event, at))) => step(&mut composer, event, span(&at.start, &at.end), &mut parsed, source),
            Some(Err(error)) => Err(Box::new(explain(source, &error, composer.open_bracket(&source.text)))),
        };
        if let Err(finding) = failed {
            parsed.forget_cut_document(source, &finding);
            parsed.findings.push(*finding);
            parsed.is_partial = true;
            if parsed.findings.len() >= BROKEN_MAX || !matches!(parser.proceed_next_document(), Ok(true)) {
                break;
            }
        }
    }
    parsed.findings.extend(composer.into_findings());
    parsed.suppressions.extend_over_values(&parsed.documents);
    if parsed.documents.is_empty() && !parsed.is_partial {
        parsed.findings.push(diagnosis::no_document(source));
    }
    parsed.findings.sort_by_key(|finding| finding.place.as_ref().map(|place| place.start));
    // One mistake often causes several errors.
    parsed.findings.dedup_by(|second, first| second.code == first.code && second.place == first.place);
    parsed
}

// Parsing comments takes time, so they are parsed only if the text may contain a directive.
fn parser(text: &str) -> Parser<'_, StrInput<'_>> {
    let emit_comments = suppress::may_be_in(text);
    Parser::new_from_str_with_options(
        text,
        options! { emit_comments: emit_comments, max_buffered_comment_events: usize::MAX },
    )
}

fn step<'a>(
    composer: &mut Composer<'a>,
    event: Event<'a>,
    span: Span,
    parsed: &mut Parsed<'a>,
    source: &'a Source,
) -> Result<(), Box<Finding>> {
    match event {
        Event::Comment { .. } if parsed.findings.len() > FAULTY_COMMENTS_MAX => {}
        Event::Comment { value: text, .. } => {
            parsed.findings.extend(suppress::read(source, &text, span, &mut parsed.suppressions))
        }
        Event::DocumentStart { .. } => composer.begin(),
        Event::DocumentEnd { .. } => {
            let root = composer.finish().filter(|root| !root.is_null());
            parsed.documents.extend(root.map(|root| Document { file: &source.path, text: &source.text, root }));
        }
        event => composer.take(event, span)?,
    }
    Ok(())
}

fn explain(source: &Source, error: &ScanError, bracket: Option<Span>) -> Finding {
    let at = span(error.marker(), error.marker());
    diagnosis::explain(source, error.kind(), at, bracket)
}

fn span(start: &Marker, end: &Marker) -> Span {
    let narrow = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
    Span {
        start: start.byte_offset().unwrap_or(0),
        end: end.byte_offset().unwrap_or(0),
        line: narrow(start.line()),
        column: narrow(start.col() + 1),
    }
}
