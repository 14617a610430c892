//! Privileged containers, `raw.*`, limits and parameters of the kernel, device nodes, and interfaces without a bridge.

use std::os::unix::fs::MetadataExt as _;

use super::{call, init_of, refused, run, serve, sh, with_members};
use crate::lab::Lab;

fn owner_of_init(lab: &Lab, name: &str) -> u32 {
    std::fs::metadata(format!("/proc/{}", init_of(lab, name))).expect("it runs").uid()
}

/// The status while an instance needs a restart.
fn status(lab: &Lab) -> String {
    lab.nodes[0].run_exit(&["status"], 4)
}

/// Whether a container may open a character device of which it makes a node itself.
fn may_open(lab: &Lab, name: &str, numbers: &str) -> bool {
    sh(
        lab,
        name,
        &format!(
            "busybox rm -f /dev/n; busybox mknod /dev/n c {numbers}; busybox head -c 0 /dev/n 2>/dev/null && echo yes; true"
        ),
    ) == "yes"
}

#[test]
fn a_container_becomes_privileged_and_unprivileged_again_and_keeps_its_files() {
    with_members(1, |lab| {
        run(lab, "storage volume create data home");
        run(lab, "launch busybox c1");
        run(lab, "storage volume attach data home c1 /srv");
        sh(lab, "c1", "echo a > /a; echo b > /srv/b; busybox chown 7:8 /a /srv/b");
        let owners = || sh(lab, "c1", "busybox stat -c %u:%g /a /srv/b /bin | busybox xargs");
        run(lab, "config set c1 security.privileged=true");
        assert!(status(lab).contains("a restart is needed for security.privileged"), "{}", status(lab));
        let before = owner_of_init(lab, "c1");
        run(lab, "launch busybox c2");
        assert_ne!(owner_of_init(lab, "c2"), before, "it still runs with those numbers");

        run(lab, "restart --force c1");
        assert_eq!((owner_of_init(lab, "c1"), owners().as_str()), (0, "7:8 7:8 0:0"));
        assert!(may_open(lab, "c1", "1 5") && !may_open(lab, "c1", "1 11"), "only the usual devices");
        assert_eq!(
            sh(lab, "c1", "busybox touch /proc/sys/vm/swappiness /dev/lxd/mine 2>&1 | busybox grep -c Read-only"),
            "2"
        );
        run(lab, &format!("file push {} c1/pushed --uid 9", lab.write("pushed", "")));
        assert_eq!(sh(lab, "c1", "busybox stat -c %u /pushed"), "9");
        run(lab, "config device add c1 web proxy listen=tcp:127.0.0.1:8080 connect=tcp:127.0.0.1:80");
        serve(init_of(lab, "c1"), "127.0.0.1:80");
        assert_eq!(call(lab.nodes[0].pid(), "127.0.0.1:8080", "hello").expect("an answer"), "127.0.0.1 hello");

        run(lab, "config set c1 security.privileged=false security.idmap.size=200000");
        run(lab, "restart --force c1");
        assert!(owner_of_init(lab, "c1") > 0 && owners() == "7:8 7:8 0:0");
        assert_eq!(sh(lab, "c1", "busybox chown 150000 /a; busybox stat -c %u /a"), "150000");
        run(lab, "delete --force c1 c2");
    });
}

#[test]
fn the_options_of_a_start_take_effect_with_the_next_one() {
    with_members(1, |lab| {
        run(lab, "launch busybox c1");
        let raw = lab.write("raw", "# a comment\n\n  lxc.environment = RAW=yes\n");
        run(lab, &format!("config set c1 raw.lxc=\"$(cat {raw})\""));
        run(lab, "config set c1 limits.kernel.nofile=3000 linux.sysctl.net.ipv4.ip_default_ttl=77");
        assert!(status(lab).contains("needed for limits.kernel, linux.sysctl, raw.lxc"), "{}", status(lab));
        run(lab, "restart --force c1");
        let seen = sh(lab, "c1", "cat /proc/1/limits /proc/1/environ /proc/sys/net/ipv4/ip_default_ttl");
        assert!(seen.contains(" 3000 ") && seen.contains("RAW=yes") && seen.ends_with("77"), "{seen}");
        assert!(!lab.nodes[0].run_ok(&["status"]).contains("restart is needed"));

        refused(lab, "config set c1 raw.lxc=lxc.cap.dorp=", "liblxc has no key `lxc.cap.dorp`");
        let policy = lab.write("policy", "2\ndenylist\n[all]\nmkdir errno 1\nmkdirat errno 1\n");
        run(lab, &format!("config set c1 raw.seccomp=\"$(cat {policy})\""));
        run(lab, "restart --force c1");
        refused(lab, "exec c1 -- busybox mkdir /new", "Operation not permitted");

        run(lab, "stop --force c1");
        // The value is the present one, so nothing would change if this were allowed.
        let now = std::fs::read_to_string("/proc/sys/vm/swappiness").expect("a parameter");
        run(lab, &format!("init busybox c2 -c linux.sysctl.vm.swappiness={}", now.trim()));
        refused(lab, "start c2", "swappiness");
        run(lab, "delete --force c2");
        run(lab, "config set c1 linux.kernel_modules=no_such_module");
        refused(lab, "start c1", "no_such_module");
        run(lab, "delete --force c1");
    });
}

