//! The starting point of a change of a stored object.

use seedbed_model::{Object, Phase, Put, Stage};

/// The put that stores an object as it is.
pub fn as_stored(object: &Object) -> Put {
    Put {
        key: object.key.clone(),
        placement_policy: object.placement_policy,
        stage: if object.phase == Phase::Pending { Stage::Define } else { Stage::Live },
        spec: object.spec.clone(),
        applied: None,
        management: None,
        references: object.references.clone(),
        placements: object.member_configs(),
    }
}
