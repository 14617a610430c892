//! The last tree of a follower, in which an edit replaces only the files that the kernel has reported.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::time::{Duration, Instant};

use super::scan::{FileStamp, Scan};
use super::tree::{BYTES_MAX, Scanned, Tree, content, digest};
use super::unfinished::git_at_work;

/// A tree with the list of its files.
pub struct KeptTree {
    scan: Scan,
    tree: Tree,
    listed_at: Instant,
}

impl KeptTree {
    /// Keeps a tree that has just been read whole.
    pub fn new(scan: Scan, tree: Tree) -> Self {
        Self { scan, tree, listed_at: Instant::now() }
    }

    /// The list of its files.
    pub fn scan(&self) -> &Scan {
        &self.scan
    }

    /// The time since all files were read.
    pub fn age(&self) -> Duration {
        self.listed_at.elapsed()
    }

    /// The tree as the result of a read.
    pub fn scanned(&self) -> Scanned {
        Ok((self.scan.watch(), self.tree.clone()))
    }

    /// Reads the `reported` files again. `None` unless each was a manifest and still is: a whole read handles all other cases,
    /// and explains their errors. Blocks.
    pub fn edited(mut self, reported: &BTreeSet<OsString>) -> Option<Self> {
        let bytes: u64 = self.scan.roots.iter().flat_map(|root| root.files.values()).map(|stamp| stamp.size).sum();
        let (mut left, mut unknown) = (BYTES_MAX.checked_sub(bytes)?, reported.clone());
        for (root, sources) in self.scan.roots.iter_mut().zip(&mut self.tree.roots) {
            for (stamp, source) in root.files.values_mut().zip(sources) {
                if reported.contains(stamp.real.as_os_str()) {
                    unknown.remove(stamp.real.as_os_str());
                    let now = FileStamp::of(&stamp.real).ok()?;
                    left = (left + stamp.size).checked_sub(now.size)?;
                    source.bytes = content(&root.bound, &now, &now.real, now.size).ok()?;
                    *stamp = FileStamp::of(&now.real).ok().filter(|after| *after == now)?;
                }
            }
        }
        self.tree.digest = digest(&self.scan, &self.tree.roots);
        let is_locked = self.scan.roots.iter().any(|root| git_at_work(&root.way.real).is_some());
        (unknown.is_empty() && !is_locked).then_some(self)
    }
}
