//! A whole distribution: Debian 12 with systemd, from the server of the tests. `make debian` builds its root, and runs this.

use super::{TIMEOUT, with_site};
use crate::lab::wait_for;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/target/debian-12.squashfs");

#[test]
#[ignore = "needs a root of Debian: make debian"]
fn debian_12_boots_with_systemd_gets_an_address_reboots_and_halts() {
    with_site(3, "linux", |site| {
        site.script("cp \"$1\" root.squashfs", ROOT);
        site.publish("debian/12", "20260101");
        site.ok(0, "seedbed launch images:debian/12 d1 --target node2", "d1 is running on node2");
        let says = |line: &str, text: &str| wait_for(line, TIMEOUT, || site.run(2, line).contains(text));
        let has_booted = || {
            says("lxc exec d1 -- systemctl is-active multi-user.target", "exit 0");
            site.ok(2, "lxc exec d1 -- sh -c 'systemctl --failed; systemctl is-system-running --wait'", "running");
            says("lxc list d1 --format csv --columns 4", "10.77.0.");
        };
        has_booted();
        site.ok(0, "lxc exec d1 -- cat /proc/1/comm /proc/sys/kernel/hostname /etc/debian_version", "systemd\nd1\n12.");
        // The program may be ended before it has told its exit code.
        site.run(0, "lxc exec d1 -- sh -c 'touch /run/before /before; reboot'");
        says("lxc exec d1 -- test -e /before -a ! -e /run/before", "exit 0");
        has_booted();
        site.ok(0, "lxc stop d1 --timeout 60", "");
        site.ok(0, "lxc delete d1", "");
    });
}
