//! What a container gets of its machine: users (`raw.idmap`), GPUs, USB devices and swap.

use std::os::unix::fs::MetadataExt as _;

use super::failures::restart_after;
use super::{init_of, refused, run, sh, with_members};

#[test]
fn a_user_of_the_machine_is_a_user_of_the_container() {
    with_members(1, |lab| {
        let home = lab.dir.path().join("home");
        lab.nodes[0].shell(&format!("install -d -m 700 -o 1500 -g 1600 {}", home.display()));
        run(lab, "launch busybox c1");
        sh(lab, "c1", "busybox mkdir -m 700 /user; busybox chown 1000:1000 /user");
        run(lab, &format!("config device add c1 home disk source={} path=/srv", home.display()));
        refused(lab, "config set c1 raw.idmap='both 1500'", "line 1");
        run(lab, &format!("config set c1 raw.idmap=\"$(cat {})\"", lab.write("map", "uid 1500 1000\ngid 1600 1000")));
        assert!(lab.nodes[0].run_exit(&["status"], 4).contains("a restart is needed for raw.idmap"));
        run(lab, "restart --force c1");
        run(lab, "exec c1 --user 1000 --group 1000 -- busybox touch /srv/written");
        for path in ["srv", "user"] {
            run(lab, &format!("file push {} c1/{path}/pushed --uid 1000 --gid 1000", lab.write("pushed", "")));
        }
        for file in ["written", "pushed"] {
            let found = std::fs::metadata(home.join(file)).expect(file);
            assert_eq!((found.uid(), found.gid()), (1500, 1600), "{file}");
        }
        run(lab, "config device add c1 zero unix-char path=/dev/z major=1 minor=5 uid=1000");
        let owners = || sh(lab, "c1", "busybox stat -c %u /user /user/pushed /dev/z /bin /srv | busybox xargs");
        assert_eq!(owners(), "1000 1000 1000 0 1000");

        run(lab, "config set c1 raw.idmap='both 1500 0'");
        run(lab, "restart --force c1");
        assert_eq!(std::fs::metadata(format!("/proc/{}", init_of(lab, "c1"))).expect("it runs").uid(), 1500);
        assert_eq!(sh(lab, "c1", "busybox stat -c %u /dev/lxd/sock /bin | busybox xargs"), "0 0");
        run(lab, "config unset c1 raw.idmap");
        run(lab, "restart --force c1");
        assert_eq!(owners(), "1000 1000 1000 0 65534");
        run(lab, "delete --force c1");
    });
}

#[test]
fn containers_with_the_same_base_share_their_ids_and_nobody_else_does() {
    with_members(1, |lab| {
        let root = |name: &str| std::fs::metadata(format!("/proc/{}", init_of(lab, name))).expect("it runs").uid();
        run(lab, "launch busybox alone");
        let base = root("alone") + 1_000_000;
        for name in ["a", "b"] {
            run(lab, &format!("launch busybox {name} -c security.idmap.base={base}"));
        }
        assert_eq!([root("a"), root("b")], [base; 2]);
        for (taken, reason) in [(root("alone"), "`alone` has"), (base + 1, "`a` has"), (1, "those for containers are")]
        {
            refused(lab, &format!("launch busybox other -c security.idmap.base={taken}"), reason);
            crate::lxc::lxc(lab, &lab.nodes[0], "delete --force other");
        }
        run(lab, "config unset a security.idmap.base");
        run(lab, "config set b environment.A=1");
        run(lab, "restart --force a b");
        assert!(![base, root("alone")].contains(&root("a")) && root("b") == base);
        run(lab, "delete --force alone a b");
    });
}

/// Two graphics cards and a USB device as the kernel describes them. Their numbers are those of `/dev/zero`.
const HARDWARE: &str = r#"
mkdir -p $0.sys && mount -t sysfs none $0.sys && mount -t tmpfs none /sys/class && mount -t tmpfs none /sys/bus
ln -s $0.sys/class/net /sys/class/net
mkdir -p /sys/class/drm /sys/bus/pci /sys/bus/usb/devices/1-1 /sys/bus/usb/devices/1-1:1.0
card() {
    at=/sys/bus/pci/devices/$2
    mkdir -p $at/drm/card$1 $at/drm/renderD12$1 && echo $3 > $at/vendor && ln -s /sys/bus/pci $at/subsystem
    echo 1:5 | tee $at/drm/card$1/dev > $at/drm/renderD12$1/dev
    ln -s $at $at/drm/card$1/device && ln -s $at/drm/card$1 /sys/class/drm
}
card 0 0000:00:02.0 0x8086 && card 1 0000:01:00.0 0x10de
cd /sys/bus/usb/devices/1-1 && echo 046d > idVendor && echo 1 > busnum && echo 7 > devnum && echo 1:5 > dev
"#;

#[test]
fn gpus_and_usb_devices_are_found_by_their_keys() {
    with_members(1, |lab| {
        let script = lab.write("hardware", HARDWARE);
        restart_after(&mut lab.nodes[0], &format!("sh -e {script}"));
        run(lab, "launch busybox c1");
        let nodes = || {
            let readable = |path: &&str| sh(lab, "c1", &format!("test -c {path} && echo yes; true")) == "yes";
            let all = ["/dev/dri/card0", "/dev/dri/card1", "/dev/dri/renderD121", "/dev/bus/usb/001/007"];
            all.into_iter().filter(readable).collect::<Vec<_>>().join(" ")
        };
        run(lab, "config device add c1 card gpu pci=01:00.0 gid=44");
        run(lab, "config device add c1 camera usb vendorid=046d");
        run(lab, "config device add c1 absent usb vendorid=1234");
        for _plugged_and_started in 0..2 {
            assert_eq!(nodes(), "/dev/dri/card1 /dev/dri/renderD121 /dev/bus/usb/001/007");
            let card =
                sh(lab, "c1", "busybox stat -c %g /dev/dri/card1; busybox head -c 3 /dev/dri/card1 | busybox wc -c");
            assert_eq!(card, "44\n3");
            run(lab, "restart --force c1");
        }
        run(lab, "config device remove c1 card camera");
        run(lab, "config device add c1 card gpu vendorid=8086");
        assert_eq!(nodes(), "/dev/dri/card0");
        refused(lab, "config device set c1 card vendorid=1002", "no GPU of this member matches `card`");
        run(lab, "delete --force c1");
    });
}

#[test]
fn swap_is_forbidden_and_allowed_while_a_container_runs() {
    with_members(1, |lab| {
        run(lab, "launch busybox c1 -c limits.memory.swap=false");
        let groups = std::fs::read_to_string(format!("/proc/{}/cgroup", init_of(lab, "c1"))).expect("it runs");
        let group = |start: &str| groups.lines().find_map(|line| line.split_once(start)).map(|(_, group)| group);
        let file = match (group(":memory:"), group("0::")) {
            (Some(group), _) => format!("/sys/fs/cgroup/memory{group}/memory.swappiness"),
            (None, group) => format!("/sys/fs/cgroup{}/memory.swap.max", group.expect("a control group")),
        };
        let limit = || std::fs::read_to_string(&file).expect(&file).trim().to_owned();
        assert_eq!(limit(), "0");
        run(lab, "config set c1 limits.memory.swap=true");
        assert_ne!(limit(), "0");
        run(lab, "delete --force c1");
    });
}
