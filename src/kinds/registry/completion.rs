//! The input for choosing values that a declaration leaves open.

use seedbed_model::{ClusterState, Key, Spec};

/// The input for choosing values that a declaration leaves open.
pub struct Completion<'a> {
    /// The object.
    pub key: &'a Key,
    /// The stored spec, whose chosen values stay; `None` for a new object.
    pub held: Option<&'a Spec>,
    /// The declaration of the last applied manifest, for which the stored values were chosen.
    pub applied: Option<&'a Spec>,
    /// The stored and declared objects of the kinds in [`READS`](super::Resource::READS). Chosen values must not
    /// conflict with them.
    pub around: &'a mut dyn OtherObjects,
    /// The random number generator. It is an argument, so that a simulation is reproducible.
    pub rng: &'a mut dyn Rng,
}

/// The other objects, computed on demand because most objects need no choice.
pub trait OtherObjects {
    /// The stored state overlaid with the declarations.
    fn state(&mut self) -> &ClusterState;
}

impl OtherObjects for &ClusterState {
    fn state(&mut self) -> &ClusterState {
        self
    }
}

/// A random number generator.
pub trait Rng {
    /// A number below `bound`, which is not 0.
    fn below(&mut self, bound: u64) -> u64;

    /// The seed that reproduces the numbers, if there is one.
    fn seed(&self) -> Option<u64> {
        None
    }
}
