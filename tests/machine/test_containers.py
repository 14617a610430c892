"""Containers under Debian's AppArmor profiles, with systemd and lxcfs."""

import json

from lab import GuestTest, until


class Containers(GuestTest):
    def test_disks_and_proxies_under_the_stock_profile_of_lxc_start(self) -> None:
        run = self.guest.run
        self.assertIn("/usr/bin/lxc-start (enforce)", run("cat /sys/kernel/security/apparmor/profiles"))
        self.addCleanup(self.guest.attempt, "seedbed storage volume delete local home; rm -r /srv/site")
        self.addCleanup(self.guest.attempt, "seedbed delete --force disks")
        run("""
            mkdir -m 777 /srv/site; echo hello > /srv/site/index.html
            seedbed storage volume create local home
            seedbed launch --stopped busybox disks
            seedbed config device add disks home disk pool=local source=home path=/home
            seedbed config device add disks inner disk source=/srv/site path=/home/site shift=true
            seedbed config device add disks site disk source=/srv/site path=/site readonly=true
            seedbed config device add disks web proxy listen=tcp:127.0.0.1:8080 connect=tcp:127.0.0.1:80
            seedbed start disks
        """)
        inside = "seedbed exec disks -- sh -ec"
        init = json.loads(run("LXD_DIR=/var/lib/seedbed lxc query /1.0/instances/disks/state"))["pid"]
        self.assertRegex(run(f"cat /proc/{init}/attr/current"), r"^lxc-disks_.*\((enforce|mixed)\)")
        self.assertEqual(run(f"{inside} 'echo x > /home/a; echo y > /home/site/b; cat /home/a /site/b'"), "x\ny")
        self.assertEqual(run("stat -c %u /srv/site/b"), "0")
        refusal = self.guest.refusal(f"{inside} 'busybox mount -o remount,bind,rw /site || true; echo > /site/c'")
        self.assertIn("Read-only file system", refusal)
        run(f"{inside} 'busybox httpd -h /site' >/dev/null 2>&1")
        self.assertEqual(run("curl -sS --retry 5 --retry-all-errors http://127.0.0.1:8080/"), "hello")

    def test_a_pool_without_idmapped_mounts(self) -> None:
        run = self.guest.run
        self.addCleanup(
            self.guest.attempt, "seedbed storage delete plain; umount /srv/plain; rm -r /srv/plain /srv/layers"
        )
        self.addCleanup(self.guest.attempt, "seedbed storage volume delete plain home")
        self.addCleanup(self.guest.attempt, "seedbed delete --force shifted")
        # An overlay has no idmapped mounts.
        run("""
            mkdir -p /srv/plain /srv/layers/lower /srv/layers/upper /srv/layers/work; cd /srv/layers
            mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work none /srv/plain
            seedbed storage create plain dir source=/srv/plain
            seedbed storage volume create plain home
            seedbed launch --stopped busybox shifted --storage plain
            seedbed config device add shifted home disk pool=plain source=home path=/home
            seedbed start shifted
        """)
        owners = run("seedbed exec shifted -- sh -ec 'echo > /a; echo > /home/b; busybox stat -c %u /a /home/b'")
        self.assertEqual(owners, "0\n0")
        self.assertGreaterEqual(int(run("stat -c %u /srv/plain/containers/shifted/rootfs/a")), 65536)

    def test_debian_boots_without_a_failed_unit_and_gets_a_lease(self) -> None:
        self.launch("plain", "debian", "--config limits.memory=512MiB")

        def inside(command: str) -> str:
            return self.guest.attempt(f"seedbed exec debian -- {command}").stdout.strip()

        until("the end of the boot", lambda: inside("systemctl is-system-running --wait") in ("running", "degraded"))
        self.assertEqual(inside("systemctl --failed --no-legend"), "")
        self.assertEqual(inside("systemctl is-active systemd-networkd systemd-logind"), "active\nactive")
        self.assertRegex(inside("free -m"), r"Mem: +512 ")
        address = until("a lease", lambda: inside("ip -4 -brief address show eth0")).split()[2].split("/")[0]
        self.assertIn(address, self.guest.run("cat /var/lib/seedbed/networks/br0/*leases"))
        self.guest.run("seedbed stop debian --timeout 120")
        self.assertIn("Reached target", self.guest.run("tail /var/lib/seedbed/containers/debian/console.log"))

    def test_a_push_reaches_the_disks_of_debian_also_behind_its_links(self) -> None:
        run = self.guest.run
        self.addCleanup(self.guest.attempt, "rm -r /srv/pushed")
        push = "echo text >/srv/pushed/a; seedbed file push /srv/pushed/a pushed{}/a"

        def add_disk(path: str) -> None:
            source = f"/srv/pushed{path}"
            run(f"mkdir -p {source}")
            name = path.replace("/", "")
            run(f"seedbed config device add pushed {name} disk source={source} path={path} shift=true")

        self.launch("plain", "pushed")
        run("seedbed stop --force pushed")
        for path in ["/srv/data", "/lib/app", "/tmp", "/var/run/early"]:
            add_disk(path)
            self.assertIn("disk that is not mounted", self.guest.refusal(push.format(path)))
        run("seedbed start pushed")
        until("systemd", lambda: self.guest.succeeds("seedbed exec pushed -- test -S /run/systemd/private"))
        self.guest.attempt("seedbed exec pushed -- systemctl is-system-running --wait")
        add_disk("/var/run/late")
        for path in ["/srv/data", "/lib/app", "/tmp", "/var/run/late"]:
            run(push.format(path))
            self.assertEqual(run(f"cat /srv/pushed{path}/a"), "text", path)
        # The tmpfs that systemd mounts on /run covers this disk.
        run("seedbed exec pushed -- sh -ec 'grep -q /run/early /proc/mounts; test ! -e /run/early; mkdir /run/early'")
        self.assertIn("disk that is not mounted", self.guest.refusal(push.format("/var/run/early")))

    def test_limits_show_inside_through_lxcfs(self) -> None:
        self.guest.run("echo 1 >/sys/devices/system/cpu/cpu1/online")
        self.addCleanup(self.guest.run, "echo 0 >/sys/devices/system/cpu/cpu1/online")
        self.launch("busybox", "limited", "--config limits.memory=128MiB --config limits.cpu=1")

        def inside(command: str) -> str:
            return self.guest.run(f"seedbed exec limited -- busybox {command}")

        self.assertEqual(self.guest.run("grep -c ^processor /proc/cpuinfo"), "2")
        self.assertEqual(inside("grep -c ^processor /proc/cpuinfo"), "1")
        self.assertRegex(inside("cat /proc/meminfo"), r"MemTotal: +131072 kB")
        self.guest.run("seedbed config set limited limits.memory=256MiB")
        self.assertRegex(inside("cat /proc/meminfo"), r"MemTotal: +262144 kB")
        uptime = float(inside("cat /proc/uptime").split()[0])
        self.assertLess(uptime + 10, float(self.guest.run("cat /proc/uptime").split()[0]))


