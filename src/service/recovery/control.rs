//! What services ask of the daemon to back up and restore its database, and to change its address.

use crate::cluster::lifecycle::LifecycleFuture;
use seedbed_api::{RecoveryReport, RestoreOptions};
use seedbed_host::ByteStream;
use seedbed_model::MemberName;

/// Whether a request is carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunMode {
    /// It is checked, and nothing changes.
    Dry,
    /// It is.
    Real,
}

/// The daemon implements this, because all of it needs the state directory.
pub trait RecoveryControl: Send + Sync + 'static {
    /// A backup of the database.
    fn backup(&self) -> LifecycleFuture<'_, ByteStream>;

    /// Replaces the database by a backup. The other members follow.
    fn restore(
        &self,
        backup: ByteStream,
        options: RestoreOptions,
        run: RunMode,
        by: String,
    ) -> LifecycleFuture<'_, RecoveryReport>;

    /// Moves this member to another address.
    fn renumber(&self, address: String, by: String) -> LifecycleFuture<'_, ()>;

    /// Checks that another member answers at `address`, and calls it there from now on.
    fn redirect(&self, member: MemberName, address: String, run: RunMode) -> LifecycleFuture<'_, ()>;
}
