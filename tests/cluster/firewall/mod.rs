//! Firewalls of other programs that cut a bridge off. The real tools set the rules, and real packets show what they drop.

use std::time::Duration;

use serde_json::Value;

use crate::lab::{Lab, wait_for, with_three};
use seedbed_test_support::skip;

const TIMEOUT: Duration = Duration::from_secs(60);

/// The chains that Docker 20.10 adds to the table `filter`.
const DOCKER: &str = "for chain in DOCKER DOCKER-USER DOCKER-ISOLATION-STAGE-1; do IPTABLES -N $chain; done
IPTABLES -P FORWARD DROP
IPTABLES -A FORWARD -j DOCKER-USER
IPTABLES -A FORWARD -j DOCKER-ISOLATION-STAGE-1
IPTABLES -A FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
IPTABLES -A FORWARD -o docker0 -j DOCKER
IPTABLES -A FORWARD -i docker0 ! -o docker0 -j ACCEPT
IPTABLES -A FORWARD -i docker0 -o docker0 -j ACCEPT
IPTABLES -A DOCKER-ISOLATION-STAGE-1 -j RETURN
IPTABLES -A DOCKER-USER -j RETURN";

const TRAFFIC: [&str; 3] = ["DHCP", "DNS", "routed traffic"];

/// A member with the bridge `br7`, a guest on that bridge, and a web server beyond the member.
struct Site<'a>(&'a Lab);

/// Runs `test` after `rules` were run on the member.
fn with_firewall(rules: &str, test: impl FnOnce(&Site<'_>)) {
    let programs = ["/usr/sbin/ufw", "/usr/sbin/iptables-legacy", "/usr/sbin/nft", "/bin/busybox"];
    if let Some(missing) = programs.iter().find(|path| !std::path::Path::new(path).exists()) {
        return skip(&format!("{missing} is needed (Debian packages ufw, iptables, nftables and busybox-static)"));
    }
    with_three(|lab| {
        lab.nodes[0].start();
        lab.nodes[0].wait_ready();
        let (site, dir) = (Site(lab), lab.dir.path().display());
        site.must(0, &format!("chmod 711 {dir}; cp -a /etc/ufw {dir}/ufw; ip addr add fd93::1/64 dev eth0 nodad"));
        site.on_member(rules);
        let keys = ["ipv4.address=10.77.0.1/24", "ipv4.nat=true", "ipv6.address=fd77::1/64", "ipv6.nat=true"];
        lab.nodes[0].run_ok(&[&["network", "create", "br7"], &keys[..]].concat());
        let guest = lab.nodes[1].space.name();
        site.must(0, &format!("ip link add port up master br7 type veth peer name lan netns {guest}"));
        site.must(1, "ip link delete eth0; ip link set lan up; ip addr add 10.77.0.9/24 dev lan");
        site.must(1, "ip addr add fd77::9/64 dev lan nodad; ip route add default via 10.77.0.1");
        site.must(1, "ip -6 route replace default via fd77::1");
        site.must(2, &format!("ip addr add fd93::3/64 dev eth0 nodad; busybox httpd -p 443 -h {dir}/ufw"));
        test(&site);
    });
}

impl Site<'_> {
    fn succeeds(&self, node: usize, script: &str) -> bool {
        self.0.nodes[node].type_in(self.0.dir.path(), script).status.success()
    }

    fn must(&self, node: usize, script: &str) {
        let out = self.0.nodes[node].type_in(self.0.dir.path(), &format!("set -e\n{script}"));
        assert!(out.status.success(), "{script}\n{}", String::from_utf8_lossy(&out.stderr));
    }

    /// Each command has mounts of its own, so ufw changes only the laboratory's copy of its files.
    fn on_member(&self, script: &str) {
        self.must(0, &format!("mount --bind ufw /etc/ufw\n{script}"));
    }

    fn resolves(&self, server: &str) -> bool {
        self.succeeds(1, &format!("timeout 3 busybox nslookup -type=a none.lxd {server} 2>&1 | grep -q NXDOMAIN"))
    }

    fn connects(&self, server: &str) -> bool {
        self.succeeds(1, &format!("timeout 3 busybox nc {server} 443"))
    }

    fn passes(&self, traffic: &str) -> bool {
        match traffic {
            // The server takes three seconds to check that a new address is free.
            "DHCP" => self.succeeds(1, "busybox udhcpc -i lan -n -q -t 6 -T 1 -s /bin/true"),
            "DNS" => self.resolves("10.77.0.1"),
            _ => self.connects("10.93.0.3"),
        }
    }

    /// The message and the commands that `doctor` has for the bridge.
    fn diagnosis(&self) -> Option<(String, String)> {
        let all: Vec<Value> =
            serde_json::from_slice(&self.0.nodes[0].run(&["doctor", "-f", "json"]).stdout).expect("JSON");
        let found = all.iter().find(|it| it["subject"].as_str().is_some_and(|it| it.starts_with("network/br7")))?;
        assert_eq!(found["severity"], "warning", "{found}");
        Some((found["message"].as_str()?.to_owned(), found["remedy"].as_str()?.to_owned()))
    }

    /// Checks that exactly what the packets show is reported, with this chain. Returns the commands.
    fn reported(&self, chain: &str) -> String {
        let (message, commands) = self.diagnosis().expect("a warning");
        assert!(message.contains(chain), "{message}");
        for traffic in TRAFFIC {
            assert_eq!(message.contains(traffic), !self.passes(traffic), "{traffic}: {message}");
        }
        let status = self.0.nodes[0].run_ok(&["status"]);
        assert!(status.contains(&message) && commands.lines().all(|line| status.contains(line)), "{status}");
        commands
    }

    fn assert_open(&self) {
        wait_for("the end of the warning", TIMEOUT, || self.diagnosis().is_none());
        assert!(!self.0.nodes[0].run_ok(&["status"]).contains("drops"));
        for traffic in TRAFFIC {
            wait_for(traffic, TIMEOUT, || self.passes(traffic));
        }
        wait_for("IPv6", TIMEOUT, || self.resolves("fd77::1") && self.connects("fd93::3"));
    }
}

