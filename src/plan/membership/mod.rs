//! Entries that change who a member is: another name for a machine, or another machine for a name.

mod put;
mod rename;
mod replace;

pub(crate) use rename::has_member_in_id;
pub use rename::{redeclared, rename, rename_in_records};
pub use replace::{has_only_copy, inherit, vacancy_of};
