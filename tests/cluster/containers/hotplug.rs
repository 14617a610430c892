//! Disks and interfaces that come and go while a container runs.

use std::time::{Duration, Instant};

use super::{call, init_of, lease, refused, run, serve, sh, with_members};

#[test]
fn disks_come_and_go_while_a_container_runs() {
    with_members(1, |lab| {
        let notes = lab.write("notes", "of the machine");
        let mounts = || sh(lab, "c1", "busybox grep -o \" /srv[^ ]*\" /proc/mounts | busybox xargs");
        run(lab, "storage volume create data home");
        run(lab, "launch busybox c1");
        let init = init_of(lab, "c1");
        run(lab, &format!("config device add c1 a disk source={notes} path=/srv/home/of/notes"));
        run(lab, "storage volume attach data home c1 /srv/home");
        let script = "cd /srv/home; echo kept > mine; busybox stat -c %u mine; cat of/notes";
        assert_eq!(sh(lab, "c1", script), "0\nof the machine");
        run(lab, "storage volume detach data home c1");
        assert_eq!((mounts().as_str(), init_of(lab, "c1")), ("/srv/home/of/notes", init));
        lab.nodes[0].run_ok(&["storage", "volume", "attach", "data", "home", "c1", "/srv/home"]);
        run(lab, "restart c1");
        assert_eq!(sh(lab, "c1", "cat /srv/home/mine /srv/home/of/notes"), "kept\nof the machine");
        run(lab, "config device remove c1 a home");
        assert_eq!(mounts(), "", "those of its start go, too");
        run(lab, "storage volume delete data home");

        sh(lab, "c1", "busybox mount -t tmpfs none /srv");
        refused(lab, "config device add c1 a disk source=/nowhere path=/srv", "/nowhere");
        run(lab, "config device set c1 a required=false");
        run(lab, "config device remove c1 a");
        assert_eq!(mounts(), "/srv", "what it has mounted itself stays");
    });
}

#[test]
fn a_container_neither_writes_to_a_read_only_disk_nor_leads_one_onto_the_machine() {
    with_members(1, |lab| {
        let (notes, victim) = (lab.write("notes", ""), lab.dir.path().join("victim").display().to_string());
        lab.nodes[0].shell(&format!("chmod 666 {notes}; mkdir {victim}"));
        run(lab, "storage volume create data home");
        run(lab, "launch busybox c1");
        run(lab, &format!("config device add c1 file disk source={notes} path=/notes readonly=true"));
        run(lab, "config device add c1 home disk pool=data source=home path=/home readonly=true");
        for when in ["added while it runs", "there from its start"] {
            for (disk, file) in [("/notes", "/notes"), ("/home", "/home/new")] {
                let said = sh(lab, "c1", &format!("busybox mount -o remount,bind,rw {disk}; echo x > {file}; true"));
                assert!(said.contains("Read-only file system"), "{disk}, {when}: {said}");
            }
            run(lab, "restart c1");
        }
        sh(lab, "c1", &format!("busybox mkdir -p {victim}; busybox ln -s ../../../../../../../..{victim} /out"));
        run(lab, &format!("config device add c1 led disk source={notes} path=/out/new"));
        assert_eq!(sh(lab, "c1", &format!("ls {victim}")), "new");
        assert_eq!(std::fs::read_dir(&victim).expect("there").count(), 0);
    });
}

