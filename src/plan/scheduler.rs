//! The scheduler chooses the members of objects that live on some members and not on all. It is a step of planning,
//! so a plan shows the choice before it is stored.
//!
//! Members that the manifest or the request names are chosen. An object that is placed keeps its members. Otherwise
//! the members with the fewest objects of the kind are chosen, among those that answer and accept the object.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_kinds::cluster_group::{ClusterGroup, naming};
use seedbed_kinds::member::{Member, Scheduling};
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_kinds::{Requirements, Resource as _};
use seedbed_model::{
    Assignment, ClusterState, Key, KindName, Liveness, MemberName, Object, PlacementPolicy, ReadSet, suggest,
};

/// The cluster that objects are placed in.
#[derive(Clone, Copy)]
pub struct SchedulerInput<'a> {
    /// What is stored of its members, of their groups, and of the kind that is placed.
    pub state: &'a ClusterState,
    /// The members that have joined.
    pub members: &'a [MemberName],
    /// Which members answer.
    pub liveness: &'a Liveness,
    /// The member that plans.
    pub here: &'a MemberName,
}

/// An object that needs members.
pub struct Request<'a> {
    /// How many members it needs.
    pub policy: PlacementPolicy,
    /// The members that the manifest or the request names.
    pub named: BTreeSet<MemberName>,
    /// The stored object; `None` when it is new.
    pub stored: Option<&'a Object>,
    /// The requirements on its members.
    pub requirements: Requirements,
}

/// A member as the scheduler sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlacementCandidate {
    /// Its name.
    pub name: MemberName,
    /// `x86_64` and the like.
    pub architecture: String,
    /// The groups that it belongs to.
    pub groups: BTreeSet<String>,
    /// Which objects it accepts without being named.
    pub scheduling: Scheduling,
    /// Whether it answers.
    pub is_reachable: bool,
    /// Whether it is evacuated, or being so, and the kind is one that an evacuation moves.
    pub is_evacuated: bool,
    /// The number of its objects of the kind, including those of this plan.
    pub load: usize,
}

/// The number of objects of each kind that the plan has placed on each member so far.
#[derive(Debug, Default)]
pub struct Load(BTreeMap<KindName, BTreeMap<MemberName, usize>>);

impl Load {
    /// Counts an object that was placed.
    pub fn add<'m>(&mut self, kind: &KindName, members: impl Iterator<Item = &'m MemberName>) {
        let counts = self.0.entry(kind.clone()).or_default();
        members.for_each(|member| *counts.entry(member.clone()).or_default() += 1);
    }

    fn of(&self, kind: &KindName, member: &MemberName) -> usize {
        self.0.get(kind).and_then(|counts| counts.get(member)).copied().unwrap_or_default()
    }
}

/// The members of a cluster as candidates for an object of a kind; `load` is what the plan has placed so far.
pub fn candidates(kind: &KindName, cluster: SchedulerInput<'_>, load: &Load) -> Vec<PlacementCandidate> {
    candidates_after(cluster.state, kind, cluster, load)
}

/// The same with the groups and the settings that the members have in the `planned` state.
pub(crate) fn candidates_after(
    planned: &ClusterState,
    kind: &KindName,
    cluster: SchedulerInput<'_>,
    load: &Load,
) -> Vec<PlacementCandidate> {
    let stored = stored_load(kind, cluster.state);
    let groups: Vec<&Object> = planned.of_kind(ClusterGroup::KIND).collect();
    let moves = seedbed_kinds::find(kind.as_str()).is_some_and(|kind| kind.placement_policy() == PlacementPolicy::One);
    let candidate = |name: &MemberName| {
        let record = planned.get(&Key::member(name)).and_then(|record| record.spec.read::<Member>().ok());
        let record = record.unwrap_or_default();
        PlacementCandidate {
            name: name.clone(),
            scheduling: record.scheduling(),
            groups: record.groups_or_default().into_iter().chain(naming(groups.iter().copied(), name)).collect(),
            architecture: record.architecture,
            is_reachable: name == cluster.here || cluster.liveness.is_reachable(name),
            is_evacuated: moves && Evacuation::of(cluster.state, name).is_some_and(|it| it.is_cordoned()),
            load: stored.get(name).copied().unwrap_or_default() + load.of(kind, name),
        }
    };
    cluster.members.iter().map(candidate).collect()
}

