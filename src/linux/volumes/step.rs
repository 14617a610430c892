//! What a step has while it works on a volume.

use seedbed_host::Held;
use seedbed_host::StepContext;

/// The lock of the volume, and where to report progress.
pub struct StepGuard<'a> {
    /// Takes progress reports.
    pub context: &'a StepContext,
    /// It goes along with work in the background, which may outlast a cancelled step.
    pub held: Held,
}
