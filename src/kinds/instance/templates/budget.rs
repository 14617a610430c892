//! What the templates of one start may cost together.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// How many bytes they may read, convert and write.
const BYTES_MAX: usize = 16 << 20;
/// What every step costs besides its bytes.
pub const STEP_COST: usize = 64;
/// The refusal.
pub const SPENT: &str = "the templates are too many, too large, or take too long";

/// The work that templates have done so far. Clones share it.
#[derive(Clone, Default)]
pub struct Budget(Arc<AtomicUsize>);

impl Budget {
    /// Counts one step with so many bytes.
    ///
    /// # Errors
    /// When that is too much.
    pub fn spend(&self, bytes: usize) -> Result<(), String> {
        self.0.fetch_add(bytes.min(BYTES_MAX) + STEP_COST, Ordering::Relaxed);
        if self.left() == 0 { Err(SPENT.to_owned()) } else { Ok(()) }
    }

    /// The bytes that are left.
    pub fn left(&self) -> usize {
        BYTES_MAX.saturating_sub(self.0.load(Ordering::Relaxed))
    }
}
