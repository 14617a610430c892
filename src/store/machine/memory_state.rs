//! The state in memory, for tests and the simulator.

use std::collections::BTreeMap;

use super::apply::{Transition, transition};
use super::state_view::request;
use seedbed_model::{ClusterState, Command, Reply, Revision};

/// The whole state in memory, changed by the same rules as the database.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemoryState {
    /// The state after the last command.
    pub state: ClusterState,
    receipts: BTreeMap<String, Reply>,
}

impl MemoryState {
    /// Applies one entry of the log. A repeated request returns its first reply and changes nothing.
    pub fn apply(&mut self, revision: Revision, command: &Command) -> Reply {
        self.state.revision = revision;
        if let Some(reply) = request(command).and_then(|id| self.receipts.get(id)) {
            return reply.clone();
        }
        let Transition { objects, reply } = transition(&self.state, revision, command);
        for (key, object) in objects {
            match object {
                Some(object) => self.state.objects.insert(key, object),
                None => self.state.objects.remove(&key),
            };
        }
        if let Some(id) = request(command) {
            self.receipts.insert(id.to_owned(), reply.clone());
        }
        reply
    }
}
