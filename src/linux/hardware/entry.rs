//! The small files in which the kernel describes the machine. A file that is missing or may not be read counts as
//! empty, because machines differ in what they tell.

use seedbed_model::OrderBy as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::str::FromStr;

/// A file or a directory below `/proc`, `/sys` or `/run`.
#[derive(Clone, Debug)]
pub struct KernelFile(PathBuf);

impl KernelFile {
    /// The top of the tree: `/`, or the directory of a test.
    pub fn top(path: impl Into<PathBuf>) -> Self {
        Self(path.into())
    }

    /// Its path.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// An entry below this one.
    pub fn at(&self, name: &str) -> Self {
        Self(self.0.join(name))
    }

    /// Whether there is an entry below this one.
    pub fn has(&self, name: &str) -> bool {
        self.0.join(name).exists()
    }

    /// The text in a file, without blanks around it. Empty when there is none.
    pub fn text(&self, name: &str) -> String {
        let bytes = fs::read(self.0.join(name)).unwrap_or_default();
        String::from_utf8_lossy(&bytes).trim().to_owned()
    }

    /// The number in a file.
    pub fn number<T: FromStr>(&self, name: &str) -> Option<T> {
        self.text(name).parse().ok()
    }

    /// The number of a NUMA node, socket or core in a file. The kernel writes -1 where it knows none: then it is 0.
    pub fn index(&self, name: &str) -> u64 {
        self.number(name).unwrap_or_default()
    }

    /// Whether the number in a file is 1.
    pub fn is_set(&self, name: &str) -> bool {
        self.text(name) == "1"
    }

    /// The entries of a directory with their names, in the order of these.
    pub fn entries(&self) -> Vec<(String, Self)> {
        let found = fs::read_dir(&self.0).into_iter().flatten().flatten();
        let mut entries: Vec<(String, Self)> =
            found.filter_map(|entry| Some((entry.file_name().into_string().ok()?, Self(entry.path())))).collect();
        entries.sort_by(|(one, _), (other, _)| one.cmp(other));
        entries
    }

    /// The entries of a directory that have this name and a number, in the order of the numbers: `cpu2` before `cpu10`.
    pub fn numbered(&self, name: &str) -> Vec<(u64, Self)> {
        let number = |(found, entry): (String, Self)| Some((found.strip_prefix(name)?.parse().ok()?, entry));
        let mut entries: Vec<(u64, Self)> = self.entries().into_iter().filter_map(number).collect();
        entries.order_by(|(number, _)| *number);
        entries
    }

    /// The entry that a link below this one leads to.
    pub fn target(&self, name: &str) -> Option<Self> {
        fs::canonicalize(self.0.join(name)).ok().map(Self)
    }

    /// The name of the entry itself; empty for the top of the tree.
    pub fn name(&self) -> String {
        self.0.file_name().and_then(|name| name.to_str()).unwrap_or_default().to_owned()
    }

    /// The name of the entry that a link leads to; empty when there is no such link.
    pub fn target_name(&self, name: &str) -> String {
        self.target(name).map(|target| target.name()).unwrap_or_default()
    }

    /// The directories above it, the nearest one first.
    pub fn above(&self) -> impl Iterator<Item = Self> {
        self.0.ancestors().skip(1).map(|path| Self(path.to_owned()))
    }
}
