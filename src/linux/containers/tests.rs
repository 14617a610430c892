//! Containers on this very machine. What has gone wrong for others with the same engine is tried here, with where it was told.

mod devices;
mod programs;
mod survival;

use std::time::Duration;

use super::*;
use crate::lab::{Lab, desired};
use seedbed_host::{ContainerMedium, Cpus, Ending, FoundContent, Limits, Memory, NewContent, Power};

const STOP: ContainerStep = ContainerStep::Stop { within: Duration::from_secs(10) };

async fn observed(lab: &Lab, desired: &DesiredContainer) -> ObservedContainer {
    lab.host.containers.observe(desired).await.expect("looked").expect("there")
}

#[tokio::test]
async fn a_container_starts_stops_starts_again_and_leaves_nothing() {
    let Some(lab) = Lab::with_engine() else { return };
    let engine = lab.host.containers.engine().await.expect("asked");
    assert!(engine.missing.is_none() && engine.version.contains('.'), "{engine:?}");
    let desired = lab.launch("c1").await;
    let now = observed(&lab, &desired).await;
    assert!(
        now.power == Power::Running && now.is_configured && now.is_limited && now.needs_restart.is_empty(),
        "{now:?}"
    );
    let state = lab.host.containers.state("c1").await.expect("asked");
    let links: Vec<&str> = state.links.iter().map(|link| link.name.as_str()).collect();
    assert_eq!((state.power, links), (Power::Running, vec!["lo"]));
    assert!(state.pid > 1 && state.memory.used > 0 && state.processes >= 1 && state.cpu_ns > 0, "{state:?}");
    assert_eq!(lab.sh("c1", "id -u; cat /proc/sys/kernel/hostname").await, ("0\nhost-c1\n".to_owned(), 0));
    let owner =
        std::fs::metadata(format!("/proc/{}", state.pid)).map(|found| std::os::unix::fs::MetadataExt::uid(&found));
    assert_eq!(owner.expect("it runs"), desired.ids.first, "its root is nobody on the machine");

    lab.act(&desired, STOP).await;
    let stopped = observed(&lab, &desired).await;
    assert_eq!((stopped.power, stopped.ended), (Power::Stopped, Some(Ending::Halt)));
    assert_eq!(lab.host.containers.state("c1").await.expect("asked"), ContainerState::default());
    let refused = lab.host.containers.exec("c1", &ExecRequest::default()).await.err().expect("it is not running");
    assert_eq!(refused.reason, "NotRunning");
    for step in [ContainerStep::Start, ContainerStep::Start, ContainerStep::Kill, STOP, ContainerStep::Kill] {
        lab.act(&desired, step).await;
    }
    lab.act(&desired, ContainerStep::Remove).await;
    assert_eq!(lab.host.containers.observe(&desired).await.expect("looked"), None);
    assert!(lab.host.containers.list().await.expect("listed").is_empty());
}

#[tokio::test]
#[expect(unsafe_code, reason = "no crate in use here ignores a signal")]
async fn what_the_daemon_ignores_is_not_ignored_in_a_container() {
    let Some(lab) = Lab::with_engine() else { return };
    // The other tests of this process have no use for this signal.
    let signal = libc::SIGRTMAX() - 1;
    // SAFETY: no handler is installed.
    unsafe { libc::signal(signal, libc::SIG_IGN) };
    lab.launch("c1").await;
    for process in ["1", "self"] {
        let (line, _) = lab.sh("c1", &format!("grep SigIgn /proc/{process}/status")).await;
        let ignored = u64::from_str_radix(line.trim_start_matches("SigIgn:").trim(), 16).expect("a mask");
        assert_eq!(ignored >> (signal - 1) & 1, 0, "process {process}: {line}");
    }
}

/// lxc#4050, void-runit#50: a restart from inside brought back what was configured before, or ended as a stop.
#[tokio::test]
async fn a_restart_from_inside_takes_what_is_written_down_now() {
    let Some(lab) = Lab::with_engine() else { return };
    let desired = lab.launch("c1").await;
    let changed = DesiredContainer { hostname: "new".to_owned(), ..desired.clone() };
    lab.act(&changed, ContainerStep::Configure).await;
    assert_eq!(observed(&lab, &changed).await.needs_restart, ["hostname"]);
    lab.sh("c1", "reboot -f").await;
    lab.host.containers.disturbed().await;
    let stopped = observed(&lab, &changed).await;
    assert_eq!((stopped.power, stopped.ended), (Power::Stopped, Some(Ending::Reboot)));
    lab.act(&changed, ContainerStep::Start).await;
    assert_eq!(
        (lab.sh("c1", "cat /proc/sys/kernel/hostname").await.0.as_str(), observed(&lab, &changed).await.ended),
        ("new\n", None)
    );
}