#[test]
fn device_nodes_come_and_go_while_a_container_runs() {
    with_members(1, |lab| {
        for privileged in [false, true] {
            run(lab, &format!("launch busybox c1 -c security.privileged={privileged}"));
            run(lab, "config device add c1 log unix-char source=/dev/kmsg path=/dev/of/host uid=7 mode=0600");
            run(lab, "config device add c1 zero unix-char path=/zeros major=1 minor=5");
            run(lab, "config device add c1 loop unix-block path=/dev/disk major=7 minor=200 required=false");
            let seen = || {
                sh(
                    lab,
                    "c1",
                    "busybox stat -c \"%F %t:%T %u %a\" /dev/of/host /dev/disk; busybox head -c 3 /zeros | busybox wc -c",
                )
            };
            let expected = "character special file 1:b 7 600\nblock special file 7:c8 0 660\n3";
            assert_eq!((seen().as_str(), privileged && may_open(lab, "c1", "1 11")), (expected, privileged));
            run(lab, "restart --force c1");
            assert_eq!((seen().as_str(), privileged && may_open(lab, "c1", "1 11")), (expected, privileged));

            run(lab, "config device remove c1 log zero");
            assert_eq!(sh(lab, "c1", "test -c /dev/of/host || echo gone"), "gone");
            assert!(!privileged || may_open(lab, "c1", "1 5") && !may_open(lab, "c1", "1 11"));
            refused(lab, "config device add c1 none unix-char source=/dev/no-such", "/dev/no-such");
            run(lab, "config device set c1 none required=false");
            refused(lab, "config device add c1 misplaced unix-char source=/dev/kmsg path=/etc", "misplaced");
            run(lab, "config device remove c1 misplaced");
            assert!(!privileged || !may_open(lab, "c1", "1 11"), "a failed device has left its permission");
            run(lab, "delete --force c1");
        }
    });
}

#[test]
fn a_point_to_point_interface_reaches_its_machine() {
    with_members(1, |lab| {
        run(lab, "launch busybox c1");
        run(lab, "config device add c1 link nic nictype=p2p name=link0 host_name=to-c1 mtu=1400");
        for _plugged_and_started in 0..2 {
            lab.nodes[0].shell("ip address add 192.0.2.1/30 dev to-c1");
            assert_eq!(
                sh(lab, "c1", "busybox ip address add 192.0.2.2/30 dev link0; cat /sys/class/net/link0/mtu"),
                "1400"
            );
            serve(init_of(lab, "c1"), "192.0.2.2:80");
            assert_eq!(call(lab.nodes[0].pid(), "192.0.2.2:80", "hello").expect("an answer"), "192.0.2.1 hello");
            run(lab, "restart --force c1");
        }
        run(lab, "delete --force c1");
    });
}

#[test]
fn a_device_that_is_plugged_in_again_reaches_its_container() {
    with_members(1, |lab| {
        let links = tempfile::tempdir_in("/dev/shm").expect("a directory below /dev");
        let stick = links.path().join("stick").display().to_string();
        run(lab, "launch busybox c1");
        run(lab, &format!("config device add c1 radio unix-char source={stick} path=/dev/radio required=false"));
        for (device, minor) in [("zero", "5"), ("full", "7")] {
            lab.sh(0, &format!("ln -sfn /dev/{device} {stick}"), &[]);
            // Any change makes the member look at once.
            run(lab, &format!("config set c1 user.stick={device}"));
            assert_eq!(sh(lab, "c1", "busybox stat -c %T /dev/radio"), minor);
        }
        run(lab, "delete --force c1");
    });
}

#[test]
fn an_apply_does_not_stop_a_container_that_could_not_start_again() {
    with_members(1, |lab| {
        let apply = |config: &str| {
            let text = format!(
                "instances: [{{name: c1, image: busybox, state: running, restart: allow, config: {{{config}}}}}]"
            );
            format!("seedbed apply {}", lab.write("c1.yaml", &text))
        };
        lab.sh(0, &apply(""), &[]);
        let (init, reserved) = (init_of(lab, "c1"), owner_of_init(lab, "c1") + 100_000);
        lab.sh(0, &format!("! {}", apply(&format!("raw.idmap: both {reserved} 1000"))), &["reserved for containers"]);
        assert_eq!(init_of(lab, "c1"), init);
        lab.sh(0, &apply(""), &[]);
        run(lab, "delete --force c1");
    });
}
