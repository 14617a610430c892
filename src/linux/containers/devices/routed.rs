//! The addresses and routes of a routed interface, on both ends of its veth pair.

use std::fs::File;
use std::net::IpAddr;
use std::os::fd::AsRawFd;

use crate::containers::record::AttachedNic;
use crate::network::sysctl;
use crate::{Runner, ToolCommand};
use seedbed_host::{DirectNic, Family, HostError, NicConnection, RoutedFamily};
use seedbed_model::ReasonCode;

/// The longest name of an interface.
const NAME_BYTES_MAX: usize = 15;

/// The interface of the machine that an interface uses: its parent, or the VLAN on that.
pub fn parent_name(nic: &DirectNic) -> Option<String> {
    let parent = nic.parent.as_ref()?;
    Some(nic.vlan.map_or_else(|| parent.clone(), |id| format!("{parent}.{id}")))
}

/// Refuses a name that `ip` or `nft` would read as something else.
pub fn must_be_plain(name: &str, doing: &str) -> Result<(), HostError> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    if name.len() <= NAME_BYTES_MAX && name.bytes().all(is_plain) && !name.starts_with('.') {
        return Ok(());
    }
    let cause = format!("`{}` is not a valid interface name", name.escape_debug());
    Err(HostError::permanent(doing, ReasonCode::InvalidConfig, cause)
        .hinting(format!("use up to {NAME_BYTES_MAX} letters, digits, `-`, `_` and `.`")))
}

/// Routes the addresses of the interface to the container with the namespace `network`.
pub async fn attach(runner: &dyn Runner, nic: &DirectNic, network: &File, doing: &str) -> Result<(), HostError> {
    let NicConnection::Routed { host_name, families } = &nic.connection else { return Ok(()) };
    [host_name, &nic.name].into_iter().try_for_each(|name| must_be_plain(name, doing))?;
    // The container may send only from the addresses that are routed to it.
    let filter = format!(
        "{}table inet {} {{\nchain prerouting {{\ntype filter hook prerouting priority -300; policy accept;\n\
         iifname \"{host_name}\" fib saddr . iif oif missing drop\n}}\n}}\n",
        removal(host_name),
        table(host_name)
    );
    runner.run(ToolCommand::new("nft", ["-f", "-"]).reading(filter)).await?.checked(doing)?;
    let parent = parent_name(nic);
    for family in families {
        let of = Family::of(family.host_address);
        if !sysctl::forwards(of) {
            sysctl::forward(of)?;
        }
        let taken = |error: HostError| error.hinting("another instance, or the member, may have one of its addresses");
        runner.run(ip(on_machine(family, host_name))).await?.checked(doing).map_err(taken)?;
        let twice = |error: HostError| {
            error.hinting("if it has another default route, set `ipv4.gateway` and `ipv6.gateway` to none")
        };
        runner.run(ip_in(network, in_container(family, &nic.name))).await?.checked(doing).map_err(twice)?;
    }
    for family in families {
        parent.iter().try_for_each(|parent| sysctl::proxy_neighbours(parent, Family::of(family.host_address)))?;
        runner.run(ip(proxies("replace", family, parent.as_deref()))).await?.checked(doing)?;
    }
    Ok(())
}

/// Removes what there is of that. The interfaces may be gone already, so `ip` may fail.
pub async fn detach(
    runner: &dyn Runner,
    AttachedNic { nic, is_complete, .. }: &AttachedNic,
    network: Option<&File>,
    doing: &str,
) -> Result<(), HostError> {
    let NicConnection::Routed { host_name, families } = &nic.connection else { return Ok(()) };
    if [host_name, &nic.name].into_iter().any(|name| must_be_plain(name, doing).is_err()) {
        return Ok(());
    }
    for family in families {
        let undone = |commands: String| -> String {
            commands
                .lines()
                .rev()
                .map(|line| line.replacen(" add ", " delete ", 1).replace(" nodad", "") + "\n")
                .collect()
        };
        // The entries on the parent come last. Those of an interface that has failed are another instance's.
        let parent = parent_name(nic).filter(|_| *is_complete);
        let outside = undone(on_machine(family, host_name)) + &proxies("delete", family, parent.as_deref());
        runner.run(ip(outside)).await?;
        if let Some(network) = network {
            runner.run(ip_in(network, undone(in_container(family, &nic.name)))).await?;
        }
    }
    runner.run(ToolCommand::new("nft", ["-f", "-"]).reading(removal(host_name))).await?.checked(doing).map(drop)
}

/// `add` fails for an address that is routed elsewhere already.
fn on_machine(RoutedFamily { addresses, routes, host_address, .. }: &RoutedFamily, near: &str) -> String {
    let own = addresses.iter().map(|address| format!("route add {address} dev {near}\n"));
    let via = addresses.first().into_iter();
    let behind =
        via.flat_map(|via| routes.iter().map(move |route| format!("route add {route} via {via} dev {near}\n")));
    [address(*host_address, near)].into_iter().chain(own).chain(behind).collect()
}

fn in_container(RoutedFamily { addresses, host_address, is_gateway, .. }: &RoutedFamily, name: &str) -> String {
    let gateway = format!("route add {host_address} dev {name}\nroute add default via {host_address} dev {name}\n");
    addresses.iter().map(|own| address(*own, name)).chain(is_gateway.then_some(gateway)).collect()
}

fn address(address: IpAddr, interface: &str) -> String {
    match address {
        IpAddr::V4(_) => format!("address add {address}/32 dev {interface}\n"),
        IpAddr::V6(_) => format!("address add {address}/128 dev {interface} nodad\n"),
    }
}

/// The machine answers ARP and NDP for the addresses on its parent.
fn proxies(verb: &str, family: &RoutedFamily, parent: Option<&str>) -> String {
    let line = |address| Some(format!("neighbour {verb} proxy {address} dev {}\n", parent?));
    family.addresses.iter().filter_map(line).collect()
}

fn ip(commands: String) -> ToolCommand {
    ToolCommand::new("ip", ["-force", "-batch", "-"]).reading(commands)
}

fn ip_in(network: &File, commands: String) -> ToolCommand {
    let enter = format!("--net=/proc/{}/fd/{}", std::process::id(), network.as_raw_fd());
    ToolCommand::new("nsenter", [enter.as_str(), "ip", "-force", "-batch", "-"]).reading(commands)
}

fn table(host_name: &str) -> String {
    format!("seedbed-routed.{host_name}")
}

fn removal(host_name: &str) -> String {
    crate::network::table_removal(&table(host_name))
}