#[tokio::test]
async fn one_that_does_not_end_in_time_goes_on_and_a_frozen_one_ends_too() {
    let Some(lab) = Lab::with_engine() else { return };
    let desired = lab.launch("c1").await;
    lab.act(&desired, ContainerStep::Freeze).await;
    assert_eq!(observed(&lab, &desired).await.power, Power::Frozen);
    lab.act(&desired, ContainerStep::Unfreeze).await;
    assert_eq!(observed(&lab, &desired).await.power, Power::Running);
    lab.sh("c1", "touch /stubborn").await;
    let impatient = ContainerStep::Stop { within: Duration::from_millis(100) };
    let error = lab.host.containers.act(&desired, &impatient).await.expect_err("it does not want to");
    assert_eq!((error.reason, lab.sh("c1", "rm /stubborn").await.1), ("StillRunning", 0));
    lab.act(&desired, STOP).await;
    for end in [STOP, ContainerStep::Kill] {
        lab.act(&desired, ContainerStep::Start).await;
        lab.act(&desired, ContainerStep::Freeze).await;
        lab.act(&desired, end).await;
        assert_eq!(observed(&lab, &desired).await.power, Power::Stopped);
    }
}

/// A daemon that is killed before it runs `lxc-freeze` leaves a container in this state.
#[tokio::test]
async fn a_container_is_resumed_although_liblxc_has_not_frozen_it() {
    let Some(lab) = Lab::with_engine() else { return };
    let desired = lab.launch("c1").await;
    let running = Folder::of(&lab.state(), "c1").expect("a name").running().expect("it runs");
    let cgroups = Cgroups::new(Path::new("/"));
    cgroups.set_frozen(running.init.pid, true);
    let freeze = async {
        while !cgroups.is_frozen(running.init.pid) {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), freeze).await.expect("the kernel freezes it");
    lab.act(&desired, ContainerStep::Unfreeze).await;
    assert_eq!(observed(&lab, &desired).await.power, Power::Running);
}

#[tokio::test]
async fn a_pause_that_meets_a_start_lets_the_start_end() {
    use crate::volumes::VolumeUsers as _;
    let Some(lab) = Lab::with_engine() else { return };
    lab.pool("data", "dir").await;
    let mut desired = desired("c1");
    // This runs after the processes are recorded, and before init.
    desired.settings.start.raw_lxc = "lxc.hook.start-host = /bin/sleep 2".to_owned();
    lab.make(&desired).await;
    let folder = Folder::of(&lab.state(), "c1").expect("a name");
    let users = RunningContainers { state: lab.state(), runner: Arc::new(crate::Tools) };
    let pause = async {
        while folder.running().is_none() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        let paused = users.pause("c1").await.expect("frozen").expect("it runs");
        assert!(!folder.running().expect("it runs").init.is_before_exec());
        paused.end().await.expect("thawed");
    };
    tokio::join!(lab.act(&desired, ContainerStep::Start), pause);
    assert_eq!(lab.sh("c1", "echo up").await, ("up\n".to_owned(), 0));
}

#[tokio::test]
async fn the_copy_of_a_frozen_container_fails_if_somebody_thaws_it_meanwhile() {
    use crate::volumes::VolumeUsers as _;
    let Some(lab) = Lab::with_engine() else { return };
    let desired = lab.launch("c1").await;
    let users = RunningContainers { state: lab.state(), runner: Arc::new(crate::Tools) };
    let begin = async || users.pause("c1").await.expect("no error").expect("it is watched");
    lab.act(&desired, ContainerStep::Freeze).await;
    begin().await.end().await.expect("it has stayed frozen");
    assert_eq!(observed(&lab, &desired).await.power, Power::Frozen);
    let copy = begin().await;
    let running = Folder::of(&lab.state(), "c1").expect("a name").running().expect("it runs");
    Cgroups::new(Path::new("/")).set_frozen(running.init.pid, false);
    assert!(copy.end().await.expect_err("it has run").to_string().contains("thawed, stopped or restarted"));

    let earlier = begin().await;
    Cgroups::new(Path::new("/")).set_frozen(running.init.pid, false);
    let later = begin().await;
    assert!(earlier.end().await.expect_err("it has run").to_string().contains("thawed, stopped or restarted"));
    later.end().await.expect("it has stayed frozen since");

    let copy = begin().await;
    for step in [ContainerStep::Kill, ContainerStep::Start, ContainerStep::Freeze] {
        lab.act(&desired, step).await;
    }
    assert!(copy.end().await.expect_err("it has run").to_string().contains("thawed, stopped or restarted"));
}

