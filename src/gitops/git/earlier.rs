//! The commits before the one that a source is to apply: the one in force, and those in between.

use super::{Checkout, GitError, GitOrigin, HISTORY_DEPTH, disk, lay_out, open, remove};
use crate::program::ProgramError;

/// How far back the commit in force is looked for.
pub const SKIPPED_MAX: usize = 1_000;

impl GitOrigin {
    /// Verifies a commit, and checks it out in place of the last earlier one. The checkout of the newest commit stays.
    ///
    /// # Errors
    /// See [`GitError`].
    pub async fn check_out_earlier(&self, commit: &str) -> Result<Checkout, GitError> {
        // It comes from a stored status, and must not be read as an option or a path.
        if !commit.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(GitError::Unusable { commit: commit.to_owned(), why: "that is no hash".to_owned() });
        }
        let repository = open(&self.remote, self.access.clone(), &self.home).await?;
        if repository.commits(&["--max-count=1", commit]).await.is_err() {
            repository.download(&self.remote.url, commit, 1).await.map_err(|cause| self.unfetched(cause))?;
        }
        if !self.remote.signers.is_empty() {
            repository.verify(commit, &self.remote.signers).await?;
        }
        let all = self.home.join("earlier");
        disk(&all, remove).await?;
        let dir = all.join(commit);
        lay_out(&repository, commit, &dir, &self.home, self.remote.user).await?;
        Ok(Checkout { commit: commit.to_owned(), dir })
    }

    /// The first parents between two commits that add or remove a line with one of the `words`, the oldest first. There are none
    /// if `last` is not among the [`SKIPPED_MAX`] first parents of `next`.
    ///
    /// # Errors
    /// When they cannot be fetched.
    pub async fn skipped_with(&self, words: &[&str], last: &str, next: &str) -> Result<Vec<String>, GitError> {
        let repository = open(&self.remote, self.access.clone(), &self.home).await?;
        if repository.first_parent(next).await.as_deref() == Some(last) {
            return Ok(Vec::new());
        }
        let listed = async {
            for depth in [HISTORY_DEPTH, SKIPPED_MAX] {
                repository.download(&self.remote.url, next, depth + 1).await?;
                let all = repository.commits(&["--first-parent", &format!("--max-count={}", depth + 1), next]).await?;
                if all.iter().any(|commit| commit == last) {
                    return repository.changing(words, &format!("{last}..{next}^")).await;
                }
                if all.len() <= depth {
                    break;
                }
            }
            Ok(Vec::new())
        };
        listed.await.map_err(|cause| self.unfetched(cause))
    }

    fn unfetched(&self, cause: ProgramError) -> GitError {
        GitError::Fetch { what: format!("the history of {}", self.remote.url), cause }
    }
}