/// Adds the objects that [`candidates`] looks at to a read set: all of the kind, and the members with their groups.
pub fn read(extent: &mut ReadSet, kind: &KindName, policy: PlacementPolicy, stored: Option<&Object>) {
    if policy == PlacementPolicy::One {
        extent.kinds.insert(Evacuation::KIND.into());
    }
    let is_settled = stored.is_some_and(|object| object.assigned().count() >= policy.copies_min());
    if policy.is_chosen() && policy != PlacementPolicy::Fixed && !is_settled {
        extent.kinds.extend([kind.clone(), Key::MEMBER.into(), ClusterGroup::KIND.into()]);
    }
}

fn stored_load<'a>(kind: &'a KindName, state: &'a ClusterState) -> BTreeMap<&'a MemberName, usize> {
    let mut load = BTreeMap::new();
    for (member, _) in state.of_kind(kind.as_str()).flat_map(Object::assigned) {
        *load.entry(member).or_default() += 1;
    }
    load
}

/// The members that are to have the object; none for a lost one, unless the request names some.
///
/// # Errors
/// Why no member can take it, member by member.
pub fn choose(request: &Request<'_>, candidates: &[PlacementCandidate]) -> Result<BTreeSet<MemberName>, String> {
    let copies_min = request.policy.copies_min();
    let named = &request.named;
    if let Some(unknown) = named.iter().find(|member| candidates.iter().all(|candidate| candidate.name != **member)) {
        return Err(format!("there is no member {unknown}"));
    }
    if !named.is_empty() {
        let is_too_many = !matches!(request.policy, PlacementPolicy::Replicas(_)) && named.len() > copies_min;
        if is_too_many {
            return Err(format!("it can be on one member only, not on {}", list(named)));
        }
        let is_new = |member: &MemberName| request.stored.is_none_or(|stored| !stored.placements.contains_key(member));
        if let Some(it) = candidates.iter().find(|it| it.is_evacuated && named.contains(&it.name) && is_new(&it.name)) {
            return Err(format!("{} is evacuated (to end that: {})", it.name, suggest!("cluster restore {}", it.name)));
        }
        let mut named_ones = candidates.iter().filter(|candidate| named.contains(&candidate.name));
        let unfit = named_ones.find_map(|it| Some(format!("{} {}", it.name, misfit(it, &request.requirements)?)));
        return unfit.map_or_else(|| Ok(named.clone()), Err);
    }
    let on = |assignment: Assignment| -> BTreeSet<MemberName> {
        let placements = request.stored.into_iter().flat_map(|object| &object.placements);
        placements.filter(|(_, it)| it.assignment == assignment).map(|(member, _)| member.clone()).collect()
    };
    let mut chosen = on(Assignment::Assigned);
    if chosen.is_empty() && !on(Assignment::Lost).is_empty() {
        // Its data is gone. To create it again elsewhere would hide the loss, so a person has to name a member.
        return Ok(chosen);
    }
    let mut eligible: Vec<&PlacementCandidate> = candidates
        .iter()
        .filter(|candidate| !chosen.contains(&candidate.name) && refusal(candidate, &request.requirements).is_none())
        .collect();
    eligible.sort_by_key(|candidate| (candidate.load, &candidate.name));
    let n_missing = copies_min.saturating_sub(chosen.len());
    chosen.extend(eligible.iter().take(n_missing).map(|candidate| candidate.name.clone()));
    // Fewer copies than requested are better than none. A later plan adds the rest.
    if chosen.is_empty() { Err(explain(candidates, &request.requirements)) } else { Ok(chosen) }
}

