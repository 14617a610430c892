//! Opens a path that must not lead out of a directory.

use std::os::fd::{AsFd, OwnedFd};
use std::path::Path;

use rustix::fs::{Mode, OFlags, ResolveFlags, openat2};
use rustix::io::{Errno, Result};

/// An attempt takes microseconds.
const ATTEMPTS: usize = 1024;

/// openat2(2). The kernel gives up on a `..` if anything on the machine is renamed or mounted meanwhile, so that is retried.
pub fn open(dir: impl AsFd, path: &Path, flags: OFlags, mode: Mode, scope: ResolveFlags) -> Result<OwnedFd> {
    let mut attempts = (0..ATTEMPTS).map(|_| openat2(&dir, path, flags, mode, scope));
    attempts.find(|opened| !matches!(opened, Err(Errno::AGAIN))).unwrap_or(Err(Errno::AGAIN))
}

#[cfg(test)]
mod tests {
    use std::fs::{File, rename};

    use super::*;

    #[test]
    fn renames_elsewhere_do_not_fail_a_path_that_leads_upwards() {
        let dir = tempfile::tempdir().expect("a directory");
        let (root, a, b) = (File::open(dir.path()).expect("open"), dir.path().join("a"), dir.path().join("b"));
        File::create(&a).expect("a file");
        std::thread::scope(|scope| {
            let renames = scope.spawn(|| (0..5000).try_for_each(|_| rename(&a, &b).and_then(|()| rename(&b, &a))));
            while !renames.is_finished() {
                open(&root, Path::new("../../.."), OFlags::PATH, Mode::empty(), ResolveFlags::IN_ROOT)
                    .expect("the root");
            }
            renames.join().expect("no panic").expect("renamed");
        });
    }
}
