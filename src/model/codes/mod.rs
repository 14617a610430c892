//! The codes of findings and the reasons of conditions, as enums.

mod finding;
mod reason;
mod text_enum;

pub use finding::Code;
pub use reason::ReasonCode;
