//! Why a call of a [`Target`](super::Target) has failed, and whether anything was changed.

use futures_util::future::BoxFuture;
use seedbed_api::ApiError;
use seedbed_client::ClientError;
use seedbed_kinds::records::confirmation::RemainingChange;
use seedbed_model::{Code, Finding};

use super::refusal;

/// The future of a call. It is boxed, so that a command can choose its target at run time.
pub type TargetFuture<'a, T> = BoxFuture<'a, Result<T, TargetError>>;

/// What has become of a set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The set is applied.
    Good,
    /// The set is invalid: only a change of its files helps.
    Bad,
    /// A temporary failure, such as a missing leader: the load is tried again.
    Later,
}

/// The error of a target.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct TargetError {
    /// What has become of the request.
    pub kind: TargetErrorKind,
    /// One sentence, lower case, without a full stop. Never contains a secret.
    pub message: String,
    /// The errors of the manifests, or the progress of an unfinished apply.
    pub findings: Vec<Finding>,
    /// The rollback after a [failed trial](TargetErrorKind::TrialFailed), unless that has failed too.
    pub rollback: Option<Box<TrialRollback>>,
}

/// The verdict on an apply that has failed its trial.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrialRollback {
    /// The object that has failed, with its message.
    pub cause: String,
    /// The changes that remain.
    pub left: Vec<RemainingChange>,
}

/// What has become of a failed request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TargetErrorKind {
    /// The target has refused the request. Nothing was changed.
    Refused(RefusalKind),
    /// The state has changed since the plan was made. Nothing was changed.
    Stale,
    /// Some changes were committed before the failure. The same request continues with the rest.
    PartlyDone(Outage),
    /// The target has failed or did not answer. A change may have been committed.
    Unavailable(Outage),
    /// The changes were in force, and have failed their trial.
    TrialFailed,
}

/// Why a target has refused a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefusalKind {
    /// The request has errors.
    Invalid,
    /// The request is valid, but an object is protected, in use, or has another owner.
    Conflict,
    /// The client lacks a permission.
    Denied,
    /// Another apply waits for its confirmation.
    Locked,
    /// The target may accept the same request later.
    TooEarly,
}

/// How a target has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outage {
    /// The connection or the server has failed.
    Failed,
    /// No daemon listens on the socket; with a hint for the user.
    NoDaemon(&'static str),
    /// The state is unknown, or a member or a lock is missing.
    NotReady,
    /// The answer did not arrive in time.
    TimedOut,
    /// Nothing has failed: the client has stopped waiting for an instance, because it has other work.
    Postponed,
}

use TargetErrorKind::{PartlyDone, Refused, Stale, TrialFailed, Unavailable};

impl TargetError {
    /// An error without findings.
    pub fn new(kind: TargetErrorKind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into(), findings: Vec::new(), rollback: None }
    }

    /// The error of a request that has errors.
    pub fn invalid(message: impl Into<String>) -> Self {
        Self::new(Refused(RefusalKind::Invalid), message)
    }

    /// The error of a target whose state is unknown, or that lacks a member or a lock.
    pub fn not_ready(message: impl Into<String>) -> Self {
        Self::new(Unavailable(Outage::NotReady), message)
    }

    /// The error for findings that prevent a plan.
    pub fn barred(findings: Vec<Finding>) -> Self {
        Self::new(Refused(refusal_kind(&findings)), refusal::BARRED).with_findings(findings)
    }

    /// The error of an apply that was rolled back.
    pub fn rolled_back(rollback: TrialRollback) -> Self {
        let outcome =
            if rollback.left.is_empty() { "was rolled back" } else { "has failed, and was rolled back where possible" };
        let message = format!("the apply {outcome}: {}", rollback.cause);
        Self { rollback: Some(Box::new(rollback)), ..Self::new(TrialFailed, message) }
    }

    /// The same error with findings.
    #[must_use]
    pub fn with_findings(self, findings: Vec<Finding>) -> Self {
        Self { findings, ..self }
    }

    /// Whether the state has changed since the plan was made.
    pub fn is_stale(&self) -> bool {
        self.kind == Stale
    }

    /// The error of a wait that a [`WaitSwitch`](crate::WaitSwitch) has ended.
    pub fn postponed(message: impl Into<String>) -> Self {
        Self::new(Unavailable(Outage::Postponed), message)
    }

    /// Whether it is one.
    pub fn is_postponed(&self) -> bool {
        matches!(self.kind, Unavailable(Outage::Postponed) | PartlyDone(Outage::Postponed))
    }

    /// Whether a round gives its set up, or tries it again.
    pub fn verdict(&self) -> Verdict {
        match self.kind {
            Refused(RefusalKind::Invalid | RefusalKind::Conflict) | TrialFailed => Verdict::Bad,
            Refused(RefusalKind::Denied | RefusalKind::Locked | RefusalKind::TooEarly) => Verdict::Later,
            Stale | PartlyDone(_) | Unavailable(_) => Verdict::Later,
        }
    }
}

