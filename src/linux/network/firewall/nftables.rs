//! Reads the output of `nft --json list ruleset`, see libnftables-json(5). Pure.

use serde_json::Value;

use super::filter::{Chain, Field, FilterRule, FilterTable, Hook, Match, Pattern, RuleVerdict};

/// The tables of a listing.
pub fn tables(listing: &Value) -> Vec<FilterTable> {
    let mut tables: Vec<FilterTable> = Vec::new();
    for entry in listing["nftables"].as_array().into_iter().flatten() {
        let is_of =
            |table: &&mut FilterTable, part: &Value| part["family"] == *table.family && part["table"] == *table.name;
        if let Some(table) = entry.get("table").filter(|table| !table["flags"].to_string().contains("dormant")) {
            let (family, name) = (text(&table["family"]), text(&table["name"]));
            tables.push(FilterTable { iptables: None, family, name, chains: Default::default() });
        } else if let Some(chain) = entry.get("chain")
            && let Some(table) = tables.iter_mut().rev().find(|table| is_of(table, chain))
        {
            let hook = chain["hook"].as_str().and_then(Hook::named).filter(|_| chain["type"] != "nat");
            table
                .chains
                .insert(text(&chain["name"]), Chain { hook, drops: chain["policy"] == "drop", rules: Vec::new() });
        } else if let Some(rule) = entry.get("rule")
            && let Some(table) = tables.iter_mut().rev().find(|table| is_of(table, rule))
            && let Some(chain) = table.chains.get_mut(&text(&rule["chain"]))
        {
            chain.rules.extend(rules(rule["expr"].as_array().map_or(&[][..], Vec::as_slice)));
        }
    }
    tables
}

fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// The statements of a rule as one rule, or as one for each entry of its verdict map.
fn rules(statements: &[Value]) -> Vec<FilterRule> {
    let mut matches = Vec::new();
    for statement in statements {
        let Some((name, body)) = statement.as_object().and_then(|statement| statement.iter().next()) else {
            // Some versions of nft write a statement of iptables as text.
            return vec![FilterRule { matches, verdict: RuleVerdict::Unknown }];
        };
        match name.as_str() {
            "match" => matches.extend(compared(&body["left"], &text(&body["op"]), &body["right"])),
            "counter" | "log" | "mangle" | "set" | "flow" | "notrack" => {}
            "limit" | "quota" | "meter" | "ct count" => matches.push(Match::Unknown),
            "xt" if body["type"] == "match" => matches.push(Match::Unknown),
            "vmap" if body["data"]["set"].is_array() => {
                let rule = |entry: &Value| FilterRule {
                    matches: [matches.clone(), compared(&body["key"], "==", &entry[0])].concat(),
                    verdict: verdict(&entry[1]),
                };
                return body["data"]["set"].as_array().into_iter().flatten().map(rule).collect();
            }
            _ => return vec![FilterRule { matches, verdict: verdict(statement) }],
        }
    }
    Vec::new()
}

fn verdict(statement: &Value) -> RuleVerdict {
    let Some((name, body)) = statement.as_object().and_then(|statement| statement.iter().next()) else {
        return RuleVerdict::Unknown;
    };
    match name.as_str() {
        "accept" => RuleVerdict::Accept,
        "drop" | "reject" => RuleVerdict::Drop,
        "return" => RuleVerdict::Return,
        "continue" => RuleVerdict::Continue,
        "jump" => RuleVerdict::Jump(text(&body["target"])),
        "goto" => RuleVerdict::Goto(text(&body["target"])),
        _ => RuleVerdict::Unknown,
    }
}

/// A comparison, and the match of the protocol whose header it reads.
fn compared(left: &Value, operator: &str, right: &Value) -> Vec<Match> {
    let header = left["payload"]["protocol"].as_str().and_then(|protocol| match protocol {
        "th" | "ether" | "vlan" => None,
        "ip" => Some((Field::Family, "ipv4")),
        "ip6" => Some((Field::Family, "ipv6")),
        other => Some((Field::Protocol, other)),
    });
    let header = header.map(|(field, name)| Match::of(field, [Pattern::parse(field, name)], false));
    let comparison = match (field(left), operator) {
        (Some(field), "==" | "in" | "!=") => {
            let values =
                right["set"].as_array().or(right.as_array()).map_or(std::slice::from_ref(right), Vec::as_slice);
            Match::of(field, values.iter().map(|value| pattern(field, value)), operator == "!=")
        }
        // No address of the packets in question is translated before the filter.
        (None, "in") if left["ct"]["key"] == "status" && right == "dnat" => Match::of(Field::State, [], false),
        _ => Match::Unknown,
    };
    header.into_iter().chain([comparison]).collect()
}

fn field(left: &Value) -> Option<Field> {
    if left["fib"]["result"] == "type" && left["fib"]["flags"].as_array().is_some_and(|flags| flags == &["daddr"]) {
        return Some(Field::DestinationType);
    }
    let header = left["payload"]["field"].as_str().filter(|_| left["payload"]["protocol"] != "ether");
    Some(
        match header.or(left["meta"]["key"].as_str()).or(left["ct"]["key"].as_str().filter(|key| *key == "state"))? {
            "nfproto" => Field::Family,
            "iif" | "iifname" => Field::InInterface,
            "oif" | "oifname" => Field::OutInterface,
            "l4proto" | "nexthdr" => Field::Protocol,
            "protocol" if header.is_some() => Field::Protocol,
            "saddr" => Field::Source,
            "daddr" => Field::Destination,
            "sport" => Field::SourcePort,
            "dport" => Field::DestinationPort,
            "state" => Field::State,
            _ => return None,
        },
    )
}

fn pattern(field: Field, value: &Value) -> Option<Pattern> {
    if let Some(prefix) = value.get("prefix") {
        return Pattern::parse(field, &format!("{}/{}", text(&prefix["addr"]), prefix["len"]));
    }
    if let Some(range) = value.get("range") {
        return match (pattern(field, &range[0])?, pattern(field, &range[1])?) {
            (Pattern::Range(first, _), Pattern::Range(_, last)) => Some(Pattern::Range(first, last)),
            _ => None,
        };
    }
    // The elements of a named set, `@name`, are not listed: there may be millions.
    let single = Some(text(value)).filter(|text| (value.is_string() || value.is_number()) && !text.starts_with('@'));
    Pattern::parse(field, &single?)
}
