//! Volumes in real pools of both drivers.

use std::os::unix::fs::MetadataExt;

use super::*;
use crate::lab::{Lab, desired, root};
use seedbed_host::{ContainerStep, Host, PoolStep, VolumeSource};
use seedbed_model::Revision;

fn custom(name: &str) -> DesiredVolume {
    let id = VolumeId { pool: "data".to_owned(), kind: VolumeKind::Custom, name: name.to_owned() };
    DesiredVolume { id, uid: Revision(7), size: None }
}

fn copy_of(volume: &DesiredVolume, snapshots: bool) -> VolumeStep {
    VolumeStep::Make(VolumeSource::Volume { of: volume.id.clone(), snapshots })
}

fn snapshot(name: &str) -> VolumeStep {
    VolumeStep::Snapshot { name: name.to_owned(), request: Revision(20) }
}

async fn act(host: &Host, volume: &DesiredVolume, step: VolumeStep) -> Result<(), HostError> {
    host.volumes.act(volume, &step, &StepContext::detached()).await
}

async fn done(host: &Host, volume: &DesiredVolume, step: VolumeStep) {
    let shown = step.to_string();
    act(host, volume, step).await.unwrap_or_else(|error| panic!("{shown}: {error}"));
}

async fn reason(host: &Host, volume: &DesiredVolume, step: VolumeStep) -> &'static str {
    act(host, volume, step).await.expect_err("refused").reason
}

/// A file of a volume.
fn file(lab: &Lab, volume: &DesiredVolume) -> PathBuf {
    files_of(&lab.state(), &volume.id).expect("a place").join("file")
}

fn read(lab: &Lab, volume: &DesiredVolume) -> String {
    std::fs::read_to_string(file(lab, volume)).unwrap_or_default()
}

fn write(lab: &Lab, volume: &DesiredVolume, text: &str) {
    std::fs::write(file(lab, volume), text).expect("written");
}

async fn live_through(driver: &str) {
    let Some(lab) = Lab::open(if driver == "btrfs" { &["mkfs.btrfs"] } else { &[] }) else { return };
    let pool = lab.pool("data", driver).await;
    let (host, one, two) = (&lab.host, custom("default_one"), custom("default_two"));
    assert_eq!(host.volumes.observe(&one).await.expect("looked"), None);
    done(host, &one, VolumeStep::Make(VolumeSource::Empty)).await;
    let outside =
        std::fs::metadata(file(&lab, &one).parent().expect("files").parent().expect("a volume")).expect("there");
    assert_eq!(
        (outside.mode() & 0o777, outside.uid()),
        (0o100, 0),
        "nobody else reaches programs of a container's root"
    );
    write(&lab, &one, "before");
    done(host, &one, snapshot("first")).await;
    write(&lab, &one, "after");
    done(host, &two, copy_of(&one, true)).await;
    assert_eq!((read(&lab, &two).as_str(), names(host, &two).await), ("after", vec!["first".to_owned()]));
    assert_eq!((fulfilled(host, &one).await, fulfilled(host, &two).await), (Revision(20), Revision(20)));
    for request in [Revision(21), Revision(22)] {
        done(host, &one, VolumeStep::Restore { snapshot: "first".to_owned(), request }).await;
        assert_eq!((read(&lab, &one).as_str(), fulfilled(host, &one).await), ("before", request));
        write(&lab, &one, "again");
    }
    done(host, &one, VolumeStep::RenameSnapshot { from: "first".to_owned(), to: "second".to_owned() }).await;
    let three = DesiredVolume { uid: Revision(8), ..custom("default_three") };
    done(host, &three, VolumeStep::Rename { from: "default_one".to_owned() }).await;
    done(host, &three, VolumeStep::Rename { from: "default_one".to_owned() }).await;
    assert_eq!((names(host, &three).await, read(&lab, &three).as_str()), (vec!["second".to_owned()], "again"));
    assert_eq!(reason(host, &custom("default_three"), VolumeStep::Remove).await, "VolumeTaken");
    assert_eq!(reason(host, &custom("default_three"), VolumeStep::Make(VolumeSource::Empty)).await, "VolumeTaken");
    let of = three.id.clone();
    done(host, &one, VolumeStep::Make(VolumeSource::Snapshot { of, snapshot: "second".to_owned() })).await;
    assert_eq!(read(&lab, &one), "before");
    assert_eq!(host.volumes.list("data").await.expect("listed").len(), 3);
    assert_eq!(host.storage.act(&pool, &PoolStep::Remove).await.expect_err("in use").reason, "PoolInUse");
    for volume in [&one, &two, &three, &three] {
        done(host, volume, VolumeStep::Remove).await;
    }
    host.storage.act(&pool, &PoolStep::Remove).await.expect("nothing is left in it");
}

