//! Objects whose members are chosen: how they move, and what becomes of them when a member leaves.

use super::kit::put;
use super::world::{World, pool};
use crate::needs_action;
use seedbed_model::{
    Assignment, Change, Key, MemberName, Phase, PlacementPhase, PlacementPolicy, PlacementReport, Stage,
};

fn placed(policy: PlacementPolicy, members: &[&str]) -> Change {
    Change::Put(put(pool(), policy, Stage::Live, "x", members))
}

impl World {
    fn on(policy: PlacementPolicy, members: &[&str]) -> Self {
        let mut world = Self::default();
        world.write(vec![placed(policy, members)]);
        members.iter().for_each(|name| world.report(name, PlacementPhase::Created));
        assert!(world.pool().is_converged());
        world
    }

    fn assignments(&self) -> Vec<(&str, Assignment)> {
        self.pool().placements.iter().map(|(member, placement)| (member.as_str(), placement.assignment)).collect()
    }

    fn acting(&self) -> Vec<&'static str> {
        let acts = |name: &&str| needs_action(self.pool(), &MemberName::from(*name));
        ["a", "b", "c"].into_iter().filter(acts).collect()
    }

    fn lose(&mut self, name: &str) {
        self.write(vec![Change::ForgetMember { member: name.into() }]);
    }
}

#[test]
fn an_object_that_moves_stays_on_its_old_member_until_the_new_one_has_it() {
    let mut world = World::on(PlacementPolicy::One, &["a"]);
    world.write(vec![placed(PlacementPolicy::One, &["b"])]);
    assert_eq!(world.assignments(), [("a", Assignment::Withdrawn), ("b", Assignment::Assigned)]);
    assert_eq!(world.acting(), ["b"]);
    world.report("b", PlacementPhase::Errored);
    assert_eq!(world.acting(), ["b"]);
    world.report("b", PlacementPhase::Created);
    assert_eq!(world.acting(), ["a"]);
    assert!(!world.pool().is_converged());
    world.report("a", None);
    assert!(world.assignments() == [("b", Assignment::Assigned)] && world.pool().is_converged());
}

#[test]
fn an_object_that_moves_back_before_it_was_removed_is_created_again() {
    let mut world = World::on(PlacementPolicy::One, &["a"]);
    world.write(vec![placed(PlacementPolicy::One, &["b"])]);
    world.write(vec![placed(PlacementPolicy::One, &["a"])]);
    assert_eq!(world.assignments(), [("a", Assignment::Assigned), ("b", Assignment::Withdrawn)]);
    assert_eq!(world.pool().placements[&MemberName::from("a")].applied_generation.0, 0);
    assert_eq!(world.acting(), ["a"]);
}

#[test]
fn an_object_whose_only_member_has_left_is_lost_and_errored() {
    let mut world = World::on(PlacementPolicy::One, &["a"]);
    let late = world.entry("a", Some(PlacementPhase::Created));
    world.lose("a");
    assert_eq!((world.assignments(), world.pool().phase), (vec![("a", Assignment::Lost)], Phase::Errored));
    assert_eq!(world.pool().placements[&MemberName::from("a")].condition.reason, "Lost");
    // A new member with this name does not have it.
    world.send(vec![late]);
    assert_eq!((world.acting(), world.pool().phase), (vec![], Phase::Errored));
    // An update does not bring it back.
    world.write(vec![placed(PlacementPolicy::One, &[])]);
    assert_eq!((world.assignments(), world.pool().phase), (vec![("a", Assignment::Lost)], Phase::Errored));
    assert_eq!(world.acting(), [""; 0]);
}

#[test]
fn a_lost_object_is_created_anew_on_the_member_that_is_named() {
    for name in ["a", "b"] {
        let mut world = World::on(PlacementPolicy::One, &["a"]);
        world.lose("a");
        world.write(vec![placed(PlacementPolicy::One, &[name])]);
        assert_eq!((world.assignments(), world.acting()), (vec![(name, Assignment::Assigned)], vec![name]));
        assert_eq!(
            world.pool().placements[&MemberName::from(name)].applied_generation.0,
            0,
            "a new member has nothing of it"
        );
        world.report(name, PlacementPhase::Created);
        assert!(world.pool().is_converged());
    }
}

#[test]
fn the_remaining_replicas_go_on_and_the_lost_one_is_reported() {
    let mut world = World::on(PlacementPolicy::Replicas(2), &["a", "b"]);
    world.lose("a");
    assert_eq!(world.assignments(), [("a", Assignment::Lost), ("b", Assignment::Assigned)]);
    assert!(world.pool().phase == Phase::Created && !world.pool().is_converged());
    world.write(vec![placed(PlacementPolicy::Replicas(2), &["b", "c"])]);
    assert_eq!(world.assignments(), [("b", Assignment::Assigned), ("c", Assignment::Assigned)]);
}

#[test]
fn a_lost_object_is_deleted_at_once() {
    let mut world = World::on(PlacementPolicy::One, &["a"]);
    world.lose("a");
    world.write(vec![Change::Delete { key: pool() }]);
    assert_eq!(world.find(), None);
}

#[test]
fn a_placement_that_was_withdrawn_goes_with_its_member() {
    let mut world = World::on(PlacementPolicy::One, &["a"]);
    world.write(vec![placed(PlacementPolicy::One, &["b"])]);
    world.lose("a");
    assert_eq!(world.assignments(), [("b", Assignment::Assigned)]);
}

#[test]
fn an_object_with_a_fixed_member_is_renamed_with_it() {
    let mut world = World::default();
    let here = |member: &str| Key::new("storage-volume", "data/custom/home").located(&member.into());
    world.write(vec![Change::Put(put(here("a"), PlacementPolicy::Fixed, Stage::Live, "x", &["a"]))]);
    world.write(vec![Change::RenameMember { from: "a".into(), to: "b".into() }]);
    let objects = &world.ledger.state.objects;
    assert_eq!(objects.keys().collect::<Vec<_>>(), [&here("b")]);
    let object = &objects[&here("b")];
    let entry = PlacementReport { key: here("b"), uid: object.uid, ..report_of("b", object.generation) };
    world.send(vec![entry]);
    assert!(world.ledger.state.objects[&here("b")].is_converged());
}

fn report_of(member: &str, generation: seedbed_model::Generation) -> PlacementReport {
    PlacementReport {
        key: pool(),
        uid: Default::default(),
        member: member.into(),
        generation,
        phase: Some(PlacementPhase::Created),
        condition: seedbed_model::Condition::ready(Default::default()),
        computed: Default::default(),
        inputs: String::new(),
    }
}
