//! Long computations, such as plans of large manifests, are kept off the threads that answer heartbeats.

use tokio::sync::Semaphore;

pub use seedbed_store::block_in_place;

/// The number of concurrent plans. Each takes a core, and memory for all objects that it reads.
static PLANS: Semaphore = Semaphore::const_new(2);

/// Runs the work of a plan when its turn has come.
pub async fn plan<T>(work: impl FnOnce() -> T) -> T {
    // The semaphore is never closed. Without a permit only the limit would be exceeded.
    let _permit = PLANS.acquire().await;
    block_in_place(work)
}