impl TargetErrorKind {
    /// The same failure after some changes were committed.
    #[must_use]
    pub fn after_changes(self) -> Self {
        match self {
            Refused(_) | Stale => PartlyDone(Outage::Failed),
            PartlyDone(outage) | Unavailable(outage) => PartlyDone(outage),
            TrialFailed => TrialFailed,
        }
    }
}

fn refusal_kind(findings: &[Finding]) -> RefusalKind {
    match refusal::is_conflict(findings) {
        true => RefusalKind::Conflict,
        false if awaits_removals(findings) => RefusalKind::TooEarly,
        false => RefusalKind::Invalid,
    }
}

/// Whether the only errors are objects that are being removed. They can be created again once they are gone.
fn awaits_removals(findings: &[Finding]) -> bool {
    let mut errors = findings.iter().filter(|finding| finding.is_error()).peekable();
    errors.peek().is_some() && errors.all(|finding| finding.code == Code::BeingRemoved)
}

/// Classifies the answer of a server. This is the only place where a target's HTTP status is interpreted.
impl From<ApiError> for TargetError {
    fn from(ApiError { status, message, findings }: ApiError) -> Self {
        let kind = match status {
            400 if awaits_removals(&findings) => Refused(RefusalKind::TooEarly),
            401 if findings.is_empty() => Refused(RefusalKind::TooEarly),
            403 if findings.is_empty() => Refused(RefusalKind::Denied),
            403 | 409 => Refused(RefusalKind::Conflict),
            412 => Stale,
            423 => Refused(RefusalKind::Locked),
            429 => Refused(RefusalKind::TooEarly),
            400..=499 => Refused(RefusalKind::Invalid),
            503 | 504 => Unavailable(Outage::NotReady),
            _ => Unavailable(Outage::Failed),
        };
        let is_partial = findings.iter().any(|finding| finding.code == Code::PartlyApplied);
        Self::new(if is_partial { kind.after_changes() } else { kind }, message).with_findings(findings)
    }
}

impl From<ClientError> for TargetError {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Api { status, message, findings } => ApiError { status, message, findings }.into(),
            ClientError::NoDaemon { socket, cause, hint } => {
                let message = format!("cannot reach the daemon at {}: {cause}", socket.display());
                Self::new(Unavailable(Outage::NoDaemon(hint)), message)
            }
            ClientError::Timeout { .. } => Self::new(Unavailable(Outage::TimedOut), error.to_string()),
            ClientError::Unreachable { .. }
            | ClientError::WrongCertificate { .. }
            | ClientError::Certificate { .. }
            | ClientError::Protocol { .. } => Self::new(Unavailable(Outage::Failed), error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(status: u16, codes: &[Code]) -> TargetError {
        ApiError::new(status, "no").with_findings(codes.iter().map(|code| code.error("no")).collect()).into()
    }

    #[test]
    fn only_a_refusal_of_the_set_itself_is_final() {
        for (status, codes, verdict) in [
            (400, &[][..], Verdict::Bad),
            (400, &[Code::BeingRemoved], Verdict::Later),
            (400, &[Code::BeingRemoved, Code::UnknownKey], Verdict::Bad),
            (403, &[], Verdict::Later),
            (403, &[Code::MissingGrant], Verdict::Bad),
            (409, &[], Verdict::Bad),
            (412, &[], Verdict::Later),
            (423, &[], Verdict::Later),
            (429, &[], Verdict::Later),
            (503, &[], Verdict::Later),
        ] {
            assert_eq!(answer(status, codes).verdict(), verdict, "{status} {codes:?}");
        }
    }

    #[test]
    fn an_apply_that_has_committed_a_part_is_partly_done_whatever_its_status() {
        for status in [400, 403, 409, 412, 423, 500, 503] {
            let error = answer(status, &[Code::PartlyApplied]);
            assert!(matches!(error.kind, PartlyDone(_)), "{status}: {:?}", error.kind);
            assert_eq!(error.verdict(), Verdict::Later, "{status}");
        }
    }

    #[test]
    fn a_barred_plan_has_the_same_error_on_both_sides_of_the_api() {
        for code in [Code::OtherSource, Code::BeingRemoved, Code::UnknownKey] {
            let findings = vec![code.error("no")];
            assert_eq!(TargetError::barred(findings.clone()), refusal::barred(findings).into(), "{code}");
        }
    }
}
