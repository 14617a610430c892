//! The way to the manifests of a source that is a repository.

use std::path::Path;

use super::access;
use super::loader::Loader;
use seedbed_gitops::git::{GitError, GitOrigin, GitRemote};
use seedbed_kinds::source::SourceSpec;
use seedbed_service::ServerCore;

/// The repository of a source, with its copy below `home`.
pub async fn origin(
    server: &ServerCore,
    loader: &Loader,
    spec: &SourceSpec,
    home: &Path,
) -> Result<GitOrigin, GitError> {
    let SourceSpec { git, reference, verify, .. } = spec;
    let user = loader.git_user(git);
    let remote = GitRemote { url: git.clone(), reference: reference.clone(), signers: verify.clone(), user };
    let access = access::of(server, spec).await.map_err(|why| GitError::without_access(git, why))?;
    Ok(GitOrigin { remote, access, home: home.to_owned() })
}
