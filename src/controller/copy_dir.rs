//! Where a controller keeps its copy of a repository: in its state directory, which no cleaner of temporary files visits.

use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

/// An empty directory that this process has locked. It is removed with this, or else by the next process that takes its place.
pub struct CopyDir {
    path: PathBuf,
    _lock: File,
}

impl CopyDir {
    /// A machine without a writable state directory, such as a read-only container, has only its temporary one.
    pub fn create() -> io::Result<Self> {
        let in_state = state_dir().and_then(|state| Self::first_free(&state.join("repositories")).ok());
        in_state.map_or_else(Self::temporary, Ok)
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    fn first_free(parent: &Path) -> io::Result<Self> {
        let mut builder = DirBuilder::new();
        builder.recursive(true).mode(0o700);
        let mut number = 0;
        loop {
            number += 1;
            let path = parent.join(number.to_string());
            builder.create(&path)?;
            let lock = File::open(&path)?;
            match lock.try_lock() {
                Ok(()) => return clear(&path).map(|()| Self { path, _lock: lock }),
                Err(fs::TryLockError::WouldBlock) => {}
                Err(fs::TryLockError::Error(cause)) => return Err(cause),
            }
        }
    }

    fn temporary() -> io::Result<Self> {
        let path = tempfile::tempdir()?.keep();
        Ok(Self { _lock: File::open(&path)?, path })
    }
}

impl Drop for CopyDir {
    fn drop(&mut self) {
        let _the_next_process_clears_it = clear(&self.path);
    }
}

fn state_dir() -> Option<PathBuf> {
    let named = |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let of_user = || named("XDG_STATE_HOME").or_else(|| Some(named("HOME")?.join(".local/state")));
    named("STATE_DIRECTORY").or_else(|| Some(of_user()?.join("seedbed")))
}

/// The directory itself stays, since another process may be about to lock it.
fn clear(dir: &Path) -> io::Result<()> {
    fs::read_dir(dir)?.try_for_each(|entry| fs::remove_dir_all(entry?.path()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_process_has_its_own_and_the_copy_of_a_killed_one_is_cleared() {
        let parent = tempfile::tempdir().expect("a directory");
        fs::create_dir_all(parent.path().join("1/git/commits")).expect("an earlier copy");
        let [first, second] = [(); 2].map(|()| CopyDir::first_free(parent.path()).expect("a directory"));
        assert_eq!([first.path(), second.path()], ["1", "2"].map(|name| parent.path().join(name)));
        assert!(!first.path().join("git").exists());
    }
}
