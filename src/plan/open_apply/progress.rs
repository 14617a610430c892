//! Progress of a rollout: the current wave, the failed members, and whether a member may start.
//!
//! The waves are stored in the object itself. Each member decides from its own copy of the state, and all members come
//! to the same result, so no coordinator is needed.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_model::{MemberName, Object, Phase, Placement, PlacementPhase, ReasonCode, Revision, Waves};

/// How far the members have taken up the changes of one log entry.
#[derive(Clone, Debug)]
pub struct RolloutProgress<'a> {
    waves: &'a Waves,
    objects: Vec<&'a Object>,
}

impl<'a> RolloutProgress<'a> {
    /// The progress of every rollout among these objects, by the log entry that started it.
    pub fn of_all(objects: impl IntoIterator<Item = &'a Object>) -> BTreeMap<Revision, Self> {
        let mut all: BTreeMap<Revision, Self> = BTreeMap::new();
        for object in objects {
            let Some(waves) = &object.management.waves else { continue };
            // A definition waits for an offline member. Live objects of the same entry do not wait with it.
            if object.phase != Phase::Pending {
                let progress = all.entry(waves.id).or_insert_with(|| Self { waves, objects: Vec::new() });
                progress.objects.push(object);
            }
        }
        all
    }

    /// The members that could not take up the change.
    pub fn failed(&self) -> BTreeSet<&'a MemberName> {
        let has_failed = |object, it: &Placement| {
            it.phase == PlacementPhase::Errored || has_health(object, it, ReasonCode::Unhealthy)
        };
        let failed = self.placements().filter(|(object, _, it)| has_reported(object, it) && has_failed(object, it));
        failed.map(|(_, member, _)| member).filter(|member| self.waves.wave_of(member).is_some()).collect()
    }

    /// Whether more members have failed than [`Waves::max_failures`] allows. Then no further member starts until the
    /// failures are repaired or the rollout is resumed.
    pub fn is_stopped(&self) -> bool {
        self.failed().len() > self.waves.max_failures
    }

    /// The first wave that is not finished, counted from 0.
    pub fn wave(&self) -> usize {
        let open = self.placements().filter(|(object, _, placement)| !has_reported(object, placement));
        open.filter_map(|(_, member, _)| self.waves.wave_of(member)).min().unwrap_or(self.waves.order.len())
    }

    /// Members that give an object up do not count: they remove it only after the others have it.
    fn placements(&self) -> impl Iterator<Item = (&'a Object, &'a MemberName, &'a Placement)> {
        let each = |object: &'a Object| object.assigned().map(move |(member, it)| (object, member, it));
        self.objects.clone().into_iter().flat_map(each)
    }
}

/// Whether a member may act on the newest generation of an object: it has started already, or all members of earlier
/// waves have reported on every object of the same log entry, with no more failures than allowed.
///
/// `all` comes from [`RolloutProgress::of_all`] for all objects of the change, including those that this member has
/// finished.
pub fn may_act(object: &Object, member: &MemberName, all: &BTreeMap<Revision, RolloutProgress<'_>>) -> bool {
    let Some(waves) = &object.management.waves else { return true };
    if !waves.kept.contains_key(member) {
        return true;
    }
    let Some(progress) = all.get(&waves.id) else { return false };
    !progress.is_stopped() && waves.wave_of(member).is_none_or(|wave| wave <= progress.wave())
}

fn has_reported(object: &Object, placement: &Placement) -> bool {
    placement.observed == object.generation && !has_health(object, placement, ReasonCode::Starting)
}

