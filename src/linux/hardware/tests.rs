//! Machines as trees of small files. What is read of them is compared in the form of LXD's API: `service/extensions.rs`
//! names these tests.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::*;
use crate::{Recorded, Tools};

/// A machine with these files and links. The links lead to paths of the same tree.
fn machine(files: &[(&str, &str)], links: &[(&str, &str)]) -> (TempDir, KernelFile) {
    let dir = tempfile::tempdir().expect("a directory");
    let place = |path: &str| {
        let path = dir.path().join(path);
        fs::create_dir_all(path.parent().expect("a directory above")).expect("directories");
        path
    };
    for (path, content) in files {
        fs::write(place(path), format!("{content}\n")).expect("a file");
    }
    for (path, target) in links {
        let target = place(target);
        if !target.exists() {
            fs::create_dir_all(&target).expect("a directory");
        }
        symlink(target, place(path)).expect("a link");
    }
    let top = KernelFile::top(dir.path());
    (dir, top)
}

const MEMORY: &str = "MemTotal: 1000 kB\nMemFree: 300 kB\nBuffers: 50 kB\nCached: 150 kB\nSwapTotal: 8 kB\n\
                      SwapFree: 4 kB\nShmem: 10 kB\nHugePages_Total: 4\nHugePages_Free: 1\nHugepagesize: 2048 kB";

fn thread(id: u64, numa_node: u64, thread: u64, is_usable: bool) -> Value {
    json!({"id": id, "numa_node": numa_node, "thread": thread, "online": is_usable, "isolated": !is_usable})
}

#[test]
fn processors_are_told_by_socket_core_and_thread() {
    let info = "processor : 0\nvendor_id : GenuineIntel\nmodel name : Xeon\n\nprocessor : 10\nmodel name : Other";
    let (_dir, top) = machine(
        &[
            ("proc/cpuinfo", info),
            ("sys/devices/system/cpu/isolated", "8-10"),
            ("sys/devices/system/cpu/cpufreq/boost", "1"),
            ("sys/devices/system/cpu/cpu0/topology/physical_package_id", "0"),
            ("sys/devices/system/cpu/cpu0/topology/core_id", "0"),
            ("sys/devices/system/cpu/cpu0/topology/die_id", "0"),
            ("sys/devices/system/cpu/cpu0/cache/index0/level", "1"),
            ("sys/devices/system/cpu/cpu0/cache/index0/type", "Data"),
            ("sys/devices/system/cpu/cpu0/cache/index0/size", "32K"),
            ("sys/devices/system/cpu/cpu0/cpufreq/cpuinfo_min_freq", "400000"),
            ("sys/devices/system/cpu/cpu0/cpufreq/cpuinfo_max_freq", "3500000"),
            ("sys/devices/system/cpu/cpu0/cpufreq/scaling_cur_freq", "1000000"),
            ("sys/devices/system/cpu/cpu0/node1/numastat", ""),
            ("sys/devices/system/cpu/cpu1/topology/physical_package_id", "0"),
            ("sys/devices/system/cpu/cpu1/topology/core_id", "0"),
            ("sys/devices/system/cpu/cpu1/online", "1"),
            ("sys/devices/system/cpu/cpu10/topology/physical_package_id", "1"),
            ("sys/devices/system/cpu/cpu10/topology/core_id", "3"),
            ("sys/devices/system/cpu/cpu10/topology/die_id", "2"),
            ("sys/devices/system/cpu/cpu10/online", "0"),
        ],
        &[],
    );
    let first = json!({
        "socket": 0, "name": "Xeon", "vendor": "GenuineIntel",
        "cache": [{"level": 1, "type": "Data", "size": 32768}],
        "frequency": 1000, "frequency_minimum": 400, "frequency_turbo": 3500,
        "cores": [{"core": 0, "die": 0, "frequency": 1000, "threads": [thread(0, 1, 0, true), thread(1, 0, 1, true)]}],
    });
    let second = json!({
        "socket": 1, "name": "Other",
        "cores": [{"core": 3, "die": 2, "threads": [thread(10, 0, 0, false)]}],
    });
    let expected = json!({"architecture": std::env::consts::ARCH, "total": 3, "sockets": [first, second]});
    assert_eq!(json!(processors::processors(&top)), expected);
}

