//! The whole text of a configuration, and texts that would be more than one setting.

use super::*;
use seedbed_host::{Device, DiskSource, IdRange, Limits, VolumeId, VolumeKind};
use seedbed_model::Revision;

fn volume(kind: VolumeKind, name: &str) -> VolumeId {
    VolumeId { pool: "data".to_owned(), kind, name: name.to_owned() }
}

fn desired() -> DesiredContainer {
    let disk = Disk {
        source: DiskSource::Volume(volume(VolumeKind::Custom, "default_v")),
        path: "/srv/my data".to_owned(),
        read_only: true,
        required: false,
    };
    let nic = Nic {
        name: "eth0".to_owned(),
        bridge: "br0".to_owned(),
        host_name: "veth1".to_owned(),
        hwaddr: "00:16:3e:00:00:01".parse().expect("an address"),
        mtu: Some(1400),
    };
    DesiredContainer {
        name: "c1".to_owned(),
        uid: Revision(7),
        hostname: "web".to_owned(),
        architecture: "x86_64".to_owned(),
        root: volume(VolumeKind::Container, "c1"),
        ids: IdRange { first: 1_000_000, count: 65_536 },
        limits: Limits::default(),
        environment: [("A".to_owned(), " b \" ".to_owned())].into(),
        devices: [("d".to_owned(), Device::Disk(disk)), ("eth0".to_owned(), Device::Nic(nic))].into(),
        nesting: false,
        settings: Default::default(),
    }
}

fn around() -> Surroundings {
    Surroundings {
        folder: "/s'/c1".into(),
        root: "/pool/c1/rootfs".into(),
        is_translated: true,
        lxcfs: vec!["proc/meminfo".into()],
        limits: vec![Setting { is_v2: true, controller: "memory", file: "memory.max", value: "5".to_owned() }],
        has_apparmor: false,
        has_seccomp: true,
        ..Surroundings::default()
    }
}

#[test]
fn a_whole_configuration() {
    let text = text(&desired(), &around()).expect("a configuration");
    let plain: Vec<&str> = text.lines().collect();
    let wanted = [
        "lxc.uts.name = \"web\"",
        "lxc.rootfs.path = \"dir:/pool/c1/rootfs\"",
        "lxc.rootfs.options = \"idmap=container,nodev\"",
        "lxc.idmap = \"u 0 1000000 65536\"",
        "lxc.idmap = \"g 0 1000000 65536\"",
        "lxc.hook.post-stop = \"/bin/sh '/s'\\''/c1/hook'\"",
        "lxc.apparmor.profile = \"unconfined\"",
        "lxc.seccomp.profile = \"/s'/c1/seccomp\"",
        "lxc.cgroup2.memory.max = \"5\"",
        "lxc.environment = \"A= b \" \"",
        "lxc.mount.entry = \"/var/lib/lxcfs/proc/meminfo proc/meminfo none bind,optional 0 0\"",
        "lxc.net.0.type = \"veth\"",
        "lxc.net.0.link = \"br0\"",
        "lxc.net.0.veth.pair = \"veth1\"",
        "lxc.net.0.hwaddr = \"00:16:3e:00:00:01\"",
        "lxc.net.0.mtu = \"1400\"",
    ];
    for line in wanted {
        assert!(plain.contains(&line), "{line} is missing in\n{text}");
    }
}

/// lxd#10560 and lxd#8909: machines without AppArmor, and containers that have containers of their own.
#[test]
fn apparmor_is_used_where_the_machine_has_it() {
    let nested = DesiredContainer { nesting: true, ..desired() };
    let with =
        text(&nested, &Surroundings { has_apparmor: true, has_seccomp: false, ..around() }).expect("a configuration");
    assert!(
        with.contains("profile = \"generated\"\nlxc.apparmor.allow_nesting = \"1\"\n") && !with.contains("seccomp")
    );
    assert!(with.contains("proc dev/.lxc/proc proc"));
}

/// CVE-2026-23953: a line end in `environment.*` was another setting, such as a program that the host's root runs.
#[test]
fn a_line_end_never_begins_another_setting() {
    let evil = "x\nlxc.hook.pre-start = /tmp/evil";
    let set = |change: fn(&mut DesiredContainer, String)| {
        let mut desired = desired();
        change(&mut desired, evil.to_owned());
        text(&desired, &around())
    };
    let changes: [fn(&mut DesiredContainer, String); 6] = [
        |desired, evil| drop(desired.environment.insert("A".to_owned(), evil)),
        |desired, evil| drop(desired.environment.insert(evil, "b".to_owned())),
        |desired, evil| desired.hostname = evil,
        |desired, evil| desired.architecture = evil,
        |desired, evil| {
            desired.devices.values_mut().for_each(|device| {
                if let Device::Nic(nic) = device {
                    nic.bridge.clone_from(&evil);
                }
            })
        },
        |desired, evil| {
            desired.devices.values_mut().for_each(|device| {
                if let Device::Nic(nic) = device {
                    nic.host_name.clone_from(&evil);
                }
            })
        },
    ];
    for change in changes {
        assert_eq!(set(change).expect_err("refused").reason, "SettingRefused");
    }
}

#[test]
fn a_disk_is_mounted_below_the_root() {
    let disk = |path: &str| {
        let source = DiskSource::Volume(volume(VolumeKind::Custom, "default_v"));
        let disk = Disk { source, path: path.to_owned(), read_only: false, required: true };
        inner_path("d", &disk).map(Path::to_owned)
    };
    assert_eq!(disk("/srv/my data").expect("a path"), Path::new("srv/my data"));
    for path in ["", "/", "srv", "/../etc", "/srv/../../etc"] {
        assert_eq!(disk(path).expect_err("refused").reason, "SettingRefused", "{path}");
    }
}