async fn fulfilled(host: &Host, volume: &DesiredVolume) -> Revision {
    host.volumes.observe(volume).await.expect("looked").expect("there").fulfilled
}

async fn names(host: &Host, volume: &DesiredVolume) -> Vec<String> {
    host.volumes.observe(volume).await.expect("looked").expect("there").snapshots
}

#[tokio::test]
async fn a_volume_of_a_directory_lives_from_its_making_to_its_removal() {
    live_through("dir").await;
}

#[tokio::test]
async fn a_volume_of_btrfs_lives_from_its_making_to_its_removal() {
    live_through("btrfs").await;
}

#[tokio::test]
async fn what_a_step_has_reported_outlasts_a_power_cut() {
    let Some(lab) = Lab::open(&["mkfs.ext4", "busybox"]) else { return };
    let sh = |script: &str| {
        let done = std::process::Command::new("sh").args(["-ec", script]).current_dir(lab.path(".")).output();
        let done = done.expect("a shell");
        assert!(done.status.success(), "{script}: {}", String::from_utf8_lossy(&done.stderr));
        String::from_utf8_lossy(&done.stdout).into_owned()
    };
    sh("mkfs.ext4 -q disk 32M; mount -o loop,commit=600 disk state; mkdir after");
    lab.pool("data", "dir").await;
    let (image, one, two) = (lab.image().await, root(&desired("c1")), root(&desired("c2")));
    let steps = [
        (custom("default_one"), VolumeStep::Make(VolumeSource::Empty)),
        (one.clone(), VolumeStep::Make(VolumeSource::Image(image))),
        (one.clone(), snapshot("first")),
        (one.clone(), VolumeStep::Rebuild { image: None, request: Revision(21) }),
        (one.clone(), VolumeStep::RenameSnapshot { from: "first".to_owned(), to: "second".to_owned() }),
        (one.clone(), VolumeStep::Restore { snapshot: "second".to_owned(), request: Revision(22) }),
        (two.clone(), VolumeStep::Rename { from: "c1".to_owned() }),
        (one.clone(), copy_of(&two, true)),
        (one, VolumeStep::RemoveSnapshot { name: "second".to_owned() }),
        (two, VolumeStep::Remove),
    ];
    let pool_in = |top: &str| {
        let list = "find . | sort; find . -type f -exec cksum {} + | sort; getfattr -Rhdm trusted . | sort";
        sh(&format!("cd {top}/storage-pools/data; {list}"))
    };
    for (volume, step) in steps {
        done(&lab.host, &volume, step.clone()).await;
        // A copy of the disk has only what has reached it.
        sh("cp disk cut; mount -o loop cut after");
        assert_eq!(pool_in("after"), pool_in("state"), "{step}");
        sh("umount after; rm cut");
    }
}

/// lxd issue of July 2026, pitfall 14: an image that two containers want at once was unpacked twice, or half.
#[tokio::test]
async fn an_image_is_unpacked_once_for_all_and_goes_with_the_pool() {
    let Some(lab) = Lab::open(&["mkfs.btrfs", "busybox"]) else { return };
    for driver in ["dir", "btrfs"] {
        let pool = lab.pool("data", driver).await;
        let make = VolumeStep::Make(VolumeSource::Image(lab.image().await));
        let asks: Vec<DesiredVolume> = (0..4).map(|number| root(&desired(&format!("c{number}")))).collect();
        let making = asks.iter().map(|volume| done(&lab.host, volume, make.clone()));
        futures_util::future::join_all(making).await;
        let listed = lab.host.volumes.list("data").await.expect("listed");
        assert_eq!((listed.len(), listed[4].kind), (5, VolumeKind::Image), "{listed:?}");
        let files = files_of(&lab.state(), &asks[3].id).expect("a place");
        assert_eq!(std::fs::metadata(files.join("bin/busybox")).expect("there").mode() & 0o7777, 0o755);
        for volume in &asks {
            done(&lab.host, volume, VolumeStep::Remove).await;
        }
        let image = DesiredVolume { id: listed[4].clone(), ..custom("image") };
        assert!(lab.host.volumes.observe(&image).await.expect("looked").expect("there").is_made);
        for _ in 0..2 {
            done(&lab.host, &image, VolumeStep::Remove).await;
            assert_eq!(lab.host.volumes.list("data").await.expect("listed"), []);
            done(&lab.host, &asks[0], make.clone()).await;
            done(&lab.host, &asks[0], VolumeStep::Remove).await;
        }
        assert_eq!(lab.host.storage.observe(&pool).await.expect("looked").expect("there").volumes, [""; 0]);
        lab.host.storage.act(&pool, &PoolStep::Remove).await.expect("the unpacked image is nobody's");
    }
}

