//! The frozen types behave as released. `tests/simulation` also runs the reconciler on hosts of the frozen traits.

use std::sync::Arc;

use seedbed::host::fake::FakeHost;
use seedbed::host::{ContainerStep, DesiredContainer, Host, Power};
use seedbed::kinds::instance::{Instance, InstanceSpec};
use seedbed::kinds::storage_volume::{StorageVolume, StorageVolumeSpec};
use seedbed::kinds::{self, Kind};
use seedbed::model::Revision;
use seedbed_host::{ContainerSettings, HaltPolicy, MemberServices};
use serde_json::{Value, json};

fn stored_instance() -> Value {
    json!({
        "type": "container", "profiles": [], "config": {}, "ephemeral": false, "state": "running",
        "identity": {"uid": 3, "name": "first"},
        "root_volume": {"description": "the root", "config": {}},
        "follow_up": {"turn": {"rollout": 9, "wave": 1, "is_due": true, "needs_address": false}},
        "novelty": [1]
    })
}

#[test]
fn both_types_of_an_instance_keep_its_stored_form() {
    let frozen: InstanceSpec = serde_json::from_value(stored_instance()).expect("a spec");
    let current: seedbed_kinds::instance::InstanceSpec = serde_json::from_value(stored_instance()).expect("a spec");
    assert_eq!((json!(frozen), json!(current)), (stored_instance(), stored_instance()));
    assert_eq!(json!(current.unknown), json!({"novelty": [1]}));
    assert_eq!((frozen.first_name("web"), frozen.first_uid(Revision(7))), ("first", Revision(3)));
    let content = json!(frozen.content());
    assert_eq!(content["root_volume"]["description"], "the root");
    assert_eq!((content.get("identity"), content.get("follow_up")), (None, None));
}

#[test]
fn an_unknown_field_that_cannot_be_read_is_ignored() {
    let spec: InstanceSpec = serde_json::from_value(json!({"identity": 5, "image": "debian"})).expect("a spec");
    assert_eq!((spec.first_uid(Revision(7)), spec.content().image.as_str()), (Revision(7), "debian"));
}

#[test]
fn the_frozen_kinds_are_the_registered_ones() {
    for frozen in [&Instance as &dyn Kind, &StorageVolume] {
        let registered = kinds::find(frozen.words().kind).expect("a kind");
        let (example, key) = (registered.example(), seedbed::model::Key::new(frozen.words().kind, "data/custom/a"));
        assert_eq!(frozen.normalise(&example, None), registered.normalise(&example, None));
        assert_eq!(frozen.entities(&example), registered.entities(&example));
        assert_eq!(frozen.arguments(&key), registered.arguments(&key));
    }
    let volume = json!({"config": {}, "follow_up": {"replaced_by": "storage-volume/data/custom/b@node1"}});
    assert_eq!(json!(serde_json::from_value::<StorageVolumeSpec>(volume.clone()).expect("a spec")), volume);
}

#[test]
fn a_host_that_passes_through_a_program_is_the_same_host() {
    let before = seedbed_fake::FakeHost::new().member();
    let after = MemberServices::from(Host::from(before.clone()));
    assert!(Arc::ptr_eq(&before.host.containers, &after.host.containers));
    assert!(Arc::ptr_eq(&before.host.volumes, &after.host.volumes));
    assert!(Arc::ptr_eq(&before.host.network, &after.host.network));
}

#[tokio::test]
async fn a_step_of_the_frozen_trait_keeps_the_settings_of_a_container() {
    let host = FakeHost::new().host();
    let current = MemberServices::from(host.clone()).host.containers;
    let settings = ContainerSettings { halt: HaltPolicy { priority: 1, timeout_s: 5 }, ..Default::default() };
    let with_settings = seedbed_host::DesiredContainer {
        settings,
        ..seedbed_host::DesiredContainer::bare("c1".to_owned(), Revision(1))
    };
    current.act(&with_settings, &ContainerStep::Configure).await.expect("configured");

    let frozen = DesiredContainer::bare("c1".to_owned(), Revision(1));
    host.containers.act(&frozen, &ContainerStep::Start).await.expect("started");
    let observed = host.containers.observe(&frozen).await.expect("observed").expect("a container");
    assert_eq!((observed.power, observed.is_configured), (Power::Running, true));
    assert_eq!(host.containers.shutdown_timeout("c1").as_secs(), 5);
}
