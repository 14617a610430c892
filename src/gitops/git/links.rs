//! Completes a checkout, in which git has written links as plain files and submodules as empty directories.
//!
//! A link within the commit becomes a real one, so that the checkout is read like any directory. No link leads out of it.
//! A submodule gets a mark: it would look empty, and what it declares would be pruned.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs;
use std::io::{self, Write as _};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::symlink;
use std::path::{Component, Path, PathBuf};

use super::super::tree::{RawSource, Tree};
use super::listing::{TreeEntry, TreeEntryKind};
use seedbed_manifest::walk::UNREAD_MARK;
use seedbed_manifest::walk::resolve::LINKS_MAX;

/// The longest target of a link on Linux.
const TARGET_BYTES_MAX: u64 = 4095;

/// Where a link leads whose target is missing or outside. Every reader refuses a link to a hidden file.
const NO_TARGET: &str = ".target-is-not-in-the-commit";

const SUBMODULE: &str =
    "it is a git submodule, which sources do not fetch; commit its files, or list it in .seedbedignore";

/// The targets of links by their paths; `None` for one that is too long.
type LinkTargets<'a> = BTreeMap<&'a Path, Option<PathBuf>>;

/// Completes the checkout `dir` of a commit with these entries.
pub fn complete(dir: &Path, entries: &[TreeEntry]) -> io::Result<()> {
    let of_kind = |kind| entries.iter().filter(move |entry| entry.kind == kind);
    let submodules: Vec<&Path> = of_kind(TreeEntryKind::Submodule).map(|it| it.path.as_path()).collect();
    submodules.iter().try_for_each(|path| write_mark(&dir.join(path)))?;
    let mut links = LinkTargets::new();
    for link in of_kind(TreeEntryKind::Link) {
        let target = (link.bytes <= TARGET_BYTES_MAX).then(|| fs::read(dir.join(&link.path))).transpose()?;
        links.insert(&link.path, target.map(|bytes| OsStr::from_bytes(&bytes).into()));
    }
    if !links.is_empty() && !dir.join(NO_TARGET).exists() {
        fs::File::create_new(dir.join(NO_TARGET))?;
    }
    for link in links.keys() {
        let (path, mut left) = (dir.join(link), LINKS_MAX);
        let real = follow(PathBuf::new(), link, &links, &mut left).filter(|real| dir.join(real).exists());
        let real = real.unwrap_or_else(|| NO_TARGET.into());
        fs::remove_file(&path)?;
        if submodules.iter().any(|it| it.starts_with(&real)) {
            write_mark(&path)?;
        } else {
            let top = link.iter().skip(1).fold(PathBuf::from("."), |top, _| top.join(".."));
            symlink(top.join(real), path)?;
        }
    }
    Ok(())
}

/// Where a path leads from the directory `real`, without links; `None` if it leaves the commit, or has more than `left` links.
fn follow(mut real: PathBuf, path: &Path, links: &LinkTargets<'_>, left: &mut usize) -> Option<PathBuf> {
    for step in path.components() {
        match step {
            Component::Normal(name) => real.push(name),
            Component::ParentDir => real.pop().then_some(())?,
            Component::CurDir => {}
            Component::RootDir | Component::Prefix(_) => return None,
        }
        if let Some(target) = links.get(real.as_path()) {
            *left = left.checked_sub(1)?;
            real.pop();
            real = follow(real, target.as_ref()?, links, left)?;
        }
    }
    Some(real)
}

fn write_mark(dir: &Path) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    fs::File::create_new(dir.join(UNREAD_MARK))?.write_all(SUBMODULE.as_bytes())
}

/// Puts marks in place of the files of submodules, in a tree that was read from these roots of a person's clone.
pub fn leave_out_submodules(tree: &mut Tree, roots: &[PathBuf]) {
    for (files, root) in tree.roots.iter_mut().zip(roots) {
        for file in files.iter_mut() {
            let dirs = Path::new(&file.path).ancestors().take_while(|dir| dir != root);
            if let Some(dir) = dirs.filter(|dir| dir.join(".git").exists()).last() {
                *file =
                    RawSource { path: dir.join(UNREAD_MARK).to_string_lossy().into_owned(), bytes: SUBMODULE.into() };
            }
        }
        files.dedup();
    }
}
