//! "Converged" means that the host agrees.

use super::{init_of, lease, sh, with_members};
use crate::interplay::{apply, submit};

#[test]
fn a_crash_loop_stops_a_rollout_is_not_converged_and_its_repair_restarts_only_what_the_plan_names() {
    with_members(1, |lab| {
        let site = |crash: &str| {
            let instance = |name| {
                format!("{{name: {name}, image: busybox, profiles: [default, app], state: running, restart: allow}}")
            };
            format!(
                "profiles: [{{name: app, config: {{environment.CRASH: '{crash}'}}}}]\ninstances: [{}, {}]",
                instance("a"),
                instance("b")
            )
        };
        apply(lab, &site(""), &[]);
        lab.write(
            "init",
            "#!/bin/sh\ntrap 'exit 0' USR2 PWR\n[ ! -e /crash ] || CRASH=2\nbusybox sleep ${CRASH:-9999} & wait $!\n",
        );
        lab.sh(0, "chmod 755 init; seedbed file push init a/sbin/init", &[]);
        let untouched = init_of(lab, "b");
        submit(lab, (4, "apply"), &site("1"), &["ended right after its start"]);
        apply(lab, &site(""), &["(1 restarted)", "restart: pending -> (none)"]);
        assert_eq!(init_of(lab, "b"), untouched);

        lab.sh(0, &format!("seedbed file push init a/crash; kill -9 {}", init_of(lab, "a")), &[]);
        lab.until("seedbed status | grep CrashLoop");
        lab.sh(4, "seedbed status", &["seedbed console a --show-log"]);
        lab.sh(0, "seedbed console a --show-log", &[]);
    });
}

#[test]
fn two_instances_exchange_their_addresses_in_one_apply_and_one_without_an_interface_waits_for_none() {
    with_members(1, |lab| {
        for [a, b] in [[10, 20], [20, 10]] {
            let instance = |name, last| {
                let nic = format!("{{type: nic, name: eth0, network: br9, ipv4.address: 10.9.0.{last}}}");
                format!("{{name: {name}, image: busybox, state: running, devices: {{eth0: {nic}}}}}")
            };
            let network = "networks: [{name: br9, config: {ipv4.address: 10.9.0.1/24}}]";
            apply(lab, &format!("{network}\ninstances: [{}, {}]", instance("a", a), instance("b", b)), &[]);
            assert_eq!(["a", "b"].map(|name| lease(lab, name, "eth0")), [a, b].map(|last| format!("10.9.0.{last}")));
        }
        let offline = "restart: allow, config: {environment.A: b}, devices: {eth0: {type: none}}";
        apply(lab, &format!("instances: [{{name: a, image: busybox, state: running, {offline}}}]"), &["1 restarted"]);
    });
}

#[test]
fn a_macvlan_interface_returns_after_its_parent_and_a_disk_becomes_recursive() {
    with_members(1, |lab| {
        let parent = "ip link add bond0 up type veth peer name far0";
        let site = |recursive| {
            let disk = format!("{{type: disk, source: /dev, path: /mnt, recursive: {recursive}}}");
            let nic = "{type: nic, name: lan, nictype: macvlan, parent: bond0}";
            format!("instances: [{{name: a, image: busybox, state: running, devices: {{lan: {nic}, d: {disk}}}}}]")
        };
        lab.sh(0, parent, &[]);
        for recursive in [true, false, true] {
            apply(lab, &site(recursive), &[]);
            assert_eq!(sh(lab, "a", "busybox ls /mnt/pts").contains("ptmx"), recursive);
        }
        lab.sh(0, &format!("ip link del bond0; {parent}"), &[]);
        // Any change makes the member check the container before its next resync.
        lab.sh(0, "seedbed config set a snapshots.expiry=1d; seedbed exec a -- busybox ip link show lan", &[]);
    });
}

#[test]
fn btrfs_keeps_inner_subvolumes_and_takes_no_volume_that_cannot_fit() {
    with_members(1, |lab| {
        let site = "storage_pools: [{name: tank, driver: btrfs, config: {size: 160MiB}}, {name: plain, driver: dir}]\n\
                    storage_volumes: [{name: v, pool: tank}, {name: big, pool: plain}]";
        apply(lab, site, &[]);
        let within = |pool: &str, volume: &str, script: &str| {
            let files = format!("$SEEDBED_DIR/storage-pools/{pool}/custom/default_{volume}/files");
            lab.sh(0, &format!("nsenter -m -t {} sh -ec \"cd {files}; {script}\"", lab.nodes[0].pid()), &[])
        };
        let nested = "mkdir d; btrfs subvolume create d/a; btrfs subvolume create 'd/a/b c'; echo deep >'d/a/b c/f'";
        within("tank", "v", &format!("{nested}; btrfs subvolume snapshot -r 'd/a/b c' frozen"));
        lab.sh(0, "seedbed storage volume snapshot tank v s1; seedbed storage volume copy tank/v tank/twin", &[]);
        within("tank", "v", "echo later >'d/a/b c/f'");
        lab.sh(0, "seedbed storage volume restore tank v s1; seedbed storage volume copy tank/v plain/far", &[]);
        for (pool, volume) in [("tank", "v"), ("tank", "twin"), ("plain", "far")] {
            assert_eq!(within(pool, volume, "cat 'd/a/b c/f' frozen/f"), "deep\ndeep\n", "{volume}");
            lab.sh(0, &format!("seedbed storage volume delete {pool} {volume}"), &[]);
        }
        within("plain", "big", "head -c 170M /dev/zero >f");
        submit(lab, (1, "apply"), "storage_volumes: [{name: big, pool: tank, renamed_from: plain/big}]", &["SB091"]);
        lab.sh(0, "seedbed storage delete tank", &[]);
    });
}
