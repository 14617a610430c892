//! Random number generators with fixed results, for tests.

use crate::Rng;

/// Always returns the highest possible number.
pub struct Highest;

impl Rng for Highest {
    fn below(&mut self, bound: u64) -> u64 {
        bound - 1
    }
}

/// Always returns 0.
pub struct Lowest;

impl Rng for Lowest {
    fn below(&mut self, _: u64) -> u64 {
        0
    }
}
