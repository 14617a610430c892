//! The law of admission, on seeded edits of profiles and instances.

use hyper::Method;
use serde_json::{Value, json};

use super::{ALL, Machine, done, plain, power, status};
use seedbed_kinds::{Rng as _, SeededRng};

/// Edits of a profile or an instance: good ones, and ones that no container can have.
fn edits() -> Vec<Value> {
    let root = |pool: &str| json!({"type": "disk", "path": "/", "pool": pool});
    let nic = |key: &str, value: &str| json!({"type": "nic", "network": "lan", key: value});
    let configs = [
        ("limits.memory", "64MiB"),
        ("limits.cpu", "1"),
        ("security.nesting", "true"),
        ("security.privileged", "true"),
        ("raw.idmap", "both 1000 1000"),
        ("environment.A", "b"),
        ("environment.A", "two\nlines"),
        ("environment.A=B", "c"),
    ];
    let devices = [
        ("root", root("default")),
        ("root", root("other")),
        ("root", json!({"type": "none"})),
        ("second", root("default")),
        ("eth0", nic("ipv4.address", "10.7.8.9")),
        ("eth0", nic("ipv4.address", "10.9.9.9")),
        ("eth0", nic("security.mac_filtering", "true")),
        ("eth0", nic("limits.max", "1bit")),
        ("gpu", json!({"type": "gpu"})),
        ("home", json!({"type": "disk", "path": "/home", "pool": "default", "source": "missing"})),
        ("web", json!({"type": "proxy", "nat": "true", "listen": "tcp:10.0.0.1:80", "connect": "tcp:10.7.8.9:80"})),
    ];
    let configs = configs.into_iter().map(|(key, value)| json!({"config": {key: value}}));
    configs.chain(devices.into_iter().map(|(name, device)| json!({"devices": {name: device}}))).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn whatever_is_admitted_can_be_started_stopped_and_deleted() {
    let machine = Machine::start().await;
    let yaml = "storage_pools: [{name: default, driver: dir}, {name: other, driver: dir}]
networks: [{name: lan, type: bridge, config: {ipv4.address: 10.7.8.1/24, ipv6.address: none}}]";
    machine.client.post::<Value>("/1.0/seedbed/apply?wait=1", &json!({ "yaml": yaml })).await.expect("applied");
    let (edits, mut refused) = (edits(), 0);
    for seed in 0..8 {
        let (mut rng, name) = (SeededRng::new(seed), format!("c{seed}"));
        let profile = json!({"name": name, "devices": plain(&name)["devices"]});
        machine.client.post::<Value>("/1.0/profiles", &profile).await.expect("a profile");
        let instance = json!({"name": name, "source": {"type": "none"}, "profiles": [name]});
        done(&machine, Method::POST, ALL, instance).await.expect("made");
        for _ in 0..8 {
            power(&machine, &name, "start").await.unwrap_or_else(|error| panic!("seed {seed}: {error}"));
            let collection = ["/1.0/profiles", "/1.0/profiles", ALL][usize::try_from(rng.below(3)).expect("small")];
            let edit = &edits[usize::try_from(rng.below(edits.len() as u64)).expect("small")];
            let (code, why) =
                status(&machine.client, Method::PATCH, &format!("{collection}/{name}"), edit.clone()).await;
            assert!([200, 400].contains(&code), "seed {seed}: {edit} in {collection}: {why}");
            refused += usize::from(code == 400);
            for action in ["restart", "stop"] {
                let outcome = power(&machine, &name, action).await;
                outcome.unwrap_or_else(|error| panic!("seed {seed}: {action} after {edit} in {collection}: {error}"));
            }
        }
        done(&machine, Method::DELETE, &format!("{ALL}/{name}"), Value::Null).await.expect("deleted");
    }
    assert!((10..54).contains(&refused), "{refused} of 64 edits were refused");
}
