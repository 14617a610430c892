//! On and off on a machine that is restarted, and with containers that end by themselves.

use serde_json::json;

use super::*;
use crate::instance::{LAST_POWER, PowerState, with_power};
use seedbed_host::{Ending, Power};

/// Asks for another state, as `plan::requests::set_power` does.
fn ask_for(work: &mut Work, state: PowerState) {
    work.local.spec = with_power(&work.local.spec, state, None);
    work.local.config.remove(LAST_POWER);
}

async fn running() -> (FakeHost, Work) {
    let (fake, image) = machine().await;
    let mut work = instance(json!({"image": image, "state": "running"}));
    let made = converge(&fake, &work).await;
    follow(&mut work, made);
    (fake, work)
}

async fn settled(fake: &FakeHost, work: &mut Work) -> String {
    let outcome = converge(fake, work).await;
    follow(work, outcome)
}

#[tokio::test]
async fn what_is_switched_off_inside_stays_off_until_somebody_asks_for_it() {
    let (fake, mut work) = running().await;
    fake.containers.end("c1", Some(Ending::Halt));
    assert_eq!(settled(&fake, &mut work).await, "");
    work.local.spec.0.insert("config".to_owned(), json!({"user.note": "x"}));
    assert_eq!(settled(&fake, &mut work).await, "", "a change of its keys does not start it");
    fake.reboot();
    fake.storage.disturb("data", |pool| pool.mounted = true);
    assert_eq!(settled(&fake, &mut work).await, "", "nor does a restart of the machine");
    ask_for(&mut work, PowerState::Running);
    assert_eq!(settled(&fake, &mut work).await, "start it");
}

#[tokio::test]
async fn what_is_restarted_inside_or_with_the_machine_runs_again() {
    let (fake, mut work) = running().await;
    fake.containers.end("c1", Some(Ending::Reboot));
    assert_eq!(settled(&fake, &mut work).await, "start it");
    fake.reboot();
    fake.storage.disturb("data", |pool| pool.mounted = true);
    assert_eq!(settled(&fake, &mut work).await, "start it");
    work.local.spec.0.insert("config".to_owned(), json!({"boot.autostart": "false"}));
    settled(&fake, &mut work).await;
    fake.reboot();
    fake.storage.disturb("data", |pool| pool.mounted = true);
    assert_eq!(settled(&fake, &mut work).await, "");
    assert_eq!(fake.containers.power("c1"), Power::Stopped);
}

#[tokio::test]
async fn what_a_manifest_declares_to_run_is_started_whenever_it_has_ended() {
    let (fake, mut work) = running().await;
    work.local.declared = Some(spec(json!({"state": "running"})));
    fake.containers.end("c1", Some(Ending::Halt));
    assert_eq!(settled(&fake, &mut work).await, "start it");
    ask_for(&mut work, PowerState::Stopped);
    assert_eq!(settled(&fake, &mut work).await, "stop it within 30 s");
    assert_eq!(settled(&fake, &mut work).await, "", "somebody has stopped it: the source heals that, not the member");
}

#[tokio::test]
async fn it_is_frozen_and_goes_on() {
    let (fake, mut work) = running().await;
    ask_for(&mut work, PowerState::Frozen);
    assert_eq!(settled(&fake, &mut work).await, "freeze it");
    assert_eq!(fake.containers.power("c1"), Power::Frozen);
    ask_for(&mut work, PowerState::Running);
    assert_eq!(settled(&fake, &mut work).await, "resume it");
}

#[tokio::test]
async fn it_stops_although_it_could_not_be_started_with_its_settings() {
    let (fake, mut work) = running().await;
    work.local.spec.0.insert("config".to_owned(), json!({"security.syscalls.deny": "ptrace"}));
    ask_for(&mut work, PowerState::Stopped);
    assert_eq!(reason(converge(&fake, &work).await), "Unsupported");
    assert_eq!(fake.containers.power("c1"), Power::Stopped);
}