class Privileged(GuestTest):
    def test_debian_boots_with_the_keys_of_a_kubernetes_profile(self):
        keys = "-c security.privileged=true -c security.nesting=true -c linux.kernel_modules=overlay,ip_vs"
        self.launch("plain", "k8s", f"{keys} -c 'raw.apparmor=mount,'")
        self.guest.run("test -d /sys/module/ip_vs")
        until("systemd", lambda: self.guest.succeeds("lxc exec k8s -- test -S /run/systemd/private"))
        state = self.guest.attempt("lxc exec k8s -- systemctl is-system-running --wait").stdout.strip()
        self.assertEqual(state, "running", self.guest.attempt("lxc exec k8s -- systemctl --failed").stdout)
        init = json.loads(self.guest.run("lxc query /1.0/instances/k8s/state"))["pid"]
        self.assertRegex(self.guest.run(f"cat /proc/{init}/attr/current"), r"^lxc-k8s_.*\((enforce|mixed)\)")

        opens = "lxc exec k8s -- sh -c 'rm -f /dev/n; mknod /dev/n c 1 11; : </dev/n'"
        self.assertFalse(self.guest.succeeds(opens))
        self.guest.run("lxc config device add k8s kmsg unix-char path=/dev/kmsg")
        self.assertTrue(self.guest.succeeds(opens))
        self.guest.run("lxc config device remove k8s kmsg")
        self.assertFalse(self.guest.succeeds(opens))

    def test_debian_on_zfs_keeps_its_owners_when_it_becomes_privileged_and_unprivileged_again(self):
        self.guest.run("seedbed storage create tank zfs source=/dev/vdb")
        self.addCleanup(self.guest.attempt, "seedbed storage delete tank")
        self.launch("plain", "both", "--storage tank -c security.nesting=true")
        self.guest.run("lxc exec both -- sh -c 'touch /mine; chown 7:8 /mine'")
        for privileged in ["true", "false"]:
            self.guest.run(f"lxc config set both security.privileged={privileged}; lxc restart --force both")
            until("systemd", lambda: self.guest.succeeds("lxc exec both -- test -S /run/systemd/private"))
            self.assertEqual(self.guest.run("lxc exec both -- stat -c %u:%g /mine /etc").split(), ["7:8", "0:0"])
            state = self.guest.attempt("lxc exec both -- systemctl is-system-running --wait").stdout.strip()
            self.assertEqual(state, "running", self.guest.attempt("lxc exec both -- systemctl --failed").stdout)