/// Why a member does not accept an object that does not name it.
fn refusal(candidate: &PlacementCandidate, requirements: &Requirements) -> Option<String> {
    let PlacementCandidate { groups, scheduling, is_reachable, .. } = candidate;
    if !is_reachable {
        return Some("does not answer".to_owned());
    }
    if candidate.is_evacuated {
        return Some("is evacuated".to_owned());
    }
    if let Some(misfit) = misfit(candidate, requirements) {
        return Some(misfit);
    }
    if requirements.allowed_groups.as_ref().is_some_and(|allowed| allowed.is_disjoint(groups)) {
        return Some("is not in a group that the project may use".to_owned());
    }
    match (&requirements.group, scheduling) {
        (_, Scheduling::Manual) => Some("accepts only objects that name it (scheduler.instance is manual)".to_owned()),
        (None, Scheduling::Group) => {
            Some("accepts only objects that name its group (scheduler.instance is group)".to_owned())
        }
        (Some(group), _) if !groups.contains(group) => Some(format!("is not in the group {group}")),
        (Some(_), _) | (None, Scheduling::All) => None,
    }
}

/// Why a member cannot have the object at all, whoever names it. One that has not said what it is may.
fn misfit(candidate: &PlacementCandidate, requirements: &Requirements) -> Option<String> {
    if requirements.with_volumes.as_ref().is_some_and(|members| !members.contains(&candidate.name)) {
        return Some("does not have its volumes".to_owned());
    }
    let architecture = Some(&candidate.architecture).filter(|architecture| !architecture.is_empty())?;
    let wanted = requirements.architecture.as_ref().filter(|wanted| !can_run(architecture, wanted))?;
    Some(format!("has the architecture {architecture}, not {wanted}"))
}

/// Whether the kernel of a member has a personality for the programs of an image.
fn can_run(member: &str, image: &str) -> bool {
    member == image || matches!((member, image), ("x86_64", "i686") | ("aarch64", "armv7l"))
}

fn explain(candidates: &[PlacementCandidate], requirements: &Requirements) -> String {
    let reason =
        |candidate: &PlacementCandidate| Some(format!("{} {}", candidate.name, refusal(candidate, requirements)?));
    let reasons: Vec<String> = candidates.iter().filter_map(reason).collect();
    format!("no member can take it: {}", reasons.join("; "))
}

