//! Workloads: instances, images, volumes, snapshots and backups, with their requests, routes and loops. What a member does to
//! its host for them is in `kinds`.

mod follow_ups;
mod guest;
mod images;
mod instances;
mod loops;
mod routes;
mod snapshots;
mod state;
mod transfer;
mod volumes;

pub use guest::serve_guests;
pub use images::other_members::OtherMembers;
pub use images::queue::ImageQueue;
pub use instances::recordings::Recordings;
pub use loops::start_loops;
pub use routes::routes;
pub use snapshots::unattended::StartupSnapshots;
pub use state::Workloads;