#[test]
fn memory_is_told_in_all_and_by_node() {
    let node = "Node 0 MemTotal: 1000 kB\nNode 0 MemUsed: 700 kB\nNode 0 HugePages_Total: 4\nNode 0 HugePages_Free: 1";
    let (_dir, top) = machine(
        &[
            ("proc/meminfo", MEMORY),
            ("proc/loadavg", "0.50 0.25 0.10 2/345 678"),
            ("proc/uptime", "12.34 5.67"),
            // Two blocks of 1 MiB; one is switched off.
            ("sys/devices/system/memory/block_size_bytes", "100000"),
            ("sys/devices/system/memory/memory0/online", "1"),
            ("sys/devices/system/memory/memory1/online", "1"),
            ("sys/devices/system/memory/memory2/online", "0"),
            ("sys/devices/system/node/node0/meminfo", node),
        ],
        &[],
    );
    let expected = json!({
        "total": 2 << 20, "used": (2 << 20) - (500 << 10),
        "hugepages_total": 8 << 20, "hugepages_used": 6 << 20, "hugepages_size": 2 << 20,
        "nodes": [{
            "numa_node": 0, "total": 1000 << 10, "used": 700 << 10,
            "hugepages_total": 8 << 20, "hugepages_used": 6 << 20,
        }],
    });
    assert_eq!(json!(memory::memory(&top)), expected);
    let load = SystemLoad {
        uptime: 12,
        load_averages: vec![0.5, 0.25, 0.1],
        total_ram: 1000 << 10,
        free_ram: 300 << 10,
        shared_ram: 10 << 10,
        buffered_ram: 50 << 10,
        total_swap: 8 << 10,
        free_swap: 4 << 10,
        processes: 345,
    };
    assert_eq!(memory::load(&top), load);
}

/// A machine with a network card, one of its virtual functions, a graphics card and a network card on the USB bus.
fn machine_with_cards() -> (TempDir, KernelFile) {
    let names =
        "# names\n8086  Intel Corporation\n\t10fb  82599ES\n\t\t8086 0003  X520\n\t5916  HD Graphics 620\n8087  Other";
    machine(
        &[
            ("usr/share/misc/pci.ids", names),
            ("proc/sys/kernel/osrelease", "6.1.0"),
            ("sys/class/net/lo/address", "00:00:00:00:00:00"),
            ("sys/devices/pci0/0000:00:03.0/class", "0x020000"),
            ("sys/devices/pci0/0000:00:03.0/vendor", "0x8086"),
            ("sys/devices/pci0/0000:00:03.0/device", "0x10fb"),
            ("sys/devices/pci0/0000:00:03.0/numa_node", "-1"),
            ("sys/devices/pci0/0000:00:03.0/sriov_numvfs", "1"),
            ("sys/devices/pci0/0000:00:03.0/sriov_totalvfs", "63"),
            ("sys/devices/pci0/0000:00:03.0/net/eth0/address", "00:16:3e:00:00:01"),
            ("sys/devices/pci0/0000:00:03.0/net/eth0/type", "1"),
            ("sys/devices/pci0/0000:00:03.0/net/eth0/carrier", "1"),
            ("sys/devices/pci0/0000:00:03.0/net/eth0/speed", "10000"),
            ("sys/devices/pci0/0000:00:03.0/net/eth0/duplex", "full"),
            ("sys/devices/pci0/0000:00:10.0/class", "0x020000"),
            ("sys/devices/pci0/0000:00:10.0/vendor", "0x8086"),
            ("sys/devices/pci0/0000:00:10.0/device", "0x10ed"),
            ("sys/devices/pci0/0000:00:02.0/class", "0x030000"),
            ("sys/devices/pci0/0000:00:02.0/vendor", "0x8086"),
            ("sys/devices/pci0/0000:00:02.0/device", "0x5916"),
            ("sys/devices/pci0/0000:00:02.0/numa_node", "1"),
            ("sys/devices/pci0/0000:00:02.0/drm/card0/dev", "226:0"),
            ("sys/devices/pci0/0000:00:02.0/drm/renderD128/dev", "226:128"),
            ("sys/devices/pci0/0000:00:14.0/usb3/3-1/busnum", "3"),
            ("sys/devices/pci0/0000:00:14.0/usb3/3-1/devnum", "5"),
            ("sys/devices/pci0/0000:00:14.0/usb3/3-1/3-1:1.0/net/usb0/type", "1"),
        ],
        &[
            ("sys/class/net/eth0/device", "sys/devices/pci0/0000:00:03.0"),
            ("sys/class/net/usb0/device", "sys/devices/pci0/0000:00:14.0/usb3/3-1/3-1:1.0"),
            ("sys/class/drm/card0/device", "sys/devices/pci0/0000:00:02.0"),
            ("sys/bus/pci/devices/0000:00:03.0", "sys/devices/pci0/0000:00:03.0"),
            ("sys/bus/pci/devices/0000:00:10.0", "sys/devices/pci0/0000:00:10.0"),
            ("sys/devices/pci0/0000:00:02.0/subsystem", "sys/bus/pci"),
            ("sys/devices/pci0/0000:00:03.0/subsystem", "sys/bus/pci"),
            ("sys/devices/pci0/0000:00:03.0/driver", "sys/bus/pci/drivers/ixgbe"),
            ("sys/devices/pci0/0000:00:10.0/subsystem", "sys/bus/pci"),
            ("sys/devices/pci0/0000:00:10.0/physfn", "sys/devices/pci0/0000:00:03.0"),
            ("sys/devices/pci0/0000:00:14.0/usb3/3-1/3-1:1.0/subsystem", "sys/bus/usb"),
        ],
    )
}

