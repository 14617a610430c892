//! Disks and interfaces of containers.

use std::process::Command as Process;

use super::*;
use crate::lab::Namespace;
use crate::volumes::files_of;
use seedbed_host::{
    DesiredVolume, Device, Disk, DiskSource, Nic, StepContext, VolumeId, VolumeKind, VolumeSource, VolumeStep,
};
use seedbed_model::Revision;

fn disk(source: DiskSource, path: &str) -> Disk {
    Disk { source, path: path.to_owned(), read_only: false, required: true }
}

fn with(desired: DesiredContainer, devices: impl IntoIterator<Item = (&'static str, Device)>) -> DesiredContainer {
    let devices = devices.into_iter().map(|(name, device)| (name.to_owned(), device)).collect();
    DesiredContainer { devices, ..desired }
}

#[tokio::test]
async fn a_volume_belongs_to_the_users_of_each_container_that_sees_it() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.pool("data", "dir").await;
    let id = VolumeId { pool: "data".to_owned(), kind: VolumeKind::Custom, name: "default_v".to_owned() };
    let volume = DesiredVolume { id: id.clone(), uid: Revision(7), size: None };
    let make = VolumeStep::Make(VolumeSource::Empty);
    lab.host.volumes.act(&volume, &make, &StepContext::detached()).await.expect("made");
    let plain = lab.path("plain");
    std::fs::create_dir(&plain).expect("made");
    std::fs::write(plain.join("x"), "of the machine").expect("written");
    let of = |path: &Path, shift| DiskSource::Path { path: path.to_owned(), shift, refuses_links: false };
    let absent = Disk { required: false, ..disk(of(Path::new("/nowhere"), false), "/absent") };
    for name in ["c1", "c2"] {
        let shared = Disk { read_only: name == "c2", ..disk(DiskSource::Volume(id.clone()), "/srv/my data") };
        let devices = [
            ("shared", Device::Disk(shared)),
            ("file", Device::Disk(disk(of(&plain.join("x"), false), "/etc/x"))),
            ("plain", Device::Disk(disk(of(&plain, true), "/plain"))),
            ("absent", Device::Disk(absent.clone())),
        ];
        let desired = with(desired(name), devices);
        lab.make(&desired).await;
        lab.act(&desired, ContainerStep::Start).await;
    }
    assert_eq!(
        lab.sh("c1", "echo hi > '/srv/my data/a'; stat -c %u '/srv/my data/a' /plain/x /etc/x").await.0,
        "0\n0\n65534\n"
    );
    assert_eq!(
        lab.sh("c2", "cat '/srv/my data/a'; stat -c %u '/srv/my data/a'; cat /etc/x").await.0,
        "hi\n0\nof the machine"
    );
    assert_ne!(lab.sh("c2", "touch '/srv/my data/b'").await.1, 0, "it may only read");
    let error = lab.host.volumes.act(&volume, &VolumeStep::Remove, &StepContext::detached()).await.expect_err("in use");
    assert_eq!(error.reason, "VolumeInUse");
}

#[tokio::test]
async fn without_idmapped_mounts_a_running_container_gets_a_volume_unless_one_with_other_ids_has_it() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.pool("data", "dir").await;
    let id = VolumeId { pool: "data".to_owned(), kind: VolumeKind::Custom, name: "default_v".to_owned() };
    let volume = DesiredVolume { id: id.clone(), uid: Revision(7), size: None };
    let make = VolumeStep::Make(VolumeSource::Empty);
    lab.host.volumes.act(&volume, &make, &StepContext::detached()).await.expect("made");
    let drivers = Arc::new(Drivers::new(&lab.state(), Arc::new(crate::Tools)));
    let containers = LinuxContainers::new(&lab.state(), Arc::new(crate::Tools), Arc::default(), drivers);
    containers.translates.lock().insert("data".to_owned(), false);
    let attach = async |desired: DesiredContainer| {
        lab.make(&desired).await;
        containers.act(&desired, &ContainerStep::Start).await.expect("started");
        let desired = with(desired, [("v", Device::Disk(disk(DiskSource::Volume(id.clone()), "/srv")))]);
        containers.act(&desired, &ContainerStep::Plug).await
    };
    attach(desired("c1")).await.expect("attached");
    assert_eq!(lab.sh("c1", "touch /srv/a; stat -c %u /srv /srv/a").await.0, "0\n0\n");
    let mut other = desired("c2");
    other.ids.first += 65_536;
    let error = attach(other).await.expect_err("in use");
    assert_eq!(error.reason, "VolumeInUse");
    assert!(error.to_string().contains("the container `c1` is running with the volume"), "{error}");
}

