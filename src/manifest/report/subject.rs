//! Properties of a finding that all formats need: its end, its fingerprint and its rank.

use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};

use super::Run;
use crate::lint::suppress::SuppressedFinding;
use crate::source::Source;
use seedbed_model::{Finding, Place};

/// A finding with its derived properties.
pub(super) struct ReportedFinding<'a> {
    pub finding: &'a Finding,
    /// The location. A finding about the whole set is located in its first file, because viewers refuse findings
    /// without a location.
    pub span: LineSpan,
    /// Identifies the finding even when its line has moved: the rule, the file, the place in the document, and a number
    /// among equal findings.
    pub fingerprint: String,
}

/// Lines and columns from 1, in characters. The end is the column after the last character.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LineSpan {
    pub path: String,
    pub line: u32,
    pub column: u32,
    pub end_line: u32,
    pub end_column: u32,
}

/// The form of paths.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Paths {
    /// As the user named them, for people and their scripts.
    Named,
    /// Relative to the root of the checkout, for code hosts.
    Rooted,
}

/// All findings, the most severe first, because viewers truncate long lists.
pub(super) fn subjects<'a>(run: &Run<'a>, paths: Paths) -> Vec<ReportedFinding<'a>> {
    let mut all: Vec<ReportedFinding<'a>> = identified(run.findings.iter(), *run, paths).collect();
    all.sort_by_key(|subject| std::cmp::Reverse(subject.finding.severity));
    all
}

/// The suppressed findings, each with its comment.
pub(super) fn allowed<'a>(
    run: &Run<'a>,
    paths: Paths,
) -> impl Iterator<Item = (ReportedFinding<'a>, &'a SuppressedFinding)> {
    identified(run.allowed.iter().map(|allowed| &allowed.finding), *run, paths).zip(run.allowed)
}

fn identified<'a>(
    findings: impl Iterator<Item = &'a Finding>,
    run: Run<'a>,
    paths: Paths,
) -> impl Iterator<Item = ReportedFinding<'a>> {
    let mut seen = std::collections::HashMap::<String, u32>::new();
    findings.map(move |finding| {
        let identity = identity(finding, &run);
        let number = seen.entry(identity.clone()).and_modify(|count| *count += 1).or_insert(1);
        let digest = Sha256::digest(format!("{identity}\n{number}"));
        ReportedFinding {
            finding,
            span: match &finding.place {
                Some(place) => span(place, &run, paths),
                None => span(&Place::of_file(whole_set(&run)), &run, paths),
            },
            fingerprint: HEXLOWER.encode(&digest[..16]),
        }
    })
}

fn whole_set<'a>(run: &Run<'a>) -> &'a str {
    run.sources.first().map_or(".", |source| source.path.as_str())
}

// Independent of the working directory.
fn identity(finding: &Finding, run: &Run<'_>) -> String {
    let (file, pointer) = match &finding.place {
        Some(place) => (shown_path(&place.file, run, Paths::Rooted), place.pointer.as_str()),
        None => (String::new(), ""),
    };
    format!("{}\n{file}\n{pointer}", finding.code)
}

/// The path as it is written in a report.
pub(super) fn shown_path(path: &str, run: &Run<'_>, paths: Paths) -> String {
    match (path, run.checkout.filter(|_| paths == Paths::Rooted)) {
        (Source::STDIN, _) => "stdin".to_owned(),
        (path, Some(checkout)) => checkout.path(path),
        (path, None) => path.strip_prefix("./").unwrap_or(path).to_owned(),
    }
}

/// A relative path unchanged, and a URI for a file outside of the checkout.
pub(super) fn from_root(path: &str) -> String {
    if path.starts_with('/') { format!("file://{path}") } else { path.to_owned() }
}

pub(super) fn span(place: &Place, run: &Run<'_>, paths: Paths) -> LineSpan {
    let line = place.line.max(1);
    let column = place.column.max(1);
    let marked = (run.sources.iter())
        .find(|source| source.path == place.file)
        .and_then(|source| source.text.get(place.start..place.end))
        .unwrap_or_default();
    let lines = u32::try_from(marked.matches('\n').count()).unwrap_or(0);
    let last = marked.rsplit('\n').next().unwrap_or_default();
    let width = u32::try_from(last.chars().count()).unwrap_or(0);
    LineSpan {
        path: shown_path(&place.file, run, paths),
        line,
        column,
        end_line: line + lines,
        end_column: if lines == 0 { column + width } else { 1 + width },
    }
}

/// The message with its note and help, for viewers that show a single text.
pub(super) fn whole_message(finding: &Finding) -> String {
    let note = finding.note.iter().map(|note| format!("\n{note}"));
    let also = finding.also.iter().map(|label| format!("\n{}: {}", label.place, label.note));
    let help = finding.help.iter().map(|help| format!("\nhelp: {help}"));
    std::iter::once(finding.message.clone()).chain(note).chain(also).chain(help).collect()
}