#[test]
fn the_file_system_of_a_block_device_is_a_disk() {
    with_members(1, |lab| {
        let (node, dir) = (&lab.nodes[0], lab.dir.path().display().to_string());
        node.shell(&format!("cd {dir}; mkdir content; echo hello > content/note; truncate -s 32M disk.img"));
        let device = node.shell(&format!("losetup --find --show {dir}/disk.img"));
        let device = device.trim();
        // A device that is detached while it is open stays until it is closed, also when the test fails.
        let _open = std::fs::File::open(device).expect("the device");
        node.shell(&format!("losetup --detach {device}"));
        run(lab, "launch busybox c1");
        let add = format!("config device add c1 disk disk source={device} path=/srv shift=true");
        refused(lab, &add, "has none of the file systems");
        run(lab, "config device remove c1 disk");

        node.shell(&format!("mkfs.ext4 -q -d {dir}/content {device}"));
        run(lab, &add);
        sh(lab, "c1", "echo again >> /srv/note");
        run(lab, "restart c1");
        assert_eq!(sh(lab, "c1", "cat /srv/note"), "hello\nagain");
        run(lab, "config device remove c1 disk");
        assert_eq!(sh(lab, "c1", "ls /srv"), "");
        run(lab, &format!("{add} readonly=true"));
        let said = sh(lab, "c1", "busybox mount -o remount,rw /srv; echo x > /srv/note; true");
        assert!(said.contains("Read-only file system"), "{said}");
        run(lab, "config device set c1 disk readonly=false");
        assert_eq!(sh(lab, "c1", "echo x > /srv/note; cat /srv/note"), "x");
    });
}

/// incus#146: an interface of the machine was hurt.
#[test]
fn interfaces_and_their_limits_come_and_go_while_a_container_runs() {
    with_members(1, |lab| {
        let node = &lab.nodes[0];
        let device =
            |line: &str| node.run_ok(&["config", "device"].into_iter().chain(line.split(' ')).collect::<Vec<_>>());
        let links = || node.shell("ls /sys/class/net");
        let before = links();
        run(lab, "launch busybox c1");
        let init = init_of(lab, "c1");
        device("add c1 eth0 none");
        assert_eq!(sh(lab, "c1", "ls /sys/class/net"), "lo");
        refused(
            lab,
            "config device add c1 lan nic network=br7 host_name=eth0 limits.max=1Mbit",
            "already an interface",
        );
        device("remove c1 lan");
        assert!(links() == before && !node.shell("tc qdisc").contains("tbf"), "the machine's eth0 is as it was");
        run(lab, "config device add c1 lan nic nictype=bridged parent=br7 name=lan0 mtu=1400 hwaddr=02:00:00:00:00:07");
        assert_eq!(sh(lab, "c1", "cd /sys/class/net/lan0; cat mtu address"), "1400\n02:00:00:00:00:07");
        let address = lease(lab, "c1", "lan0");
        serve(node.pid(), "10.77.0.1:80");
        refused(lab, "config device set c1 lan limits.ingress=fast", "`fast` is not a rate");
        for keys in ["limits.ingress=8Mbit", "limits.ingress= limits.egress=8Mbit"] {
            device(&format!("set c1 lan {keys}"));
            // A busy machine only makes it slower.
            let begun = Instant::now();
            assert!(call(init, "10.77.0.1:80", &"x".repeat(400_000)).expect("an answer").starts_with(&address));
            assert!(begun.elapsed() > Duration::from_millis(300), "{keys}: {:?}", begun.elapsed());
            assert_eq!(node.shell("tc qdisc").matches("rate 8Mbit").count(), 1, "{keys}");
        }
        assert!(device("show c1 --format json").contains("limits.egress"));
        run(lab, "restart c1");
        assert!(node.shell("tc qdisc").contains("rate 8Mbit"));
        run(lab, "stop c1");
        assert_eq!(links(), before);
    });
}

#[test]
fn keys_that_do_nothing_are_told_as_long_as_they_are_set() {
    with_members(1, |lab| {
        let status = || lab.nodes[0].run_exit(&["status"], 0);
        run(lab, "profile device set default root limits.read=1MB");
        run(lab, "init busybox c1 --config limits.cpu.priority=3");
        assert!(status().contains("limits.cpu.priority, root.limits.read"), "{}", status());
        run(lab, "profile device unset default root limits.read");
        run(lab, "config unset c1 limits.cpu.priority");
        assert!(!status().contains("no effect"), "{}", status());
    });
}
