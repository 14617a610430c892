//! Reads what git lists: the references of a remote, and the entries of a commit. Pure.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;

/// The hash function of a repository. Git fetches only between repositories with the same one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ObjectFormat {
    Sha1,
    Sha256,
}

impl ObjectFormat {
    fn of(hash: &str) -> Self {
        if hash.len() == 64 && hash.bytes().all(|byte| byte.is_ascii_hexdigit()) { Self::Sha256 } else { Self::Sha1 }
    }

    /// The option of `git init`.
    pub fn option(self) -> &'static str {
        match self {
            Self::Sha1 => "--object-format=sha1",
            Self::Sha256 => "--object-format=sha256",
        }
    }
}

/// The name to fetch for `reference`, given the output of `git ls-remote`.
///
/// A branch wins. Git itself prefers a tag, so whoever may push tags would bypass the reviews of the branch.
pub fn resolve(reference: &str, listed: &str) -> (String, ObjectFormat) {
    let lines = || listed.lines().filter_map(|line| line.split_once('\t'));
    let branch = format!("refs/heads/{reference}");
    let is_exact = reference == "HEAD" || reference.starts_with("refs/");
    let is_branch = !is_exact && lines().any(|(_, name)| name == branch);
    // The hash of a commit is not listed.
    let format = ObjectFormat::of(lines().next().map_or(reference, |(hash, _)| hash));
    (if is_branch { branch } else { reference.to_owned() }, format)
}

/// Whether `reference` is both a branch and a tag.
pub fn is_ambiguous(reference: &str, listed: &str) -> bool {
    let tag = format!("refs/tags/{reference}");
    let has_tag = listed.lines().filter_map(|line| line.split_once('\t')).any(|(_, name)| name == tag);
    has_tag && resolve(reference, listed).0 == format!("refs/heads/{reference}")
}

/// One entry of a commit.
pub struct TreeEntry {
    pub path: PathBuf,
    pub kind: TreeEntryKind,
    pub bytes: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum TreeEntryKind {
    File,
    Link,
    Submodule,
}

/// Reads the output of `git ls-tree -r -l -z`: `MODE TYPE HASH SIZE\tPATH\0`.
pub fn entries(listed: &[u8]) -> Vec<TreeEntry> {
    let entry = |record: &[u8]| {
        let tab = record.iter().position(|byte| *byte == b'\t')?;
        let mut fields = std::str::from_utf8(&record[..tab]).ok()?.split_whitespace();
        let kind = match fields.next()? {
            "120000" => TreeEntryKind::Link,
            "160000" => TreeEntryKind::Submodule,
            _ => TreeEntryKind::File,
        };
        let bytes = fields.nth(2)?.parse().unwrap_or(0);
        Some(TreeEntry { path: OsStr::from_bytes(&record[tab + 1..]).into(), kind, bytes })
    };
    listed.split(|byte| *byte == 0).filter_map(entry).collect()
}
