//! Where the manifests of a source are, and how they are parsed.

use std::path::Path;

use super::access;
use super::loader::Loader;
use seedbed_kinds::source::SourceSpec;
use seedbed_model::Finding;
use seedbed_service::ServerCore;
use seedbed_sync::git::{self, Checkout, GitError, GitRemote};
use seedbed_sync::{Recipe, Roots};

/// Checks out the repository of a source below `home`. Also returns the warning about an ambiguous `ref`.
pub async fn fetch(
    server: &ServerCore,
    loader: &Loader,
    spec: &SourceSpec,
    home: &Path,
) -> Result<(Checkout, Option<Finding>), GitError> {
    let SourceSpec { git, reference, verify, .. } = spec;
    let user = loader.git_user(git);
    let remote = GitRemote { url: git.clone(), reference: reference.clone(), signers: verify.clone(), user };
    let access = access::of(server, spec).await;
    git::fetch_with(&remote, access.map_err(|why| GitError::without_access(git, why))?, home).await
}

/// The directories to read, the base first.
pub fn roots(spec: &SourceSpec, top: &Path) -> Roots {
    let paths = match spec.layers.as_slice() {
        [] => vec![top.to_owned()],
        layers => layers.iter().map(|layer| top.join(layer)).collect(),
    };
    Roots { paths, top: Some(top.to_owned()) }
}

/// How the files of those directories become one set.
pub fn recipe(spec: &SourceSpec) -> Recipe {
    Recipe { overlays: spec.layers.len().saturating_sub(1), variables: spec.variables.clone() }
}
