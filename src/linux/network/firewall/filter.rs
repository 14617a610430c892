//! A model of packet filters, and their verdict on a packet. Pure.
//!
//! A match that the model does not know may or may not apply, and both cases are followed. So a chain counts as dropping
//! a packet only when it does so in every case.

use std::collections::BTreeMap;
use std::net::IpAddr;

use seedbed_host::{Cidr, Family, number};

/// A table of nftables or iptables.
#[derive(Clone, Debug)]
pub struct FilterTable {
    /// The iptables program that manages it; `None` for a table of nftables.
    pub iptables: Option<String>,
    /// `ip`, `ip6` or `inet`.
    pub family: String,
    pub name: String,
    pub chains: BTreeMap<String, Chain>,
}

#[derive(Clone, Debug, Default)]
pub struct Chain {
    /// Where the kernel calls it; `None` for a chain that only rules jump to.
    pub hook: Option<Hook>,
    /// Whether its policy is to drop.
    pub drops: bool,
    pub rules: Vec<FilterRule>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hook {
    Input,
    Forward,
    Output,
}

#[derive(Clone, Debug)]
pub struct FilterRule {
    pub matches: Vec<Match>,
    pub verdict: RuleVerdict,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RuleVerdict {
    Accept,
    Drop,
    Return,
    Jump(String),
    Goto(String),
    Continue,
    /// Something else decides, such as a program behind a queue.
    Unknown,
}

#[derive(Clone, Debug)]
pub enum Match {
    /// The field has one of the values or, if negated, none of them.
    Field {
        field: Field,
        values: Vec<Pattern>,
        is_negated: bool,
    },
    Unknown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Field {
    Family,
    InInterface,
    OutInterface,
    Protocol,
    Source,
    Destination,
    SourcePort,
    DestinationPort,
    /// The state of connection tracking.
    State,
    /// `local`, `broadcast`, `multicast` or `unicast`.
    DestinationType,
}

/// A set of values of a field.
#[derive(Clone, Debug)]
pub enum Pattern {
    Name(String),
    /// All names that begin so.
    Prefix(String),
    /// Addresses or ports from the first to the last.
    Range(u128, u128),
}

/// The fields of a kind of packet. A range stands for any of its values.
pub type Packet = BTreeMap<Field, Pattern>;

/// What a chain may do with a packet, beside dropping it.
#[derive(Clone, Copy, Default)]
struct Exits {
    accepts: bool,
    returns: bool,
}

impl Hook {
    /// The hook of this name, in any case.
    pub fn named(name: &str) -> Option<Self> {
        let all = [("input", Self::Input), ("forward", Self::Forward), ("output", Self::Output)];
        all.into_iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, hook)| hook)
    }
}

impl Pattern {
    /// One value of a field, as `nft` and `iptables-save` write it.
    pub fn parse(field: Field, text: &str) -> Option<Self> {
        Some(match field {
            Field::InInterface | Field::OutInterface => match text.strip_suffix(['+', '*']) {
                Some(prefix) => Self::Prefix(prefix.to_owned()),
                None => Self::Name(text.to_owned()),
            },
            Field::Source | Field::Destination if text.contains('/') => Self::subnet(text.parse().ok()?),
            Field::Source | Field::Destination => Self::address(text.parse().ok()?),
            Field::SourcePort | Field::DestinationPort => {
                let (first, last) = text.split_once(':').unwrap_or((text, text));
                Self::Range(first.parse().ok()?, last.parse().ok()?)
            }
            Field::Protocol => Self::Name(match text {
                "6" => "tcp".to_owned(),
                "17" => "udp".to_owned(),
                "58" | "icmpv6" => "ipv6-icmp".to_owned(),
                other => other.to_owned(),
            }),
            Field::Family | Field::State | Field::DestinationType => Self::Name(text.to_lowercase()),
        })
    }

