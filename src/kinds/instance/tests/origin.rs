//! Copies, and instances with other names, on fake machines.

use serde_json::json;

use super::*;
use seedbed_host::{HostError, Power, VolumeKind};

/// The instance `c2`, which begins with `c1`.
fn next_to(first: &Work, origin: Value) -> Work {
    let mut work = first.clone();
    let local = &mut work.local;
    (local.key, local.uid, local.known) = (Key::new("instance", "c2"), Revision(8), false);
    local.config = Config::default();
    local.spec.0.insert("origin".to_owned(), origin);
    work
}

fn other() -> Value {
    json!({"name": "c1", "uid": 7})
}

async fn existing(fake: &FakeHost) -> (Vec<String>, Vec<String>) {
    let host = fake.host();
    let containers = host.containers.list().await.expect("listed").into_iter().map(|entry| entry.name).collect();
    let volumes = host.volumes.list("data").await.expect("listed").into_iter();
    (containers, volumes.filter(|id| id.kind == VolumeKind::Container).map(|id| id.name).collect())
}

async fn first(state: &str) -> (FakeHost, Work) {
    let (fake, image) = machine().await;
    let mut work = instance(json!({"image": image, "state": state}));
    let made = converge(&fake, &work).await;
    follow(&mut work, made);
    (fake, work)
}

#[tokio::test]
async fn a_copy_is_made_from_the_root_of_the_other_one_and_stands_by_itself_then() {
    let (fake, one) = first("running").await;
    let mut copy = next_to(&one, json!({"copy": {"of": other()}}));
    copy.local.spec.0.remove("state");
    let made = converge(&fake, &copy).await;
    assert_eq!(follow(&mut copy, made), "write its configuration, root: copy it from data/containers/c1");
    let stopped = with_state(&one, "stopped");
    follow(&mut stopped.clone(), converge(&fake, &stopped).await);
    assert!(matches!(converge(&fake, &absent(&stopped)).await, ActOutcome::Gone));
    let again = converge(&fake, &copy).await;
    assert_eq!(follow(&mut copy, again), "");
    assert_eq!(existing(&fake).await, (vec!["c2".to_owned()], vec!["c2".to_owned()]));
}

#[tokio::test]
async fn nothing_is_copied_from_what_is_gone_and_giving_up_touches_no_other() {
    let (fake, one) = first("running").await;
    let copy = next_to(&one, json!({"copy": {"of": {"name": "c1", "uid": 6}}}));
    assert_eq!(reason(converge(&fake, &copy).await), "SourceGone", "an earlier instance of the name");
    assert!(matches!(converge(&fake, &absent(&copy)).await, ActOutcome::Gone));
    assert_eq!(fake.containers.power("c1"), Power::Running);
}

#[tokio::test]
async fn another_name_takes_everything_along_also_after_a_failure_in_the_middle() {
    for failing in ["volumes.rename", "containers.remove"] {
        let (fake, one) = first("stopped").await;
        let mut renamed =
            next_to(&one, json!({"renamed": {"from": other(), "first": 7, "first_name": other()["name"]}}));
        let name = if failing == "volumes.rename" { "c2" } else { "c1" };
        fake.fail(failing, name, 1, HostError::passing("do it", "Crash", "the power is gone"));
        assert_eq!(reason(converge(&fake, &renamed).await), "Crash", "{failing}");
        let done = converge(&fake, &renamed).await;
        follow(&mut renamed, done);
        assert_eq!(existing(&fake).await, (vec!["c2".to_owned()], vec!["c2".to_owned()]), "{failing}");
        let again = converge(&fake, &renamed).await;
        assert_eq!(follow(&mut renamed, again), "");
    }
}

#[tokio::test]
async fn what_is_deleted_right_after_it_was_renamed_leaves_nothing() {
    let (fake, one) = first("stopped").await;
    let renamed = next_to(&one, json!({"renamed": {"from": other(), "first": 7}}));
    assert!(matches!(converge(&fake, &absent(&renamed)).await, ActOutcome::Gone));
    assert_eq!(existing(&fake).await, (Vec::new(), Vec::new()));
}

#[tokio::test]
async fn the_files_of_a_renamed_instance_are_not_replaced_by_those_of_its_image() {
    let (fake, one) = first("stopped").await;
    let renamed = next_to(&one, json!({"renamed": {"from": {"name": "c9", "uid": 7}, "first": 7}}));
    assert_eq!(reason(converge(&fake, &renamed).await), "SourceGone");
}

fn with_state(work: &Work, state: &str) -> Work {
    let mut work = work.clone();
    work.local.spec.0.insert("state".to_owned(), json!(state));
    work
}
