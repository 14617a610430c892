//! The loader of sources, of `seedbed watch`, and of the commands with `--site` or `--source`.
//!
//! It decides which files a set has, what they may name, and what the digest of the set is. Its callers choose only where the
//! text is parsed.

use std::path::{Path, PathBuf};

use super::child_protocol::LoadedSet;
use super::follower::{Follower, READ_TIMEOUT};
use super::scan::{IgnoreScope, Roots, Scan, ScanFailure};
use super::set::Recipe;
use super::tracker::WatchTiming;
use super::tree::{Digest, GitLock, Tree};
use super::unfinished::{being_written, open_for_writing};
use seedbed_kinds::source::{SourceSpec, SourceState};
use seedbed_kinds::tables::key_table::is_secret_key;
use seedbed_manifest::included::{FileStamps, IncludeScope, IncludedFiles};
use seedbed_manifest::left_out_files::near_misses;
use seedbed_model::{Desired, Finding};

/// Loads the sets at one place.
#[derive(Clone, Debug)]
pub struct SetLoader {
    /// The manifests.
    pub roots: Roots,
    /// Which ignore files hold for them.
    pub ignore_scope: IgnoreScope,
    /// The layers and variables.
    pub recipe: Recipe,
    /// How the set is applied.
    pub rules: SetRules,
    /// Whether the top of the roots is a fetched commit, whose files cannot be caught while they are written.
    pub is_commit: bool,
}

/// How a set is applied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SetRules {
    /// Whether keys stay that an earlier set declared and this one does not.
    pub merge: bool,
    /// How many objects that the set does not declare may be deleted; `None` when it does not prune.
    pub deletes_max: Option<usize>,
}

impl SetRules {
    /// The rules in the fields of a source.
    pub fn of_source(spec: &SourceSpec) -> Self {
        Self { merge: spec.merge, deletes_max: spec.deletes_max() }
    }

    /// Whether the objects that a set does not declare are deleted.
    pub fn prunes(self) -> bool {
        self.deletes_max.is_some()
    }
}

/// Why a parser did not finish.
pub struct ParserFailure {
    /// The reason.
    pub message: String,
    /// The same, at the file that was being parsed.
    pub finding: Finding,
    /// Whether another attempt may succeed. A failure that the text has caused comes again.
    pub is_passing: bool,
}

impl ParserFailure {
    /// The state of a source after it.
    pub(crate) fn state(&self) -> SourceState {
        if self.is_passing { SourceState::Reconciling } else { SourceState::Stalled }
    }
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
pub enum Unfit {
    /// A file seems to be half written, and its objects would be pruned.
    HalfWritten(String),
    /// A file that the set names is open for writing.
    BeingWritten(String),
    /// A directory was not read, and the round needs all of them.
    Incomplete(String),
    /// The parser did not finish.
    Unread(Box<ParserFailure>),
    /// The set has so many errors.
    Invalid(usize, Vec<Finding>),
}

impl Unfit {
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
        let paths: Vec<PathBuf> = match spec.layers.directories() {
            [] => vec![top.to_owned()],
            layers => layers.iter().map(|layer| top.join(layer)).collect(),
        };
        Self {
            recipe: Recipe { overlays: paths.len() - 1, variables: spec.variables.clone() },
            // An empty path, and the parent of a bare name, must mean the working directory.
            roots: Roots { paths, top: Some(Path::new(".").join(top)) },
            ignore_scope: IgnoreScope::of_files(!spec.git.is_empty()),
            rules: SetRules::of_source(spec),
            is_commit: !spec.git.is_empty(),
        }
    }

    fn checkout(&self) -> Option<&Path> {
        self.roots.top.as_deref().filter(|_| self.is_commit)
    }

    /// Reads the manifests once. Its [follower](Self::follower) reads the same ones whenever they change.
    pub async fn read(&self, lock: GitLock) -> Result<Tree, ScanFailure> {
        // The lock of a repository around the checkout does not concern it.
        let scanned = self.roots.read(self.ignore_scope, if self.is_commit { GitLock::Ignored } else { lock }).await;
        let scanned = scanned.ok_or_else(|| ScanFailure::Moving("the read was interrupted".to_owned()))?;
        let (_, tree) = scanned.map_err(|(_, why)| why)?;
        Ok(self.checkout().into_iter().fold(tree, Tree::shown_below))
    }

    /// Follows the manifests. `known` is the digest of those that are applied already.
    pub(crate) fn follower(&self, timing: WatchTiming, known: Option<Digest>) -> Follower {
        Follower::new(self.roots.clone(), timing, known).with_scope(self.ignore_scope)
    }

    /// The notes on files that look like manifests, and are skipped. Blocks.
    pub fn skipped_files(&self) -> Vec<Finding> {
        let Ok(scan) = Scan::of(&self.roots, self.ignore_scope) else { return Vec::new() };
        self.roots.paths.iter().zip(&scan.roots).flat_map(|(path, root)| near_misses(path, &root.near_misses)).collect()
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
    pub fn check_whole(&self, tree: &Tree) -> Result<(), Unfit> {
        if let Some(why) = tree.incomplete() {
            return Err(Unfit::Incomplete(why));
        }
        if let Some(why) = tree.half_written().filter(|_| self.rules.prunes() && !self.is_commit) {
            return Err(Unfit::HalfWritten(why));
        }
        Ok(())
    }

    /// Reads the files that a parsed set names. `digest` is [that of its tree](Self::digest_of). `stamps` gets these files, even
    /// if they are missing.
    pub async fn complete(
        &self,
        set: LoadedSet,
        digest: Digest,
        stamps: &mut FileStamps,
    ) -> Result<DeclaredSet, Unfit> {
        let LoadedSet { mut desired, mut findings, errors } = set;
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

    /// Fails while a process has one of the files open for writing that the set has named.
    pub(crate) async fn check_closed(&self, named: &FileStamps) -> Result<(), Unfit> {
        let paths = named.clone().into_paths();
        if self.is_commit || paths.is_empty() {
            return Ok(());
        }
        let search = tokio::task::spawn_blocking(move || {
            let real: Vec<PathBuf> = paths.iter().filter_map(|path| path.canonicalize().ok()).collect();
            open_for_writing(&real.iter().map(PathBuf::as_path).collect())
        });
        match tokio::time::timeout(READ_TIMEOUT, search).await {
            Ok(Ok(Some(file))) => Err(Unfit::BeingWritten(being_written(&file))),
            _ => Ok(()),
        }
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
