//! What the guest API of an instance shows, and how it stops at a halt.

use super::*;
use crate::instance::InstanceSpec;
use crate::instance::desired::desired;
use crate::registry::actuator::typed;
use seedbed_host::{ContainerSettings, HaltPolicy};

fn settings_of(work: &Work) -> ContainerSettings {
    let local = typed::<InstanceSpec>(&work.local).expect("an instance");
    desired(&local).expect("a container").settings
}

fn with_keys(config: Value) -> ContainerSettings {
    settings_of(&instance(json!({"config": config})))
}

#[test]
fn a_guest_sees_user_and_cloud_init_keys_also_of_its_profiles() {
    let own = json!({"config": {"user.a": "own", "environment.TOKEN": "x", "limits.cpu": "1"}});
    let profile = json!({"config": {"user.a": "inherited", "cloud-init.user-data": "#cloud-config"}});
    let guest = settings_of(&with_profile(instance(own), "web", profile)).guest.expect("it is on by default");
    assert_eq!(json!(guest.config), json!({"cloud-init.user-data": "#cloud-config", "user.a": "own"}));
    assert_eq!(with_keys(json!({"security.devlxd": "false"})).guest, None);
}

#[test]
fn the_instance_id_changes_only_with_what_cloud_init_must_redo() {
    let id = |work: &Work| settings_of(work).guest.expect("a guest").instance_id;
    let plain = instance(json!({}));
    let changed = |change: fn(&mut Local<Spec>)| {
        let mut work = plain.clone();
        change(&mut work.local);
        id(&work) != id(&plain)
    };
    assert!(!changed(|local| local.member = MemberName::from("node2")));
    assert!(!changed(|local| local.spec.set_config(&Config::from([("user.note", "a"), ("limits.cpu", "2")]))));
    assert!(changed(|local| local.spec.set_config(&Config::from([("cloud-init.user-data", "a")]))));
    assert!(changed(|local| local.spec.set_config(&Config::from([("user.network-config", "a")]))));
    assert!(changed(|local| local.spec.0["devices"]["lan"] = json!({"type": "nic", "network": "br0"})));
    assert!(changed(|local| local.key.name = "c2".to_owned()) && changed(|local| local.uid = Revision(8)));
}

#[test]
fn a_halt_waits_half_a_minute_by_default_and_an_hour_at_most() {
    assert_eq!(with_keys(json!({})).halt, HaltPolicy { priority: 0, timeout_s: 30 });
    let keys = json!({"boot.stop.priority": "-2", "boot.host_shutdown_timeout": "99999"});
    assert_eq!(with_keys(keys).halt, HaltPolicy { priority: -2, timeout_s: 3600 });
}
