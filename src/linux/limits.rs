//! Process limits and memory protection of the daemon.

use std::time::Duration;

use rustix::process::{DumpableBehavior, Resource, Rlimit, getrlimit, set_dumpable_behavior, setrlimit};

/// Raises the limit of open files to the hard limit. Keeps the memory, which has keys, out of core dumps and away from
/// other processes of the same user. Makes the allocator return freed memory to the system.
pub fn prepare() {
    return_large_blocks();
    let Rlimit { maximum, .. } = getrlimit(Resource::Nofile);
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }) {
        tracing::warn!(%error, "the limit of open files stays as it is");
    }
    if let Err(error) = set_dumpable_behavior(DumpableBehavior::NotDumpable) {
        tracing::warn!(%error, "a core dump of this process would have its keys in it");
    }
}

/// The allocator maps each block of this size or more on its own, and returns it to the system when it is freed.
#[cfg(target_env = "gnu")]
const LARGE_BYTES: i32 = 4 << 20;

/// Sets a fixed M_MMAP_THRESHOLD, see mallopt(3). By default, the GNU allocator raises it when a large block is freed,
/// and takes the next ones from a heap of the thread, which it keeps. Many guessed passwords at once would leave the
/// memory of many hashes behind.
#[cfg(target_env = "gnu")]
#[expect(unsafe_code, reason = "the allocator has no other setting for this")]
fn return_large_blocks() {
    // SAFETY: sets a number inside the allocator under its own lock; no memory is read, written or moved.
    let is_set = unsafe { libc::mallopt(libc::M_MMAP_THRESHOLD, LARGE_BYTES) } == 1;
    if !is_set {
        tracing::warn!("the allocator keeps large blocks that are freed");
    }
}

/// Other allocators have no such setting.
#[cfg(not(target_env = "gnu"))]
fn return_large_blocks() {}

/// How often the daemon looks whether it has grown.
const TRIM_EVERY: Duration = Duration::from_secs(2);
/// Less growth is not worth a walk through the heaps.
const TRIM_PAGES_MIN: u64 = 64;

/// Returns free pages to the system after the process has grown, for as long as it runs. By itself the allocator returns only
/// the end of a heap, so a member would stay as large as its largest apply.
pub async fn trim_after_growth() {
    let (mut trimmed_pages, mut was_growing) = (0, false);
    loop {
        tokio::time::sleep(TRIM_EVERY).await;
        let is_growing = resident_pages() >= trimmed_pages + TRIM_PAGES_MIN;
        // What was still in use at the last time may be free now.
        if is_growing || was_growing {
            trim();
            trimmed_pages = resident_pages();
        }
        was_growing = is_growing;
    }
}

fn resident_pages() -> u64 {
    let sizes = std::fs::read_to_string("/proc/self/statm").unwrap_or_default();
    sizes.split(' ').nth(1).and_then(|pages| pages.parse().ok()).unwrap_or_default()
}

#[cfg(target_env = "gnu")]
#[expect(unsafe_code, reason = "the allocator has no other way to do this")]
fn trim() {
    // SAFETY: only free pages are touched, under the allocator's own locks.
    unsafe { libc::malloc_trim(0) };
}

/// Other allocators do this by themselves.
#[cfg(not(target_env = "gnu"))]
fn trim() {}

/// The limit of open files of this process.
pub fn files_max() -> u64 {
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX)
}