#[test]
fn network_cards_have_their_ports_and_virtual_functions() {
    let (_dir, top) = machine_with_cards();
    let port = json!({
        "id": "eth0", "address": "00:16:3e:00:00:01", "port": 0, "protocol": "ethernet", "link_detected": true,
        "link_speed": 10000, "link_duplex": "full",
    });
    let function = json!({
        "numa_node": 0, "pci_address": "0000:00:10.0", "vendor": "Intel Corporation", "vendor_id": "8086",
        "product_id": "10ed",
    });
    let card = json!({
        "driver": "ixgbe", "driver_version": "6.1.0", "numa_node": 0, "pci_address": "0000:00:03.0",
        "vendor": "Intel Corporation", "vendor_id": "8086", "product": "82599ES", "product_id": "10fb",
        "ports": [port], "sriov": {"current_vfs": 1, "maximum_vfs": 63, "vfs": [function]},
    });
    let on_usb = json!({
        "numa_node": 0, "usb_address": "3:5",
        "ports": [{"id": "usb0", "port": 0, "protocol": "ethernet", "link_detected": false}],
    });
    assert_eq!(json!(cards::network_cards(&top)), json!({"cards": [on_usb, card], "total": 3}));
}

#[test]
fn graphics_cards_have_their_device_files_and_numa_nodes() {
    let (_dir, top) = machine_with_cards();
    let card = json!({
        "numa_node": 1, "pci_address": "0000:00:02.0", "vendor": "Intel Corporation", "vendor_id": "8086",
        "product": "HD Graphics 620", "product_id": "5916",
        "drm": {
            "id": 0, "card_name": "card0", "card_device": "226:0",
            "render_name": "renderD128", "render_device": "226:128",
        },
    });
    assert_eq!(json!(cards::graphics_cards(&top)), json!({"cards": [card], "total": 1}));
}

