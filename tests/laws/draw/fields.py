"""The values that an edit can give to each field. None takes the field out, and the shell of the lab expands `$`."""

import platform

SECRETS = ["file:$LAB/secrets/first", "file:$LAB/secrets/second", "env:LAB_SECRET", None]
PERMISSION = ["allow", "allow", "deny"]
COMMON = {
    "description": ["first", "two\nlines", None],
    "protect": [True, False, False],
    "apply": ["override", "merge", None],
}
CONFIGURED = COMMON | {"config/user.note": ["a", "b", None]}
IN_DEFAULT = {"project": ["default", None]}
WORKLOAD = CONFIGURED | {
    "config/limits.memory": ["128MiB", "256MiB", None],
    "config/limits.processes": ["200", None],
    "config/environment.MODE": ["a", "b", None],
    "config/environment.PASSWORD": SECRETS,
    "config/user.runner_token": SECRETS,
    "config/security.nesting": ["true", None],
    "config/snapshots.expiry": ["2H", None],
    "config/cluster.evacuate": ["stop", None],
}
TCP_RULE = {
    "action": "allow",
    "state": "enabled",
    "description": "web",
    "protocol": "tcp",
    "source": "10.0.0.0/8",
    "source_port": "1024-65535",
    "destination": "10.88.0.0/16",
    "destination_port": "80",
}
ICMP_RULE = {"action": "drop", "state": "logged", "protocol": "icmp4", "icmp_type": "8", "icmp_code": "0"}
RULES = [[TCP_RULE], [ICMP_RULE, TCP_RULE], None]

INSTANCE = {
    "architecture": [platform.machine(), None],
    "type": ["container", None],
    "ephemeral": [False, None],
    "state": ["running", "running", "stopped", "frozen"],
    "delete": PERMISSION,
    "rebuild": PERMISSION,
    "restart": PERMISSION,
}
VOLUME = {"delete": PERMISSION, "type": ["custom", None], "content_type": ["filesystem", None]}
NETWORK = {
    "config/bridge.mtu": ["1400", "1500", None],
    "config/dns.domain": ["lab", None],
    "config/ipv4.nat": ["true", "false", None],
}
SOURCE = {
    "canary": ["1", None],
    "max_failures": [0, None],
    "max_deletes": [20, 50],
    "heal": [True, None],
    "exec": [False, None],
    "merge": [False, None],
    "interval": ["5s", "1m", None],
    "suspended_until": [1, None],
    "variables": [{"SITE": "lab"}, None],
    "windows": [["00:00-13:00", "12:00-01:00"], None],
}

FIELDS = {
    "instances": WORKLOAD | INSTANCE,
    "profiles": WORKLOAD,
    "storage_volumes": CONFIGURED | VOLUME,
    "storage_pools": CONFIGURED | {"delete": PERMISSION},
    "networks": CONFIGURED | IN_DEFAULT | NETWORK,
    "network_acls": CONFIGURED | IN_DEFAULT | {"ingress": RULES, "egress": RULES},
    "network_forwards": CONFIGURED | IN_DEFAULT,
    "projects": CONFIGURED | {"config/limits.containers": ["20", None]},
    "cluster_groups": CONFIGURED | {"apply": ["if-not-present", "ignore", None]},
    "images": COMMON | IN_DEFAULT | {"auto_update": [True, False]},
    "sources": CONFIGURED | SOURCE,
    "config": {"config/user.note": ["a", "b", None]},
}
