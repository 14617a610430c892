//! Reports for programs: code hosts, CI servers and scripts.
//!
//! Each format has a module with a pure function of a [`Run`]. Reports contain no secrets, because findings do not.

mod checkout;
mod github;
mod gitlab;
mod json;
mod junit;
mod markdown;
mod sarif;
mod subject;

use super::lint::suppress::SuppressedFinding;
use super::loaded::Counts;
use super::source::Source;
use seedbed_model::Finding;

pub use checkout::RunDirectories;
pub use markdown::markdown;
pub use sarif::ReportedFix;

/// The formats with their names on the command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReportFormat {
    /// Seedbed's own format; see `schemas/report.schema.json`.
    Json,
    /// SARIF 2.1.0, for code scanning.
    Sarif,
    /// GitHub workflow commands, which are shown as annotations.
    Github,
    /// GitLab's code quality report.
    Gitlab,
    /// JUnit XML, with one test case per file.
    Junit,
}

/// The data of one validation.
#[derive(Clone, Copy, Debug)]
pub struct Run<'a> {
    /// The sources.
    pub sources: &'a [Source],
    /// The findings, in the order of the screen.
    pub findings: &'a [Finding],
    /// The suppressed findings.
    pub allowed: &'a [SuppressedFinding],
    /// The amount of loaded data.
    pub counts: &'a Counts,
    /// The checkout that paths are relative to; without it paths are as the user named them.
    pub checkout: Option<&'a RunDirectories>,
    /// The duration in milliseconds.
    pub elapsed_ms: u64,
}

impl ReportFormat {
    /// All formats.
    pub const ALL: [Self; 5] = [Self::Json, Self::Sarif, Self::Github, Self::Gitlab, Self::Junit];

    /// The name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Json => "json",
            Self::Sarif => "sarif",
            Self::Github => "github",
            Self::Gitlab => "gitlab",
            Self::Junit => "junit",
        }
    }
}

/// The report as text, with a final line feed.
pub fn report(format: ReportFormat, run: &Run<'_>) -> String {
    report_with_fixes(format, run, &[])
}

/// The same with the fixes of findings, which only SARIF has a place for.
pub fn report_with_fixes(format: ReportFormat, run: &Run<'_>, fixes: &[ReportedFix]) -> String {
    match format {
        ReportFormat::Json => pretty(&json::report(run)),
        ReportFormat::Sarif => pretty(&sarif::report(run, fixes)),
        ReportFormat::Github => github::report(run),
        ReportFormat::Gitlab => pretty(&gitlab::report(run)),
        ReportFormat::Junit => junit::report(run),
    }
}

/// The JSON Schema of [`ReportFormat::Json`], as committed in `schemas/report.schema.json`.
pub fn report_schema() -> serde_json::Value {
    schemars::schema_for!(json::JsonReport).to_value()
}

fn pretty(value: &impl serde::Serialize) -> String {
    let text = serde_json::to_string_pretty(value).expect("reports are plain data");
    text + "\n"
}

pub mod findings;
pub mod locate;
pub mod redact;
pub mod render;
#[cfg(test)]
mod tests;
