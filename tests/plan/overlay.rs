//! The state that the rules of a plan judge is the one that the store makes of its changes.
//!
//! [`World::try_commit`] checks that for every write of this suite, the drawn ones included.

use seedbed_kinds::Rng as _;
use seedbed_model::{Change, Command, Config, Key, Management, PlacementPolicy, Put, Spec, Stage, Timestamp, Write};

use crate::world::{Lcg, World, name};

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
