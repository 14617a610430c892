//! What the drivers share: running their tools, and a cache of what those list.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::{Runner, ToolCommand};
use seedbed_host::HostError;

/// The time limit of a tool. Copying a large volume takes hours.
pub const TIMEOUT: Duration = Duration::from_secs(24 * 3600);

/// Changes by an operator show in a [`PoolCatalog`] after this time.
const CATALOG_AGE_MAX: Duration = Duration::from_secs(30);

/// udev and other mount namespaces hold a volume for a moment after it was unmounted.
const BUSY_PAUSE: Duration = Duration::from_millis(100);
const BUSY_ATTEMPTS: u32 = 20;

/// Runs a tool that must succeed, and returns its output.
pub async fn run(runner: &dyn Runner, program: &'static str, args: &[&str]) -> Result<String, HostError> {
    let command = ToolCommand::new(program, args.iter().copied()).within(TIMEOUT);
    let doing = format!("run `{command}`");
    for _ in 1..BUSY_ATTEMPTS {
        let output = runner.run(command.clone()).await?;
        if output.is_good() || !output.stderr.contains("dataset is busy") {
            return output.checked(&doing);
        }
        sleep(BUSY_PAUSE).await;
    }
    runner.run(command).await?.checked(&doing)
}

/// The content of a pool, as its tool has listed it and as the commands since have changed it. Listing takes time in
/// proportion to the pool, and every reconcile asks.
#[derive(Debug, Default)]
pub struct PoolCatalog<T> {
    /// What the pool has.
    pub content: T,
    /// When it was listed; `None` when a command has failed or was cancelled since, so that its effect is unknown.
    listed: Option<Instant>,
}

impl<T> PoolCatalog<T> {
    /// Whether the pool has to be listed again.
    pub fn is_stale(&self) -> bool {
        self.listed.is_none_or(|listed| listed.elapsed() > CATALOG_AGE_MAX)
    }

    /// Takes a new list.
    pub fn fill(&mut self, content: T) {
        *self = Self { content, listed: Some(Instant::now()) };
    }

    /// Has the pool listed again before its next use.
    pub fn expire(&mut self) {
        self.listed = None;
    }

    /// Awaits a command that changes the pool, and makes the same change here.
    pub async fn change<R>(
        &mut self,
        command: impl Future<Output = Result<R, HostError>>,
        effect: impl FnOnce(&mut T),
    ) -> Result<(), HostError> {
        let listed = self.listed.take();
        command.await?;
        effect(&mut self.content);
        self.listed = listed;
        Ok(())
    }
}
