//! Planted bugs of disks, of the network and of those who use the store. Each must break a promise within the seeds, or the
//! simulation proves nothing about others.

use bytes::Bytes;
use seedbed_store::Rpc;

use super::world::World;

/// A planted bug.
pub struct Bug {
    pub name: &'static str,
    pub flaw: Flaw,
    /// The promises of which one must be broken first.
    pub caught_by: &'static [&'static str],
}

/// What is wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flaw {
    /// Nothing.
    None,
    LogIsNotSynced,
    AppliedIsForgotten,
    DiskIsLost,
    LostIsAcknowledged,
    ReadIndexIsOld,
    RetryIsNew,
    CopyIsThePresent,
    SilenceIsRefusal,
}

/// Where Raft itself is led astray, any promise may be the first that is broken.
const ANY: &[&str] = &["agreement", "alive", "freshness", "reads", "recovery", "writes"];

/// All of them.
pub static ALL: &[Bug] = &[
    Bug { name: "a disk acknowledges what it has not synced", flaw: Flaw::LogIsNotSynced, caught_by: ANY },
    Bug {
        name: "how far the state is goes back, and the state does not",
        flaw: Flaw::AppliedIsForgotten,
        caught_by: ANY,
    },
    Bug { name: "a member comes back under its old name with an empty disk", flaw: Flaw::DiskIsLost, caught_by: ANY },
    Bug { name: "the network acknowledges entries that it has lost", flaw: Flaw::LostIsAcknowledged, caught_by: ANY },
    Bug { name: "a read index is remembered", flaw: Flaw::ReadIndexIsOld, caught_by: &["reads", "agreement"] },
    Bug { name: "a retry is a new request", flaw: Flaw::RetryIsNew, caught_by: &["writes", "reads", "agreement"] },
    Bug { name: "a copy is taken for the present", flaw: Flaw::CopyIsThePresent, caught_by: &["reads"] },
    Bug {
        name: "no answer is taken for a refusal",
        flaw: Flaw::SilenceIsRefusal,
        caught_by: &["writes", "reads", "agreement"],
    },
];

/// The flaw of the bug with this name.
pub fn flaw(name: &str) -> Flaw {
    ALL.iter().find(|bug| bug.name == name).map_or(Flaw::None, |bug| bug.flaw)
}

/// What somebody is said to answer who is not asked at all.
pub fn answer_instead(world: &World, to: u64, rpc: Rpc) -> Option<Bytes> {
    match (world.flaw(), rpc) {
        (Flaw::ReadIndexIsOld, Rpc::ReadIndex) => world.with(|state| state.read_indexes.get(&to).cloned()),
        _ => None,
    }
}

/// Keeps the first read index that each member has given.
pub fn remember_answer(world: &World, of: u64, rpc: Rpc, body: &Bytes) {
    if world.flaw() == Flaw::ReadIndexIsOld && rpc == Rpc::ReadIndex {
        world.with(|state| {
            state.read_indexes.entry(of).or_insert_with(|| body.clone());
        });
    }
}
