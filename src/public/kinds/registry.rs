//! The interfaces of a kind.

pub use seedbed_kinds::registry::{
    ActOutcome, Actuator, AnyActuator, CellFormat, Column, Completion, ContentInput, Export, Handling, InputContent,
    Inputs, Intent, Kind, KindNames, Local, MemberAddress, Need, Notice, ObjectChange, OtherObjects, Parent, Problem,
    Provenance, Prune, Rename, Requirements, Resource, Rng, Routes, Scope, Spot, StartOrder, Strength, Texts,
    TypedSpec, UnknownFields, ValueChange, Variants, VisibilityRule, Work, lenient, unless_held,
};

/// Actuators.
pub mod actuator {
    pub use seedbed_kinds::registry::actuator::{
        ActOutcome, Actuator, AnyActuator, DryRunFuture, Intent, Local, Notice, OutcomeFuture, PreflightFuture,
        UnmanagedFuture, Work,
    };
}

/// Admission.
pub mod admit {
    pub use seedbed_kinds::registry::admit::admit;
}

/// Validates an object against the key table.
pub mod check {
    pub use seedbed_kinds::registry::check::{
        Examined, check, edit_local, examine, is_member_specific, is_secret, wrong_value,
    };
}

/// The columns of a kind's list on the command line, as in LXD's client.
pub mod column {
    pub use seedbed_kinds::registry::column::{CellFormat, Column};
}

/// The input for choosing values that a declaration leaves open.
pub mod completion {
    pub use seedbed_kinds::registry::completion::{Completion, OtherObjects, Rng};
}

/// Effective projects.
pub mod effective_project {
    pub use seedbed_kinds::registry::effective_project::{effective_key, has_feature};
}

/// Empty values.
pub mod empty_values {
    pub use seedbed_kinds::registry::empty_values::{drop_empty, lenient};
}

/// Settings of a kind that planning, export and the API apply to all of its objects.
pub mod handling {
    pub use seedbed_kinds::registry::handling::{Export, Handling, Parent, Prune, Rename, Routes};
}

/// Inputs.
pub mod inputs {
    pub use seedbed_kinds::registry::inputs::{ContentInput, InputContent, Inputs};
}

/// Kinds with their spec type erased.
pub mod kind {
    pub use seedbed_kinds::registry::kind::{Kind, TypedSpec};
}

/// The input for lockout checks.
pub mod lockout {
    pub use seedbed_kinds::registry::lockout::{MemberAddress, ObjectChange, ValueChange};
}

/// The names of a kind.
pub mod names {
    pub use seedbed_kinds::registry::names::{KindNames, Scope, Texts, Variants};
}

/// References between objects.
pub mod need {
    pub use seedbed_kinds::registry::need::{Need, Strength};
}

/// Problems.
pub mod problem {
    pub use seedbed_kinds::registry::problem::{Problem, Spot};
}

/// What a member must have to be chosen for an object.
pub mod requirements {
    pub use seedbed_kinds::registry::requirements::Requirements;
}

/// Resolves a stored object into the input of an actuator, including everything that it takes from other objects.
pub mod resolve {
    pub use seedbed_kinds::registry::resolve::{effective_key_of, inputs_of, is_local, local_of};
}

/// The interface that a kind implements.
pub mod resource {
    pub use seedbed_kinds::registry::resource::{Provenance, Resource, VisibilityRule};
}

/// A reproducible random number generator.
pub mod seeded_rng {
    pub use seedbed_kinds::registry::seeded_rng::SeededRng;
}

/// The order in which a member brings its objects back after it has started.
pub mod start_order {
    pub use seedbed_kinds::registry::start_order::StartOrder;
}
