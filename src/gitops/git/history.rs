//! The last commits of a branch, for a source that does not simply take the newest.

use std::collections::BTreeSet;
use std::path::Path;

use super::repository::Repository;
use super::{Checkout, GitAccess, GitError, GitRemote, UNKNOWN_COMMIT_BYTES, newest, open, take};

/// How many commits of a branch are fetched.
pub const HISTORY_DEPTH: usize = 50;

/// The depth that git takes for a whole history.
const WHOLE_DEPTH: usize = 0x7fff_ffff;

/// The fetched end of a branch, as seen from the commit that a source has taken last.
pub struct BranchHistory<'a> {
    repository: Repository,
    remote: &'a GitRemote,
    home: &'a Path,
    /// The newest commit.
    pub head: String,
    /// The head and its first parents, without the last commit and its ancestors.
    pub later: Vec<String>,
    /// Whether the last commit can be checked out.
    pub has_last: bool,
}

impl<'a> BranchHistory<'a> {
    /// Fetches it. `last` is empty if the source has taken no commit yet.
    pub async fn fetch(remote: &'a GitRemote, access: GitAccess, home: &'a Path, last: &str) -> Result<Self, GitError> {
        let repository = open(remote, access, home).await?;
        let head = newest(&repository, remote, HISTORY_DEPTH).await?;
        let listed = repository.commits(&["--first-parent", &format!("--max-count={HISTORY_DEPTH}"), &head]).await;
        let later =
            listed.map_err(|cause| GitError::Fetch { what: format!("the history of {}", remote.url), cause })?;
        let mut history = Self { repository, remote, home, head, later, has_last: false };
        if let Some(position) = history.later.iter().position(|commit| commit == last) {
            history.later.truncate(position);
            history.has_last = true;
        } else if !last.is_empty() {
            history.leave_out_ancestors(last).await;
        }
        Ok(history)
    }

    /// For a last commit that is not among the first parents: it is far behind, or the branch was merged or rewritten.
    async fn leave_out_ancestors(&mut self, last: &str) {
        let mut is_whole = false;
        let mut ancestors = BTreeSet::new();
        // It comes from a stored status, and must not be read as an option.
        if last.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            // Only its whole history shows that a commit is no ancestor.
            is_whole = self.repository.download(&self.remote.url, last, WHOLE_DEPTH).await.is_ok();
            // If the server has dropped it, an earlier fetch may have it nevertheless.
            ancestors.extend(self.repository.commits(&[last]).await.unwrap_or_default());
        }
        self.has_last = !ancestors.is_empty();
        let count = self.later.iter().take_while(|commit| !ancestors.contains(*commit)).count();
        // Without that history, any parent of the head may be older than the last commit.
        self.later.truncate(if is_whole && self.has_last { count } else { count.min(1) });
    }

    /// Verifies one of its commits, and checks it out. Without one, it only limits the size of the repository.
    pub async fn check_out(&self, commit: Option<&str>) -> Result<Option<Checkout>, GitError> {
        match commit {
            Some(commit) => take(&self.repository, commit.to_owned(), self.remote, self.home).await.map(Some),
            None => self.repository.shrink(UNKNOWN_COMMIT_BYTES).await.map(|()| None),
        }
    }
}
