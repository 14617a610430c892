//! The composition root of a member.

pub use seedbed_daemon::{Daemon, DaemonError, DaemonOptions, HostChoice, SourceReading, run};
pub use seedbed_model::with_port;
pub use seedbed_service::{Failpoint, Failpoints};

old_names!(daemon);

/// Backups and recoveries of the database, without a daemon.
pub mod recovery {
    pub use seedbed_recovery::{
        BackupInfo, DatabaseListing, DatabaseMember, PreparedRecovery, StoppedMember, list_database, stored_backups,
        verify_backup,
    };
}
