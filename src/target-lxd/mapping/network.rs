//! The lists of ACLs, zone records, forwards and load balancers, which a server rewrites.

use std::net::IpAddr;

use serde_json::{Map, Value};

use seedbed_model::Spec;

/// The type of a network that spans all members.
pub const OVN: &str = "ovn";

/// The fields that are lists with commas.
const LISTS: [&str; 6] = ["source", "destination", "source_port", "destination_port", "listen_port", "target_port"];

/// The time to live of a DNS record that names none.
const USUAL_TTL: u64 = 300;

/// Removes the blanks of lists and around descriptions, shortens addresses, and leaves the usual time to live out.
pub fn respell(spec: &mut Spec) {
    for value in spec.0.values_mut() {
        match value {
            Value::Array(items) => items.iter_mut().filter_map(Value::as_object_mut).for_each(respell_item),
            Value::Object(config) => respell_item(config),
            _ => {}
        }
    }
}

/// A server trims the description of a forward or load balancer too, and not that of an ACL.
pub fn respell_listener(spec: &mut Spec) {
    respell(spec);
    if let Some(Value::String(text)) = spec.0.get_mut("description") {
        *text = text.trim().to_owned();
    }
}

fn respell_item(item: &mut Map<String, Value>) {
    item.retain(|field, value| field != "ttl" || (*value != 0 && *value != USUAL_TTL));
    for (field, value) in item.iter_mut() {
        let Value::String(text) = value else { continue };
        if LISTS.contains(&field.as_str()) {
            *text = text.split(',').map(str::trim).collect::<Vec<_>>().join(",");
        } else if field == "description" {
            *text = text.trim().to_owned();
        } else if let (Ok(address), "target_address") = (text.trim().parse::<IpAddr>(), field.as_str()) {
            *text = address.to_string();
        }
    }
    item.retain(|field, value| field != "description" || *value != "");
}

/// ACLs may name each other, so one with such rules gets its rules when all ACLs exist.
pub fn without_rules_on_acls(acl: &mut Spec, stored: Option<&Spec>) {
    let rules = acl.0.values().filter_map(Value::as_array).flatten();
    let subjects = rules.flat_map(|rule| [&rule["source"], &rule["destination"]]).filter_map(Value::as_str);
    let names_acls =
        subjects.flat_map(|list| list.split(',')).map(str::trim).any(seedbed_kinds::network_acl::is_acl_name);
    if names_acls {
        acl.0.retain(|_, value| !value.is_array());
        acl.0.extend(stored.into_iter().flat_map(|stored| stored.0.clone()).filter(|(_, value)| value.is_array()));
    }
}

/// A peer is `Pending` until the other network has its own. That is no step of its creation.
pub fn without_peering_status(peer: &mut Value) {
    if let Some(fields) = peer.as_object_mut() {
        fields.remove("status");
    }
}

pub fn with_peer_type(peer: &mut Spec) {
    if !peer.text("target_integration").is_empty() {
        peer.0.insert("type".to_owned(), "remote".into());
    }
}