fn list(members: &BTreeSet<MemberName>) -> String {
    members.iter().map(MemberName::as_str).collect::<Vec<_>>().join(" and ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::{Condition, Config, Generation, Placement, PlacementPhase, Timestamp};

    fn candidate(name: &str, load: usize) -> PlacementCandidate {
        PlacementCandidate {
            name: name.into(),
            architecture: "x86_64".to_owned(),
            groups: BTreeSet::from(["default".to_owned()]),
            scheduling: Scheduling::All,
            is_reachable: true,
            is_evacuated: false,
            load,
        }
    }

    fn request(policy: PlacementPolicy, stored: Option<&Object>) -> Request<'_> {
        Request { policy, named: BTreeSet::new(), stored, requirements: Requirements::default() }
    }

    fn on(assignment: Assignment, members: &[&str]) -> Object {
        let placement = Placement {
            config: Config::default(),
            assignment,
            phase: PlacementPhase::Created,
            observed: Generation(1),
            applied_generation: Generation(1),
            inputs: String::new(),
            condition: Condition::ready(Timestamp(0)),
        };
        let placements = members.iter().map(|member| (MemberName::from(*member), placement.clone())).collect();
        Object { placements, ..Object::blank(Key::new("instance", "web1")) }
    }

    fn chosen(request: &Request<'_>, candidates: &[PlacementCandidate]) -> Vec<String> {
        let chosen = choose(request, candidates).expect("somebody takes it");
        chosen.into_iter().map(|member| member.0).collect()
    }

    #[test]
    fn the_member_with_the_fewest_takes_it_and_the_first_of_equals() {
        let members = [candidate("a", 2), candidate("b", 1), candidate("c", 1)];
        assert_eq!(chosen(&request(PlacementPolicy::One, None), &members), ["b"]);
        assert_eq!(chosen(&request(PlacementPolicy::Replicas(2), None), &members), ["b", "c"]);
        assert_eq!(chosen(&request(PlacementPolicy::Replicas(9), None), &members), ["a", "b", "c"]);
    }

    #[test]
    fn what_has_a_member_keeps_it_and_missing_copies_are_added() {
        let members = [candidate("a", 9), candidate("b", 0), candidate("c", 1)];
        let one = on(Assignment::Assigned, &["a"]);
        assert_eq!(chosen(&request(PlacementPolicy::One, Some(&one)), &members), ["a"]);
        assert_eq!(chosen(&request(PlacementPolicy::Replicas(2), Some(&one)), &members), ["a", "b"]);
    }

    #[test]
    fn what_was_lost_stays_lost_until_somebody_names_a_member() {
        let members = [candidate("b", 0), candidate("c", 1)];
        let lost = on(Assignment::Lost, &["a"]);
        assert_eq!(chosen(&request(PlacementPolicy::One, Some(&lost)), &members), [""; 0]);
        let named = Request { named: BTreeSet::from(["c".into()]), ..request(PlacementPolicy::One, Some(&lost)) };
        assert_eq!(chosen(&named, &members), ["c"]);
    }

    #[test]
    fn members_that_cannot_or_do_not_want_it_are_left_out_and_each_says_why() {
        let silent = PlacementCandidate { is_reachable: false, ..candidate("a", 0) };
        let manual = PlacementCandidate { scheduling: Scheduling::Manual, ..candidate("b", 0) };
        let group = PlacementCandidate { scheduling: Scheduling::Group, ..candidate("c", 0) };
        let other = PlacementCandidate { architecture: "aarch64".to_owned(), ..candidate("d", 0) };
        let architecture = Some("x86_64".to_owned());
        let requirements = Requirements { architecture, ..Requirements::default() };
        let members = [silent, manual, group, other];
        let wanted = Request { requirements, ..request(PlacementPolicy::One, None) };
        assert_eq!(
            choose(&wanted, &members),
            Err("no member can take it: a does not answer; b accepts only objects that name it (scheduler.instance is manual); \
                 c accepts only objects that name its group (scheduler.instance is group); d has the architecture aarch64, not x86_64"
                .to_owned())
        );
        let named = Request { named: BTreeSet::from(["d".into()]), ..wanted };
        assert_eq!(choose(&named, &members), Err("d has the architecture aarch64, not x86_64".to_owned()));
        let requirements = Requirements { group: Some("default".to_owned()), ..Requirements::default() };
        assert_eq!(chosen(&Request { requirements, ..request(PlacementPolicy::One, None) }, &members), ["c"]);
        let both = BTreeSet::from(["a".into(), "b".into()]);
        let refused = choose(&Request { named: both, ..request(PlacementPolicy::One, None) }, &members);
        assert_eq!(refused, Err("it can be on one member only, not on a and b".to_owned()));
    }

    #[test]
    fn a_32_bit_image_goes_to_a_member_of_its_family() {
        let members =
            [PlacementCandidate { architecture: "aarch64".to_owned(), ..candidate("a", 0) }, candidate("b", 1)];
        for (image, member) in [("i686", "b"), ("armv7l", "a")] {
            let requirements = Requirements { architecture: Some(image.to_owned()), ..Requirements::default() };
            assert_eq!(chosen(&Request { requirements, ..request(PlacementPolicy::One, None) }, &members), [member]);
        }
        assert!(!can_run("i686", "x86_64"));
    }
}
