//! Whole lives of instances, with crashes after every step.

use serde_json::json;

use super::*;
use crate::instance::InstanceSpec;
use crate::instance::desired::desired;
use crate::registry::Actuator;
use seedbed_host::{BridgeStep, DesiredBridge, DesiredContainer, Device, HostError, Mac, Power, VolumeKind};

fn typed(work: &Work) -> Local<InstanceSpec> {
    let Local { key, uid, member, spec, config, known, declared, inputs } = work.local.clone();
    Local { key, uid, member, spec: spec.read().expect("a spec"), config, known, declared, inputs }
}

/// Does the first `count` steps and stops there, as a daemon that is killed. Returns how many there are.
async fn begin(fake: &FakeHost, work: &Work, count: usize) -> usize {
    let (host, local) = (fake.member(), typed(work));
    let have = Actuator::observe(&InstanceActuator, &host, &local).await.expect("looked");
    let steps = Actuator::steps(&InstanceActuator, &local, work.intent, have.as_ref()).expect("steps");
    for step in steps.iter().take(count) {
        let done = Actuator::act(&InstanceActuator, &host, &local, step, &StepContext::detached()).await;
        done.unwrap_or_else(|error| panic!("{step}: {error}"));
    }
    steps.len()
}

async fn volumes(fake: &FakeHost) -> usize {
    let all = fake.host().volumes.list("data").await.expect("listed");
    all.iter().filter(|volume| volume.kind == VolumeKind::Container).count()
}

#[tokio::test]
async fn an_instance_is_launched_stopped_and_removed_and_leaves_nothing() {
    let (fake, image) = machine().await;
    let mut work = instance(json!({"image": image, "state": "running"}));
    let made = converge(&fake, &work).await;
    let wanted = format!(
        "write its configuration, get the image {image:.12}, root: create it from the image {image:.12}, start it"
    );
    assert_eq!(follow(&mut work, made), wanted);
    assert_eq!((fake.containers.power("c1"), volumes(&fake).await), (Power::Running, 1));
    let again = converge(&fake, &work).await;
    assert_eq!(follow(&mut work, again), "");
    let removed = begin(&fake, &absent(&work), 0).await;
    assert_eq!(removed, 3);
    assert!(matches!(converge(&fake, &absent(&work)).await, ActOutcome::Gone));
    assert!(fake.host().containers.list().await.expect("listed").is_empty());
    assert_eq!(volumes(&fake).await, 0);
    assert!(matches!(converge(&fake, &absent(&work)).await, ActOutcome::Gone), "again, after a crash");
}

#[tokio::test]
async fn a_crash_after_any_step_leaves_nothing_that_is_not_finished_or_removed() {
    let count = {
        let (fake, image) = machine().await;
        begin(&fake, &instance(json!({"image": image, "state": "running"})), 0).await
    };
    assert_eq!(count, 4);
    for done in 0..=count {
        let (fake, image) = machine().await;
        let mut work = instance(json!({"image": image, "state": "running"}));
        begin(&fake, &work, done).await;
        let finished = converge(&fake, &work).await;
        follow(&mut work, finished);
        assert_eq!(fake.containers.power("c1"), Power::Running, "after {done} steps");

        let (fake, image) = machine().await;
        let work = instance(json!({"image": image, "state": "running"}));
        begin(&fake, &work, done).await;
        assert!(matches!(converge(&fake, &absent(&work)).await, ActOutcome::Gone), "after {done} steps");
        assert!(fake.host().containers.list().await.expect("listed").is_empty() && volumes(&fake).await == 0);
    }
    for done in 0..=3 {
        let (fake, image) = machine().await;
        let mut work = instance(json!({"image": image, "state": "running"}));
        let made = converge(&fake, &work).await;
        follow(&mut work, made);
        begin(&fake, &absent(&work), done).await;
        assert!(matches!(converge(&fake, &absent(&work)).await, ActOutcome::Gone), "after {done} steps");
        assert!(fake.host().containers.list().await.expect("listed").is_empty() && volumes(&fake).await == 0);
    }
}