/// CVE-2026-48749 and its like: the place of a disk as a link, so that the host's own files were mounted over.
#[tokio::test]
async fn a_link_in_the_place_of_a_disk_leads_nowhere() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.pool("data", "dir").await;
    let (source, victim) = (lab.path("source"), lab.path("victim"));
    for dir in [&source, &victim] {
        std::fs::create_dir(dir).expect("made");
    }
    let of = DiskSource::Path { path: source, shift: false, refuses_links: false };
    let desired = with(desired("c1"), [("d", Device::Disk(disk(of, "/srv/inner")))]);
    lab.make(&desired).await;
    let root = files_of(&lab.state(), &desired.root).expect("a place");
    std::os::unix::fs::symlink(&victim, root.join("srv")).expect("linked");
    let _it_may_refuse = lab.host.containers.act(&desired, &ContainerStep::Start).await;
    assert_eq!(std::fs::read_dir(&victim).expect("there").count(), 0);
    assert!(!std::fs::read_to_string("/proc/self/mountinfo").expect("readable").contains("victim"));
}

fn run(program: &str, args: &[&str]) {
    let output = Process::new(program).args(args).output().expect("it runs");
    assert!(output.status.success(), "{program} {args:?}: {}", String::from_utf8_lossy(&output.stderr));
}

/// incus#3521, lxd#12546, lxc#649: interfaces that were left behind, or had the name of another one.
#[tokio::test]
async fn an_interface_is_on_its_bridge_and_gone_with_the_container() {
    let Some(lab) = Lab::with_engine() else { return };
    let _network = Namespace::enter();
    let nic = Nic {
        name: "eth0".to_owned(),
        bridge: "br0".to_owned(),
        host_name: "vethc1".to_owned(),
        hwaddr: "00:16:3e:00:00:01".parse().expect("an address"),
        mtu: Some(1400),
    };
    lab.pool("data", "dir").await;
    let desired = with(desired("c1"), [("eth0", Device::Nic(nic))]);
    lab.make(&desired).await;
    let reason = async || lab.host.containers.act(&desired, &ContainerStep::Start).await.expect_err("refused").reason;
    assert_eq!(reason().await, "BridgeMissing");
    for args in [
        "link add br0 type bridge",
        "link set br0 up",
        "addr add 10.9.8.1/24 dev br0",
        "link add vethc1 type dummy-or-veth",
    ] {
        let words: Vec<&str> = args.replace("dummy-or-veth", "veth").leak().split(' ').collect();
        run("ip", &words);
    }
    assert_eq!(reason().await, "InterfaceTaken", "nobody else's is removed");
    run("ip", &["link", "del", "vethc1"]);
    lab.act(&desired, ContainerStep::Start).await;
    assert_eq!(lab.sh("c1", "ip addr add 10.9.8.2/24 dev eth0").await, (String::new(), 0));
    let state = lab.host.containers.state("c1").await.expect("asked");
    let eth0 = state.links.iter().find(|link| link.name == "eth0").expect("an interface");
    assert_eq!((eth0.mtu, eth0.hwaddr.expect("an address").to_string().as_str()), (1400, "00:16:3e:00:00:01"));
    assert!(eth0.addresses.iter().any(|address| address.cidr.to_string() == "10.9.8.2/24"), "{eth0:?}");
    let near = lab.host.network.link("vethc1").await.expect("asked").expect("there");
    let bridge = lab.host.network.link("br0").await.expect("asked").expect("there");
    assert_eq!((near.controller, near.mtu), (Some(bridge.index), 1400));
    for end in [ContainerStep::Kill, STOP] {
        lab.act(&desired, end).await;
        lab.act(&desired, ContainerStep::Start).await;
    }
    lab.act(&desired, ContainerStep::Kill).await;
    assert_eq!(lab.host.network.link("vethc1").await.expect("asked"), None);
}

