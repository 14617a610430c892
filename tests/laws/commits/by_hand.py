"""What an operator does with the client of the server."""

import random

from .server import LabServer

BINARY_USER_DATA = "#cloud-config\nwrite_files:\n- {path: /a, content: !!binary H4sIAP8=}\nruncmd: []\nruncmd: []"

# Objects and settings that no manifest declares. A server refuses those that it does not have.
ADDITIONS = [
    "lxc network set own0 raw.dnsmasq=conf-file=/dev/null",
    "lxc network set own0 ipv4.dhcp.gateway=none",
    "lxc network set own0 dns.include_hosts=false",
    "lxc network set own0 ipv4.dhcp.expiry=infinite dns.search=a.test,b.test",
    f"lxc profile set own cloud-init.user-data='{BINARY_USER_DATA}'",
    "lxc profile set own boot.autostart=last-state",
    "lxc profile set own cluster.evacuate=refresh-migrate",
    "lxc profile set own snapshots.schedule='0 3 L * 7'",
    "lxc profile set own raw.lxc=lxc.net.1.type=veth",
    "lxc profile set own security.tags=web",
    "lxc profile set own security.syscalls.intercept.mknod=true linux.sysctl.net.ipv4.ip_forward=1",
    "lxc profile set own environment.DB_PASSWORD=hush-by-hand environment.MODE=file:/etc/mode",
    "lxc profile device add own lan nic nictype=bridged parent=br9 queue.discipline=fq_codel",
    "lxc profile device add own host disk source=/ path=/host readonly=true",
    "lxc network zone create own.test; lxc network zone record create own.test @",
    "lxc network acl create own; lxc network acl rule add own ingress action=drop protocol=icmp4",
    "lxc network address-set create own; lxc network address-set add own 203.0.113.1",
    "lxc network integration create region ovn",
    "lxc project create lent -c features.profiles=false -c limits.virtual-machines=0",
    "lxc image alias create own $(lxc image list crate --format csv -c F)",
    "lxc config set images.auto_update_interval=0 user.site=lab",
]


def prepare(server: LabServer) -> None:
    server.shell("lxc profile create own; create_bridge own0 ipv4.address=10.71.0.1/24 ipv6.address=none")


def add(server: LabServer, rng: random.Random) -> None:
    for script in rng.sample(ADDITIONS, 3):
        server.attempt(script)


def edit(server: LabServer, rng: random.Random, profile: str, prefix: str) -> None:
    """Changes a declared object, which the next apply has to repair."""
    edits = [
        f"lxc profile set {profile} user.tier=edited",
        f"lxc stop --force {prefix}web",
        f"lxc config device remove {prefix}web eth0",
        "lxc project set shop limits.instances=9",
        f"lxc config set {prefix}first limits.memory=16MiB --project shop",
    ]
    server.shell(rng.choice(edits))