class Nested(GuestTest):
    def test_docker_from_debian_runs_a_container_with_a_published_port(self):
        self.launch("docker", "dock", "-c security.nesting=true")
        until("Docker", lambda: self.guest.succeeds("lxc exec dock -- docker info"), 900)
        self.guest.run("lxc exec dock -- docker import /root/busybox.tar busybox")
        serve = "/busybox sh -c 'echo from docker >/index.html; exec /busybox httpd -f -h /'"
        self.guest.run(f"lxc exec dock -- docker run --detach --publish 8080:80 busybox {serve}")
        address = self.guest.run("lxc exec dock -- ip -4 -brief address show eth0").split()[2].split("/")[0]
        page = self.guest.run(f"curl -sS --retry 20 --retry-all-errors --retry-delay 2 http://{address}:8080/")
        self.assertEqual(page, "from docker")

    def test_a_move_waits_for_docker_but_not_for_the_services_of_systemd(self):
        run, move = self.guest.run, "seedbed storage volume move local/home spare/home"
        self.addCleanup(self.guest.attempt, "seedbed storage volume delete spare home; seedbed storage delete spare")
        self.addCleanup(self.guest.attempt, "seedbed storage volume delete local home")
        run("seedbed storage create spare dir; seedbed storage volume create local home")
        self.launch("docker", "dock", "--stopped -c security.nesting=true")
        run("seedbed storage volume attach local home dock /srv; seedbed start dock")
        until("Docker", lambda: self.guest.succeeds("lxc exec dock -- docker info"), 900)
        run("lxc exec dock -- docker import /root/busybox.tar busybox")
        run("lxc exec dock -- docker run --detach --name app --volume /srv:/data busybox /busybox sleep 9000")
        run("seedbed storage volume detach local home dock")
        self.assertIn("may still write", self.guest.refusal(move))
        run("lxc exec dock -- docker exec app /busybox sh -c 'echo last >/data/file'")
        run("lxc exec dock -- sh -c 'docker rm --force app && touch /run/same-boot'")
        run(f"{move}; lxc exec dock -- test -e /run/same-boot")
        self.assertEqual(run("cat /var/lib/seedbed/storage-pools/spare/custom/default_home/files/file"), "last")


class HostResources(GuestTest):
    def test_a_mapped_user_a_vlan_and_a_size_of_swap(self):
        run = self.guest.run
        self.addCleanup(self.guest.attempt, "ip link delete trunk; rm -r /srv/mine")
        run("ip link add trunk up type veth peer name switch; ip link set switch up; install -d -o 1000 /srv/mine")
        run("ip link add link switch name tagged up type vlan id 7; ip address add 192.0.2.1/24 dev tagged")
        self.launch("busybox", "c1", "-c 'raw.idmap=both 1000 1000' -c limits.memory.swap=64MiB")
        run("lxc config device add c1 mine disk source=/srv/mine path=/mine")
        run("lxc config device add c1 vlan nic nictype=macvlan parent=trunk vlan=7 name=eth7")
        run("lxc exec c1 --user 1000 --group 1000 -- busybox touch /mine/file")
        self.assertEqual(run("stat -c %u /srv/mine/file"), "1000")
        run("lxc exec c1 -- sh -ec 'busybox ip address add 192.0.2.2/24 dev eth7; busybox ping -c 1 -W 30 192.0.2.1'")
        self.assertEqual(run("cat /sys/fs/cgroup/lxc.payload.c1/memory.swap.max"), str(64 << 20))
