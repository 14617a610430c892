"""The guest API, with Debian's cloud-init and beside a real LXD."""

import json
import re
import shlex

from lab import GuestTest, until

USER_DATA = """#cloud-config
users:
- {name: alice, shell: /bin/bash}
ssh_genkeytypes: [ed25519]
locale: false
"""
NETWORK = """version: 2
ethernets:
  eth0: {dhcp4: true, addresses: [192.0.2.7/24]}
"""
PATHS = [
    "/",
    "/1.0",
    "/1.0/config",
    "/1.0/config/user.a",
    "/1.0/config/cloud-init.user-data",
    "/1.0/config/user.unset",
    "/1.0/config/limits.cpu",
    "/1.0/devices",
    "/1.0/meta-data",
    "/1.0/instances",
]


class GuestApi(GuestTest):
    def test_cloud_init_creates_the_user_and_the_network(self) -> None:
        keys = {"cloud-init.user-data": USER_DATA, "cloud-init.network-config": NETWORK}
        self.launch("cloud", "cloudy", " ".join(f"--config {key}={shlex.quote(text)}" for key, text in keys.items()))

        def inside(command: str) -> str:
            return self.guest.attempt(f"seedbed exec cloudy -- {command}").stdout.strip()

        self.assertEqual(
            until("ds-identify", lambda: inside("grep LXD /run/cloud-init/cloud.cfg"))[:15], "datasource_list"
        )
        result = json.loads(until("cloud-init", lambda: inside("cat /run/cloud-init/result.json"), 900))["v1"]
        self.assertEqual((result["datasource"], result["errors"]), ("DataSourceLXD", []))
        self.assertRegex(inside("getent passwd alice"), r"^alice:.*:/bin/bash$")
        self.assertEqual(inside("cat /etc/hostname"), "cloudy")
        addresses = inside("ip -4 address show eth0")
        self.assertIn("192.0.2.7/24", addresses)
        self.assertIn("dynamic", addresses)

    def test_only_root_connects_also_after_a_restart_of_the_daemon(self) -> None:
        self.launch("plain", "reader", "--config user.a=1")
        curl = "curl -sS --unix-socket /dev/incus/sock lxd/1.0/config/user.a"
        self.assertEqual(self.guest.run(f"seedbed exec reader -- {curl}"), "1")
        self.assertIn("connect", self.guest.refusal(f"seedbed exec reader --user 1000 -- {curl}"))
        self.guest.run("systemctl restart seedbed; seedbed config set reader user.a=2")
        self.assertEqual(self.guest.run(f"seedbed exec reader -- {curl}"), "2")

    def test_responses_are_those_of_lxd(self) -> None:
        keys = "--config user.a=1 --config cloud-init.user-data=x --config user.meta-data=b:2 --config limits.cpu=1"
        self.launch("busybox", "twin", keys)
        lxc = "LXD_DIR=/var/lib/lxd lxc"
        self.addCleanup(self.guest.attempt, "systemctl stop lxd.socket lxd.service")
        for removal in ["storage delete local", "image delete busybox", "delete --force twin"]:
            self.addCleanup(self.guest.attempt, f"{lxc} {removal}")
        self.guest.run(f"""
            systemctl start lxd.socket
            {lxc} storage show local >/dev/null 2>&1 || {lxc} storage create local dir
            {lxc} image show busybox >/dev/null 2>&1 || {lxc} image import /kit/busybox.tar.gz --alias busybox
            {lxc} launch busybox twin --storage local --network br0 {keys} </dev/null
        """)

        def responses(client: str) -> dict[str, object]:
            pid = json.loads(self.guest.run(f"{client} query /1.0/instances/twin/state"))["pid"]
            # The machine's curl, as the container's root and with its processes, on the socket that it sees.
            curl = f"nsenter -t {pid} -U -p curl -sS -w ' %{{http_code}}' --unix-socket /proc/{pid}/root/dev/lxd/sock"
            return {path: comparable(path, self.guest.run(f"{curl} http://lxd{path}")) for path in PATHS}

        self.maxDiff = None
        self.assertEqual(responses("LXD_DIR=/var/lib/seedbed lxc"), responses(lxc))


def comparable(path: str, response: str) -> object:
    """A status and a body, without what differs between any two servers."""
    body, status = response.rsplit(" ", 1)
    if path == "/1.0/config":
        return status, sorted(json.loads(body))
    if path == "/1.0/devices":
        return status, json.loads(body)["root"]
    if path == "/1.0":
        return status, {key: value for key, value in json.loads(body).items() if key not in ("location", "state")}
    return status, re.sub(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UUID", body.strip())
