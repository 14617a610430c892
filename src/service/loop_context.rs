//! What the background loops of a member work with.

use std::sync::Arc;

use super::replica::LocalMember;
use super::server::ServerCore;

/// The context of a loop that runs as long as this member uses one store.
#[derive(Clone)]
pub struct LoopContext {
    /// The shared parts of the member.
    pub server: Arc<ServerCore>,
    /// The member and its store. The loops end before either is replaced.
    pub node: Arc<LocalMember>,
}
