//! The loader of sources, of `seedbed watch`, and of `plan` and `apply` with `--source`.
//!
//! It decides which files a set has, what they may name, and what the digest of the set is. Its callers choose only where the
//! text is parsed.

use std::path::{Path, PathBuf};

use super::child_protocol::LoadedSet;
use super::follower::{READ_TIMEOUT, Roots};
use super::scan::ScanFailure;
use super::set::Recipe;
use super::tree::{Digest, GitLock, Tree};
use seedbed_kinds::source::SourceSpec;
use seedbed_kinds::tables::key_table::is_secret_key;
use seedbed_manifest::included::{FileStamps, IncludeScope, IncludedFiles};
use seedbed_model::{Desired, Finding};

/// Loads the sets at one place.
#[derive(Clone, Debug)]
pub struct SetLoader {
    /// The manifests.
    pub roots: Roots,
    /// The layers and variables.
    pub recipe: Recipe,
    /// Whether the objects that a set does not declare are deleted.
    pub prunes: bool,
    /// Whether a set needs every directory even without pruning.
    pub is_strict: bool,
    /// Whether the top of the roots is a fetched commit, whose files cannot be caught while they are written.
    pub is_commit: bool,
}

/// A valid set with the files that it names. Its secrets are still references.
pub struct DeclaredSet {
    /// The objects.
    pub desired: Desired,
    /// Warnings and notes.
    pub findings: Vec<Finding>,
    /// The digest of its manifests, its variables and the files that it names.
    pub digest: Digest,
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

impl<E> Unfit<E> {
    /// The findings, unless an error is among them.
    pub(crate) fn check(findings: Vec<Finding>) -> Result<Vec<Finding>, Self> {
        match findings.iter().filter(|it| it.is_error()).count() {
            0 => Ok(findings),
            errors => Err(Self::Invalid(errors, findings)),
        }
    }
}

impl SetLoader {
    /// The loader of a source whose directory, file or checkout is `top`.
    pub fn of_source(spec: &SourceSpec, top: &Path) -> Self {
        let paths: Vec<PathBuf> = match spec.layers.as_slice() {
            [] => vec![top.to_owned()],
            layers => layers.iter().map(|layer| top.join(layer)).collect(),
        };
        Self {
            recipe: Recipe { overlays: paths.len() - 1, variables: spec.variables.clone() },
            // An empty path, and the parent of a bare name, must mean the working directory.
            roots: Roots { paths, top: Some(Path::new(".").join(top)) },
            prunes: spec.prune,
            is_strict: spec.is_strict(),
            is_commit: !spec.git.is_empty(),
        }
    }

    fn checkout(&self) -> Option<&Path> {
        self.roots.top.as_deref().filter(|_| self.is_commit)
    }

    /// Reads the manifests once. A [`Follower`](crate::Follower) of the roots reads the same ones whenever they change.
    pub async fn read(&self, lock: GitLock) -> Result<Tree, ScanFailure> {
        // The lock of a repository around the checkout does not concern it.
        let scanned = self.roots.read(if self.is_commit { GitLock::Ignored } else { lock }).await;
        let scanned = scanned.ok_or_else(|| ScanFailure::Moving("the read was interrupted".to_owned()))?;
        let (_, tree) = scanned.map_err(|(_, why)| why)?;
        Ok(self.checkout().into_iter().fold(tree, Tree::shown_below))
    }

    /// The digest of a set as far as it is known without parsing. That is all of it, unless the set names files.
    ///
    /// A digest is shown and could confirm a guess, so a variable with the name of a secret counts without its value.
    pub fn digest_of(&self, tree: &Tree) -> Digest {
        let variables = self.recipe.variables.iter().flatten();
        tree.digest
            .with(variables.flat_map(|(name, value)| [name.as_str(), if is_secret_key(name) { "" } else { value }]))
    }

    /// Fails if a tree lacks files that its round needs.
    pub fn check_whole<E>(&self, tree: &Tree) -> Result<(), Unfit<E>> {
        if let Some(why) = tree.incomplete().filter(|_| self.prunes || self.is_strict) {
            return Err(Unfit::Incomplete(why));
        }
        if let Some(why) = tree.half_written().filter(|_| self.prunes && !self.is_commit) {
            return Err(Unfit::HalfWritten(why));
        }
        Ok(())
    }

    /// Parses a tree with `parse`, and reads the files that it names. `stamps` gets these, even if they are missing.
    pub async fn load<E, F: Future<Output = Result<LoadedSet, E>>>(
        &self,
        tree: Tree,
        parse: impl FnOnce(Tree, Recipe) -> F,
        stamps: &mut FileStamps,
    ) -> Result<DeclaredSet, Unfit<E>> {
        self.check_whole(&tree)?;
        let digest = self.digest_of(&tree);
        let LoadedSet { mut desired, mut findings, errors } =
            parse(tree, self.recipe.clone()).await.map_err(Unfit::Unread)?;
        if errors > 0 {
            return Err(Unfit::Invalid(errors, findings));
        }
        *stamps = FileStamps::default();
        let (scope, mut named) = (self.scope(), FileStamps::default());
        let reading = tokio::task::spawn_blocking(move || (scope.inline(&mut desired, &mut named), desired, named));
        let Ok(Ok((IncludedFiles { findings: found, digests }, desired, named))) =
            tokio::time::timeout(READ_TIMEOUT, reading).await
        else {
            let limit = READ_TIMEOUT.as_secs();
            return Err(Unfit::Incomplete(format!("the files that the manifests name were not read within {limit} s")));
        };
        *stamps = named;
        findings.extend(found);
        Unfit::check(findings).map(|findings| DeclaredSet { desired, findings, digest: digest.with(digests) })
    }

    fn scope(&self) -> IncludeScope {
        match &self.roots.top {
            Some(top) => {
                IncludeScope { base: self.checkout().map(Path::to_owned).unwrap_or_default(), roots: vec![top.clone()] }
            }
            None => IncludeScope::of_paths(&self.roots.paths),
        }
    }
}
