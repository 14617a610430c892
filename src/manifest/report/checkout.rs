//! Converts paths for code hosts: relative to the root of the checkout, independent of the working directory.

use std::path::{Component, Path, PathBuf};

/// The directories of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunDirectories {
    /// The working directory, which the paths of the user are relative to.
    working_dir: PathBuf,
    /// The root of the checkout, which the paths in reports are relative to.
    root: PathBuf,
}

impl RunDirectories {
    /// A run in `working_dir`, within a checkout at `root`. Both paths are absolute and without links.
    pub fn new(working_dir: impl Into<PathBuf>, root: impl Into<PathBuf>) -> Self {
        Self { working_dir: working_dir.into(), root: root.into() }
    }

    /// The path relative to the root, with forward slashes; the absolute path for a file outside of the root.
    pub(super) fn path(&self, named: &str) -> String {
        let whole = normal(&self.working_dir.join(named));
        let path = whole.strip_prefix(&self.root).unwrap_or(&whole);
        // The root itself, for a directory without a manifest.
        if path.as_os_str().is_empty() { ".".to_owned() } else { path.to_string_lossy().into_owned() }
    }
}

// Purely lexical, because the file may not exist.
fn normal(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir => {
                normal.pop();
            }
            part => normal.push(part),
        }
    }
    normal
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_begins_at_the_root_wherever_one_stands() {
        let table = [
            ("/src/sub", "f.yaml", "sub/f.yaml"),
            ("/src/sub", "./f.yaml", "sub/f.yaml"),
            ("/src/sub/deep", "../../top.yaml", "top.yaml"),
            ("/src", "/src/sub/f.yaml", "sub/f.yaml"),
            ("/src", "a\\b.yaml", "a\\b.yaml"),
            ("/src", ".", "."),
            ("/src", "../other/f.yaml", "/other/f.yaml"),
            ("/src2", "f.yaml", "/src2/f.yaml"),
        ];
        for (working_dir, named, wanted) in table {
            assert_eq!(RunDirectories::new(working_dir, "/src").path(named), wanted, "{named} in {working_dir}");
        }
    }
}
