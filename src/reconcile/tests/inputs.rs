//! Inputs of objects: a change of an input is realised without a new generation of its users.

use serde_json::json;

use super::bench::Bench;
use super::{guest, me};
use crate::{Controller, Trigger};
use seedbed_model::{Generation, Key, PlacementPolicy};

fn profile() -> Key {
    Key::new("profile", "web")
}

fn describe(bench: &mut Bench, text: &str) {
    bench.put(&profile(), PlacementPolicy::Record, &json!({"description": text}));
}

#[tokio::test]
async fn a_change_of_an_input_is_taken_up_by_its_users() {
    let (mut bench, key) = (Bench::new(), Key::new(guest::GUEST, "reads"));
    let made = || guest::seen("reads");
    bench.put(&key, PlacementPolicy::Everywhere, &json!({"profile": "web"}));
    bench.settle().await;
    assert_eq!(made().as_deref(), Some(""), "there is no such profile yet");
    for text in ["one", "two"] {
        describe(&mut bench, text);
        bench.settle().await;
        assert_eq!(made().as_deref(), Some(text));
    }
    let object = bench.object(&key);
    let remembered = object.placements[&me()].inputs.clone();
    assert_eq!((object.generation, remembered.len()), (Generation(1), 64));
    // A change while the daemon is down is found by its first resync.
    bench.controller = Controller::with_kinds(me(), bench.machine.member(), bench.under_way.clone(), guest::registry);
    describe(&mut bench, "three");
    // It stays queued, although the state is read again before its turn.
    bench.controller.sync(&bench.store.state, Trigger::Resync).expect("memory can be read");
    bench.settle().await;
    assert_eq!(made().as_deref(), Some("three"));
    assert_ne!(bench.object(&key).placements[&me()].inputs, remembered);
    let revision = bench.store.state.revision;
    bench.sync(Trigger::Resync);
    bench.settle().await;
    assert_eq!(bench.store.state.revision, revision, "nothing has changed, and nothing is written");
}
