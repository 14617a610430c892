"""The halt and the boot of the machine, and restarts of the daemon."""

import json

from lab import GuestTest, until

# Notes in a file of the machine when it is asked to stop, and when it has. With /stubborn it goes on.
INIT = """#!/bin/sh
read -r name < /proc/sys/kernel/hostname
trap 'echo $name begins >> /log; sleep 2; [ -e /stubborn ] || { echo $name ends >> /log; exit; }' USR2 PWR
while :; do sleep 1000 & wait $!; done
"""


class Boot(GuestTest):
    def running(self) -> list[str]:
        instances = json.loads(self.guest.run("seedbed waitready -q; seedbed list --format json"))
        return sorted(instance["name"] for instance in instances if instance["status"] == "Running")

    def create(self, name: str, options: str = "") -> None:
        self.addCleanup(self.guest.attempt, f"seedbed delete --force {name}")
        script = f"""
            seedbed launch --stopped busybox {name} {options}
            root=/var/lib/seedbed/storage-pools/local/containers/{name}/rootfs
            rm $root/sbin/init; cat > $root/sbin/init; chmod 755 $root/sbin/init
            install -m 666 /dev/null /srv/halt.log.new; mv -n /srv/halt.log.new /srv/halt.log
            seedbed config device add {name} log disk source=/srv/halt.log path=/log
        """
        self.guest.run(script, INIT)

    def setUp(self) -> None:
        self.addCleanup(self.guest.attempt, "rm -f /srv/halt.log*")

    def test_a_reboot_stops_containers_in_order_and_starts_what_ran(self) -> None:
        run = self.guest.run
        self.create("web", "--config boot.stop.priority=5 --config boot.host_shutdown_timeout=8")
        self.create("db")
        self.create("broken", "--config boot.stop.priority=-1")
        self.create("off")
        run("seedbed start web db broken; seedbed exec web -- sh -c 'echo > /stubborn'")
        init = "/var/lib/seedbed/storage-pools/local/containers/broken/rootfs/sbin/init"
        run(f"mv {init} {init}.away")
        audited = run("seedbed audit list --format json")
        console_bytes = self.guest.console.stat().st_size

        self.guest.reboot()

        order = ["web begins", "db begins", "db ends", "broken begins", "broken ends"]
        self.assertEqual(run("cat /srv/halt.log").splitlines(), order)
        self.assertNotIn(b"Waiting for process", self.guest.console.read_bytes()[console_bytes:])
        self.assertNotRegex(run("journalctl --boot -1 --unit 'seedbed*'"), "timed out|Failed with result")
        until("what ran", lambda: self.running() == ["db", "web"])
        until("the failed start in the status", lambda: "/sbin/init" in self.guest.attempt("seedbed status").stdout)
        run(f"mv {init}.away {init}")
        until("the next attempt", lambda: self.running() == ["broken", "db", "web"])
        until("a clean status", lambda: self.guest.succeeds("seedbed status && seedbed drift"))
        self.assertNotIn("drifted", run("seedbed status"))
        self.assertEqual(run("seedbed audit list --format json"), audited)

    def test_only_the_unit_of_the_containers_stops_them(self) -> None:
        run = self.guest.run
        self.create("db")
        run("seedbed start db")
        processes = "cat /var/lib/seedbed/containers/db/run"
        before = run(processes)
        run("systemctl restart seedbed; systemctl stop seedbed; systemctl start seedbed")
        self.assertEqual((self.running(), run(processes), run("cat /srv/halt.log")), (["db"], before, ""))

        run("systemctl stop seedbed-containers")
        self.assertEqual(run("cat /srv/halt.log"), "db begins\ndb ends")
        self.assertFalse(self.guest.succeeds("systemctl is-active seedbed"))
        run("systemctl start seedbed")
        until("the container", lambda: self.running() == ["db"])

    def test_what_ran_is_started_after_a_hard_reset(self) -> None:
        self.launch("busybox", "survivor")
        self.guest.run("sync")
        self.guest.reset()
        until("the container", lambda: self.running() == ["survivor"])
        until("a clean status", lambda: self.guest.succeeds("seedbed status && seedbed drift"))
        self.assertNotIn("drifted", self.guest.run("seedbed status"))