#[test]
fn disks_have_their_partitions_names_and_addresses() {
    let udev = "N:sda\nE:ID_ATA_SATA=1\nE:ID_REVISION=2.1\nE:ID_SERIAL=long\nE:ID_SERIAL_SHORT=S1\n\
                E:ID_ATA_ROTATION_RATE_RPM=7200";
    let (_dir, top) = machine(
        &[
            ("dev/sda", ""),
            ("run/udev/data/b8:0", udev),
            ("sys/class/block/loop0/dev", "7:0"),
            ("sys/class/block/sda/dev", "8:0"),
            ("sys/class/block/sda/size", "2048"),
            ("sys/class/block/sda/ro", "0"),
            ("sys/class/block/sda/wwid", "naa.5"),
            ("sys/class/block/sda/queue/physical_block_size", "4096"),
            ("sys/class/block/sda/sda1/partition", "1"),
            ("sys/class/block/sda/sda1/dev", "8:1"),
            ("sys/class/block/sda/sda1/size", "1024"),
            ("sys/class/block/sda/sda1/ro", "1"),
            ("sys/class/block/sda1/partition", "1"),
            ("sys/class/block/vda/dev", "254:0"),
            ("sys/class/block/vda/size", "1"),
            ("sys/devices/pci0/ata1/0:0:0:0/model", "SSD 1  "),
        ],
        &[
            ("dev/disk/by-id/ata-SSD", "dev/sda"),
            ("dev/disk/by-path/pci-ata-1", "dev/sda"),
            ("sys/class/block/sda/device", "sys/devices/pci0/ata1/0:0:0:0"),
            ("sys/devices/pci0/ata1/0:0:0:0/subsystem", "sys/bus/scsi"),
            ("sys/class/block/vda/device", "sys/devices/pci0/0000:00:06.0/virtio1"),
            ("sys/devices/pci0/0000:00:06.0/virtio1/subsystem", "sys/bus/virtio"),
            ("sys/devices/pci0/0000:00:06.0/subsystem", "sys/bus/pci"),
        ],
    );
    let sata = json!({
        "id": "sda", "device": "8:0", "model": "SSD 1", "type": "sata", "read_only": false, "size": 1 << 20,
        "removable": false, "wwn": "naa.5", "numa_node": 0, "device_path": "pci-ata-1", "block_size": 4096,
        "firmware_version": "2.1", "rpm": 7200, "serial": "S1", "device_id": "ata-SSD",
        "partitions": [{"id": "sda1", "device": "8:1", "read_only": true, "size": 1 << 19, "partition": 1}],
    });
    let virtio = json!({
        "id": "vda", "device": "254:0", "type": "virtio", "read_only": false, "size": 512, "removable": false,
        "numa_node": 0, "block_size": 0, "rpm": 0, "device_id": "", "partitions": [], "pci_address": "0000:00:06.0",
    });
    assert_eq!(json!(disks::disks(&top)), json!({"disks": [sata, virtio], "total": 3}));
}

#[tokio::test]
async fn the_machine_is_described_by_its_firmware() {
    let (dir, _top) = machine(
        &[
            ("proc/meminfo", MEMORY),
            ("sys/class/dmi/id/sys_vendor", "QEMU"),
            ("sys/class/dmi/id/bios_version", "1.16"),
            ("sys/class/dmi/id/chassis_type", "23"),
        ],
        &[],
    );
    for (runner, expected) in [
        (Recorded::default().answer(1, "", "").answer(0, "", ""), "virtual-machine"),
        (Recorded::default().answer(1, "", "").answer(1, "", ""), "physical"),
        (Recorded::default().missing(), "unknown"),
    ] {
        let hardware = LinuxHardware::new(dir.path(), Arc::new(runner));
        // The program runs once.
        for _ in 0..2 {
            let system = json!(hardware.resources().await.expect("resources").system);
            assert_eq!((&system["type"], &system["vendor"]), (&json!(expected), &json!("QEMU")));
            assert_eq!(system["firmware"]["version"], "1.16");
            assert_eq!(system["chassis"]["type"], "Rack Mount Chassis");
        }
    }
}

#[tokio::test]
async fn this_machine_has_processors_and_memory() {
    let hardware = LinuxHardware::new(Path::new("/"), Arc::new(Tools));
    let resources = hardware.resources().await.expect("resources");
    assert!(resources.cpu.total > 0 && resources.memory.total > resources.memory.used, "{resources:?}");
    let load = hardware.load().await.expect("its load");
    assert!(load.uptime > 0 && load.load_averages.len() == 3 && load.processes > 0, "{load:?}");
    let nowhere = LinuxHardware::new("/nowhere", Arc::new(Tools));
    assert_eq!(nowhere.load().await.expect_err("there is no such machine").reason, "Missing");
}
