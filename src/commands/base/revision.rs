//! The files of a git revision in a temporary directory. The user's index and work tree are not touched.
//!
//! git runs with the user's configuration, so that line ends and filters give the same texts as in the work tree.

use std::path::{Path, PathBuf};

use tempfile::TempDir;

use crate::git_command::{git, output};
use seedbed_manifest::Source;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// The mode of a submodule in git's listings.
const SUBMODULE: &str = "160000 ";

/// A revision that is checked out until this is dropped.
pub struct CheckedOutRevision {
    /// The top of the user's work tree.
    root: PathBuf,
    copy: TempDir,
    submodules: Vec<PathBuf>,
}

/// The work tree around a path, and the commit that a name stands for in it.
pub fn find(name: &str, path: &Path) -> Result<(PathBuf, String), String> {
    let dir = path.ancestors().find(|it| it.is_dir()).unwrap_or(Path::new("."));
    let root = PathBuf::from(output(git(dir).args(["rev-parse", "--show-toplevel"]))?);
    let commit = output(git(&root).args(["rev-parse", "--verify", "--end-of-options", &format!("{name}^{{commit}}")]))?;
    Ok((root, commit))
}

impl CheckedOutRevision {
    /// Checks out all of a commit, since manifests may name any file in it.
    pub fn of(root: PathBuf, commit: &str) -> Result<Self, Failure> {
        let doing = format!("check out the base {commit:.12}");
        let failed = |cause: std::io::Error| Failure::because(&doing, &cause);
        let copy = tempfile::Builder::new().prefix("seedbed-base-").tempdir().map_err(failed)?;
        // The loader recognises the top of a checkout by this directory.
        let marker = copy.path().join(".git");
        std::fs::create_dir(&marker).map_err(failed)?;
        let run = |arguments: &[&str]| {
            let mut command = git(&root);
            command.args(["-c", "core.sparseCheckout=false", "-c", "core.splitIndex=false"]);
            output(command.env("GIT_INDEX_FILE", marker.join("index")).args(arguments))
                .map_err(|why| Failure::new(Exit::Failed, format!("cannot {doing}: {why}")))
        };
        run(&["read-tree", "--no-recurse-submodules", commit])?;
        run(&["checkout-index", "--all", &format!("--prefix={}/", copy.path().display())])?;
        let listing = run(&["ls-files", "--stage", "-z"])?;
        let submodule = |entry: &str| Some(entry.strip_prefix(SUBMODULE)?.split_once('\t')?.1.into());
        Ok(Self { submodules: listing.split('\0').filter_map(submodule).collect(), root, copy })
    }

    /// Where the revision has a path of the work tree; `None` if it lacks that path.
    pub fn counterpart(&self, path: &Path) -> Result<Option<PathBuf>, Failure> {
        let refusal = |why: String| {
            Failure::usage(format!("cannot read the base of {}: {why}", path.display()))
                .hint("check the earlier manifests out, and give --base their directory")
        };
        let below = self.relative(path).filter(|_| path != Path::new(Source::STDIN));
        let below = below.ok_or_else(|| refusal(format!("it is not in the repository {}", self.root.display())))?;
        if let Some(module) = self.submodules.iter().find(|it| it.starts_with(&below) || below.starts_with(it)) {
            return Err(refusal(format!("{} is a submodule", module.display())));
        }
        Ok(Some(self.copy.path().join(below)).filter(|earlier| earlier.symlink_metadata().is_ok()))
    }

    /// Links within the work tree are not followed, because the revision may have other ones.
    fn relative(&self, path: &Path) -> Option<PathBuf> {
        let real = path.canonicalize().ok()?.strip_prefix(&self.root).ok()?.to_owned();
        let absolute = std::path::absolute(path).ok()?;
        let top = absolute.ancestors().find(|it| it.canonicalize().is_ok_and(|it| it == self.root));
        let written = top.and_then(|top| absolute.strip_prefix(top).ok());
        Some(written.filter(|it| it.iter().all(|step| step != "..")).map_or(real, Path::to_owned))
    }

    /// A text with git's notation `REF:PATH` in place of the temporary paths.
    pub fn with_names_in(&self, name: &str, text: &str) -> String {
        text.replace(&format!("{}/", self.copy.path().display()), &format!("{name}:"))
    }
}