#[tokio::test]
async fn a_container_stays_frozen_for_its_loop_and_for_a_pause_in_every_order() {
    use crate::volumes::VolumeUsers as _;
    let Some(lab) = Lab::with_engine() else { return };
    let desired = lab.launch("c1").await;
    let running = Folder::of(&lab.state(), "c1").expect("a name").running().expect("it runs");
    let users = RunningContainers { state: lab.state(), runner: Arc::new(crate::Tools) };
    for order in ["freeze pause", "pause freeze"].into_iter().flat_map(|it| [[it, "thaw end"], [it, "end thaw"]]) {
        let (mut pause, mut power) = (None, Power::Running);
        for event in order.join(" ").split(' ') {
            match event {
                "pause" => pause = users.pause("c1").await.expect("frozen"),
                "end" => pause.take().expect("begun").end().await.expect("it has stayed frozen"),
                "freeze" => (_, power) = (lab.act(&desired, ContainerStep::Freeze).await, Power::Frozen),
                _ => (_, power) = (lab.act(&desired, ContainerStep::Unfreeze).await, Power::Running),
            }
            let is_frozen = power::is_frozen(&Cgroups::new(Path::new("/")), running);
            assert_eq!(is_frozen, pause.is_some() || power == Power::Frozen, "after {event} in {order:?}");
            assert_eq!(observed(&lab, &desired).await.power, power, "after {event} in {order:?}");
        }
    }
}

#[tokio::test]
async fn the_pause_of_a_daemon_that_has_died_ends_unless_a_user_has_frozen_the_container_since() {
    let Some(lab) = Lab::with_engine() else { return };
    let desired = lab.launch("c1").await;
    let folder = Folder::of(&lab.state(), "c1").expect("a name");
    for power in [Power::Running, Power::Frozen] {
        lab.act(&desired, ContainerStep::Freeze).await;
        let mut daemon = std::process::Command::new("true").spawn().expect("it runs");
        let process = crate::process::Process::find(daemon.id().cast_signed());
        folder.write("paused.json", &serde_json::json!(process).to_string()).expect("written");
        daemon.wait().expect("it ends");
        if power == Power::Frozen {
            lab.act(&desired, ContainerStep::Freeze).await;
        }
        assert_eq!(observed(&lab, &desired).await.power, power);
    }
}

#[tokio::test]
async fn a_container_stays_frozen_until_the_last_of_its_pauses_ends() {
    use crate::volumes::VolumeUsers as _;
    let Some(lab) = Lab::with_engine() else { return };
    lab.launch("c1").await;
    let running = Folder::of(&lab.state(), "c1").expect("a name").running().expect("it runs");
    let users = RunningContainers { state: lab.state(), runner: Arc::new(crate::Tools) };
    let (first, second) = tokio::join!(users.pause("c1"), users.pause("c1"));
    for (pause, stays_frozen) in [(first, true), (users.pause("c1").await, true), (second, false)] {
        pause.expect("frozen").expect("it runs").end().await.expect("it has stayed frozen");
        assert_eq!(power::is_frozen(&Cgroups::new(Path::new("/")), running), stays_frozen);
    }
}

#[tokio::test]
async fn the_power_state_alone_agrees_with_the_full_state() {
    let Some(lab) = Lab::with_engine() else { return };
    let (desired, containers) = (lab.launch("c1").await, &lab.host.containers);
    for (step, power) in [
        (ContainerStep::Freeze, Power::Frozen),
        (ContainerStep::Unfreeze, Power::Running),
        (ContainerStep::Kill, Power::Stopped),
    ] {
        lab.act(&desired, step).await;
        assert_eq!(containers.power_of("c1").await.expect("asked"), power);
        assert_eq!(containers.state("c1").await.expect("asked").power, power);
    }
}