#[tokio::test]
async fn an_image_that_a_loss_of_power_may_have_torn_is_unpacked_again() {
    let Some(lab) = Lab::open(&["busybox"]) else { return };
    lab.pool("data", "dir").await;
    let make = VolumeStep::Make(VolumeSource::Image(lab.image().await));
    let [first, second, third] = ["c1", "c2", "c3"].map(|name| root(&desired(name)));
    done(&lab.host, &first, make.clone()).await;
    let id = VolumeId { kind: VolumeKind::Image, name: lab.image().await.to_string(), ..first.id.clone() };
    let (image, file) = (VolumePaths::of(&lab.state(), &id).expect("a place").volume(), "rootfs/etc/passwd");
    std::fs::write(image.join(file), "").expect("torn");
    done(&lab.host, &second, make.clone()).await;
    Mark { unsaved: Some("an earlier life".to_owned()), ..Mark::default() }.write(&image).expect("marked");
    done(&lab.host, &third, make).await;
    let read = |volume: &DesiredVolume| {
        let at = VolumePaths::of(&lab.state(), &volume.id).expect("a place").volume();
        std::fs::read_to_string(at.join(file)).expect("there").len()
    };
    assert_eq!((read(&second), read(&third) > 0), (0, true));
}

#[tokio::test]
async fn a_quota_holds_where_it_can_and_is_refused_by_name_where_not() {
    let Some(lab) = Lab::open(&["mkfs.btrfs"]) else { return };
    let pool = lab.pool("data", "dir").await;
    let limited = |size: u64| DesiredVolume { size: Some(size), ..custom("default_q") };
    let error = act(&lab.host, &limited(10 << 20), VolumeStep::Make(VolumeSource::Empty)).await.expect_err("refused");
    assert_eq!(error.cause, "a storage pool of the driver `dir` cannot limit a volume to 10MiB");
    assert_eq!(lab.host.volumes.observe(&custom("default_q")).await.expect("looked"), None);
    lab.host.storage.act(&pool, &PoolStep::Remove).await.expect("removed");
    lab.pool("data", "btrfs").await;
    done(&lab.host, &limited(5 << 20), VolumeStep::Make(VolumeSource::Empty)).await;
    let fill = |mib: usize| {
        std::fs::write(file(&lab, &limited(0)), vec![1; mib << 20])
            .and_then(|()| std::fs::File::open(file(&lab, &limited(0)))?.sync_all())
    };
    assert!(fill(12).is_err(), "5 MiB are all that it may have");
    std::fs::remove_file(file(&lab, &limited(0))).expect("removed");
    done(&lab.host, &limited(40 << 20), VolumeStep::Resize).await;
    assert_eq!(lab.host.volumes.observe(&limited(0)).await.expect("looked").expect("there").size, Some(40 << 20));
    fill(12).expect("there is room now");
    assert!(lab.host.volumes.usage(&limited(0).id).await.expect("measured").expect("counted") > 10 << 20);
    done(&lab.host, &custom("default_q"), VolumeStep::Resize).await;
}

#[tokio::test]
async fn making_and_removing_heal_after_a_crash_at_any_program() {
    let Some(lab) = Lab::open(&["mkfs.btrfs", "busybox"]) else { return };
    for driver in ["dir", "btrfs"] {
        let pool = lab.pool("data", driver).await;
        let (volume, other) = (root(&desired("c1")), root(&desired("c2")));
        let make = VolumeStep::Make(VolumeSource::Image(lab.image().await));
        done(&lab.host, &other, make).await;
        done(&lab.host, &other, snapshot("s")).await;
        let (mut crashes, steps) = (0, [copy_of(&other, true), snapshot("t"), VolumeStep::Remove]);
        for step in steps {
            for left in 0.. {
                let crashed = act(&lab.crashing(left), &volume, step.clone()).await;
                let has_crashed = crashed.as_ref().is_err_and(|error| error.reason == "Crash");
                assert!(has_crashed || crashed.is_ok(), "{crashed:?}");
                done(&lab.host, &volume, step.clone()).await;
                crashes += usize::from(has_crashed);
                if !has_crashed {
                    break;
                }
                // What was only begun is seen, and can be removed as well as finished.
                if step == copy_of(&other, true) {
                    done(&lab.host, &volume, VolumeStep::Remove).await;
                    let _crashed = act(&lab.crashing(left), &volume, step.clone()).await;
                    done(&lab.host, &volume, VolumeStep::Remove).await;
                    assert_eq!(lab.host.volumes.observe(&volume).await.expect("looked"), None);
                } else if step != VolumeStep::Remove {
                    done(&lab.host, &volume, VolumeStep::RemoveSnapshot { name: "t".to_owned() }).await;
                } else {
                    done(&lab.host, &volume, copy_of(&other, true)).await;
                }
            }
        }
        assert!(crashes >= 3, "only {crashes} crashes were tried with {driver}");
        done(&lab.host, &other, VolumeStep::Remove).await;
        lab.host.storage.act(&pool, &PoolStep::Remove).await.expect("nothing is left in it");
    }
}