    pub fn address(address: IpAddr) -> Self {
        Self::Range(number(address), number(address))
    }

    pub fn subnet(subnet: Cidr) -> Self {
        Self::Range(number(subnet.nth(0)), number(subnet.last()))
    }

    /// Whether it has all (`true`) or none (`false`) of the values of a packet; `None` when it has some.
    fn covers(&self, value: &Self) -> Option<bool> {
        match (self, value) {
            (Self::Name(name), Self::Name(value)) => Some(name == value),
            (Self::Prefix(prefix), Self::Name(value)) => Some(value.starts_with(prefix)),
            (Self::Range(first, last), Self::Range(low, high)) if first <= low && high <= last => Some(true),
            (Self::Range(first, last), Self::Range(low, high)) if high < first || last < low => Some(false),
            _ => None,
        }
    }
}

impl Match {
    /// A match of these values; unknown when one of them could not be read.
    pub fn of(field: Field, values: impl IntoIterator<Item = Option<Pattern>>, is_negated: bool) -> Self {
        let values: Option<Vec<Pattern>> = values.into_iter().collect();
        values.map_or(Self::Unknown, |values| Self::Field { field, values, is_negated })
    }

    /// `None` when it may or may not apply.
    fn applies(&self, packet: &Packet) -> Option<bool> {
        let Self::Field { field, values, is_negated } = self else { return None };
        let value = packet.get(field)?;
        any(values.iter().map(|pattern| pattern.covers(value))).map(|is_among| is_among != *is_negated)
    }
}

/// Whether one of the answers is yes; `None` when that depends on those that are unknown.
fn any(answers: impl Iterator<Item = Option<bool>>) -> Option<bool> {
    let answers: Vec<Option<bool>> = answers.collect();
    if answers.contains(&Some(true)) { Some(true) } else { (!answers.contains(&None)).then_some(false) }
}

impl FilterTable {
    /// Whether packets of this family pass the table.
    pub fn filters(&self, family: Family) -> bool {
        matches!((self.family.as_str(), family), ("inet", _) | ("ip", Family::V4) | ("ip6", Family::V6))
    }

    /// Whether the chain of a hook is certain to drop the packet.
    pub fn drops(&self, chain: &str, packet: &Packet) -> bool {
        let Exits { accepts, returns } = self.exits(chain, packet, &mut BTreeMap::new());
        !accepts && (!returns || self.chains.get(chain).is_some_and(|chain| chain.drops))
    }

    fn exits<'a>(&'a self, name: &'a str, packet: &Packet, known: &mut BTreeMap<&'a str, Exits>) -> Exits {
        const ANY: Exits = Exits { accepts: true, returns: true };
        let Some(chain) = self.chains.get(name) else { return ANY };
        if let Some(exits) = known.get(name) {
            return *exits;
        }
        known.insert(name, ANY);
        let mut exits = Exits::default();
        let mut reaches_the_end = true;
        for FilterRule { matches, verdict } in &chain.rules {
            let is_missed = any(matches.iter().map(|test| test.applies(packet).map(|applies| !applies)));
            if is_missed == Some(true) {
                continue;
            }
            let called = match verdict {
                RuleVerdict::Jump(target) | RuleVerdict::Goto(target) => self.exits(target, packet, known),
                RuleVerdict::Accept | RuleVerdict::Unknown => Exits { accepts: true, returns: false },
                RuleVerdict::Return | RuleVerdict::Continue => Exits { accepts: false, returns: true },
                RuleVerdict::Drop => Exits::default(),
            };
            let comes_back = called.returns && matches!(verdict, RuleVerdict::Jump(_) | RuleVerdict::Continue);
            exits.accepts |= called.accepts;
            exits.returns |= called.returns && !comes_back;
            if is_missed == Some(false) && !comes_back {
                reaches_the_end = false;
                break;
            }
        }
        exits.returns |= reaches_the_end;
        known.insert(name, exits);
        exits
    }
}
