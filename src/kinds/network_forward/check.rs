//! Reads a forward into the rules of a host, and validates it against its network and the members. Pure.

use std::net::IpAddr;

use super::{ForwardedPort, NetworkForward, NetworkForwardSpec};
use crate::ranges::{merged, ports};
use crate::registry::{Problem, Resource as _};
use crate::unsupported::refused_field;
use seedbed_host::{Cidr, Family, ForwardRules, IpProtocol, PortRange, PortRule, Tunnel};
use seedbed_model::{ClusterState, Code, Key, Object, Spec, split_address};

const DEFAULT_TARGET: [&str; 2] = ["config", "target_address"];

/// The listen address of a forward and its rules.
pub fn rules(key: &Key, spec: &NetworkForwardSpec) -> Result<(IpAddr, ForwardRules), Problem> {
    let listen = NetworkForward::split(key).map(|(_, listen)| listen);
    let Some(listen) = listen.filter(|it| !it.is_unspecified() && !it.is_loopback() && !it.is_multicast()) else {
        return Err(Problem::in_value(
            Code::InvalidForward,
            &["name"],
            "a forward listens on one address that other machines can reach",
        ));
    };
    let default_target = spec.config.value("target_address").map(|text| target(text, listen));
    let default_target =
        default_target.transpose().map_err(|text| Problem::in_value(Code::InvalidForward, &DEFAULT_TARGET, text))?;
    let mut all: Vec<PortRule> = Vec::new();
    for (position, port) in spec.ports.iter().enumerate() {
        let problem = |code, field: &str, text: String| {
            let text = format!("port {}: `{field}`: {text}", position + 1);
            Problem::in_value(code, &["ports", &position.to_string(), field], text)
        };
        let rule = port_rule(port, listen).map_err(|(field, text)| problem(Code::InvalidForward, field, text))?;
        all.push(rule);
        let same = all.iter().filter(|other| other.protocol == all[position].protocol);
        let taken: Vec<PortRange> = same.flat_map(|other| other.listen.iter().copied()).collect();
        if count(&taken) != count(&merged(taken.clone())) {
            return Err(problem(Code::InvalidForward, "listen_port", "a port is forwarded twice".to_owned()));
        }
        if port.snat {
            return Err(problem(
                Code::UnsupportedInNetwork,
                "snat",
                "forwards of Seedbed do not translate the source".to_owned(),
            ));
        }
    }
    Ok((listen, ForwardRules { ports: all, default_target }))
}

fn port_rule(port: &ForwardedPort, listen: IpAddr) -> Result<PortRule, (&'static str, String)> {
    let protocol = match port.protocol.as_str() {
        "tcp" => IpProtocol::Tcp,
        "udp" => IpProtocol::Udp,
        other => return Err(("protocol", format!("`{other}` is neither tcp nor udp"))),
    };
    let rule = PortRule {
        protocol,
        listen: ports(&port.listen_port).map_err(|text| ("listen_port", text))?,
        target: target(&port.target_address, listen).map_err(|text| ("target_address", text))?,
        target_ports: match port.target_port.as_str() {
            "" => Vec::new(),
            text => ports(text).map_err(|text| ("target_port", text))?,
        },
    };
    match (count(&rule.listen), count(&rule.target_ports)) {
        (from, to) if to <= 1 || to == from => Ok(rule),
        (from, to) => {
            Err(("target_port", format!("{to} ports for {from}: name one port, or one for each listen port")))
        }
    }
}

fn target(text: &str, listen: IpAddr) -> Result<IpAddr, String> {
    let address = text.parse().ok().filter(|address: &IpAddr| address.is_ipv4() == listen.is_ipv4());
    address.ok_or_else(|| format!("`{text}` is not an {} address, unlike the listen address", Family::of(listen)))
}

fn count(ranges: &[PortRange]) -> usize {
    ranges.iter().map(|(first, last)| usize::from(last - first) + 1).sum()
}

