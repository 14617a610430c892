//! Resolves a path component by component, and collects the directories to watch for changes of its links.
//!
//! In the layout of git-sync, `current` is a link. A watch on `current/` misses a change of the link, because the
//! kernel watches the directory behind it. So the directory that holds each link is watched, too.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::{Component, Path, PathBuf};

/// The kernel's limit for links in one path. A path with more is taken for a loop.
pub const LINKS_MAX: usize = 40;

/// A resolved path.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Resolved {
    /// The path without any link in it.
    pub real: PathBuf,
    /// The real directories that hold the links of the path.
    pub link_dirs: BTreeSet<PathBuf>,
}

/// A path that cannot be resolved.
#[derive(Debug)]
pub struct Lost {
    /// The component that is missing or cannot be followed.
    pub at: PathBuf,
    /// The reason.
    pub cause: io::Error,
    /// The directories to watch until the path can be resolved.
    pub watch: BTreeSet<PathBuf>,
}

/// Resolves an absolute path.
///
/// # Errors
/// When a component is missing or cannot be entered.
pub fn resolve(path: &Path) -> Result<Resolved, Lost> {
    let mut resolved = Resolved { real: PathBuf::from("/"), link_dirs: BTreeSet::new() };
    // A stack: the next component is the last one.
    let mut left = components(path);
    let mut links = 0;
    while let Some(name) = left.pop() {
        if name == Path::new("..") {
            resolved.real.pop();
            continue;
        }
        let at = resolved.real.join(&name);
        let is_link = match fs::symlink_metadata(&at) {
            Ok(metadata) => metadata.is_symlink(),
            Err(cause) => return Err(lost(at, cause, resolved)),
        };
        if !is_link {
            resolved.real = at;
            continue;
        }
        links += 1;
        if links > LINKS_MAX {
            let cause = io::Error::other("its links form a loop");
            return Err(lost(at, cause, resolved));
        }
        let target = match fs::read_link(&at) {
            Ok(target) => target,
            Err(cause) => return Err(lost(at, cause, resolved)),
        };
        resolved.link_dirs.insert(resolved.real.clone());
        if target.is_absolute() {
            resolved.real = PathBuf::from("/");
        }
        left.extend(components(&target));
    }
    Ok(resolved)
}

fn lost(at: PathBuf, cause: io::Error, resolved: Resolved) -> Lost {
    let mut watch = resolved.link_dirs;
    watch.insert(resolved.real);
    Lost { at, cause, watch }
}

/// The components of a path, last first, without the root and `.`.
fn components(path: &Path) -> Vec<PathBuf> {
    let step = |part: Component<'_>| match part {
        Component::Normal(name) => Some(PathBuf::from(name)),
        Component::ParentDir => Some(PathBuf::from("..")),
        Component::RootDir | Component::CurDir | Component::Prefix(_) => None,
    };
    let mut parts: Vec<PathBuf> = path.components().filter_map(step).collect();
    parts.reverse();
    parts
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn the_directory_of_every_link_is_watched() {
        let dir = tempfile::tempdir().expect("a directory");
        let top = dir.path().canonicalize().expect("a real path");
        fs::create_dir_all(top.join("revs/1/site")).expect("directories");
        symlink("revs/1", top.join("current")).expect("a link");
        symlink(top.join("current/site"), top.join("site")).expect("a link");
        let resolved = resolve(&top.join("site")).expect("a way");
        assert_eq!(resolved.real, top.join("revs/1/site"));
        assert_eq!(resolved.link_dirs, BTreeSet::from([top.clone()]));
        fs::remove_file(top.join("current")).expect("removed");
        symlink("revs/2", top.join("current")).expect("a link");
        let lost = resolve(&top.join("site")).expect_err("no way");
        assert_eq!(lost.at, top.join("revs/2"));
        assert_eq!(lost.watch, BTreeSet::from([top.clone(), top.join("revs")]));
    }

    #[test]
    fn a_loop_of_links_is_an_error() {
        let dir = tempfile::tempdir().expect("a directory");
        symlink("b", dir.path().join("a")).expect("a link");
        symlink("a", dir.path().join("b")).expect("a link");
        let lost = resolve(&dir.path().join("a")).expect_err("no way");
        assert_eq!(lost.cause.to_string(), "its links form a loop");
    }

    #[test]
    fn parent_steps_start_at_the_target_of_a_link() {
        let dir = tempfile::tempdir().expect("a directory");
        let top = dir.path().canonicalize().expect("a real path");
        fs::create_dir_all(top.join("a/b")).expect("directories");
        symlink("a/b", top.join("link")).expect("a link");
        assert_eq!(
            resolve(&top.join("link/../c/../b/.")).map(|it| it.real).map_err(|lost| lost.at),
            Err(top.join("a/c"))
        );
        assert_eq!(resolve(&top.join("link/../b/.")).expect("a way").real, top.join("a/b"));
    }
}
