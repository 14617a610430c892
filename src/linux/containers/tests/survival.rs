//! Containers outlive whoever started them, however that ends.

use std::process::{Command as Process, Stdio};

use super::*;

/// Where the half of a test finds its machine that is a process of its own.
const STATE: &str = "SEEDBED_TEST_STATE";

/// lxc#191, lxc#354, netdata#1775: the engine's process kept ports and files of the daemon open, for as long as it ran.
#[tokio::test]
async fn neither_the_engine_nor_a_program_inherits_anything_of_the_daemon() {
    let Some(lab) = Lab::with_engine() else { return };
    // Open in every program that is started from here, as what a careless shell leaves open.
    let port = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    rustix::io::fcntl_setfd(&port, rustix::io::FdFlags::empty()).expect("it is inherited now");
    lab.launch("c1").await;
    let running = Folder::of(&lab.state(), "c1").expect("a name").running().expect("it runs");
    let open = |pid: i32| -> Vec<String> {
        let entries = std::fs::read_dir(format!("/proc/{pid}/fd")).expect("it runs").flatten();
        entries
            .filter_map(|entry| Some(std::fs::read_link(entry.path()).ok()?.to_string_lossy().into_owned()))
            .collect()
    };
    let port_itself = std::fs::read_link(format!("/proc/self/fd/{}", std::os::fd::AsRawFd::as_raw_fd(&port)));
    let port_itself = port_itself.expect("open").to_string_lossy().into_owned();
    for pid in [running.monitor.pid, running.init.pid] {
        assert!(!open(pid).contains(&port_itself), "{:?}", open(pid));
    }
    let variables = std::fs::read(format!("/proc/{}/environ", running.monitor.pid)).expect("readable");
    let variables = String::from_utf8_lossy(&variables).into_owned();
    assert_eq!(variables.split_terminator('\0').count(), 2, "{variables:?}: PATH and LC_ALL");
    assert_eq!(
        lab.sh("c1", "ls /proc/self/fd | wc -l").await.0.trim(),
        "4",
        "three streams, and the directory that is listed"
    );
}

/// lxd#4656, lxd#6815, lxd#11168: mounts of containers that had ended kept their roots busy.
#[tokio::test]
async fn many_that_are_made_and_removed_at_once_leave_no_mount_and_no_process() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.launch("c0").await;
    let life = async |number: usize| {
        let desired = lab.launch(&format!("c{number}")).await;
        lab.act(&desired, ContainerStep::Kill).await;
        lab.act(&desired, ContainerStep::Remove).await;
        let (root, remove) = (crate::lab::root(&desired), seedbed_host::VolumeStep::Remove);
        lab.host.volumes.act(&root, &remove, &seedbed_host::StepContext::detached()).await.expect("removed");
    };
    futures_util::future::join_all((1..6).map(life)).await;
    let below = lab.state().to_string_lossy().into_owned();
    let processes = std::fs::read_dir("/proc").expect("readable").flatten();
    for process in processes.filter(|entry| entry.file_name().to_string_lossy().parse::<i32>().is_ok()) {
        let read = |file: &str| std::fs::read_to_string(process.path().join(file)).unwrap_or_default();
        let mounts: Vec<String> =
            read("mountinfo").lines().filter(|line| line.contains(&below)).map(str::to_owned).collect();
        assert!(mounts.iter().all(|line| line.contains("/containers/c0")), "{mounts:?}");
        assert!(!read("cmdline").contains(&below) || read("cmdline").contains("c0"), "{}", read("cmdline"));
    }
    assert_eq!(lab.host.containers.list().await.expect("listed").len(), 1);
}

