//! The error of a plan that cannot be applied, which is the same for every target.

use seedbed_api::ApiError;
use seedbed_model::{Code, Finding};

pub(super) const BARRED: &str = "the manifest cannot be applied: nothing was changed";

/// Findings on what another source owns, and on plans that would delete too much.
const CONFLICTS: [Code; 3] = [Code::OtherSource, Code::TooManyDeletions, Code::LikelyRename];

/// Whether all errors refuse something that is valid.
pub(super) fn is_conflict(findings: &[Finding]) -> bool {
    findings.iter().filter(|finding| finding.is_error()).all(|finding| Code::is_any(&finding.code, &CONFLICTS))
}

/// The API's answer to findings that prevent a plan: 409 when all of them refuse something valid, otherwise 400.
pub fn barred(findings: Vec<Finding>) -> ApiError {
    ApiError::new(if is_conflict(&findings) { 409 } else { 400 }, BARRED).with_findings(findings)
}
