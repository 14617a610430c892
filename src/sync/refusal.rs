//! The error of a plan that cannot be applied, which is the same for every target.

use seedbed_api::ApiError;
use seedbed_model::{Code, Finding};

/// Findings on what another source owns, and on plans that would delete too much.
const REFUSALS: [Code; 3] = [Code::OtherSource, Code::TooManyDeletions, Code::LikelyRename];

/// The error for findings that prevent a plan: 409 when all of them refuse something valid, otherwise 400.
pub fn barred(findings: Vec<Finding>) -> ApiError {
    let mut errors = findings.iter().filter(|finding| finding.is_error());
    let status = if errors.all(|finding| Code::is_any(&finding.code, &REFUSALS)) { 409 } else { 400 };
    ApiError::new(status, "the manifest cannot be applied: nothing was changed").with_findings(findings)
}