#[tokio::test]
async fn a_pool_is_removed_although_a_file_of_it_is_open_for_a_moment() {
    let Some(lab) = Lab::open(&["mkfs.btrfs"]) else { return };
    let pool = lab.pool("data", "btrfs").await;
    let open = std::fs::File::open(lab.state().join("storage-pools/data")).expect("open");
    let close = async {
        tokio::time::sleep(std::time::Duration::from_millis(200)).await;
        drop(open);
    };
    tokio::join!(lab.host.storage.act(&pool, &PoolStep::Remove), close).0.expect("removed");
}

#[tokio::test]
async fn a_pool_that_is_not_mounted_has_lost_nothing() {
    let Some(lab) = Lab::open(&["mkfs.btrfs"]) else { return };
    lab.pool("data", "btrfs").await;
    done(&lab.host, &custom("default_v"), VolumeStep::Make(VolumeSource::Empty)).await;
    let at = lab.state().join("storage-pools/data");
    rustix::mount::unmount(&at, rustix::mount::UnmountFlags::DETACH).expect("unmounted");
    assert_eq!(lab.host.volumes.observe(&custom("default_v")).await.expect_err("unknown").reason, "PoolNotMounted");
    let again = VolumeStep::Make(VolumeSource::Empty);
    assert_eq!(reason(&lab.host, &custom("default_v"), again).await, "PoolNotMounted");
    let nowhere = DesiredVolume { id: VolumeId { pool: "other".to_owned(), ..custom("v").id }, ..custom("v") };
    assert_eq!(reason(&lab.host, &nowhere, VolumeStep::Make(VolumeSource::Empty)).await, "PoolMissing");
    let upwards = custom("../../x");
    assert_eq!(reason(&lab.host, &upwards, VolumeStep::Remove).await, "InvalidName");
}

#[tokio::test]
async fn the_volume_of_a_running_container_is_not_taken_away() {
    let Some(lab) = Lab::with_engine() else { return };
    let container = lab.launch("c1").await;
    for step in [VolumeStep::Remove, VolumeStep::Restore { snapshot: "s".to_owned(), request: Revision(20) }] {
        assert_eq!(reason(&lab.host, &root(&container), step).await, "VolumeInUse");
    }
    lab.act(&container, ContainerStep::Kill).await;
    done(&lab.host, &root(&container), VolumeStep::Remove).await;
    let at = files_of(&lab.state(), &container.root).expect("a place");
    assert!(!at.exists());
}

/// A container that does not stay frozen.
struct ThawedUser;

impl VolumeUsers for ThawedUser {
    fn user_of(&self, _: &VolumeId) -> Option<String> {
        Some("c1".to_owned())
    }

    fn pause<'a>(&'a self, _: &'a str) -> HostFuture<'a, Option<Box<dyn Paused>>> {
        Box::pin(async { Ok(Some(Box::new(Self) as _)) })
    }

    fn pause_writers<'a>(&'a self, _: &'a VolumeId) -> HostFuture<'a, Box<dyn Paused>> {
        Box::pin(async { Ok(Box::new(Self) as _) })
    }

    fn refuse_lingering_user<'a>(&'a self, _: &'a VolumeId, _: &'a str) -> HostFuture<'a, ()> {
        Box::pin(async { Ok(()) })
    }
}

impl Paused for ThawedUser {
    fn end(self: Box<Self>) -> HostFuture<'static, ()> {
        Box::pin(async { Err(HostError::transient("keep it frozen", ReasonCode::SourceRuns, "it was thawed")) })
    }
}

#[tokio::test]
async fn a_copied_snapshot_is_discarded_if_its_container_has_run_meanwhile() {
    let Some(lab) = Lab::with_engine() else { return };
    let root = root(&lab.launch("c1").await);
    let drivers = Arc::new(Drivers::new(&lab.state(), Arc::new(crate::Tools)));
    let volumes = LinuxVolumes::new(&lab.state(), drivers, Arc::new(ThawedUser));
    let snapshots = async || volumes.observe(&root).await.expect("looked").expect("there").snapshots;
    let refused = volumes.act(&root, &snapshot("first"), &StepContext::detached()).await;
    assert_eq!(refused.expect_err("it has run").reason, "SourceRuns");
    assert!(snapshots().await.is_empty());
    done(&lab.host, &root, snapshot("first")).await;
    assert_eq!(snapshots().await, ["first"]);
}