#[tokio::test]
async fn a_lost_root_is_told_and_not_replaced_by_an_empty_one() {
    let (fake, image) = machine().await;
    let mut work = instance(json!({"image": image}));
    let made = converge(&fake, &work).await;
    follow(&mut work, made);
    let volume = crate::instance::desired::root(&typed(&work)).expect("a root");
    let remove = seedbed_host::VolumeStep::Remove;
    fake.host().volumes.act(&volume, &remove, &StepContext::detached()).await.expect("removed by hand");
    assert_eq!(reason(converge(&fake, &work).await), "RootLost");
    assert!(matches!(converge(&fake, &absent(&work)).await, ActOutcome::Gone));
}

#[tokio::test]
async fn the_root_stays_in_its_pool_when_a_profile_names_another_one() {
    let (fake, image) = machine().await;
    let root = |pool: &str| json!({"devices": {"root": {"type": "disk", "path": "/", "pool": pool}}});
    let bare = instance(json!({"image": image, "devices": {}}));
    let mut work = with_profile(bare, "web", root("data"));
    let made = converge(&fake, &work).await;
    follow(&mut work, made);
    let moved = with_profile(work, "web", root("fast"));
    assert_eq!(reason(converge(&fake, &moved).await), "CannotChange");
    assert!(matches!(converge(&fake, &absent(&moved)).await, ActOutcome::Gone));
    assert_eq!(volumes(&fake).await, 0, "it is removed from where it is");
}

#[tokio::test]
async fn what_an_earlier_instance_left_is_neither_used_nor_removed() {
    let (fake, image) = machine().await;
    let mut first = instance(json!({"image": image, "state": "running"}));
    let made = converge(&fake, &first).await;
    follow(&mut first, made);
    let mut second = first.clone();
    (second.local.uid, second.local.known) = (Revision(8), false);
    assert_eq!(reason(converge(&fake, &second).await), "ContainerTaken");
    assert!(matches!(converge(&fake, &absent(&second)).await, ActOutcome::Gone));
    assert_eq!((fake.containers.power("c1"), volumes(&fake).await), (Power::Running, 1));
}

#[tokio::test]
async fn a_protected_instance_is_not_removed() {
    let (fake, image) = machine().await;
    let mut work = instance(json!({"image": image, "config": {"security.protection.delete": "true"}}));
    let made = converge(&fake, &work).await;
    follow(&mut work, made);
    assert_eq!(reason(converge(&fake, &absent(&work)).await), "Protected");
}

#[tokio::test]
async fn limits_change_while_it_runs_and_the_rest_is_told_to_need_a_restart() {
    let (fake, image) = machine().await;
    let mut work = instance(json!({"image": image, "state": "running"}));
    let made = converge(&fake, &work).await;
    follow(&mut work, made);
    let config = json!({"limits.memory": "1GiB", "security.nesting": "true"});
    work.local.spec.0.insert("config".to_owned(), config);
    let changed = converge(&fake, &work).await;
    let ActOutcome::Converged { steps, notice, .. } = &changed else { panic!("{changed:?}") };
    assert_eq!(*steps, ["write its configuration", "change its limits"]);
    let notice = notice.as_ref().expect("a restart is needed");
    assert_eq!(notice.reason, "RestartNeeded");
    assert!(notice.message.ends_with("a restart is needed for security.nesting"), "{}", notice.message);
}

/// A bridge of the daemon's.
fn bridge(name: &str) -> DesiredBridge {
    DesiredBridge {
        name: name.to_owned(),
        uid: Revision(3),
        mtu: 1500,
        hwaddr: Mac::default(),
        ipv6: false,
        addresses: Vec::new(),
        routes: Vec::new(),
        ports: Vec::new(),
        forward: Vec::new(),
        rules: None,
        service: None,
    }
}

