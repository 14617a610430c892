//! The JSON report of Seedbed. `format_version` grows when a field is removed or changes its meaning; new fields do not
//! change it.

use schemars::JsonSchema;
use serde::Serialize;

use super::Run;
use super::subject::{LineSpan, Paths, ReportedFinding, allowed, span, subjects};
use crate::lint::suppress::SuppressedFinding;
use seedbed_model::Severity;

/// The output of `seedbed validate --report json`.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Document")]
pub(super) struct JsonReport {
    /// The version of this format: 1.
    format_version: u32,
    /// The statistics of the run.
    summary: Summary,
    /// All findings, the most severe first.
    findings: Vec<Entry>,
    /// The suppressed findings, which no other number includes.
    allowed: Vec<SuppressedEntry>,
}

/// The statistics of a run.
#[derive(Serialize, JsonSchema)]
struct Summary {
    /// The number of files.
    files: usize,
    /// The number of declared objects.
    objects: usize,
    /// The number of objects without an error.
    valid: usize,
    /// The number of errors.
    errors: usize,
    /// The number of warnings.
    warnings: usize,
    /// The number of notes.
    notes: usize,
    /// The number of suppressed findings.
    allowed: usize,
    /// The duration of the run in milliseconds.
    elapsed_ms: u64,
}

/// One finding.
#[derive(Serialize, JsonSchema)]
struct Entry {
    /// The code of the rule, such as `SB014`. `seedbed explain SB014` describes it.
    code: String,
    /// The severity.
    severity: Severity,
    /// The message, one sentence.
    message: String,
    /// The place; absent for findings about the set of files as a whole.
    #[serde(skip_serializing_if = "Option::is_none")]
    place: Option<JsonPlace>,
    /// A note on the marked place.
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<String>,
    /// Related places.
    also: Vec<Related>,
    /// What to do next, one line each.
    help: Vec<String>,
    /// Identifies the finding even when its line has moved.
    fingerprint: String,
}

/// A suppressed finding.
#[derive(Serialize, JsonSchema)]
struct SuppressedEntry {
    /// The finding.
    finding: Entry,
    /// The reason in the comment.
    reason: String,
    /// The place of the comment.
    comment: JsonPlace,
}

/// A span of a file. Lines and columns count from 1, columns in characters; the end is exclusive.
#[derive(Serialize, JsonSchema)]
struct JsonPlace {
    /// The file as the user named it; `stdin` for standard input.
    file: String,
    line: u32,
    column: u32,
    end_line: u32,
    end_column: u32,
    /// JSON Pointer within the document.
    pointer: String,
}

/// A related place.
#[derive(Serialize, JsonSchema)]
struct Related {
    /// The place.
    place: JsonPlace,
    /// How the place is related to the finding.
    note: String,
}

pub(super) fn report(run: &Run<'_>) -> JsonReport {
    let count = |severity| run.findings.iter().filter(|finding| finding.severity == severity).count();
    JsonReport {
        format_version: 1,
        summary: Summary {
            files: run.counts.files,
            objects: run.counts.objects,
            valid: run.counts.valid,
            errors: count(Severity::Error),
            warnings: count(Severity::Warning),
            notes: count(Severity::Note),
            allowed: run.allowed.len(),
            elapsed_ms: run.elapsed_ms,
        },
        findings: subjects(run, Paths::Named).iter().map(|subject| entry(subject, run)).collect(),
        allowed: suppressed(run),
    }
}

fn suppressed(run: &Run<'_>) -> Vec<SuppressedEntry> {
    let one = |(subject, SuppressedFinding { reason, at: place, .. }): (ReportedFinding<'_>, &SuppressedFinding)| {
        SuppressedEntry {
            finding: entry(&subject, run),
            reason: reason.clone(),
            comment: at(&span(place, run, Paths::Named), ""),
        }
    };
    allowed(run, Paths::Named).map(one).collect()
}

fn entry(subject: &ReportedFinding<'_>, run: &Run<'_>) -> Entry {
    let finding = subject.finding;
    let related = finding.also.iter().map(|label| Related {
        place: at(&span(&label.place, run, Paths::Named), &label.place.pointer),
        note: label.note.clone(),
    });
    Entry {
        code: finding.code.to_string(),
        severity: finding.severity,
        message: finding.message.clone(),
        place: finding.place.as_ref().map(|place| at(&subject.span, &place.pointer)),
        note: finding.note.clone(),
        also: related.collect(),
        help: finding.help.clone(),
        fingerprint: subject.fingerprint.clone(),
    }
}

fn at(span: &LineSpan, pointer: &str) -> JsonPlace {
    JsonPlace {
        file: span.path.clone(),
        line: span.line,
        column: span.column,
        end_line: span.end_line,
        end_column: span.end_column,
        pointer: pointer.to_owned(),
    }
}
