//! SARIF 2.1.0, for GitHub and other code scanning tools.

use std::collections::{BTreeSet, HashMap};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

use super::Run;
use super::subject::{LineSpan, Paths, ReportedFinding, from_root, shown_path, span, subjects, whole_message};
use crate::codes;
use seedbed_model::{Place, Severity, suggest, text_file};

/// The maximum number of results that GitHub accepts in a run.
const RESULTS_MAX: usize = 25_000;

/// The fix of a finding, as a replacement of whole lines.
#[derive(Clone, Debug)]
pub struct ReportedFix {
    /// The code of the finding.
    pub code: seedbed_model::Code,
    /// Its place.
    pub place: Place,
    /// What the fix does.
    pub title: String,
    /// The first line that changes, from 1.
    pub first_line: usize,
    /// The old lines. A report has only their extent.
    pub deleted: String,
    /// The new lines.
    pub inserted: String,
}

/// Findings that comments allow are left out, because GitHub shows suppressed results as open alerts.
pub(super) fn report(run: &Run<'_>, fixes: &[ReportedFix]) -> Value {
    let subjects = subjects(run, Paths::Rooted);
    let used: BTreeSet<&str> = run.findings.iter().map(|finding| finding.code.as_str()).collect();
    let codes: Vec<&str> = used.into_iter().collect();
    let fixes: HashMap<_, _> = fixes.iter().map(|fix| ((&fix.code, &fix.place.file, fix.place.start), fix)).collect();
    let results = subjects.iter().map(|subject| {
        let mut result = result(subject, &codes, run);
        let place = subject.finding.place.as_ref();
        if let Some(found) = place.and_then(|place| fixes.get(&(&subject.finding.code, &place.file, place.start))) {
            result["fixes"] = json!([fix(found, &subject.span.path)]);
        }
        result
    });
    let results: Vec<Value> = results.take(RESULTS_MAX).collect();
    json!({
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [{
            "tool": {"driver": {
                "name": "seedbed",
                "semanticVersion": env!("CARGO_PKG_VERSION"),
                "rules": codes.iter().map(|code| rule(code)).collect::<Vec<_>>(),
            }},
            "artifacts": run.sources.iter()
                .map(|source| json!({"location": {"uri": uri(&shown_path(&source.path, run, Paths::Rooted))}}))
                .collect::<Vec<_>>(),
            "columnKind": "unicodeCodePoints",
            "results": results,
        }],
    })
}

fn rule(code: &str) -> Value {
    let mut rule = json!({"id": code});
    if let Some(known) = codes::find(code) {
        rule["shortDescription"] = json!({"text": known.title});
        rule["fullDescription"] = json!({"text": known.explanation});
        rule["help"] = json!({"text": suggest!("explain {}", code).without_remote().to_string()});
    }
    rule
}

fn result(subject: &ReportedFinding<'_>, codes: &[&str], run: &Run<'_>) -> Value {
    let finding = subject.finding;
    let mut result = json!({
        "ruleId": finding.code,
        "ruleIndex": codes.iter().position(|code| finding.code == *code),
        "level": match finding.severity {
            Severity::Error => "error",
            Severity::Warning => "warning",
            Severity::Note => "note",
        },
        "message": {"text": whole_message(finding)},
        "partialFingerprints": {"primaryLocationLineHash": format!("{}:1", subject.fingerprint)},
    });
    // GitHub refuses the whole file when one result has no location.
    result["locations"] = json!([location(&subject.span)]);
    if !finding.also.is_empty() {
        let related = finding.also.iter().enumerate().map(|(index, label)| {
            let mut related = location(&span(&label.place, run, Paths::Rooted));
            related["id"] = json!(index + 1);
            related["message"] = json!({"text": label.note});
            related
        });
        result["relatedLocations"] = related.collect();
    }
    result
}

fn fix(fix: &ReportedFix, path: &str) -> Value {
    // A byte-order mark is no character of the first line.
    let deleted = text_file::without_mark(&fix.deleted);
    let last_line = deleted.rsplit('\n').next().unwrap_or_default();
    let region = json!({
        "startLine": fix.first_line,
        "startColumn": 1,
        "endLine": fix.first_line + deleted.matches('\n').count(),
        "endColumn": 1 + last_line.chars().count(),
    });
    let inserted = json!({"text": text_file::without_mark(&fix.inserted)});
    json!({
        "description": {"text": fix.title},
        "artifactChanges": [{
            "artifactLocation": {"uri": uri(path)},
            "replacements": [{"deletedRegion": region, "insertedContent": inserted}],
        }],
    })
}

fn location(span: &LineSpan) -> Value {
    json!({"physicalLocation": {
        "artifactLocation": {"uri": uri(&span.path)},
        "region": {
            "startLine": span.line,
            "startColumn": span.column,
            "endLine": span.end_line,
            "endColumn": span.end_column,
        },
    }})
}

/// All but the unreserved characters of RFC 3986 and slashes.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~').remove(b'/');

/// A path as a URI reference (RFC 3986), or a full URI for a file outside of the checkout. Everything except unreserved
/// characters and slashes is escaped.
fn uri(path: &str) -> String {
    from_root(&utf8_percent_encode(path, RESERVED).to_string())
}
