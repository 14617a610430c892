//! The state that the rules of a plan judge is the one that the store makes of its changes.
//!
//! [`World::try_commit`] checks that for every write of this suite, the drawn ones included.

use seedbed::kinds::Rng as _;
use seedbed::model::{
    Change, ClusterState, Command, Config, Key, Management, Object, Phase, PlacementPolicy, Put, Spec, Stage,
    Timestamp, Write,
};
use seedbed_plan::Overlay;

use crate::world::{Lcg, World, name};

/// The fields that the overlay predicts.
fn predicted(object: &Object) -> impl PartialEq + std::fmt::Debug {
    let Object { spec, applied, references, placement_policy, placements, management, .. } = object;
    let members: Vec<_> = placements.iter().map(|(member, it)| (member, it.assignment, &it.config)).collect();
    (spec, applied, references, placement_policy, members, Management { waves: None, ..management.clone() })
}

pub fn assert_predicts(before: &ClusterState, changes: &[Change], stored: &ClusterState) {
    if changes.iter().any(|it| matches!(it, Change::ForgetMember { .. } | Change::RenameMember { .. })) {
        return;
    }
    let (lazy, merged) = (Overlay::after(before, changes), Overlay::after(before, changes).into_state());
    let is_history =
        |it: &Key| changes.iter().any(|change| matches!(change, Change::Remember { key, .. } if key == it));
    for key in stored.objects.keys().chain(merged.objects.keys()).filter(|key| !is_history(key)) {
        let [ours, real] = [&merged, stored].map(|state| state.get(key).filter(|it| it.phase != Phase::Deleting));
        assert_eq!(ours.map(predicted), real.map(predicted), "{key} after {changes:?}");
        assert_eq!(lazy.spec(key), merged.get(key).map(|it| &it.spec), "{key} after {changes:?}");
    }
}

fn drawn(rng: &mut Lcg) -> Change {
    let policies = [PlacementPolicy::Record, PlacementPolicy::Everywhere, PlacementPolicy::One];
    let which = usize::try_from(rng.below(3)).expect("an index");
    let (key, placement_policy) = (Key::new("thing", &which.to_string()), policies[which]);
    let (member, config) =
        (name(&format!("node{}", 1 + rng.below(3))), Config::from([("n", &*rng.below(3).to_string())]));
    let mut spec = Spec::default();
    spec.set_config(&config);
    match rng.below(12) {
        0 => Change::Delete { key },
        1 => Change::Forget { key },
        2 => Change::ForgetMember { member },
        other => Change::Put(Put {
            stage: if other == 3 { Stage::Define } else { Stage::Live },
            applied: (rng.below(2) == 0).then(|| spec.clone()),
            management: (rng.below(2) == 0).then(|| Management { protect: other % 2 == 0, ..Management::default() }),
            references: (other > 8).then(Key::server).into_iter().collect(),
            placements: (which > 0 && other != 4).then_some((member, config)).into_iter().collect(),
            key,
            placement_policy,
            spec,
        }),
    }
}

#[test]
fn the_overlay_agrees_with_the_store_on_new_moved_lost_and_revived_objects() {
    let (mut world, mut rng) = (World::with_members(3), Lcg(1));
    let (mut moving, mut lost) = (0, 0);
    for step in 0..3000 {
        let (request, by, changes) = (format!("drawn-{step}"), "test".to_owned(), vec![drawn(&mut rng)]);
        world.commit(&Command::Write(Write {
            request,
            at: Timestamp(1),
            by,
            origin: None,
            expect: Vec::new(),
            changes,
        }));
        moving += world.state().objects.values().filter(|it| it.is_moving()).count();
        lost += world.state().objects.values().filter(|it| it.is_lost()).count();
        if rng.below(4) == 0 {
            world.settle();
        }
    }
    assert!(moving > 100 && lost > 10, "{moving} states with a move, {lost} with a loss");
}
