//! Which files of a set an edit reaches, so that a round loads and plans only these. Pure.
//!
//! The round has the same findings and the same commit as one for the whole set, provided that:
//! - the last round has applied the set, and has left no notes;
//! - the files and the keys of their objects are the same, and no edited file is [shared](FileRole::Shared);
//! - the cluster has changed since then only in its profiles and instances, and has deleted none.
//!
//! `tests/plan/workloads/reach.rs` compares both rounds.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sha2::{Digest as _, Sha256};

use crate::child_protocol::OutlinedSet;
use crate::tree::RawSource;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::profile::is_heritable;
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_manifest::{FileOutline, FileRole, OmittedObjects};
use seedbed_model::{CollectMap as _, Key, Object};

/// The objects that have changed in the cluster; `None` for a deleted one.
pub type StoredChanges = BTreeMap<Key, Option<Object>>;

type ContentDigest = [u8; 32];

/// The digests of some files, by path.
pub struct FileDigests(Vec<(String, ContentDigest)>);

impl FileDigests {
    /// The digests of these files.
    pub fn of(files: &[RawSource]) -> Self {
        Self(files.iter().map(|file| (file.path.clone(), digest(file))).collect())
    }
}

fn digest(file: &RawSource) -> ContentDigest {
    Sha256::digest(&file.bytes).into()
}

/// What is known of the files of a loaded set.
#[derive(Clone)]
pub struct KnownFiles(BTreeMap<String, Arc<KnownFile>>);

struct KnownFile {
    digest: ContentDigest,
    outline: FileOutline,
    keys: Vec<Key>,
}

/// The part of a set that a round has to load.
pub struct ReachedFiles {
    /// Its files.
    pub files: Vec<RawSource>,
    /// The objects of the other files.
    pub omitted: OmittedObjects,
}

impl KnownFiles {
    /// The files with these digests, as they were loaded.
    pub fn new(digests: FileDigests, loaded: &OutlinedSet) -> Self {
        let mut keys: BTreeMap<&str, Vec<Key>> = BTreeMap::new();
        for (key, declared) in &loaded.set.desired.objects {
            keys.entry(&declared.at.file).or_default().push(key.clone());
        }
        let known = |(path, digest): (String, ContentDigest)| {
            let outline =
                loaded.outlines.get(&path).copied().unwrap_or(FileOutline { role: FileRole::Shared, bytes: 0 });
            let keys = keys.remove(path.as_str()).unwrap_or_default();
            (path, Arc::new(KnownFile { digest, outline, keys }))
        };
        Self(digests.0.into_iter().map(known).collect_map())
    }

    /// The part of the present `files` that their edits and the cluster's changes reach; `None` for the whole set.
    pub fn reached(&self, files: &[RawSource], source: &str, changes: &StoredChanges) -> Option<ReachedFiles> {
        let changed = self.changed_names(source, changes).filter(|_| files.len() == self.0.len())?;
        let mut part = ReachedFiles { files: Vec::new(), omitted: OmittedObjects::default() };
        for file in files {
            let known = self.0.get(&file.path)?;
            let has_changed = |key: &Key| changed.contains(key.name.as_str());
            match (known.outline.role, known.digest == digest(file)) {
                (FileRole::Shared, false) => return None,
                (FileRole::Plain, true) if !known.keys.iter().any(has_changed) => {
                    part.omitted.keys.extend_from_slice(&known.keys);
                    part.omitted.bytes += known.outline.bytes;
                }
                _ => part.files.push(file.clone()),
            }
        }
        Some(part).filter(|part| !part.omitted.keys.is_empty())
    }

    /// The names of the changed profiles and instances; `None` if a change can affect the plans of other objects.
    fn changed_names<'a>(&self, source: &str, changes: &'a StoredChanges) -> Option<BTreeSet<&'a str>> {
        let (mut names, mut owned) = (BTreeSet::new(), BTreeSet::new());
        for (key, object) in changes.iter().filter(|(key, _)| is_read_by_plans(key)) {
            let object = object.as_ref().filter(|_| is_heritable(key) || key.kind.as_str() == Instance::KIND)?;
            names.insert(key.name.as_str());
            owned.extend((object.management.source.as_deref() == Some(source)).then_some(key));
        }
        // An object that the source owns and does not declare may have to be pruned.
        for key in self.0.values().flat_map(|file| &file.keys) {
            owned.remove(key);
        }
        owned.is_empty().then_some(names)
    }

    /// What is known after the load of a part; `None` if that load shows that the whole set has to be loaded.
    pub fn after(&self, digests: FileDigests, part: &OutlinedSet) -> Option<Self> {
        if part.set.errors > 0 || part.outlines.is_empty() {
            return None;
        }
        let mut all = self.clone();
        for (path, new) in Self::new(digests, part).0 {
            let old = self.0.get(&path)?;
            if old.keys != new.keys || (old.digest != new.digest && new.outline.role == FileRole::Shared) {
                return None;
            }
            all.0.insert(path, new);
        }
        Some(all)
    }
}

/// Whether a change of this object can matter to a round.
pub fn is_read_by_plans(key: &Key) -> bool {
    kinds::of(key).is_some() || *key == Key::membership() || key.kind.as_str() == Evacuation::KIND
}
