//! The rules of a round, for `seedbed watch` and for sources.
//!
//! [`prepare`] decides whether a set may be applied. [`RoundState`] decides which set is in force, what a repair may change,
//! and when a failure is tried again. [`repair`] makes the calls of a repair. [`KnownFiles`] decides which files an edit reaches.

mod backoff;
mod reach;
mod repair;
mod state;
#[cfg(test)]
mod tests;

pub use backoff::retry_delay;
pub use reach::{FileDigests, KnownFiles, ReachedFiles, StoredChanges, is_read_by_plans};
pub use repair::{RepairReport, RepairRequest, repair};
pub use state::{RoundState, Withheld, interrupts, is_open};

use super::child_protocol::LoadedSet;
use super::references::{reference_notes, stamp_secret_files};
use super::secret::{Resolver, resolve_with};
use super::sops::SopsKeys;
use super::tree::{Digest, Tree};
use seedbed_manifest::included::{FileStamps, IncludeScope};
use seedbed_model::{Desired, Finding};

/// A set that may be applied.
pub struct ReadySet {
    /// The objects, with their secrets.
    pub desired: Desired,
    /// The objects with references in place of their secrets. Each repair resolves them again.
    pub declared: Desired,
    /// Warnings and notes.
    pub findings: Vec<Finding>,
}

/// Why a set must not be applied.
pub enum Unfit<E> {
    /// A file seems to be half written, and its objects would be pruned.
    HalfWritten(String),
    /// A directory was not read, and the round needs all of them.
    Incomplete(String),
    /// The parser did not finish.
    Unread(E),
    /// The set has so many errors.
    Invalid(usize, Vec<Finding>),
}

/// What decides whether a round may apply a set of which a part may be missing.
#[derive(Clone, Copy)]
pub struct RoundRules {
    /// Whether it deletes what the set does not declare.
    pub prunes: bool,
    /// Whether it needs every directory even without pruning.
    pub is_strict: bool,
    /// Whether the files are those of a commit, which cannot be caught while they are written.
    pub is_commit: bool,
}

/// What a set may read beside its manifests.
pub struct SetInputs<'a> {
    /// For references to secrets.
    pub resolver: Resolver<'a>,
    /// For encrypted values.
    pub keys: SopsKeys<'a>,
    /// For the files that it names.
    pub scope: IncludeScope,
    /// Gets the files that were read, or were missing. The set has changed when they have.
    pub stamps: &'a mut FileStamps,
}

/// Parses a tree with `load`, reads the files that it names, and resolves its secrets.
pub async fn prepare<E, F: Future<Output = Result<LoadedSet, E>>>(
    tree: Tree,
    rules: RoundRules,
    load: impl FnOnce(Tree) -> F,
    SetInputs { resolver, keys, scope, stamps }: SetInputs<'_>,
) -> Result<ReadySet, Unfit<E>> {
    if let Some(why) = tree.incomplete().filter(|_| rules.prunes || rules.is_strict) {
        return Err(Unfit::Incomplete(why));
    }
    if let Some(why) = tree.half_written().filter(|_| rules.prunes && !rules.is_commit) {
        return Err(Unfit::HalfWritten(why));
    }
    let LoadedSet { mut desired, mut findings, errors } = load(tree).await.map_err(Unfit::Unread)?;
    if errors > 0 {
        return Err(Unfit::Invalid(errors, findings));
    }
    *stamps = FileStamps::default();
    let mut found = scope.inline(&mut desired, stamps);
    stamp_secret_files(&mut desired, stamps);
    findings.extend(reference_notes(&mut desired));
    let declared = desired.clone();
    if found.is_empty() {
        found = resolve_with(&mut desired, &resolver, keys).await;
    }
    let errors = found.iter().filter(|finding| finding.is_error()).count();
    findings.extend(found);
    if errors == 0 { Ok(ReadySet { desired, declared, findings }) } else { Err(Unfit::Invalid(errors, findings)) }
}

/// The name of a set in a status and in the history.
pub fn set_name(digest: &Digest, commit: &str) -> String {
    if commit.is_empty() {
        format!("set {}", digest.short())
    } else {
        format!("commit {}", &commit[..commit.len().min(12)])
    }
}
