//! Fetches the manifests of a source that is a repository.

use std::path::Path;

use super::access;
use super::loader::Loader;
use seedbed_gitops::forge::{self, ChosenCommit, CommitGate};
use seedbed_gitops::git::{GitError, GitRemote};
use seedbed_kinds::source::SourceSpec;
use seedbed_service::ServerCore;

/// Checks out the commit that a source is to apply, below `home`.
pub async fn fetch(
    server: &ServerCore,
    loader: &Loader,
    spec: &SourceSpec,
    home: &Path,
    gate: Option<CommitGate>,
) -> Result<ChosenCommit, GitError> {
    let SourceSpec { git, reference, verify, .. } = spec;
    let user = loader.git_user(git);
    let remote = GitRemote { url: git.clone(), reference: reference.clone(), signers: verify.clone(), user };
    let access = access::of(server, spec).await;
    forge::fetch(&remote, access.map_err(|why| GitError::without_access(git, why))?, home, gate).await
}
