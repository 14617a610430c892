//! Changes by other programs, and how the daemon notices them.

use std::time::Duration;

use super::*;

#[test]
fn what_was_changed_behind_the_daemons_back_is_noticed_and_mended() {
    on_a_machine(|machine| async move {
        machine.steps(NAT).await;
        run("nft", &["flush", "chain", "inet", "seedbed.br0", "postrouting"]);
        assert_eq!(machine.steps(NAT).await, ["load the packet rules"]);
        run("nft", &["delete", "table", "inet", "seedbed.br0"]);
        assert_eq!(machine.steps(NAT).await, ["load the packet rules"]);
        run("ip", &["addr", "add", "10.99.0.1/24", "dev", "br0"]);
        assert_eq!(machine.steps(NAT).await, [""; 0], "addresses of others are theirs");
        run("ip", &["addr", "del", "10.213.7.1/24", "dev", "br0"]);
        assert_eq!(machine.steps(NAT).await, ["add the address 10.213.7.1/24"]);
        run("kill", &["-9", &machine.server()]);
        while !has_ended(&machine.server()) {
            tokio::task::yield_now().await;
        }
        assert_eq!(machine.steps(NAT).await, ["start the DHCP and DNS server"]);
        assert_eq!(machine.steps(NAT).await, [""; 0]);
        run("kill", &["-9", &machine.server()]);
        machine.host.network.disturbed().await;
        assert_eq!(machine.steps(NAT).await, ["start the DHCP and DNS server"], "a dead server is told of at once");
        run("ip", &["link", "delete", "br0"]);
        let steps = machine.steps(NAT).await;
        assert!(steps.contains(&"start the DHCP and DNS server".to_owned()), "{steps:?}");
        assert_eq!(machine.steps(NAT).await, [""; 0]);
        machine.remove().await;
    });
}

#[test]
fn a_bridge_that_is_taken_away_or_switched_off_is_told_of_at_once() {
    on_a_machine(|machine| async move {
        machine.steps(NONE).await;
        for lose in [&["link", "del", "br0"][..], &["link", "set", "br0", "down"]] {
            let disturbed = machine.host.network.disturbed();
            let lost = async {
                // The event subscription starts with the first waiter.
                tokio::time::sleep(Duration::from_millis(100)).await;
                run("ip", lose);
            };
            let told = async { tokio::join!(disturbed, lost) };
            tokio::time::timeout(Duration::from_secs(90), told).await.expect("it is told of");
            assert!(!machine.steps(NONE).await.is_empty(), "{lose:?}");
        }
        // A duplicate event causes a second observation, which is harmless.
        let soon = Duration::from_millis(300);
        while tokio::time::timeout(soon, machine.host.network.disturbed()).await.is_ok() {}
        // The daemon's own removals are no events.
        machine.remove().await;
        let silence = tokio::time::timeout(Duration::from_millis(600), machine.host.network.disturbed()).await;
        assert!(silence.is_err(), "a removal is no disturbance");
    });
}

#[test]
fn an_address_that_is_taken_from_a_bridge_is_told_of_at_once_and_one_of_others_is_not() {
    const BOTH: &[(&str, &str)] = &[("ipv4.address", "10.213.7.1/24"), ("ipv6.address", "fd42:213:7::1/64")];
    on_a_machine(|machine| async move {
        let told = async |limit_ms, line: &[&str]| {
            let change = async {
                tokio::time::sleep(Duration::from_millis(100)).await;
                run("ip", line);
            };
            let told = async { tokio::join!(machine.host.network.disturbed(), change) };
            tokio::time::timeout(Duration::from_millis(limit_ms), told).await.is_ok()
        };
        machine.steps(BOTH).await;
        for address in ["10.213.7.1/24", "fd42:213:7::1/64"] {
            assert!(told(90_000, &["addr", "del", address, "dev", "br0"]).await, "{address}");
            assert_eq!(machine.steps(BOTH).await.first(), Some(&format!("add the address {address}")));
        }
        run("ip", &["addr", "add", "10.99.0.1/24", "dev", "br0"]);
        assert!(!told(600, &["addr", "del", "10.99.0.1/24", "dev", "br0"]).await, "it was never ours");
        machine.steps(NONE).await;
        let silence = tokio::time::timeout(Duration::from_millis(600), machine.host.network.disturbed()).await;
        assert!(silence.is_err(), "what is taken away on purpose is no loss");
        machine.remove().await;
    });
}
