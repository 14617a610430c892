//! What a loop keeps of a set.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::loader::SetRules;
use crate::tree::Digest;
use seedbed_kinds::source::SourceStatus;
use seedbed_kinds::source::commits::{CommitSummary, commit_name, is_reason_of};
use seedbed_model::{CollectMap as _, Declared, Desired, Finding, Key};

/// A set of a source. `D` is what the host of the loop keeps with it.
#[derive(Default)]
pub struct SourceSet<D> {
    /// Empty if the source has never applied a set.
    pub digest: String,
    /// The digest of its manifests alone; `None` if an earlier loop has applied the set.
    pub(super) manifests: Option<Digest>,
    /// Empty for a directory.
    pub commit: String,
    /// The author and the subject of that commit, if git has told them.
    pub(super) summary: Option<CommitSummary>,
    /// `None` if an earlier loop has applied the set, or nothing is healed.
    pub(super) declared: Option<Declarations>,
    /// How it is applied.
    pub rules: SetRules,
    /// The warnings of its files.
    pub(super) findings: Vec<Finding>,
    /// Whether its round has loaded only a part. It then has the same objects as the set before it.
    pub is_edit: bool,
    /// What the host keeps.
    pub details: D,
}

/// The name of a set in a status and in the history.
pub(super) fn set_name(digest: &Digest, commit: &str) -> String {
    if commit.is_empty() { format!("set {}", digest.short()) } else { commit_name(commit) }
}

/// The objects of a set, for its repairs.
pub(super) struct Declarations {
    /// An edit shares the unchanged ones with the set before it.
    objects: BTreeMap<Key, Arc<Declared>>,
    /// The directory of the set, unless the objects have their secrets and their places already.
    pub top: Option<PathBuf>,
}

impl Declarations {
    /// These objects, and the other ones of `earlier`.
    pub fn new(declared: Desired, earlier: Option<&Self>, top: Option<&Path>) -> Self {
        let mut objects = earlier.map(|it| it.objects.clone()).unwrap_or_default();
        objects.extend(declared.objects.into_iter().map(|(key, declared)| (key, Arc::new(declared))));
        Self { objects, top: top.map(Path::to_owned) }
    }

    /// Whether a set that was read again gives its objects the same values.
    pub fn has_values_of(&self, ready: &Desired) -> bool {
        let is_same = |kept: &Declared, read: &Declared| kept.spec == read.spec && kept.members == read.members;
        ready.objects.iter().all(|(key, read)| self.objects.get(key).is_some_and(|kept| is_same(kept, read)))
    }

    pub fn desired(&self) -> Desired {
        Desired { objects: self.objects.iter().map(|(key, it)| (key.clone(), Declared::clone(it))).collect_map() }
    }
}

impl<D: Default> SourceSet<D> {
    /// The set that a status names as applied.
    pub(super) fn named_by(status: &SourceStatus, rules: SetRules) -> Self {
        Self { digest: status.digest.clone(), commit: status.commit.clone(), rules, ..Self::default() }
    }

    /// Whether it has one of these digests and this commit.
    pub(super) fn is(&self, digests: [&Digest; 2], commit: &str) -> bool {
        self.commit == commit && digests.iter().any(|it| it.to_string() == self.digest)
    }

    /// Whether manifests with this digest and commit are known to be other ones.
    pub(super) fn is_followed_by(&self, manifests: &Digest, commit: &str) -> bool {
        self.commit != commit || self.manifests.as_ref().is_some_and(|own| own != manifests)
    }

    /// Whether this or an earlier release gives it this name.
    pub(super) fn has_name(&self, name: &str) -> bool {
        is_reason_of(name, &self.name())
            || self.manifests.as_ref().is_some_and(|digest| name == set_name(digest, &self.commit))
    }

    /// Its name in a status and in the history.
    pub fn name(&self) -> String {
        Digest::read(&self.digest).map_or("the last applied set".to_owned(), |digest| set_name(&digest, &self.commit))
    }

    /// The reason of its apply: its name, with the author and the subject of its commit.
    pub fn reason(&self) -> String {
        self.summary.as_ref().map_or_else(|| self.name(), CommitSummary::reason)
    }

    /// Its commit, or else its short digest.
    pub fn revision(&self) -> String {
        let short = || Digest::read(&self.digest).map(|digest| digest.short().to_owned()).unwrap_or_default();
        if self.commit.is_empty() { short() } else { self.commit.clone() }
    }
}