/// lxd#4398, lxd#1223, lxd#4957, lxd#3371: containers died with the daemon, or could not be used by the next one.
#[tokio::test]
async fn a_daemon_that_is_killed_at_any_moment_leaves_what_the_next_one_finishes() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.pool("data", "dir").await;
    let desired = desired("c1");
    lab.make(&desired).await;
    std::fs::write(lab.state().join("ask.json"), serde_json::to_vec(&desired).expect("text")).expect("written");
    let (_, module) = module_path!().split_once("::").expect("a crate");
    // So long a start takes here; the daemon is killed before, in the middle and after it.
    let begun = std::time::Instant::now();
    lab.act(&desired, ContainerStep::Start).await;
    let start = begun.elapsed();
    lab.act(&desired, ContainerStep::Kill).await;
    let (mut survived, mut cut_short) = (0, 0);
    for turn in 0..40 {
        // On a busy machine, later starts take longer than the one that was measured.
        if turn >= 8 && survived > 0 {
            break;
        }
        let mut daemon = Process::new(std::env::current_exe().expect("a program"))
            .args(["--exact", &format!("{module}::the_daemon_that_is_killed"), "--ignored", "--nocapture"])
            .env(STATE, lab.state())
            .stdout(Stdio::piped())
            .spawn()
            .expect("it runs");
        let mut said = daemon.stdout.take().expect("a pipe");
        let begun = tokio::task::spawn_blocking(move || {
            let (mut text, mut byte) = (String::new(), [0]);
            while !text.ends_with("begins\n") && std::io::Read::read_exact(&mut said, &mut byte).is_ok() {
                text.push(char::from(byte[0]));
            }
        });
        begun.await.expect("it says so");
        tokio::time::sleep(start * turn * (1 + turn / 8) / 4).await;
        daemon.kill().expect("killed");
        daemon.wait().expect("ended");
        let next = lab.restarted();
        let found = next.containers.observe(&desired).await.expect("looked").expect("there");
        let is_running = found.power == Power::Running;
        (survived, cut_short) = (survived + usize::from(is_running), cut_short + usize::from(!is_running));
        next.containers.act(&desired, &ContainerStep::Start).await.unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(lab.sh("c1", "echo $GREETING").await, ("it\n".to_owned(), 0));
        next.containers.act(&desired, &ContainerStep::Kill).await.unwrap_or_else(|error| panic!("{error}"));
        let monitors = Folder::of(&lab.state(), "c1").expect("a name").monitors();
        assert!(monitors.is_empty(), "{monitors:?}");
    }
    assert!(survived > 0 && cut_short > 0, "{survived} ran, {cut_short} did not: every moment should be met");
}

#[tokio::test]
#[ignore = "it is the half of another test that is killed"]
async fn the_daemon_that_is_killed() {
    let Some(state) = std::env::var_os(STATE).map(PathBuf::from) else { return };
    let desired: DesiredContainer =
        serde_json::from_slice(&std::fs::read(state.join("ask.json")).expect("there")).expect("text");
    let host = crate::host(&state);
    println!("begins");
    host.containers.act(&desired, &ContainerStep::Start).await.expect("started");
    std::future::pending::<()>().await;
}

#[tokio::test]
async fn a_start_heals_after_a_crash_at_any_program() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.pool("data", "dir").await;
    let desired = desired("c1");
    lab.make(&desired).await;
    let mut crashes = 0;
    for left in 0.. {
        let crashed = lab.crashing(left).containers.act(&desired, &ContainerStep::Start).await;
        lab.act(&desired, ContainerStep::Start).await;
        lab.act(&desired, ContainerStep::Kill).await;
        match crashed {
            Ok(()) => break,
            Err(_) => crashes += 1,
        }
    }
    assert_eq!(crashes, 2, "the engine's version, and the engine");
}

/// A process that `ip netns exec` has started sees a new `/sys`, without control groups: without them no limit holds.
#[tokio::test]
async fn control_groups_are_mounted_where_only_this_daemon_sees_them() {
    let Some(lab) = Lab::with_engine() else { return };
    let _network = crate::lab::Namespace::enter();
    assert_eq!(std::fs::read_dir("/sys/fs/cgroup").expect("there").count(), 0);
    lab.pool("data", "dir").await;
    let limits = Limits { processes: Some(10), ..Limits::default() };
    let desired = DesiredContainer { limits, ..desired("c1") };
    lab.make(&desired).await;
    lab.act(&desired, ContainerStep::Start).await;
    assert_ne!(
        lab.sh("c1", "for i in $(seq 20); do sleep 1 & done").await.1,
        0,
        "10 processes are all that it may have"
    );
}