/// lxd#13147, incus#759: limits of memory that were not kept, or froze the container.
#[tokio::test]
async fn limits_hold_from_the_start_and_change_while_it_runs() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.pool("data", "dir").await;
    let limits = Limits { cpus: Some(Cpus::Count(1)), memory: Some(Memory::Bytes(64 << 20)), processes: Some(40) };
    let mut desired = DesiredContainer { limits, ..desired("c1") };
    lab.make(&desired).await;
    lab.act(&desired, ContainerStep::Start).await;
    assert_eq!(lab.sh("c1", "nproc").await.0, "1\n");
    let fork = "for i in $(seq 60); do sleep 5 & done";
    assert_ne!(lab.sh("c1", fork).await.1, 0, "40 processes are all that it may have");
    let hog = "dd if=/dev/zero of=/dev/null bs=200M count=1 2>&1";
    assert_ne!(lab.sh("c1", hog).await.1, 0, "64 MiB are all that it may have");
    desired.limits = Limits { memory: Some(Memory::Bytes(512 << 20)), ..Limits::default() };
    assert!(!observed(&lab, &desired).await.is_limited);
    lab.act(&desired, ContainerStep::Configure).await;
    lab.act(&desired, ContainerStep::Limit).await;
    let now = observed(&lab, &desired).await;
    assert!(now.is_limited && now.needs_restart.is_empty(), "{now:?}");
    assert_eq!((lab.sh("c1", hog).await.1, lab.sh("c1", fork).await.1), (0, 0));
    desired.limits.memory = Some(Memory::Bytes(4096));
    lab.act(&desired, ContainerStep::Configure).await;
    let error = lab.host.containers.act(&desired, &ContainerStep::Limit).await.expect_err("it is in use");
    assert_eq!(error.reason, "MemoryInUse");
    assert_eq!(lab.sh("c1", "true").await.1, 0, "nothing was ended");
}

/// incus#3998, lxd#6922, incus#1483: ranges of numbers overlapped when many containers were made at once.
#[tokio::test(flavor = "multi_thread")]
async fn many_that_are_configured_at_once_have_numbers_of_their_own() {
    let dir = tempfile::tempdir().expect("a directory");
    let host = Arc::new(crate::host(dir.path()));
    let machine = IdRange { first: 1_000_000, count: 50 * IdRange::COUNT };
    let making = (0..50).map(|number| {
        let host = Arc::clone(&host);
        tokio::spawn(async move {
            let mut taken: Vec<IdRange> = Vec::new();
            loop {
                let ids = machine.free(IdRange::COUNT, &taken).expect("there is room for all");
                let desired = DesiredContainer { ids, ..desired(&format!("c{number}")) };
                match host.containers.act(&desired, &ContainerStep::Configure).await {
                    Ok(()) => return ids,
                    Err(error) => assert_eq!(error.reason, "IdsInUse"),
                }
                taken.push(ids);
            }
        })
    });
    let mut given: Vec<IdRange> = Vec::new();
    for made in making.collect::<Vec<_>>() {
        let ids = made.await.expect("made");
        assert!(given.iter().all(|other| !other.overlaps(ids)), "{ids} of {given:?}");
        given.push(ids);
    }
}

#[tokio::test]
async fn the_machine_chooses_numbers_and_remembers_them() {
    let dir = tempfile::tempdir().expect("a directory");
    let any = |name: &str| DesiredContainer { ids: IdRange::ANY, ..desired(name) };
    let (one, other) = (any("c1"), any("c2"));
    for desired in [&one, &other] {
        crate::host(dir.path()).containers.act(desired, &ContainerStep::Configure).await.expect("configured");
    }
    let ids = |name: &str| Folder::of(dir.path(), name).expect("a name").desired().expect("it is there").ids;
    assert!(ids("c1").count == IdRange::COUNT && !ids("c1").overlaps(ids("c2")));
    let observed = crate::host(dir.path()).containers.observe(&one).await.expect("looked").expect("there");
    assert!(observed.is_configured && observed.root == Some(one.root), "{observed:?}");
}

