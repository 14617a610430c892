//! Membership: how a server forms, joins and leaves a cluster, how the leader admits and removes members, and their liveness,
//! health and maintenance. It owns the state directory, because joining and leaving replace the store.

pub mod certificate;
mod cluster;
pub mod durable;
pub mod error;
pub mod form;
mod format_0;
mod health;
pub mod initial_records;
mod leader_report;
mod liveness;
mod loops;
pub mod machine;
mod maintenance;
mod migration;
mod peer_runtime;
mod removal_check;
mod renew;
mod routes;
mod settings;
pub mod startup;
pub mod state;
pub mod state_dir;
mod stores;
mod transport;

pub use cluster::agreement::check as check_agreement;
pub use cluster::poll_schedule::PollSchedule;
pub use cluster::removal::{forget as forget_member, step_down};
pub use cluster::shared_certificate;
pub use cluster::shutdown::announce_stop;
pub use loops::start_loops;
pub use maintenance::program::execute as execute_installed_program;
pub use maintenance::turn::until_restart;
pub use peer_runtime::PeerRuntime;
pub use routes::raft::{SNAPSHOT, TO};
pub use routes::routes;
pub use stores::StoreOpener;
pub use transport::HttpsTransport;
