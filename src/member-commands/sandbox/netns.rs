//! The network of a sandbox: a namespace for each member, connected by a bridge in a namespace of its own.

use std::net::{IpAddr, SocketAddr};

use super::member::SandboxMember;
use seedbed_linux::{Runner, ToolCommand, Tools};
use seedbed_terminal::failure::Failure;

/// Makes all namespaces and links. The machine's own network does not change.
///
/// # Errors
/// An error of `ip`.
pub async fn make(bridge_namespace: &str, members: &[SandboxMember]) -> Result<(), Failure> {
    let names = [bridge_namespace].into_iter().chain(namespaces(members));
    ip(&["-batch", "-"], &names.map(|name| format!("netns add {name}\n")).collect::<String>()).await?;
    ip(&["-n", bridge_namespace, "-batch", "-"], &bridge_script(members)).await?;
    let prefix = prefix(&members.iter().map(|member| member.address).collect::<Vec<_>>());
    for member in members {
        let Some(namespace) = &member.namespace else { continue };
        ip(&["-n", namespace, "-batch", "-"], &member_script(member.address.ip(), prefix)).await?;
    }
    Ok(())
}

/// Kills what still runs in the namespaces (a dnsmasq, say), and removes them. Missing ones are no error.
pub async fn remove(names: &[String]) {
    for name in names {
        if let Ok(output) = Tools.run(ToolCommand::new("ip", ["netns", "pids", name])).await {
            let pids = output.stdout.split_whitespace().filter_map(|pid| pid.parse().ok());
            pids.for_each(super::process::kill);
        }
        // The namespace lives on until its last process has gone, but its name is free at once.
        let _ = Tools.run(ToolCommand::new("ip", ["netns", "del", name])).await;
    }
}

/// The namespaces of the members.
pub fn namespaces(members: &[SandboxMember]) -> impl Iterator<Item = &str> {
    members.iter().filter_map(|member| member.namespace.as_deref())
}

// eth0 is the network of the members; eth1 is on a second bridge, for bridge.external_interfaces.
fn bridge_script(members: &[SandboxMember]) -> String {
    let mut script = String::from("link add members type bridge\nlink add outside type bridge\n");
    for (number, namespace) in namespaces(members).enumerate() {
        script.push_str(&format!("link add m{number} type veth peer name eth0 netns {namespace}\n"));
        script.push_str(&format!("link set m{number} master members up\n"));
        script.push_str(&format!("link add o{number} type veth peer name eth1 netns {namespace}\n"));
        script.push_str(&format!("link set o{number} master outside up\n"));
    }
    script + "link set members up\nlink set outside up\nlink set lo up\n"
}

fn member_script(address: IpAddr, prefix: u8) -> String {
    let nodad = if address.is_ipv6() { " nodad" } else { "" };
    format!("link set lo up\naddr add {address}/{prefix} dev eth0{nodad}\nlink set eth0 up\nlink set eth1 up\n")
}

// The smallest network that holds all addresses, and at most a /24 (IPv6: /64).
fn prefix(addresses: &[SocketAddr]) -> u8 {
    let bits = |address: &SocketAddr| match address.ip() {
        IpAddr::V4(ip) => u128::from(ip.to_bits()) << 96,
        IpAddr::V6(ip) => ip.to_bits(),
    };
    let longest = if addresses.iter().any(SocketAddr::is_ipv6) { 64 } else { 24 };
    let Some(first) = addresses.first().map(bits) else { return longest };
    let common = addresses.iter().map(|address| (bits(address) ^ first).leading_zeros()).min().unwrap_or(0);
    u8::try_from(common).unwrap_or(longest).min(longest)
}

async fn ip(arguments: &[&str], script: &str) -> Result<(), Failure> {
    let command = ToolCommand::new("ip", arguments.iter().copied()).reading(script);
    let made = Tools.run(command).await.and_then(|output| output.checked("create the sandbox's network"));
    made.map(|_| ()).map_err(|cause| {
        Failure::because("create the sandbox's network", &cause)
            .hint("without the right to create namespaces: seedbed sandbox --host fake FILE")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_prefix_holds_all_addresses() {
        let prefix_of = |addresses: &[&str]| {
            prefix(&addresses.iter().map(|address| address.parse().expect("an address")).collect::<Vec<_>>())
        };
        assert_eq!(prefix_of(&["10.93.0.1:1", "10.93.0.2:1"]), 24);
        assert_eq!(prefix_of(&["10.93.0.1:1", "10.93.1.2:1"]), 23);
        assert_eq!(prefix_of(&["[fd00::1]:1", "[fd00::2]:1"]), 64);
    }
}
