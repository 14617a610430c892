"""The main job on three machines: LXD's clustering document as it is printed, and the README's first manifest.

Each test prints the commands and what they answer.
"""

import json
import re
import unittest
from concurrent.futures import ThreadPoolExecutor

import mirror
from lab import ADDRESSES, REPOSITORY, Guest, Lan, until

SEED = REPOSITORY / "tests/cluster/seed"

WORKLOAD = """
networks:
- {name: br0, type: bridge, config: {ipv4.address: 10.77.0.1/24, ipv4.nat: true, ipv6.address: none}}
storage_volumes:
- {name: home, pool: data, config: {size: 1GiB}, members: {node2: {}}}
instances:
- name: web
  image: cloud
  state: running
  members: {node2: {}}
  config:
    cloud-init.user-data: |
      #cloud-config
      users: [{name: alice}]
      ssh_genkeytypes: [ed25519]
      locale: false
  devices:
    eth0: {type: nic, name: eth0, network: br0}
    home: {type: disk, pool: data, source: home, path: /home}
"""


class ThreeMachines(unittest.TestCase):
    def setUp(self):
        # In real time, an emulated member that sends an image misses its heartbeats.
        self.lan = Lan(clock_rate=0.2)
        self.addCleanup(self.lan.remove)
        self.guests = [Guest(self.lan, name, processors=1) for name in ADDRESSES]
        with ThreadPoolExecutor() as threads:
            list(threads.map(self.prepare, self.guests))

    def prepare(self, guest):
        guest.power_on()
        guest.wait()
        guest.run("for disk in /dev/vdb /dev/vdc; do echo , | sfdisk -q $disk; done; udevadm settle")
        # A member encrypts the images that it sends on the thread of Raft. An emulated processor never fills a large
        # socket buffer, so that thread would not pause for heartbeats.
        guest.run("echo 'net.ipv4.tcp_wmem = 4096 16384 16384' >/etc/sysctl.d/emulation.conf; sysctl -q --system")
        # With one worker thread, a member that hashes an image answers its liveness probes too late.
        guest.run("echo TOKIO_WORKER_THREADS=4 >/etc/default/seedbed")
        guest.install()

    def type(self, guest, command, stdin="", fails=False):
        """Runs a command as an operator would, and returns all that it prints."""
        done = guest.attempt(f"exec 2>&1; {command}", stdin)
        print(f"{guest.name}# {command}\n{done.stdout}", end="", flush=True)
        if (done.returncode != 0) != fails:
            for each in self.guests:
                print(each.attempt("journalctl --unit seedbed --lines 30 --output short-precise").stdout, flush=True)
        self.assertEqual(done.returncode != 0, fails, f"exit code {done.returncode} of `{command}`")
        return done.stdout

    def state_of(self, asked, member):
        done = asked.attempt(f"lxc query /1.0/cluster/members/{member}")
        return done.returncode == 0 and json.loads(done.stdout)["status"]


