//! Runs long reads without blocking the requests on the same thread.

use tokio::runtime::{Handle, RuntimeFlavor};

/// Reading fewer objects than this is cheaper than moving the other tasks of the thread.
pub(super) const FEW: usize = 64;

/// Runs synchronous work that takes long. Meanwhile another thread takes over the async tasks of this one.
pub fn block_in_place<T>(work: impl FnOnce() -> T) -> T {
    let (mut work, mut result) = (Some(work), None);
    run(&mut || result = work.take().map(|work| work()));
    result.expect("`run` calls the work")
}

/// Not generic, so that tokio's part is compiled once.
fn run(work: &mut dyn FnMut()) {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        Ok(_) | Err(_) => work(),
    }
}

/// Like [`block_in_place`] when there is much to do; a little is done directly.
pub(super) fn block_in_place_if<T>(is_much: bool, work: impl FnOnce() -> T) -> T {
    if is_much { block_in_place(work) } else { work() }
}