/// Another mount of a volume would keep its data set or logical volume busy after the disk is detached.
#[tokio::test]
async fn disks_are_there_before_init_runs_and_are_mounted_in_the_container_only() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.pool("data", "dir").await;
    let (outer, inner) = (lab.path("outer"), lab.path("inner"));
    for dir in [&outer, &inner] {
        std::fs::create_dir(dir).expect("made");
    }
    std::fs::write(inner.join("note"), "from the inner disk").expect("written");
    let of = |path: &Path, shift| DiskSource::Path { path: path.to_owned(), shift, refuses_links: false };
    let (outer_disk, inner_disk) = (disk(of(&outer, true), "/srv"), disk(of(&inner, false), "/srv/inner"));
    let desired = with(desired("c1"), [("a", Device::Disk(inner_disk)), ("b", Device::Disk(outer_disk))]);
    lab.make(&desired).await;
    let init = "#!/bin/sh\nread -r note < /srv/inner/note\necho $note > /seen\nexec sleep 1000\n";
    std::fs::write(files_of(&lab.state(), &desired.root).expect("a place").join("sbin/init"), init).expect("written");
    lab.act(&desired, ContainerStep::Start).await;
    assert_eq!(lab.sh("c1", "until [ -s /seen ]; do sleep 0.1; done; cat /seen").await.0, "from the inner disk\n");
    let running = Folder::of(&lab.state(), "c1").expect("a name").running().expect("it runs");
    let mounts = |pid: i32| std::fs::read_to_string(format!("/proc/{pid}/mountinfo")).expect("it runs");
    let source = inner.to_string_lossy();
    let name = &source[source.rfind("/.tmp").expect("a scratch directory")..];
    assert!(mounts(running.init.pid).contains(name) && !mounts(running.monitor.pid).contains(name));
}

#[tokio::test]
async fn a_stop_reaches_an_init_that_installs_its_handlers_late() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.pool("data", "dir").await;
    let desired = desired("c1");
    lab.make(&desired).await;
    let init = "#!/bin/sh\nsleep 1\ntrap 'exit 0' USR2 PWR\nwhile :; do sleep 1000 & wait $!; done\n";
    std::fs::write(files_of(&lab.state(), &desired.root).expect("a place").join("sbin/init"), init).expect("written");
    lab.act(&desired, ContainerStep::Start).await;
    lab.act(&desired, STOP).await;
    assert_eq!(observed(&lab, &desired).await.power, Power::Stopped);
}

#[tokio::test]
async fn a_failed_start_is_no_ending() {
    let Some(lab) = Lab::with_engine() else { return };
    lab.pool("data", "dir").await;
    let file = DiskSource::Path { path: "/etc/passwd".into(), shift: false, refuses_links: false };
    let unmountable = with(desired("unstartable1"), [("d", Device::Disk(disk(file, "/etc/passwd/below")))]);
    let without_init = desired("unstartable2");
    lab.make(&unmountable).await;
    lab.make(&without_init).await;
    std::fs::remove_file(files_of(&lab.state(), &without_init.root).expect("a place").join("sbin/init")).expect("gone");
    for (desired, cause) in [(unmountable, "mount the disk `d`"), (without_init, "/sbin/init")] {
        let error = lab.host.containers.act(&desired, &ContainerStep::Start).await.expect_err("it cannot start");
        assert!(error.to_string().contains(cause), "{error}");
        let now = observed(&lab, &desired).await;
        assert_eq!((now.power, now.ended), (Power::Stopped, None), "{cause}");
    }
    let groups = std::process::Command::new("find").args(["/sys/fs/cgroup", "-name", "lxc.*unstartable?"]).output();
    assert_eq!(String::from_utf8_lossy(&groups.expect("find runs").stdout), "");
}
