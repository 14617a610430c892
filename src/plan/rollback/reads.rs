//! What a rollback reads of the state.

use std::collections::BTreeSet;

use super::prior_state::PriorState;
use crate::context::Mode;
use crate::read_set::of_plan;
use seedbed_kinds as kinds;
use seedbed_kinds::data::{KeptData, KeptRecord};
use seedbed_model::{Desired, Key, PartialState, ReadSet, SyncPolicy};

impl PriorState {
    /// The read set of a revert to this state.
    pub fn read_set(&self, known: &PartialState) -> ReadSet {
        let mut reads = of_revert(known);
        if known.read_set.is_empty() {
            // What every plan reads. The rest is most of the work, and depends on what is stored.
            reads.extend(of_plan(&Desired::default(), Mode::Declarative, &SyncPolicy::default(), known));
        } else {
            let of_plan = of_plan(&self.desired(&known.state), Mode::Declarative, &SyncPolicy::default(), known);
            // All objects that can refer to another one are read.
            reads.extend(ReadSet { referring: BTreeSet::new(), ..of_plan });
        }
        reads
    }
}

/// The read set of a revert: the whole state. Reverting is rare, and a deleted object may be used by any other one.
pub fn of_revert(known: &PartialState) -> ReadSet {
    let all = kinds::all().iter().map(|kind| kind.words().kind.into());
    let mut reads = ReadSet { kinds: all.collect(), placed: true, ..ReadSet::default() };
    reads.keys.insert(Key::membership());
    reads.kinds.extend([KeptData::KIND.into(), KeptRecord::OBJECTS_KIND.into()]);
    // The default project is never deleted, and it has the records of the cluster, which may be large.
    let projects = known.state.objects.keys().filter_map(kinds::project_of);
    reads.projects.extend(projects.filter(|project| !project.is_default()));
    reads
}
