//! The interfaces of a kind: the traits that a kind implements, and the type-erased form for the rest of the program.

pub mod actuator;
pub mod admit;
pub mod check;
pub mod column;
pub mod completion;
pub mod effective_project;
pub mod empty_values;
pub mod fixed_rng;
pub mod handling;
pub mod inputs;
pub mod kind;
pub mod lockout;
pub mod names;
pub mod need;
pub mod problem;
pub mod requirements;
pub mod resolve;
pub mod resource;
pub mod seeded_rng;
pub mod start_order;
mod unknown_fields;

pub use actuator::{ActOutcome, Actuator, AnyActuator, Intent, Local, Notice, Work};
pub use column::{CellFormat, Column};
pub use completion::{Completion, OtherObjects, Rng};
pub use empty_values::lenient;
pub use handling::{Export, Handling, Parent, Prune, Rename, Routes};
pub use inputs::{ContentInput, InputContent, Inputs};
pub use kind::{Kind, TypedSpec};
pub use lockout::{MemberAddress, ObjectChange, ValueChange};
pub use names::{KindNames, Scope, Texts, Variants};
pub use need::{Need, Strength};
pub use problem::{Problem, Spot};
pub use requirements::Requirements;
pub use resource::{Provenance, Resource, VisibilityRule};
pub use start_order::StartOrder;
pub use unknown_fields::{UnknownFields, unless_held};
