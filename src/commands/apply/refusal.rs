//! Why the cluster refused a plan or an apply, and what to do about it.

use crate::session::failure_in;
use seedbed_manifest::Source;
use seedbed_model::suggest;
use seedbed_target::{RefusalKind, TargetError, TargetErrorKind};
use seedbed_terminal::failure::Failure;

/// The failure for a refused plan or apply: a stale plan, another apply that waits for its confirmation, or findings.
pub fn refused(error: TargetError, sources: &[Source]) -> Failure {
    let (kind, has_findings) = (error.kind, !error.findings.is_empty());
    let failed = failure_in(error, sources);
    match kind {
        TargetErrorKind::Stale => Failure { hints: Vec::new(), ..failed }
            .untouched("Nothing was changed.")
            .hint(format!("review the new plan: {}, and apply again", suggest!("plan PATH"))),
        TargetErrorKind::Refused(RefusalKind::Locked) => locked(failed),
        // The headline above findings says that nothing was changed.
        TargetErrorKind::Refused(_) if has_findings => failed,
        TargetErrorKind::Refused(_) => failed.untouched("Nothing was changed."),
        TargetErrorKind::PartlyDone(_) | TargetErrorKind::Unavailable(_) | TargetErrorKind::TrialFailed => failed,
    }
}

/// The failure while another apply waits for its confirmation.
pub fn locked(failed: Failure) -> Failure {
    failed.untouched("Nothing was changed.").hint(format!(
        "to keep the waiting apply: {}; to roll it back now: {}",
        suggest!("confirm"),
        suggest!("confirm --revert")
    ))
}

#[cfg(test)]
mod tests {
    use seedbed_api::ApiError;
    use seedbed_model::Code;
    use seedbed_terminal::exit::Exit;

    use super::*;

    #[test]
    fn an_apply_that_has_committed_a_part_does_not_claim_that_nothing_was_changed() {
        for status in [409, 412, 423] {
            let error = ApiError::new(status, "no");
            assert!(refused(error.clone().into(), &[]).untouched.is_some(), "{status}");
            let failure = refused(error.with_findings(vec![Code::PartlyApplied.error("no")]).into(), &[]);
            assert_eq!((failure.untouched, failure.exit), (None, Exit::Failed), "{status}");
        }
    }
}