#[tokio::test]
async fn its_name_and_its_address_are_reserved_as_long_as_it_exists() {
    let (fake, image) = machine().await;
    fake.host().network.act(&bridge("lan"), &BridgeStep::Make).await.expect("a bridge");
    let devices = |network: &str, address: &str| {
        let eth0 = json!({"type": "nic", "network": network, "hwaddr": "00:16:3e:00:00:07", "ipv4.address": address});
        json!({"root": {"type": "disk", "path": "/", "pool": "data"}, "eth0": eth0})
    };
    let reserved = |fake: &FakeHost| {
        let all = fake.network.reservations("c1").into_iter();
        all.map(|it| format!("{} {} {:?}", it.hwaddr, it.hostname, it.ipv4)).collect::<Vec<_>>().join(", ")
    };
    let mut work = instance(json!({"image": image, "state": "running", "devices": devices("lan", "10.0.0.9")}));
    let made = converge(&fake, &work).await;
    assert!(follow(&mut work, made).ends_with("reserve its addresses, start it"));
    assert_eq!(reserved(&fake), "00:16:3e:00:00:07 c1 Some(10.0.0.9)");
    work.local.spec.0.insert("devices".to_owned(), devices("lan", "10.0.0.10"));
    let changed = converge(&fake, &work).await;
    // The guest API shows the address at once, and the interface gets it with its next lease.
    assert_eq!(follow(&mut work, changed), "write its configuration, reserve its addresses");
    assert_eq!(reserved(&fake), "00:16:3e:00:00:07 c1 Some(10.0.0.10)");
    assert!(matches!(converge(&fake, &absent(&work)).await, ActOutcome::Gone));
    assert_eq!(reserved(&fake), "");
    let mut elsewhere = instance(json!({"image": image, "devices": devices("br0", "none")}));
    let made = converge(&fake, &elsewhere).await;
    follow(&mut elsewhere, made);
    let again = converge(&fake, &elsewhere).await;
    assert_eq!((follow(&mut elsewhere, again), reserved(&fake)), (String::new(), String::new()), "no server of ours");
}

#[tokio::test]
async fn a_failure_passes_by_itself_and_a_missing_image_is_named() {
    let (fake, image) = machine().await;
    let mut work = instance(json!({"image": image, "state": "running"}));
    fake.fail("containers.start", "c1", 1, HostError::passing("start it", "StartFailed", "no luck"));
    assert_eq!(reason(converge(&fake, &work).await), "StartFailed");
    let started = converge(&fake, &work).await;
    assert_eq!(follow(&mut work, started), "start it");
    let unknown = instance(json!({"image": "busybox"}));
    let (fake, _) = machine().await;
    assert_eq!(reason(converge(&fake, &unknown).await), "ImageMissing");
}

fn asked(work: &Work) -> DesiredContainer {
    desired(&typed(work)).expect("a container")
}

#[test]
fn keys_and_devices_come_from_the_profiles_and_its_own_ones_win() {
    let own = json!({
        "config": {"limits.cpu": "1", "environment.LANG": "C", "volatile.eth1.hwaddr": "00:16:3e:00:00:01"},
        "devices": {
            "root": {"type": "disk", "path": "/", "pool": "data"},
            "eth1": {"type": "nic", "nictype": "bridged", "parent": "br0", "mtu": "1400"},
            "srv": {"type": "disk", "source": "/srv", "path": "/srv", "readonly": "true"},
        },
    });
    let profile = json!({
        "config": {"limits.cpu": "4", "limits.memory": "50%", "security.nesting": "true"},
        "devices": {"eth0": {"type": "nic", "network": "lxdbr0"}, "eth2": {"type": "none"}},
    });
    let desired = asked(&with_profile(instance(own), "web", profile));
    assert_eq!((desired.limits.cpus.map(|cpus| cpus.to_string()).as_deref(), desired.nesting), (Some("1"), true));
    assert_eq!(desired.environment.get("LANG").map(String::as_str), Some("C"));
    let nics: Vec<String> = desired
        .devices
        .values()
        .filter_map(|device| match device {
            Device::Nic(nic) => Some(format!("{} {} {:?}", nic.name, nic.bridge, nic.mtu)),
            _ => None,
        })
        .collect();
    assert_eq!(nics, ["eth0 lxdbr0 None", "eth1 br0 Some(1400)"]);
    let Some(Device::Nic(eth1)) = desired.devices.get("eth1") else { panic!("an interface") };
    assert_eq!(eth1.hwaddr.to_string(), "00:16:3e:00:00:01");
    let Some(Device::Disk(srv)) = desired.devices.get("srv") else { panic!("a disk") };
    assert!(srv.read_only && srv.required && desired.devices.len() == 3);
}
