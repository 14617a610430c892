//! Proxy devices with `nat`: each is a table of nftables.

use std::net::SocketAddr;

use crate::containers::record::Folder;
use crate::network::{digest, hairpin, table_removal as removal};
use crate::{Runner, ToolCommand};
use seedbed_host::{HostError, Proxy};

/// Loads the rules of a device in one transaction.
pub async fn load(
    runner: &dyn Runner,
    folder: &Folder,
    (name, proxy): (&str, &Proxy),
    doing: &str,
) -> Result<(), HostError> {
    let (table, rule) = (table(folder, name), rule(proxy));
    // The second one is for clients on the machine itself.
    let chains = ["prerouting", "output"]
        .map(|hook| format!("chain {hook} {{\ntype nat hook {hook} priority -100; policy accept;\n{rule}\n}}\n"));
    let to_itself = hairpin::masquerade(proxy.listen.ip(), proxy.connect.ip());
    let back =
        format!("chain postrouting {{\ntype nat hook postrouting priority 100; policy accept;\n{to_itself}\n}}\n");
    nft(runner, format!("{}table inet {table} {{\n{}{back}}}\n", removal(&table), chains.concat()), doing).await
}

/// Removes the rules of a device. There need not be any.
pub async fn remove(runner: &dyn Runner, folder: &Folder, name: &str, doing: &str) -> Result<(), HostError> {
    nft(runner, removal(&table(folder, name)), doing).await
}

/// Whether the rules are still there: a firewall that is reloaded removes all tables.
pub async fn is_loaded(runner: &dyn Runner, folder: &Folder, name: &str) -> bool {
    let command = ToolCommand::new("nft", ["list", "table", "inet", &table(folder, name)]);
    runner.run(command).await.is_ok_and(|listed| listed.stdout.contains("dnat"))
}

/// The name of a device is the user's text, and never reaches `nft`.
fn table(folder: &Folder, name: &str) -> String {
    format!("seedbed-proxy.{}.{}", folder.name, &digest(&[&folder.home.to_string_lossy(), name])[..12])
}

fn rule(Proxy { listen, connect, .. }: &Proxy) -> String {
    let entry = |(from, to): (SocketAddr, SocketAddr)| format!("{} : {} . {}", from.port(), to.ip(), to.port());
    let map: Vec<String> = listen.sockets().zip(connect.sockets().cycle()).map(entry).collect();
    let (address, protocol) = (listen.ip(), listen.protocol.as_str());
    let family = if address.is_ipv4() { "ip" } else { "ip6" };
    format!("{family} daddr {address} dnat {family} addr . port to {protocol} dport map {{ {} }}", map.join(", "))
}

async fn nft(runner: &dyn Runner, text: String, doing: &str) -> Result<(), HostError> {
    runner.run(ToolCommand::new("nft", ["-f", "-"]).reading(text)).await?.checked(doing).map(drop)
}