/// The problems that only its network, the other forwards and the members show.
pub fn with_others(key: &Key, spec: &NetworkForwardSpec, state: &ClusterState) -> Vec<Problem> {
    let (Some((name, _)), Ok((listen, rules))) = (NetworkForward::split(key), rules(key, spec)) else {
        return Vec::new();
    };
    let network = state.get(&Key::in_project("network", &key.project, name));
    let mut problems = network.map(|network| of_network((name, &network.spec), listen, &rules)).unwrap_or_default();
    let is_rival = |other: &&Object| {
        let is_here = key.location.is_some() && other.key.location == key.location;
        is_here && NetworkForward::split(&other.key).is_some_and(|(of, address)| address == listen && of != name)
    };
    problems.extend(state.of_kind(NetworkForward::KIND).find(is_rival).map(|other| {
        Problem::in_value(Code::InvalidForward, &["name"], format!("{} listens on {listen} already", other.key))
            .helping("listen on another address, or delete that forward before this apply")
    }));
    problems.extend(state.of_kind(Key::MEMBER).find(|member| captures(listen, &rules, member)).map(|member| {
        let (name, address) = (&member.key.name, member.spec.text("address"));
        Problem::in_value(
            Code::InvalidForward,
            &["name"],
            format!("the forward would cut {name} off: it is reached at {address}"),
        )
        .helping("forward single other ports of this address, or listen on another address")
    }));
    problems
}

/// What does not fit the network with this name and spec.
pub fn of_network((name, network): (&str, &Spec), listen: IpAddr, rules: &ForwardRules) -> Vec<Problem> {
    if let Some(problem) = refused_field("forward-network", "type", network.text("type")) {
        return vec![Problem { path: vec!["network".to_owned()], ..problem }];
    }
    let config = network.config();
    let subnet = config.value(if listen.is_ipv4() { "ipv4.address" } else { "ipv6.address" });
    let is_outside = |target: IpAddr| match subnet {
        Some("none") => true,
        other => other.and_then(|text| text.parse::<Cidr>().ok()).is_some_and(|subnet| !subnet.contains(target)),
    };
    let problem = |path: &[&str], target: IpAddr| {
        let text = format!("the target address {target} is not in the subnet of the network `{name}`");
        is_outside(target).then(|| Problem::in_value(Code::InvalidForward, path, text))
    };
    let of_ports = rules.ports.iter().enumerate();
    let of_ports =
        of_ports.filter_map(|(at, rule)| problem(&["ports", &at.to_string(), "target_address"], rule.target));
    rules.default_target.and_then(|target| problem(&DEFAULT_TARGET, target)).into_iter().chain(of_ports).collect()
}

/// Whether the forward takes the port at which a member is reached, or that of its tunnels.
fn captures(listen: IpAddr, rules: &ForwardRules, member: &Object) -> bool {
    let Some((host, Some(port))) = split_address(member.spec.text("address")) else { return false };
    let takes = |(protocol, port): (IpProtocol, u16)| {
        let same = rules.ports.iter().filter(|rule| rule.protocol == protocol);
        same.flat_map(|rule| &rule.listen).any(|(first, last)| (*first..=*last).contains(&port))
    };
    let of_members = [(IpProtocol::Tcp, port), (IpProtocol::Udp, Tunnel::USUAL_PORT)];
    host.parse() == Ok(listen) && (rules.default_target.is_some() || of_members.into_iter().any(takes))
}

/// Whether the value of a field, as a plan shows it, forwards the port of SSH.
pub fn takes_ssh(field: &str, value: Option<&str>) -> bool {
    let words = value
        .into_iter()
        .flat_map(str::lines)
        .filter(|line| line.contains("protocol=tcp"))
        .flat_map(|line| line.split(' '));
    let mut ranges = words.filter_map(|word| ports(word.strip_prefix("listen_port=")?).ok()).flatten();
    field == DEFAULT_TARGET[1] && value.is_some() || ranges.any(|(first, last)| (first..=last).contains(&22))
}
