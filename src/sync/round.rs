//! What every round does, for `seedbed watch` and for sources: it decides whether a set may be applied, and what a refusal means.

use super::child_protocol::LoadedSet;
use super::secret::{Resolver, resolve};
use super::tracker::Verdict;
use super::tree::{Digest, Tree};
use seedbed_api::ApiError;
use seedbed_client::ClientError;
use seedbed_model::{Code, Desired, Finding};

/// A set that may be applied.
pub struct ReadySet {
    /// The objects, with their secrets.
    pub desired: Desired,
    /// Warnings and notes.
    pub findings: Vec<Finding>,
}

/// Why a set must not be applied.
pub enum Unfit<E> {
    /// A file seems to be half written, and its objects would be pruned.
    HalfWritten(String),
    /// The parser did not finish.
    Unread(E),
    /// The set has so many errors.
    Invalid(usize, Vec<Finding>),
}

/// Parses a tree with `load`, and resolves its secrets. `may_prune_partial` says that the round prunes, and that files may be
/// caught while they are written, which those of a commit cannot.
pub async fn prepare<E, F: Future<Output = Result<LoadedSet, E>>>(
    tree: Tree,
    may_prune_partial: bool,
    load: impl FnOnce(Tree) -> F,
    resolver: &Resolver<'_>,
) -> Result<ReadySet, Unfit<E>> {
    if let Some(why) = tree.half_written().filter(|_| may_prune_partial) {
        return Err(Unfit::HalfWritten(why));
    }
    let LoadedSet { mut desired, mut findings, mut errors } = load(tree).await.map_err(Unfit::Unread)?;
    if errors == 0 {
        let found = resolve(&mut desired, resolver).await;
        errors = found.iter().filter(|finding| finding.is_error()).count();
        findings.extend(found);
    }
    if errors == 0 { Ok(ReadySet { desired, findings }) } else { Err(Unfit::Invalid(errors, findings)) }
}

/// The error of a target, as far as a round has to understand it.
pub trait RoundError {
    /// Whether the set is bad, or may be accepted later.
    fn verdict(&self) -> Verdict;
}

impl RoundError for ApiError {
    fn verdict(&self) -> Verdict {
        verdict_of(self.status, &self.findings)
    }
}

impl RoundError for ClientError {
    fn verdict(&self) -> Verdict {
        match self {
            Self::Api { status, findings, .. } => verdict_of(*status, findings),
            _ => Verdict::Later,
        }
    }
}

/// The verdict after an error of the cluster. A refusal of the content is final for the set; any other error may pass.
fn verdict_of(status: u16, findings: &[Finding]) -> Verdict {
    // An object that is being removed can be created again when it is gone.
    let mut errors = findings.iter().filter(|finding| finding.is_error()).peekable();
    let is_passing = errors.peek().is_some() && errors.all(|finding| finding.code == Code::BeingRemoved);
    match status {
        400 if is_passing => Verdict::Later,
        401 | 403 if findings.is_empty() => Verdict::Later,
        // 423: an apply waits to be confirmed.
        412 | 423 | 429 => Verdict::Later,
        400..=499 => Verdict::Bad,
        _ => Verdict::Later,
    }
}

/// The name of a set in a status and in the history.
pub fn set_name(digest: &Digest, commit: &str) -> String {
    if commit.is_empty() {
        format!("set {}", digest.short())
    } else {
        format!("commit {}", &commit[..commit.len().min(12)])
    }
}
