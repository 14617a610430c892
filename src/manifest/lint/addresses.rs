//! Reports instances of one set that have the same address on the same network.

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::report::findings::Findings;
use crate::set::compact_place::CompactPlace;
use crate::set::object_set::SetObject;
use seedbed_kinds::Spot;
use seedbed_model::{Code, Declared, Key, MemberName, Place, PlacementPolicy};

/// The keys of an interface with an address.
const KEYS: [&str; 3] = ["hwaddr", "ipv4.address", "ipv6.address"];

/// The instances that declare an address, by network and address.
pub type Claims = BTreeMap<(String, String), Vec<Claim>>;

/// One declaration of an address.
pub struct Claim {
    instance: Key,
    /// Each member has a bridge of its own.
    member: Option<MemberName>,
    seen: CompactPlace,
}

/// Whether a device of a declaration has an address.
pub fn may_claim(declared: &Declared) -> bool {
    let devices = declared.spec.0.get("devices").and_then(|devices| devices.as_object());
    devices.into_iter().flatten().any(|(_, device)| KEYS.iter().any(|key| device.get(key).is_some()))
}

/// Adds the addresses of an object that runs on one member.
pub fn collect(claims: &mut Claims, key: &Key, found: &SetObject<'_>, seen: impl Fn(&Place) -> CompactPlace) {
    let devices = found.declared.spec.0.get("devices").and_then(|devices| devices.as_object());
    let devices = devices.filter(|_| found.kind.placement_policy() == PlacementPolicy::One).into_iter().flatten();
    for (name, device) in devices.filter(|(_, device)| device["type"] == "nic") {
        let Some(network) = device["network"].as_str().or(device["parent"].as_str()) else { continue };
        for (field, text) in KEYS.into_iter().filter_map(|field| Some((field, device[field].as_str()?))) {
            let address = match text.parse::<IpAddr>() {
                Ok(address) => address.to_string(),
                Err(_) if field == "hwaddr" && !text.is_empty() => text.to_ascii_lowercase(),
                Err(_) => continue,
            };
            let place = found.place(&["devices".to_owned(), name.clone(), field.to_owned()], Spot::Value);
            let member = found.declared.members.keys().find(|member| !member.is_every()).cloned();
            let claim = Claim { instance: key.clone(), member, seen: seen(&place) };
            claims.entry((network.to_owned(), address)).or_default().push(claim);
        }
    }
}

/// An error for each further declaration of an address, unless the instances are declared on different members.
pub fn check(claims: &Claims, place: impl Fn(&CompactPlace) -> Place) -> Findings {
    let mut findings = Findings::default();
    for ((network, address), claims) in claims {
        for (at, claim) in claims.iter().enumerate() {
            let may_meet =
                |other: &&Claim| other.member.is_none() || claim.member.is_none() || other.member == claim.member;
            let Some(first) = claims[..at].iter().find(may_meet) else { continue };
            let text =
                format!("{} and {} both have the address {address} on `{network}`", first.instance, claim.instance);
            let finding = Code::AddressClash.error(text).at(place(&claim.seen)).with(place(&first.seen), "first here");
            findings.push(finding.helping("give one of them another address, or declare them on different members"));
        }
    }
    findings
}
