//! Maintenance of members: the routes of evacuations and upgrades, and the answer of a blocked member.

pub mod blocked;
mod routes;

pub use routes::routes;
