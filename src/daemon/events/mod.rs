//! The loops that send events to the clients of this member: those of committed changes, and those of other members.

mod changes;
mod members;

pub use changes::ChangeEvents;
pub use members::MemberEvents;
