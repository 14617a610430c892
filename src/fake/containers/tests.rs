//! A container's life on a fake machine, from an image to its removal, as whoever builds on the traits goes through it.

use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::super::FakeHost;
use super::*;
use seedbed_host::{
    DesiredPool, DesiredVolume, ExecRequest, Host, ImageMetadata, Limits, NewContent, NewFile, PoolStep, StepContext,
    VolumeId, VolumeKind, VolumeSource, VolumeStep,
};
use seedbed_model::{Config, Revision};

fn desired(name: &str, first: u32) -> DesiredContainer {
    DesiredContainer {
        name: name.to_owned(),
        uid: Revision(7),
        hostname: name.to_owned(),
        architecture: "x86_64".to_owned(),
        root: VolumeId { pool: "data".to_owned(), kind: VolumeKind::Container, name: name.to_owned() },
        ids: IdRange { first, count: 65_536 },
        limits: Limits::default(),
        environment: [("A".to_owned(), "b".to_owned())].into(),
        devices: BTreeMap::new(),
        nesting: false,
        settings: Default::default(),
    }
}

async fn launch(fake: &FakeHost, host: &Host, desired: &DesiredContainer) {
    let (uid, config) = (Revision(1), Config::default());
    let pool = DesiredPool { name: "data".to_owned(), uid, driver: "btrfs".to_owned(), config };
    host.storage.act(&pool, &PoolStep::Make).await.expect("made");
    let image = fake.images.add(ImageMetadata { architecture: "x86_64".to_owned(), ..ImageMetadata::default() });
    let volume = DesiredVolume { id: desired.root.clone(), uid: desired.uid, size: Some(1 << 30) };
    let make = VolumeStep::Make(VolumeSource::Image(image));
    host.volumes.act(&volume, &make, &StepContext::detached()).await.expect("made");
    let refused = host.storage.act(&pool, &PoolStep::Remove).await.expect_err("in use");
    assert_eq!(refused.reason, "PoolInUse");
    for step in [ContainerStep::Configure, ContainerStep::Start] {
        host.containers.act(desired, &step).await.expect("done");
    }
}

#[tokio::test]
async fn a_container_lives_from_its_image_to_its_removal() {
    let fake = FakeHost::new();
    let (host, desired) = (fake.host(), desired("c1", 1_000_000));
    launch(&fake, &host, &desired).await;
    let observed = host.containers.observe(&desired).await.expect("looked").expect("there");
    assert!(
        observed.power == Power::Running
            && observed.is_configured
            && observed.is_limited
            && observed.needs_restart.is_empty()
    );
    let changed = DesiredContainer { nesting: true, ..desired.clone() };
    let observed = host.containers.observe(&changed).await.expect("looked").expect("there");
    assert_eq!((observed.is_configured, observed.needs_restart), (false, vec!["security.nesting".to_owned()]));
    let other = DesiredContainer { uid: Revision(8), ..desired.clone() };
    let refused = host.containers.act(&other, &ContainerStep::Kill).await.expect_err("refused");
    assert_eq!(refused.reason, "ContainerTaken");
    assert_eq!(
        host.containers.act(&desired, &ContainerStep::Remove).await.expect_err("it runs").reason,
        "StillRunning"
    );
    fake.containers.end("c1", Some(Ending::Reboot));
    host.containers.disturbed().await;
    let observed = host.containers.observe(&desired).await.expect("looked").expect("there");
    assert_eq!((observed.power, observed.ended), (Power::Stopped, Some(Ending::Reboot)));
    host.containers.act(&desired, &ContainerStep::Remove).await.expect("removed");
    assert_eq!(host.containers.observe(&desired).await.expect("looked"), None);
}

#[tokio::test]
async fn ranges_of_numbers_are_given_once_and_faults_happen() {
    let fake = FakeHost::new();
    let host = fake.host();
    host.containers.act(&desired("c1", 1_000_000), &ContainerStep::Configure).await.expect("configured");
    let taken = host.containers.act(&desired("c2", 1_000_001), &ContainerStep::Configure).await.expect_err("refused");
    assert_eq!(taken.reason, "IdsInUse");
    fake.fail("containers.start", "c1", 1, HostError::passing("start it", "StartFailed", "no luck"));
    assert!(host.containers.act(&desired("c1", 1_000_000), &ContainerStep::Start).await.is_err());
    host.containers.act(&desired("c1", 1_000_000), &ContainerStep::Start).await.expect("started");
    fake.reboot();
    assert_eq!(fake.containers.power("c1"), Power::Stopped);
    let any = DesiredContainer { ids: IdRange::ANY, ..desired("c3", 0) };
    host.containers.act(&any, &ContainerStep::Configure).await.expect("it gets others");
    assert!(host.containers.observe(&any).await.expect("looked").expect("there").is_configured);
    let taken = DesiredContainer { name: "c4".to_owned(), ids: IdRange { first: 1_065_536, count: 1 }, ..any };
    let refused = host.containers.act(&taken, &ContainerStep::Configure).await.expect_err("they are taken");
    assert_eq!(refused.reason, "IdsInUse");
}

#[tokio::test]
async fn programs_files_and_restarts_of_the_daemon() {
    let dir = tempfile::tempdir().expect("a directory");
    let fake = FakeHost::kept_in(dir.path());
    let desired = desired("c1", 1_000_000);
    launch(&fake, &fake.host(), &desired).await;
    let host = FakeHost::kept_in(dir.path()).host();
    let exec = async |command: &[&str], input: &[u8]| {
        let command = command.iter().map(|word| (*word).to_owned()).collect();
        let mut run =
            host.containers.exec("c1", &ExecRequest { command, ..ExecRequest::default() }).await.expect("it runs");
        run.input.write_all(input).await.expect("written");
        drop(run.input);
        let mut text = String::new();
        run.output.read_to_string(&mut text).await.expect("read");
        (text, run.control.ended().await.expect("it ended"))
    };
    assert_eq!(exec(&["echo", "a", "b"], b"").await, ("a b\n".to_owned(), 0));
    assert_eq!(exec(&["env"], b"").await.0, "A=b\n");
    assert_eq!(exec(&["cat"], b"through").await, ("through".to_owned(), 0));
    assert_eq!(exec(&["nonsense"], b"").await.1, 127);
    let sleep = ExecRequest { command: vec!["sleep".to_owned()], ..ExecRequest::default() };
    let run = host.containers.exec("c1", &sleep).await.expect("it runs");
    run.control.signal(9).await.expect("sent");
    assert_eq!(run.control.ended().await.expect("it ended"), 137);

    let bytes = Box::pin(std::io::Cursor::new(b"text".to_vec()));
    let file = NewFile { uid: None, gid: None, mode: None, content: NewContent::File { bytes, append: false } };
    assert_eq!(host.containers.write_file("c1", "/etc/x", file).await.expect_err("no directory").reason, "FileMissing");
    let directory = NewFile { uid: None, gid: None, mode: None, content: NewContent::Directory };
    host.containers.write_file("c1", "/etc", directory).await.expect("made");
    assert_eq!(host.containers.delete_file("c1", "/x").await.expect_err("missing").reason, "FileMissing");
    host.containers.delete_file("c1", "/etc").await.expect("removed");
}
