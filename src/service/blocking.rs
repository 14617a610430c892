//! Long computations, such as plans of large manifests, are kept off the threads that answer heartbeats.

use std::sync::LazyLock;

use parking_lot::Mutex;
use rayon_core::{ThreadPool, ThreadPoolBuilder};
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::Semaphore;

pub use seedbed_store::block_in_place;

/// The number of concurrent plans. Each takes a core, and memory for all objects that it reads.
const PLANS_MAX: usize = 2;

static PLANS: Semaphore = Semaphore::const_new(PLANS_MAX);

/// The planning threads. Each is a pool of its own, so that work can prefer the first one.
static THREADS: LazyLock<Vec<Mutex<ThreadPool>>> = LazyLock::new(|| {
    let start = |_| ThreadPoolBuilder::new().num_threads(1).thread_name(|_| "plan".to_owned()).build().ok();
    (0..PLANS_MAX).filter_map(start).map(Mutex::new).collect()
});

/// Runs the work of a plan when its turn has come.
pub async fn plan<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    // The semaphore is never closed. Without a permit only the limit would be exceeded.
    let _permit = PLANS.acquire().await;
    bulk(work)
}

/// Runs work on many objects on the first idle planning thread, or in place if none is idle. It cannot use task-local values.
///
/// The allocator reuses freed memory only for the thread that had it. On changing threads, each step of a large apply would
/// add its memory to that of the steps before it.
pub fn bulk<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    let (mut work, mut result) = (Some(work), None);
    run(&mut || result = work.take().map(|work| work()));
    result.expect("`run` calls the work")
}

fn run(work: &mut (dyn FnMut() + Send)) {
    // A runtime with one thread may have a simulated clock.
    let is_threaded = Handle::try_current().is_ok_and(|it| it.runtime_flavor() == RuntimeFlavor::MultiThread);
    block_in_place(|| match is_threaded.then(|| THREADS.iter().find_map(Mutex::try_lock)).flatten() {
        Some(thread) => thread.install(work),
        None => work(),
    });
}
