//! Reads the output of `iptables-save`. Pure.

use std::collections::BTreeMap;

use super::filter::{Chain, Field, FilterRule, FilterTable, Hook, Match, Pattern, RuleVerdict};

/// Targets after which a packet goes on to the next rule.
const CONTINUING: [&str; 11] =
    ["AUDIT", "CHECKSUM", "CLASSIFY", "CONNMARK", "DSCP", "LOG", "MARK", "NFLOG", "SET", "TCPMSS", "TRACE"];

/// The tables that `program` has saved for a family, `ip` or `ip6`.
pub fn tables(saved: &str, program: &str, family: &str) -> Vec<FilterTable> {
    let mut tables: Vec<FilterTable> = Vec::new();
    for line in saved.lines() {
        if let Some(name) = line.strip_prefix('*') {
            let (iptables, chains) = (Some(program.to_owned()), BTreeMap::new());
            tables.push(FilterTable { iptables, family: family.to_owned(), name: name.to_owned(), chains });
        }
        let Some(table) = tables.last_mut() else { continue };
        match words(line).as_slice() {
            [name, policy, ..] if name.starts_with(':') => {
                let hook = Hook::named(&name[1..]).filter(|_| *policy != "-" && table.name != "nat");
                table.chains.insert(name[1..].to_owned(), Chain { hook, drops: *policy == "DROP", rules: Vec::new() });
            }
            ["-A", chain, options @ ..] => {
                let rule = rule(options, &table.chains);
                table.chains.entry((*chain).to_owned()).or_default().rules.push(rule);
            }
            _ => {}
        }
    }
    tables
}

/// The words of a line. A text in quotes, such as a comment, is one word and keeps its quotes.
fn words(line: &str) -> Vec<&str> {
    let (mut is_quoted, mut is_escaped) = (false, false);
    let ends_word = |letter: char| {
        is_quoted ^= letter == '"' && !is_escaped;
        is_escaped = letter == '\\' && !is_escaped;
        letter == ' ' && !is_quoted
    };
    line.split(ends_word).filter(|word| !word.is_empty()).collect()
}

fn rule(options: &[&str], chains: &BTreeMap<String, Chain>) -> FilterRule {
    let (mut matches, mut words, mut is_negated) = (Vec::new(), options.iter().copied(), false);
    while let Some(word) = words.next() {
        match (word, field(word)) {
            ("!", _) => {}
            ("-j", _) => return FilterRule { matches, verdict: target(words.next().unwrap_or_default(), chains) },
            ("-g", _) => {
                return FilterRule { matches, verdict: RuleVerdict::Goto(words.next().unwrap_or_default().to_owned()) };
            }
            ("--comment", _) => drop(words.next()),
            ("-m", _) => {
                let known = ["addrtype", "comment", "conntrack", "multiport", "state", "tcp", "udp"];
                matches.extend(words.next().filter(|module| !known.contains(module)).map(|_| Match::Unknown));
            }
            (_, Some(field)) => {
                let values = words.next().unwrap_or_default().split(',');
                matches.push(Match::of(field, values.map(|value| Pattern::parse(field, value)), is_negated));
            }
            (_, None) => matches.push(Match::Unknown),
        }
        is_negated = word == "!";
    }
    FilterRule { matches, verdict: RuleVerdict::Continue }
}

fn field(option: &str) -> Option<Field> {
    Some(match option {
        "-i" => Field::InInterface,
        "-o" => Field::OutInterface,
        "-p" => Field::Protocol,
        "-s" => Field::Source,
        "-d" => Field::Destination,
        "--sport" | "--sports" => Field::SourcePort,
        "--dport" | "--dports" => Field::DestinationPort,
        "--state" | "--ctstate" => Field::State,
        "--dst-type" => Field::DestinationType,
        _ => return None,
    })
}

fn target(name: &str, chains: &BTreeMap<String, Chain>) -> RuleVerdict {
    match name {
        "ACCEPT" => RuleVerdict::Accept,
        "DROP" | "REJECT" => RuleVerdict::Drop,
        "RETURN" => RuleVerdict::Return,
        _ if chains.contains_key(name) => RuleVerdict::Jump(name.to_owned()),
        _ if CONTINUING.contains(&name) => RuleVerdict::Continue,
        _ => RuleVerdict::Unknown,
    }
}