class FoundingDocument(ThreeMachines):
    def test_every_file_and_command_works_as_printed(self):
        self.enterContext(mirror.serving(self.lan))
        for guest in self.guests:
            mirror.trust(guest)
            guest.run("rm -rf /var/lib/lxd; ln -s seedbed /var/lib/lxd")
        self.form()
        self.containers()
        self.pools()
        self.volumes_and_networks()
        self.offline_and_removal()

    def form(self):
        one, two, three = self.guests
        one.run("cat >bootstrap.yaml", (SEED / "bootstrap.yaml").read_text())
        self.type(one, "cat bootstrap.yaml | lxd init --preseed")
        certificate = one.run(r"sed ':a;N;$!ba;s/\n/\n\n/g' /var/lib/lxd/server.crt")
        join = re.sub("(?s)-----BEGIN.*END CERTIFICATE-----", lambda _: certificate, (SEED / "join.yaml").read_text())
        for guest in [two, three]:
            guest.run("cat >join.yaml", join.replace("node2", guest.name).replace(two.address, guest.address))
            self.type(guest, "cat join.yaml | lxd init --preseed")
        self.assertEqual(self.type(three, "lxc cluster list").count("ONLINE"), 3)
        self.assertIn("status: Online", self.type(one, "lxc cluster show node2"))

    def containers(self):
        one = self.guests[0]
        self.type(one, "lxc launch --target node2 ubuntu:16.04 xenial --quiet </dev/null")
        until("a lease", lambda: "192.168.100." in one.run("lxc list"))
        self.assertRegex(self.type(one, "lxc list"), r"xenial .* RUNNING .* node2")
        self.assertIn("etc", self.type(one, "lxc exec xenial ls /").split())
        # The document has this line last, and in an order of words that `lxc` does not take.
        self.assertIn("xenial", self.type(one, "seedbed file pull xenial/etc/hosts . && cat hosts"))
        self.type(one, "lxc stop xenial")
        self.type(one, "lxc delete xenial")

    def pools(self):
        one, two, three = self.guests
        self.type(one, "lxc storage create --target node1 data zfs source=/dev/vdb1")
        self.type(one, "lxc storage create --target node2 data zfs source=/dev/vdc1")
        self.assertRegex(self.type(one, "lxc storage list"), r"data .* PENDING")
        self.assertIn("node3", self.type(one, "lxc storage create data zfs", fails=True))
        self.type(one, "lxc storage create --target node3 data zfs source=/dev/vdb1")
        self.type(one, "lxc storage create data zfs")
        self.assertIn("vdc1", two.run("zpool status data"))
        # A move between two zfs pools takes the snapshots along as ZFS has them.
        one.import_image("busybox")
        self.type(one, "lxc launch busybox c1 --storage data --target node2 --quiet </dev/null")
        for text in ["early", "late"]:
            one.run(f"lxc exec c1 -- sh -c 'echo {text} >/root/file'; lxc snapshot c1 {text}")
        self.type(one, "lxc restore c1 early")
        self.type(one, "lxc copy c1 c2 --target node1 --quiet")
        self.type(one, "lxc copy c1 c3 --target node3 --storage default --quiet")
        identities = "zfs list -H -t snapshot -o guid -s guid -r data/containers"
        before = two.run(identities)
        self.type(one, "lxc stop --force c1 && lxc move c1 --target node3 --quiet")
        # The snapshot of the last increment is deleted in the background.
        until("its own snapshots alone", lambda: (three.run(identities), two.run(identities)) == (before, ""), 120)
        for name in ["c1", "c2", "c3"]:
            self.assertEqual(one.run(f"lxc file pull {name}/root/file -"), "early")
            one.run(f"lxc restore {name} late; lxc start {name}")
            self.assertEqual(
                one.run(f"lxc exec {name} -- stat -c %u /root/file; lxc exec {name} cat /root/file"), "0\nlate"
            )
        one.run("lxc delete --force c1 c2 c3")

    def volumes_and_networks(self):
        one = self.guests[0]
        self.type(one, "lxc storage volume create default web")
        self.type(one, "lxc storage volume create default web --target node2")
        for name in ["node1", "node2"]:
            self.assertIn(f"location: {name}", self.type(one, f"lxc storage volume show default web --target {name}"))
        self.type(one, "lxc storage volume list default")
        self.type(one, "lxc network create --target node1 my-network")
        self.type(one, "lxc network create --target node2 my-network")
        self.assertRegex(self.type(one, "lxc network list"), r"my-network .* PENDING")
        self.assertIn("node3", self.type(one, "lxc network create my-network", fails=True))
        self.type(one, "lxc network create --target node3 my-network")
        self.type(one, "lxc network create my-network")
        for guest in self.guests:
            guest.run("ip link show my-network")

    def offline_and_removal(self):
        one, _, three = self.guests
        three.power_off()
        until("node3 to be offline", lambda: self.state_of(one, "node3") == "Offline")
        self.type(one, "lxc cluster list")
        self.assertIn("node3", self.type(one, "seedbed storage create more dir", fails=True))
        self.type(one, "lxc cluster remove --force node3", "yes\n")
        self.type(one, "lxc storage volume delete default web --target node2")
        self.type(one, "lxc cluster remove node2")
        self.assertEqual(self.type(one, "lxc cluster list").count("ONLINE"), 1)


class FirstManifest(ThreeMachines):
    def test_it_runs_debian_with_cloud_init_and_a_volume_through_reboots_and_resets(self):
        one = self.guests[0]
        self.form()
        one.import_image("cloud")
        one.run("cat >web.yaml", WORKLOAD)
        self.type(one, "seedbed apply web.yaml --timeout 15m")
        # `cloud-init status` would take the emulated processor from cloud-init itself.
        result = "seedbed exec web -- cat /run/cloud-init/result.json"
        until("cloud-init", lambda: one.succeeds(result), 900)
        self.assertIn('"errors": []', self.type(one, result))
        self.type(one, "seedbed exec web -- su alice -c 'echo precious >~/file && sync ~/file ~'")
        self.assert_all_is_there()
        for event in [Guest.reboot, Guest.reset]:
            for guest in self.guests:
                print(f"-- {event.__name__} of {guest.name}", flush=True)
                event(guest)
                self.assert_all_is_there()
        self.type(one, "seedbed status")

    def form(self):
        one, two, three = self.guests
        manifest = re.search(r"(?s)```yaml\n(# cluster.yaml\n.*?)```", (REPOSITORY / "README.md").read_text())[1]
        for guest in [one, two]:
            guest.run("cat >cluster.yaml", manifest)
            self.type(guest, "seedbed init --preseed cluster.yaml")
        # The third machine gets an entry beside each of the second.
        third = re.sub(r"(?m)^ +node2:\n.*\n", lambda line: line[0] + line[0].replace("node2", "node3"), manifest)
        before, _, after = third.rpartition(two.address)
        for guest in [one, three]:
            guest.run("cat >cluster.yaml", before + three.address + after)
        self.type(one, "seedbed config set core.trust_password=sekret")
        self.type(three, "seedbed init --preseed cluster.yaml")
        self.type(one, "seedbed apply cluster.yaml")

    def assert_all_is_there(self):
        one = self.guests[0]
        for guest in self.guests:
            until(f"{guest.name} without problems", lambda at=guest: at.succeeds("seedbed status && seedbed drift"))
            self.assertEqual(guest.run("zpool list -Ho health data"), "ONLINE")
        until("the lease of web", lambda: "10.77.0." in one.attempt("seedbed list").stdout, 900)
        self.assertEqual(self.type(one, "seedbed exec web -- cat /home/alice/file"), "precious\n")
