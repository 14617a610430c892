//! A kind that lives on one member, which the scheduler chooses unless somebody names it: a directory like that of a depot.

use seedbed_kinds::{AnyActuator, KindNames, Resource};
use seedbed_model::PlacementPolicy;

use crate::depot::{DepotNode, DepotSpec};

pub struct Vault;

impl Resource for Vault {
    type Spec = DepotSpec;

    const WORDS: KindNames =
        KindNames { kind: "vault", section: "vaults", collection: "vaults", noun: "vault", spoken: "vault" };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::One;

    fn entities(&self, _: &DepotSpec) -> Vec<&'static str> {
        vec!["storage-dir"]
    }

    fn actuator(&self) -> Option<&'static dyn AnyActuator> {
        Some(&DepotNode)
    }
}