#[tokio::test]
async fn an_earlier_container_of_the_name_is_never_touched() {
    let Some(lab) = Lab::with_engine() else { return };
    let desired = lab.launch("c1").await;
    let later = DesiredContainer { uid: seedbed_model::Revision(8), ..desired.clone() };
    assert!(matches!(observed(&lab, &later).await.medium, ContainerMedium::Foreign { .. }));
    for step in [ContainerStep::Configure, ContainerStep::Kill, ContainerStep::Remove] {
        assert_eq!(lab.host.containers.act(&later, &step).await.expect_err("refused").reason, "ContainerTaken");
    }
    let error = lab.host.containers.act(&desired, &ContainerStep::Remove).await.expect_err("refused");
    assert_eq!((error.reason, lab.sh("c1", "true").await.1), ("StillRunning", 0));
}

/// lxd#10448, lxd#10764, lxd#789: files of running containers, with owners that the machine's root does not have there.
#[tokio::test]
async fn files_are_pushed_and_pulled_whether_it_runs_or_not() {
    let Some(lab) = Lab::with_engine() else { return };
    let desired = lab.launch("c1").await;
    let new = |content: NewContent| NewFile { uid: Some(65_533), gid: None, mode: Some(0o640), content };
    let push = async |path: &str, size: usize| {
        let bytes = Box::pin(std::io::Cursor::new(vec![b'x'; size]));
        lab.host.containers.write_file("c1", path, new(NewContent::File { bytes, append: false })).await
    };
    lab.sh("c1", "mount -t tmpfs none /mnt && ln -s /mnt/../mnt /tmp/link").await;
    push("/tmp/link/a", 3 << 20).await.expect("pushed into what is mounted");
    push("/root/a", 5).await.expect("pushed");
    assert_eq!(lab.sh("c1", "stat -c '%u %g %a %s' /mnt/a /root/a").await.0, "65533 0 640 3145728\n65533 0 640 5\n");
    lab.act(&desired, ContainerStep::Kill).await;
    assert_eq!(push("/mnt/b/c", 5).await.expect_err("no directory").reason, "FileMissing");
    push("/root/b", 6).await.expect("pushed");
    let found = lab.host.containers.read_file("c1", "/root").await.expect("there");
    assert!(matches!(found.content, FoundContent::Directory(names) if names == ["a", "b"]));
    lab.act(&desired, ContainerStep::Start).await;
    assert_eq!(lab.sh("c1", "stat -c '%u %s' /root/b").await.0, "65533 6\n");
    let found = lab.host.containers.read_file("c1", "/root/b").await.expect("there");
    assert_eq!((found.attributes.uid, found.attributes.mode), (65_533, 0o640));
    let FoundContent::File { size: 6, mut bytes } = found.content else { panic!("another file") };
    let mut text = String::new();
    tokio::io::AsyncReadExt::read_to_string(&mut bytes, &mut text).await.expect("read");
    lab.host.containers.delete_file("c1", "/root/b").await.expect("removed");
    assert_eq!((text.as_str(), lab.sh("c1", "ls /root").await.0.as_str()), ("xxxxxx", "a\n"));
}

#[tokio::test]
async fn where_owners_are_not_translated_files_get_those_of_the_machine() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.pool("data", "dir").await;
    let desired = desired("c1");
    lab.make(&desired).await;
    let kernel = Arc::default();
    let drivers = Arc::new(Drivers::new(&lab.state(), Arc::new(crate::Tools)));
    let containers = LinuxContainers::new(&lab.state(), Arc::new(crate::Tools), kernel, drivers);
    containers.translates.lock().insert("data".to_owned(), false);
    containers.act(&desired, &ContainerStep::Start).await.expect("started");
    assert_eq!(lab.sh("c1", "touch /tmp/x; stat -c %u / /bin/busybox /tmp/x").await.0, "0\n0\n0\n");
    let root = crate::volumes::files_of(&lab.state(), &desired.root).expect("a place");
    let owner =
        |path: &str| std::fs::metadata(root.join(path)).map(|found| std::os::unix::fs::MetadataExt::uid(&found));
    assert_eq!((owner("").expect("there"), owner("tmp/x").expect("there")), (desired.ids.first, desired.ids.first));
    containers.act(&desired, &ContainerStep::Kill).await.expect("ended");
    lab.act(&desired, ContainerStep::Start).await;
    assert_eq!(lab.sh("c1", "stat -c %u / /tmp/x").await.0, "0\n0\n", "and back");
}
