//! Spreads the instances of one `count` over members or failure domains. An instance that is placed stays.

use std::collections::BTreeMap;

use crate::scheduler::PlacementCandidate;
use seedbed_kinds::directives::{FAILURE_DOMAIN, SPREAD};
use seedbed_kinds::instance::service::order::unnumbered;
use seedbed_model::{ClusterState, Declared, Key, MemberName, Object};

/// The members that a plan has chosen so far, by the name of their instances without its number.
#[derive(Default)]
pub struct Spread(BTreeMap<Key, Vec<MemberName>>);

impl Spread {
    /// Counts an instance that was placed.
    pub fn add<'m>(&mut self, key: &Key, declared: &Declared, members: impl Iterator<Item = &'m MemberName>) {
        if !declared.spec.text(SPREAD).is_empty() {
            self.0.entry(unnumbered(key)).or_default().extend(members.cloned());
        }
    }

    /// Replaces the load of each candidate by its rank: the fewest siblings come first, and the load decides among equals.
    pub fn rank(&self, key: &Key, declared: &Declared, state: &ClusterState, candidates: &mut [PlacementCandidate]) {
        let over = declared.spec.text(SPREAD);
        if over.is_empty() {
            return;
        }
        let stem = unnumbered(key);
        let stored = state.of_kind(key.kind.as_str()).filter(|other| unnumbered(&other.key) == stem);
        let taken: Vec<&MemberName> = stored
            .flat_map(Object::assigned)
            .map(|(member, _)| member)
            .chain(self.0.get(&stem).into_iter().flatten())
            .collect();
        let domain = |member: &MemberName| {
            let named = state.get(&Key::member(member)).map(|record| record.spec.text(FAILURE_DOMAIN));
            named.filter(|name| over == FAILURE_DOMAIN && !["", "default"].contains(name))
        };
        candidates.sort_by_cached_key(|it| {
            let in_domain = taken.iter().filter(|member| domain(member) == domain(&it.name)).count();
            (in_domain, taken.iter().filter(|member| ***member == it.name).count(), it.load, it.name.clone())
        });
        candidates.iter_mut().zip(0..).for_each(|(candidate, rank)| candidate.load = rank);
    }
}
