//! Links to directories are not followed, because they can form a cycle. Their manifests must not go missing silently.

use std::fs;
use std::path::Path;

use seedbed_model::{Code, Finding, Place};

/// So many entries are searched for a manifest.
const ENTRIES_MAX: usize = 10_000;

/// The warning about a directory whose manifests are missing from a set.
pub fn unread_directory(path: &str, why: &str) -> Finding {
    Code::UnreadDirectory.warning(format!("`{path}` cannot be read: {why}")).at(Place::of_file(path))
}

/// The reason for a link to a directory with manifests that are not read under their real names either. `root` is the real
/// directory that is read.
pub fn unread_link(link: &Path, root: &Path) -> Option<String> {
    let real = fs::canonicalize(link).ok().filter(|real| real.is_dir())?;
    let is_hidden = |below: &Path| below.iter().any(|step| step.as_encoded_bytes().starts_with(b"."));
    // A link to a directory above the root is a cycle, and no part of the set.
    if root.starts_with(&real) || real.strip_prefix(root).is_ok_and(|below| !is_hidden(below)) {
        return None;
    }
    let mut entries =
        ignore::WalkBuilder::new(&real).standard_filters(false).hidden(true).build().flatten().take(ENTRIES_MAX);
    let has_manifest = entries.any(|entry| entry.path().extension().is_some_and(|end| end == "yaml" || end == "yml"));
    has_manifest.then(|| {
        "it is a link to a directory with manifests, which is not followed: copy the directory, or list the link in .seedbedignore".to_owned()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_link_that_hides_manifests_is_an_error() {
        let dir = tempfile::tempdir().unwrap();
        let top = fs::canonicalize(dir.path()).unwrap();
        for file in ["site/own/a.yaml", "site/.data/a.yaml", "other/deep/a.yml", "docs/a.md"] {
            fs::create_dir_all(top.join(file).parent().unwrap()).unwrap();
            fs::write(top.join(file), "").unwrap();
        }
        let targets =
            [("own", false), (".data", true), ("../other", true), ("../docs", false), ("..", false), ("gone", false)];
        for (index, (target, is_error)) in targets.into_iter().enumerate() {
            let link = top.join(format!("site/link{index}"));
            std::os::unix::fs::symlink(target, &link).unwrap();
            assert_eq!(unread_link(&link, &top.join("site")).is_some(), is_error, "{target}");
        }
    }
}
