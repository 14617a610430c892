//! Who is in the cluster: admission, removal, groups, the quorum and the shared certificate.

pub mod admission;
pub mod agreement;
pub mod certificate_follower;
pub mod certificate_update;
pub mod departure;
pub mod group_changes;
pub mod join;
pub mod joining;
pub mod member_changes;
pub mod member_list;
pub mod poll_schedule;
pub mod quorum;
pub mod removal;
pub mod shared_certificate;
pub mod shutdown;
