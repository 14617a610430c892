//! The health and the roles of members, as `docs/operating/health.md` and `roles.md` describe them.

mod conditions;
pub mod members;
mod offline;
mod roles;
mod settings;
