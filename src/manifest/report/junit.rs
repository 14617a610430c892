//! JUnit XML: each file is a test case. Its errors are the failure, and its warnings are the output.

use std::collections::HashSet;
use std::fmt::{self, Write};

use super::Run;
use super::subject::{Paths, ReportedFinding, shown_path, subjects, whole_message};
use seedbed_model::Severity;

pub(super) fn report(run: &Run<'_>) -> String {
    let mut text = String::new();
    write_report(&mut text, run).expect("a string takes all text");
    text
}

fn write_report(text: &mut String, run: &Run<'_>) -> fmt::Result {
    let subjects = subjects(run, Paths::Named);
    let files = cases(run, &subjects);
    let failures = files.iter().filter(|file| !file.of(&subjects, true).is_empty()).count();
    let seconds = run.elapsed_ms as f64 / 1000.0;
    writeln!(text, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>")?;
    let totals = format!("tests=\"{}\" failures=\"{failures}\" errors=\"0\" time=\"{seconds:.3}\"", files.len());
    writeln!(text, "<testsuites name=\"seedbed\" {totals}>")?;
    writeln!(text, "  <testsuite name=\"seedbed validate\" {totals}>")?;
    for file in &files {
        write_case(text, file, &subjects)?;
    }
    writeln!(text, "  </testsuite>\n</testsuites>")
}

/// A file, or the whole set for findings without a place.
struct Case {
    path: Option<String>,
}

impl Case {
    fn of<'a, 'b>(&self, subjects: &'b [ReportedFinding<'a>], failing: bool) -> Vec<&'b ReportedFinding<'a>> {
        let here = |subject: &&ReportedFinding<'_>| {
            subject.finding.place.as_ref().map(|_| &subject.span.path) == self.path.as_ref()
                && (subject.finding.severity == Severity::Error) == failing
        };
        subjects.iter().filter(here).collect()
    }
}

// Unreadable files are test cases, too.
fn cases(run: &Run<'_>, subjects: &[ReportedFinding<'_>]) -> Vec<Case> {
    let mut paths: Vec<Option<String>> =
        run.sources.iter().map(|source| Some(shown_path(&source.path, run, Paths::Named))).collect();
    let known: HashSet<Option<String>> = paths.iter().cloned().collect();
    let others = subjects.iter().map(|subject| subject.finding.place.as_ref().map(|_| subject.span.path.clone()));
    let mut others: Vec<Option<String>> = others.filter(|path| !known.contains(path)).collect();
    others.sort();
    others.dedup();
    paths.extend(others);
    paths.into_iter().map(|path| Case { path }).collect()
}

fn write_case(text: &mut String, case: &Case, subjects: &[ReportedFinding<'_>]) -> fmt::Result {
    let name = escape(case.path.as_deref().unwrap_or("the set of files"));
    write!(text, "    <testcase name=\"{name}\" classname=\"seedbed.validate\"")?;
    let (errors, others) = (case.of(subjects, true), case.of(subjects, false));
    if errors.is_empty() && others.is_empty() {
        return writeln!(text, "/>");
    }
    writeln!(text, ">")?;
    if let Some(first) = errors.first() {
        let (code, message) = (escape(first.finding.code.as_str()), escape(&first.finding.message));
        writeln!(text, "      <failure type=\"{code}\" message=\"{message}\">{}</failure>", lines(&errors))?;
    }
    if !others.is_empty() {
        writeln!(text, "      <system-out>{}</system-out>", lines(&others))?;
    }
    writeln!(text, "    </testcase>")
}

fn lines(subjects: &[&ReportedFinding<'_>]) -> String {
    let line = |subject: &&ReportedFinding<'_>| {
        let finding = subject.finding;
        let place = finding.place.as_ref().map(|place| format!("{place}: ")).unwrap_or_default();
        escape(&format!("{place}{}[{}]: {}\n", finding.severity, finding.code, whole_message(finding)))
    };
    subjects.iter().map(line).collect()
}

/// Escapes text for an element or an attribute. XML 1.0 cannot represent most control characters, so they become
/// spaces.
fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\n' | '\t' => escaped.push(character),
            control if control.is_control() || matches!(control, '\u{fffe}' | '\u{ffff}') => escaped.push(' '),
            character => escaped.push(character),
        }
    }
    escaped
}
