//! The random number generator of the operating system.

use seedbed_kinds::Rng;

/// The system's random number generator.
pub struct SystemRng;

impl Rng for SystemRng {
    fn below(&mut self, bound: u64) -> u64 {
        let mut bytes = [0; 8];
        // Without random numbers choices become predictable. That is acceptable, because secrets are made elsewhere.
        if let Err(error) = getrandom::fill(&mut bytes) {
            tracing::warn!(%error, "the system cannot provide random numbers");
        }
        u64::from_le_bytes(bytes) % bound.max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_stay_below_their_bound() {
        assert!((0..100).all(|_| SystemRng.below(3) < 3));
    }
}