/// An instance that waits for its turn has the health of its earlier declaration, which does not count.
fn has_health(object: &Object, placement: &Placement, reason: ReasonCode) -> bool {
    placement.condition.reason == reason && !InstanceTurn::waits(&object.spec)
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::{
        Assignment, Condition, Config, Generation, KeptContent, Key, Management, PlacementPolicy, Timestamp,
    };

    fn names(all: &[&str]) -> Vec<MemberName> {
        all.iter().map(|name| MemberName::from(*name)).collect()
    }

    /// An object at generation 2 in the waves a, then b and c, then d; `said` is the last report of each member.
    fn object(name: &str, max_failures: usize, said: &[(&str, u64, PlacementPhase)]) -> Object {
        let order = vec![names(&["a"]), names(&["b", "c"]), names(&["d"])];
        let waves = Waves { order, max_failures, ..Waves::default() }.begun(Revision(7), |_| KeptContent::default());
        let placement = |observed, phase| Placement {
            assignment: Assignment::Assigned,
            config: Config::default(),
            phase,
            observed: Generation(observed),
            applied_generation: Generation(1),
            inputs: String::new(),
            condition: Condition::waiting(Timestamp(0)),
        };
        let said = said.iter().map(|(member, observed, phase)| ((*member).into(), placement(*observed, *phase)));
        Object {
            uid: Revision(1),
            generation: Generation(2),
            phase: Phase::Created,
            placement_policy: PlacementPolicy::Everywhere,
            management: Management { waves: Some(waves), ..Management::default() },
            placements: said.collect(),
            ..Object::blank(Key::new("network", name))
        }
    }

    fn acting(objects: &[Object]) -> Vec<&str> {
        let all = RolloutProgress::of_all(objects);
        let may = |member: &&str| may_act(&objects[0], &MemberName::from(*member), &all);
        ["a", "b", "c", "d"].into_iter().filter(may).collect()
    }

    #[test]
    fn a_wave_begins_when_all_before_it_have_said_how_it_went() {
        use PlacementPhase::{Created, Errored};
        let old = |member| (member, 1, Created);
        let done = |member| (member, 2, Created);
        let failed = |member| (member, 2, Errored);
        for (max_failures, said, expected) in [
            (0, [old("a"), old("b"), old("c"), old("d")], vec!["a"]),
            (0, [done("a"), old("b"), old("c"), old("d")], vec!["a", "b", "c"]),
            (0, [failed("a"), old("b"), old("c"), old("d")], vec!["a"]),
            (1, [failed("a"), old("b"), old("c"), old("d")], vec!["a", "b", "c"]),
            (0, [done("a"), done("b"), old("c"), old("d")], vec!["a", "b", "c"]),
            (0, [done("a"), failed("b"), old("c"), old("d")], vec!["a"]),
            (1, [failed("a"), failed("b"), old("c"), old("d")], vec!["a"]),
            (1, [failed("a"), done("b"), done("c"), old("d")], vec!["a", "b", "c", "d"]),
        ] {
            assert_eq!(acting(&[object("one", max_failures, &said)]), expected, "{max_failures} {said:?}");
        }
    }

    #[test]
    fn objects_of_one_entry_stop_together_and_those_of_another_do_not_matter() {
        use PlacementPhase::{Created, Errored};
        let fine = object("one", 0, &[("a", 2, Created), ("b", 1, Created), ("d", 1, Created)]);
        let slow = object("two", 0, &[("a", 1, Created), ("b", 1, Created)]);
        let broken = object("two", 0, &[("a", 2, Errored), ("b", 1, Created)]);
        assert_eq!(acting(std::slice::from_ref(&fine)), ["a", "b", "c"]);
        assert_eq!(acting(&[fine.clone(), slow]), ["a"]);
        assert_eq!(acting(&[fine.clone(), broken.clone()]), ["a"]);
        let mut of_another = broken.clone();
        of_another.management.waves.as_mut().expect("it has waves").id = Revision(8);
        assert_eq!(acting(&[fine.clone(), of_another]), ["a", "b", "c"]);
        let only_defined = Object { phase: Phase::Pending, ..broken };
        assert_eq!(acting(&[fine, only_defined]), ["a", "b", "c"]);
    }

    #[test]
    fn who_has_begun_goes_on_and_who_joined_later_waits_for_nobody() {
        use PlacementPhase::{Created, Errored};
        let mut object = object("one", 0, &[("a", 2, Errored), ("b", 1, Created), ("d", 1, Created)]);
        let waves = object.management.waves.as_mut().expect("it has waves");
        waves.kept.remove(&MemberName::from("b"));
        waves.rename(&MemberName::from("d"), &MemberName::from("z"));
        assert_eq!(waves.wave_of(&MemberName::from("z")), Some(2));
        assert_eq!(acting(std::slice::from_ref(&object)), ["a", "b", "d"], "d is a name that nobody of them has");
        let all = RolloutProgress::of_all([&object]);
        assert!(!may_act(&object, &MemberName::from("z"), &all));
    }
}
