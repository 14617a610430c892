//! Names the chains that drop the traffic of a bridge, and the commands that open them. Pure.

use super::filter::{FilterTable, Hook};
use super::traffic::{Flow, Probe};
use seedbed_model::{FirewallBlock, words};

/// The program that manages a table, whose own commands survive its reloads.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Manager {
    Firewalld,
    Ufw,
    Plain,
}

/// The probes that the tables drop, as an encoded [`FirewallBlock`]. `None` when all of them pass.
pub fn describe(tables: &[FilterTable], bridge: &str, probes: &[Probe]) -> Option<String> {
    let (mut faults, mut commands) = (Vec::new(), Vec::new());
    for table in tables {
        for (name, chain) in &table.chains {
            let passes_here = |probe: &&Probe| chain.hook == Some(probe.flow.hook()) && table.filters(probe.family);
            let is_dropped = |probe: &&Probe| probe.packets.iter().all(|packet| table.drops(name, packet));
            let flows: Vec<Flow> = probes.iter().filter(passes_here).filter(is_dropped).map(|it| it.flow).collect();
            if !flows.is_empty() {
                let names = distinct(flows.iter().map(|flow| flow.name()));
                faults.push(format!("chain {name} of {} drops {}", owner(table), names.join(" and ")));
                commands
                    .extend(flows.iter().flat_map(|flow| opening(table, name, &words!("{}", bridge).line(), *flow)));
            }
        }
    }
    (!faults.is_empty()).then(|| FirewallBlock { dropped: faults.join(", "), commands: distinct(commands) }.to_string())
}

fn distinct<T: PartialEq>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut kept = Vec::new();
    for item in items {
        if !kept.contains(&item) {
            kept.push(item);
        }
    }
    kept
}

fn manager(table: &FilterTable) -> Manager {
    let has = |chain: &str| table.chains.contains_key(chain);
    if (table.iptables.is_none() && table.name == "firewalld") || has("INPUT_ZONES") {
        Manager::Firewalld
    } else if has("ufw-user-input") || has("ufw6-user-input") {
        Manager::Ufw
    } else {
        Manager::Plain
    }
}

fn owner(table: &FilterTable) -> String {
    let name = match &table.iptables {
        Some(program) if table.name == "filter" => program.clone(),
        Some(program) => format!("table {} of {program}", table.name),
        None => format!("nftables table {} {}", table.family, table.name),
    };
    match manager(table) {
        Manager::Firewalld => format!("{name} (firewalld)"),
        Manager::Ufw => format!("{name} (ufw)"),
        Manager::Plain if table.chains.contains_key("DOCKER-USER") => format!("{name} (Docker)"),
        Manager::Plain => name,
    }
}

/// The commands that let one flow pass. `bridge` is quoted for the shell.
fn opening(table: &FilterTable, chain: &str, bridge: &str, flow: Flow) -> Vec<String> {
    match (manager(table), flow) {
        (Manager::Firewalld, _) => vec![
            format!("firewall-cmd --permanent --zone=trusted --change-interface={bridge}"),
            "firewall-cmd --reload".to_owned(),
        ],
        (Manager::Ufw, Flow::ToServer(protocol, port)) => {
            vec![format!("ufw allow in on {bridge} to any port {port} proto {protocol}")]
        }
        (Manager::Ufw, Flow::FromServer) => vec![format!("ufw allow out on {bridge}")],
        (Manager::Ufw, Flow::Outbound) => vec![format!("ufw route allow in on {bridge}")],
        (Manager::Ufw | Manager::Plain, _) => vec![match &table.iptables {
            Some(program) => with_iptables(program, table, chain, bridge, flow),
            None => with_nft(table, chain, bridge, flow),
        }],
    }
}

fn with_iptables(program: &str, table: &FilterTable, chain: &str, bridge: &str, flow: Flow) -> String {
    // Docker puts its own rules first in FORWARD when it starts, and leaves this chain to the administrator.
    let is_docker = flow.hook() == Hook::Forward && table.chains.contains_key("DOCKER-USER");
    let chain = if is_docker { "DOCKER-USER" } else { chain };
    let of_table = if table.name == "filter" { String::new() } else { format!(" -t {}", table.name) };
    let matches = match flow {
        Flow::ToServer(protocol, port) => format!("-i {bridge} -p {protocol} --dport {port}"),
        Flow::Discovery => format!("-i {bridge} -p ipv6-icmp"),
        Flow::FromServer => format!("-o {bridge}"),
        Flow::Outbound => format!("-i {bridge}"),
        Flow::Replies => format!("-o {bridge} -m conntrack --ctstate RELATED,ESTABLISHED"),
    };
    format!("{program}{of_table} -I {chain} {matches} -j ACCEPT")
}

fn with_nft(table: &FilterTable, chain: &str, bridge: &str, flow: Flow) -> String {
    // Without quotes, nft would take some names for keywords.
    let name = format!(r#"\"{bridge}\""#);
    let matches = match flow {
        Flow::ToServer(protocol, port) => format!("iifname {name} {protocol} dport {port}"),
        Flow::Discovery => format!("iifname {name} meta l4proto ipv6-icmp"),
        Flow::FromServer => format!("oifname {name}"),
        Flow::Outbound => format!("iifname {name}"),
        Flow::Replies => format!("oifname {name} ct state established,related"),
    };
    let insertion = words!("nft insert rule {} {} {}", table.family, table.name, chain);
    format!("{} {matches} accept", insertion.line())
}
