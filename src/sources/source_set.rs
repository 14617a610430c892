//! What the reader of a source keeps of a set.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::edits::AppliedFiles;
use seedbed_kinds::source::SourceStatus;
use seedbed_model::{CollectMap as _, Declared, Desired, Key};
use seedbed_sync::Digest;
use seedbed_sync::round::set_name;

/// A set of a source.
#[derive(Default)]
pub struct SourceSet {
    /// Empty if the source has never applied a set.
    pub digest: String,
    /// The digest of its manifests alone; `None` if an earlier reader has applied the set.
    pub manifests: Option<Digest>,
    pub commit: String,
    /// `None` if an earlier reader has applied the set, or nothing is healed.
    pub declared: Option<Declarations>,
    /// `None` if the next round needs the whole set.
    pub files: Option<AppliedFiles>,
    /// Whether its round has loaded only a part. It then has the same objects as the set before it.
    pub is_edit: bool,
}

/// The objects of a set, for its repairs.
pub struct Declarations {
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

    pub fn desired(&self) -> Desired {
        Desired { objects: self.objects.iter().map(|(key, it)| (key.clone(), Declared::clone(it))).collect_map() }
    }
}

impl SourceSet {
    /// The set that a status names as applied.
    pub fn named_by(status: &SourceStatus) -> Self {
        Self { digest: status.digest.clone(), commit: status.commit.clone(), ..Self::default() }
    }

    /// Whether it has one of these digests and this commit.
    pub fn is(&self, digests: [&Digest; 2], commit: &str) -> bool {
        self.commit == commit && digests.iter().any(|it| it.to_string() == self.digest)
    }

    pub fn name(&self) -> String {
        Digest::read(&self.digest).map_or("the last applied set".to_owned(), |digest| set_name(&digest, &self.commit))
    }

    pub fn revision(&self) -> String {
        let short = || Digest::read(&self.digest).map(|digest| digest.short().to_owned()).unwrap_or_default();
        if self.commit.is_empty() { short() } else { self.commit.clone() }
    }
}
