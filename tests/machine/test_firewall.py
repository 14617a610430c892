"""The firewalls of other programs: `doctor` names what cuts a container off, and its commands open it."""

from __future__ import annotations

import json

from lab import ROUTER, GuestTest, until


class Firewall(GuestTest):
    def setUp(self) -> None:
        self.launch("busybox", "behind")

    def diagnosis(self) -> dict[str, str] | None:
        found = json.loads(self.guest.attempt("seedbed doctor --format json").stdout)
        return next((it for it in found if it["subject"].startswith("network/br0") and "drops" in it["message"]), None)

    def gets_lease(self) -> bool:
        return self.guest.succeeds("seedbed exec behind -- udhcpc -i eth0 -n -q -t 8 -T 1 -s /bin/true")

    def reaches_router(self) -> bool:
        return self.guest.succeeds(f"seedbed exec behind -- ping -c 1 -W 5 {ROUTER}")

    def follow_the_advice(self, chain: str) -> None:
        found = until("the warning", self.diagnosis)
        self.assertIn(chain, found["message"])
        self.assertIn(found["message"], self.guest.run("seedbed status"))
        self.guest.run(found["remedy"])
        until("the end of the warning", lambda: self.diagnosis() is None)

    def test_the_forward_policy_of_docker(self) -> None:
        address = "ip link set eth0 up; ip address add 10.77.0.250/24 dev eth0; ip route add default via 10.77.0.1"
        self.guest.run(f"seedbed exec behind -- sh -ec '{address}'")
        self.assertTrue(self.reaches_router())
        self.addCleanup(self.guest.run, "iptables -P FORWARD ACCEPT; iptables -F FORWARD")
        self.guest.run("iptables -P FORWARD DROP")
        self.assertFalse(self.reaches_router())
        self.follow_the_advice("chain FORWARD of iptables-nft")
        self.assertTrue(self.reaches_router())

    def test_ufw(self) -> None:
        self.assertTrue(self.gets_lease())
        self.addCleanup(self.guest.run, "ufw --force reset")
        self.guest.run("ufw allow 22/tcp; ufw --force enable")
        self.assertFalse(self.gets_lease())
        self.follow_the_advice("(ufw)")
        self.assertTrue(self.gets_lease())