fn is_named_and_opened(rules: &str, chain: &str) {
    with_firewall(rules, |site| {
        site.on_member(&site.reported(chain));
        site.assert_open();
    });
}

#[test]
fn dockers_forward_policy_is_named_with_either_iptables() {
    for program in ["iptables-nft", "iptables-legacy"] {
        is_named_and_opened(&DOCKER.replace("IPTABLES", program), &format!("chain FORWARD of {program} (Docker)"));
    }
}

#[test]
fn ufw_is_named_and_opened_with_its_own_commands() {
    with_firewall("ufw --force enable", |site| {
        let commands = site.reported("(ufw)");
        assert!(commands.lines().all(|line| line.starts_with("ufw ")), "{commands}");
        site.on_member(&commands);
        site.assert_open();
    });
}

#[test]
fn firewalld_is_named_until_the_bridge_is_in_a_trusted_zone() {
    let load = |rules: &str| format!("nft -f - <<'END'\ntable inet firewalld\ndelete table inet firewalld\n{rules}END");
    with_firewall(&load(include_str!("firewalld-closed.nft")), |site| {
        let commands = site.reported("chain filter_INPUT of nftables table inet firewalld (firewalld)");
        assert_eq!(commands, "firewall-cmd --permanent --zone=trusted --change-interface=br7\nfirewall-cmd --reload");
        site.on_member(&load(include_str!("firewalld-open.nft")));
        site.assert_open();
    });
}

#[test]
fn a_ruleset_of_nftables_is_followed_through_maps_and_jumps() {
    let rules = r#"nft -f - <<'END'
table inet mine {
    chain lan { meta l4proto { tcp, udp } th dport 50-60 accept; limit rate 1/hour log; }
    chain inbound {
        type filter hook input priority 0; policy drop;
        ct state vmap { established : accept, related : accept, invalid : drop }
        iifname vmap { "lo" : accept, "eth0" : accept, "br7" : jump lan }
    }
    chain through { type filter hook forward priority 0; ip saddr 10.77.0.0/16 accept; counter reject; }
}
END"#;
    is_named_and_opened(rules, "chain inbound of nftables table inet mine drops DHCP");
}

#[test]
fn policies_that_drop_everything_are_opened_in_both_families() {
    let rules =
        "for chain in INPUT FORWARD OUTPUT; do iptables-nft -P $chain DROP; ip6tables-legacy -P $chain DROP; done
ip6tables-legacy -A INPUT -i eth0 -p ipv6-icmp -j ACCEPT; ip6tables-legacy -A OUTPUT -o eth0 -j ACCEPT
iptables-nft -A INPUT -p tcp --dport 22 -m comment --comment 'not \"all\" -j ACCEPT' -j ACCEPT";
    is_named_and_opened(rules, "chain OUTPUT of ip6tables-legacy");
}

#[test]
fn rules_that_let_the_bridge_pass_are_not_reported_until_they_change() {
    let rules = "iptables-nft -P FORWARD DROP
iptables-nft -A FORWARD -s 192.0.2.0/24 -j REJECT
iptables-nft -A FORWARD -i br+ -o eth0 -j ACCEPT
iptables-nft -A FORWARD -m state --state ESTABLISHED -j ACCEPT
iptables-nft -A INPUT -m recent --rcheck --name banned -j DROP";
    with_firewall(rules, |site| {
        assert_eq!(site.diagnosis(), None);
        site.assert_open();
        site.on_member("iptables-nft -D FORWARD 3");
        let mut round = 0;
        wait_for("the warning", TIMEOUT, || {
            // A change has the network observed before the next periodic check.
            round += 1;
            site.0.nodes[0].run_ok(&["network", "set", "br7", &format!("user.round={round}")]);
            site.diagnosis().is_some()
        });
        let commands = site.reported("chain FORWARD of iptables-nft drops routed traffic");
        assert_eq!(commands, "iptables-nft -I FORWARD -o br7 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT");
    });
}
