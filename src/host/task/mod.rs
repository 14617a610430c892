//! Starts async tasks.

use futures_util::FutureExt as _;
use tokio::task::JoinHandle;

/// [`tokio::spawn`] with a boxed future, so that tokio's code is compiled once for each type of result.
pub fn spawn<T: Send + 'static>(task: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    tokio::spawn(task.boxed())
}
