//! Snapshots on fake machines: each request is fulfilled once, whatever fails in between.

use serde_json::json;

use super::*;
use crate::instance::{InstanceSpec, LAST_POWER, Snapshot};
use seedbed_host::{DesiredVolume, HostError, Power, VolumeId, VolumeKind, VolumeStep};
use seedbed_model::Timestamp;

/// Changes what is stored of the instance, as `plan::requests` does.
fn revise(work: &mut Work, revise: impl FnOnce(&mut InstanceSpec)) {
    let mut spec: InstanceSpec = work.local.spec.read().expect("a spec");
    revise(&mut spec);
    work.local.spec = Spec::of(&spec).expect("a spec");
}

fn ask_for_snapshot(work: &mut Work, request: u64) {
    revise(work, |spec| {
        let (request, created_at, instance) = (Revision(request), Timestamp(0), spec.content());
        spec.snapshots.insert(format!("s{request}"), Snapshot { request, created_at, expires_at: None, instance });
    });
}

fn ask_to_restore(work: &mut Work, snapshot: &str, request: u64) {
    revise(work, |spec| *spec = spec.restored(&spec.snapshots[snapshot], Revision(request)));
    work.local.config.remove(LAST_POWER);
}

async fn settled(fake: &FakeHost, work: &mut Work) -> String {
    let outcome = converge(fake, work).await;
    follow(work, outcome)
}

/// A running instance whose root is in a pool of this driver.
async fn running(driver: &str) -> (FakeHost, Work) {
    let (fake, image) = machine().await;
    let (name, driver) = ("other".to_owned(), driver.to_owned());
    let pool = DesiredPool { name, uid: Revision(2), driver, config: Config::default() };
    fake.host().storage.act(&pool, &PoolStep::Make).await.expect("a pool");
    let devices = json!({"root": {"type": "disk", "path": "/", "pool": "other"}});
    let mut work = instance(json!({"image": image, "state": "running", "devices": devices}));
    settled(&fake, &mut work).await;
    (fake, work)
}

#[tokio::test]
async fn a_snapshot_is_made_once_and_comes_back_once_also_when_the_start_after_it_fails() {
    let (fake, mut work) = running("btrfs").await;
    ask_for_snapshot(&mut work, 20);
    assert_eq!(settled(&fake, &mut work).await, "root: create the snapshot 20");
    assert_eq!(settled(&fake, &mut work).await, "");
    ask_to_restore(&mut work, "s20", 21);
    fake.fail("containers.start", "c1", 1, HostError::passing("start it", "StartFailed", "no luck"));
    assert_eq!(reason(converge(&fake, &work).await), "StartFailed");
    assert_eq!(settled(&fake, &mut work).await, "start it", "what has been written since is not lost");
    ask_to_restore(&mut work, "s20", 22);
    assert_eq!(settled(&fake, &mut work).await, "force it to stop, root: restore the snapshot 20, start it");
    revise(&mut work, |spec| spec.snapshots.clear());
    assert_eq!(settled(&fake, &mut work).await, "root: remove the snapshot 20");
}

#[tokio::test]
async fn programs_stand_still_while_files_are_copied_one_by_one_and_go_on_when_that_fails() {
    let (fake, mut work) = running("dir").await;
    ask_for_snapshot(&mut work, 20);
    fake.fail("volumes.snapshot", "c1", 1, HostError::passing("copy", "DiskFull", "no space left"));
    assert_eq!(reason(converge(&fake, &work).await), "DiskFull");
    assert_eq!(fake.containers.power("c1"), Power::Running);
    assert_eq!(settled(&fake, &mut work).await, "root: create the snapshot 20 while it is frozen");
    assert_eq!(fake.containers.power("c1"), Power::Running);
}

#[tokio::test]
async fn a_lost_snapshot_is_told_and_not_made_anew() {
    let (fake, mut work) = running("btrfs").await;
    ask_for_snapshot(&mut work, 20);
    settled(&fake, &mut work).await;
    let id = VolumeId { pool: "other".to_owned(), kind: VolumeKind::Container, name: "c1".to_owned() };
    let (root, remove) =
        (DesiredVolume { id, uid: Revision(7), size: None }, VolumeStep::RemoveSnapshot { name: "20".to_owned() });
    fake.host().volumes.act(&root, &remove, &StepContext::detached()).await.expect("removed by hand");
    let outcome = converge(&fake, &work).await;
    let ActOutcome::Converged { steps, notice: Some(notice), .. } = outcome else { panic!("{outcome:?}") };
    assert_eq!((steps.len(), notice.reason), (0, "SnapshotLost"));
    ask_to_restore(&mut work, "s20", 21);
    assert_eq!(reason(converge(&fake, &work).await), "SnapshotLost");
    assert_eq!(fake.containers.power("c1"), Power::Running, "it is not ended for nothing");
}
