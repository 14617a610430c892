//! Finds the checkout of the working directory: reports name files relative to its root.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use seedbed_manifest::report::RunDirectories;

/// The variables in which CI servers name the checkout: GitHub and Forgejo, GitLab.
const ROOT_VARIABLES: [&str; 2] = ["GITHUB_WORKSPACE", "CI_PROJECT_DIR"];

/// The checkout of the working directory; `None` when there is no working directory.
pub fn find() -> Option<RunDirectories> {
    let working_dir = std::env::current_dir().and_then(|dir| dir.canonicalize()).ok()?;
    let named = ROOT_VARIABLES.iter().find_map(|name| std::env::var_os(name).filter(|value| !value.is_empty()));
    Some(RunDirectories::new(working_dir.clone(), root(&working_dir, named)))
}

// Outside of a checkout, the working directory serves as the root.
fn root(working_dir: &Path, named: Option<OsString>) -> PathBuf {
    let named = named.and_then(|dir| PathBuf::from(dir).canonicalize().ok());
    let found = || working_dir.ancestors().find(|dir| dir.join(".git").exists()).map(Path::to_owned);
    named.or_else(found).unwrap_or_else(|| working_dir.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_root_is_named_by_ci_or_found_by_git() {
        let top = tempfile::tempdir().expect("a directory");
        let top = top.path().canonicalize().expect("a path");
        let (repository, sub) = (top.join("repo"), top.join("repo/sub"));
        std::fs::create_dir_all(&sub).expect("directories");
        assert_eq!(root(&sub, None), sub);
        assert_eq!(root(&sub, Some(repository.clone().into())), repository);
        assert_eq!(root(&sub, Some(top.join("elsewhere").into())), sub);
        // In a worktree, `.git` is a file.
        std::fs::write(repository.join(".git"), "gitdir: /x").expect("a file");
        assert_eq!(root(&sub, None), repository);
    }
}
