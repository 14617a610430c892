//! Disk filters on real block devices. The daemons see no disk of this machine, only loop devices of the test.

use std::fs;
use std::os::unix::fs::{FileExt as _, symlink};
use std::path::Path;
use std::process::Command;

use tempfile::NamedTempFile;

use super::{form, get, run, says, token, with_machines};
use crate::lab::{Node, can_run};
use seedbed_test_support::skip;

/// No real disk has this model.
const MODEL: &str = "seedbed-test";

/// A loop device on a sparse file. It is detached with its value.
struct LoopDevice {
    path: String,
    _file: NamedTempFile,
}

impl LoopDevice {
    fn attach(size_mib: u64, options: &[&str]) -> Self {
        let file = NamedTempFile::new().expect("a file");
        file.as_file().set_len(size_mib << 20).expect("its size");
        let path = output(Command::new("losetup").args(["--find", "--show"]).args(options).arg(file.path()));
        Self { path, _file: file }
    }

    /// Writes a DOS partition table with one partition, of which the kernel is not told.
    fn partition(&self) {
        let device = fs::File::options().write(true).open(&self.path).expect("the device");
        device.write_all_at(&[0, 0, 0, 0, 0x83, 0, 0, 0, 0, 8, 0, 0, 0, 8, 0, 0], 446).expect("an entry");
        device.write_all_at(&[0x55, 0xaa], 510).and_then(|()| device.sync_all()).expect("the signature");
    }

    fn probe(&self, tag: &str) -> String {
        output(Command::new("blkid").args(["-p", "-o", "value", "-s", tag]).arg(&self.path))
    }

    /// Lists it as a disk: with the kernel's own attributes, and the `device` that loop devices lack.
    fn list_in(&self, class: &Path) {
        let name = self.path.trim_start_matches("/dev/");
        let entry = class.join(name);
        fs::create_dir_all(entry.join("device")).expect("a directory");
        fs::write(entry.join("device/model"), MODEL).expect("a model");
        for attribute in ["dev", "size", "ro", "removable", "queue"] {
            symlink(format!("/sys/block/{name}/{attribute}"), entry.join(attribute)).expect("a link");
        }
    }
}

impl Drop for LoopDevice {
    fn drop(&mut self) {
        let _ = Command::new("losetup").arg("--detach").arg(&self.path).status();
    }
}

fn output(command: &mut Command) -> String {
    let out = command.output().expect("it starts");
    assert!(out.status.success(), "{command:?}: {out:?}");
    String::from_utf8_lossy(&out.stdout).trim().to_owned()
}

/// Starts a daemon that has these disks and no others. It has a mount namespace of its own.
fn start_with_disks(node: &mut Node, disks: &[&LoopDevice]) {
    let class = node.state_dir.with_extension("block");
    disks.iter().for_each(|disk| disk.list_in(&class));
    let line = format!("mount --bind {} /sys/class/block && exec \"$@\"", class.display());
    node.start_as(&["sh", "-c", line.as_str(), "sh"], &[]);
    node.wait_ready();
    assert_eq!(get(node, "resources")["storage"]["total"], disks.len());
}

#[test]
fn a_filter_takes_the_smallest_empty_device_and_spares_those_with_data() {
    if !can_run() {
        return;
    }
    if !Path::new("/dev/loop-control").exists() || Command::new("mkfs.btrfs").arg("--version").output().is_err() {
        return skip("loop devices and the Debian package btrfs-progs are needed");
    }
    // They outlive the daemons, which must never find another test's device under one of these names.
    let [small, formatted, partitioned, large, fitting, late] =
        [150, 210, 220, 400, 300, 300].map(|size_mib| LoopDevice::attach(size_mib, &[]));
    let read_only = LoopDevice::attach(230, &["--read-only"]);
    output(Command::new("mkfs.ext4").arg("-q").arg(&formatted.path));
    partitioned.partition();
    with_machines(2, |lab| {
        start_with_disks(&mut lab.nodes[0], &[&small, &formatted, &partitioned, &read_only, &large, &fitting]);
        start_with_disks(&mut lab.nodes[1], &[&formatted, &partitioned, &fitting]);
        form(lab, 1);
        let (one, two) = (&lab.nodes[0], &lab.nodes[1]);
        let rule = format!("{{source: {{find: 'size > 200MiB && model == {MODEL}'}}}}");
        let pools = format!("storage_pools: [{{name: fast, driver: btrfs, members: {{'*': {rule}}}}}]");
        run(one, &format!("apply {}", lab.write("pools.yaml", &pools)));
        assert_eq!(run(one, "storage get fast volatile.initial_source --target node1"), fitting.path);

        let join = format!("cluster join {}", token(lab, "node2"));
        for cause in ["ext4", "dos partition table", "is in use"] {
            says(two, &join, 1, cause);
        }
        late.list_in(&two.state_dir.with_extension("block"));
        run(two, &join);
        run(two, "storage volume create fast home --target node2");
        assert_eq!([fitting.probe("LABEL"), late.probe("LABEL")], ["fast", "fast"]);
        assert_eq!([formatted.probe("TYPE"), partitioned.probe("PTTYPE")], ["ext4", "dos"]);
    });
}
