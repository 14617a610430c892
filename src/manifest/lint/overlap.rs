//! Reports networks of one set with overlapping subnets, because routes would be ambiguous.

use std::collections::BTreeMap;

use crate::report::findings::Findings;
use crate::set::compact_place::CompactPlace;
use crate::set::object_set::SetObject;
use seedbed_kinds::Spot;
use seedbed_kinds::network::{Cidr, Family};
use seedbed_model::{Code, CollectMap as _, Finding, Key, Place};

/// The subnet of a declared network.
pub struct Subnet {
    /// The subnet, without a host part.
    pub cidr: Cidr,
    /// The place of the declaration.
    pub seen: CompactPlace,
}

/// Warns about each pair of neighbouring subnets. A set with one wide subnet gives one finding for each of the others.
pub fn check(subnets: &BTreeMap<(Key, Family), Subnet>, place: impl Fn(&CompactPlace) -> Place) -> Findings {
    let mut subnets: Vec<(&Key, &Subnet)> = subnets.iter().map(|((key, _), subnet)| (key, subnet)).collect();
    // A wider subnet comes before the ones inside it.
    subnets.sort_by_key(|(_, subnet)| subnet.cidr);
    let mut widest: Option<(&Key, &Subnet)> = None;
    let mut findings = Findings::default();
    for (key, subnet) in subnets {
        match widest.filter(|(_, wide)| wide.holds(subnet)) {
            Some((other, wide)) => findings.push(overlaps((key, place(&subnet.seen)), (other, place(&wide.seen)))),
            None => widest = Some((key, subnet)),
        }
    }
    findings
}

fn overlaps((key, place): (&Key, Place), (wide, wide_place): (&Key, Place)) -> Finding {
    let message = format!("the subnets of {wide} and {key} overlap");
    Code::OverlappingSubnets
        .warning(message)
        .at(place)
        .with(wide_place, "with this one")
        .helping("routes would be ambiguous: give each network a subnet of its own")
}

/// The declared subnets of an object, by family.
pub fn subnets(found: &SetObject<'_>, seen: impl Fn(&Place) -> CompactPlace) -> Vec<(Family, Subnet)> {
    let keys = found.kind.handling().subnets;
    if keys.is_empty() {
        return Vec::new();
    }
    let config: BTreeMap<&str, &str> = found.declared.spec.config_entries().collect_map();
    let written = keys.iter().filter_map(|name| Some((*name, config.get(name)?)));
    let read = written.filter_map(|(name, text)| {
        // What is no address with a prefix (`auto`, `none`, a mistake) is the kind's business.
        let cidr = text.parse::<Cidr>().ok()?.subnet();
        let place = found.place(&["config".to_owned(), name.to_owned()], Spot::Value);
        Some((Family::of(cidr.address), Subnet { cidr, seen: seen(&place) }))
    });
    read.collect()
}

impl Subnet {
    fn holds(&self, other: &Self) -> bool {
        self.cidr.prefix <= other.cidr.prefix && self.cidr.contains(other.cidr.address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn subnet(text: &str) -> Subnet {
        Subnet { cidr: text.parse::<Cidr>().expect("a subnet").subnet(), seen: CompactPlace::default() }
    }

    #[test]
    fn a_wide_subnet_holds_a_narrow_one_of_its_family() {
        for (wide, narrow) in [("10.0.0.1/8", "10.1.2.3/24"), ("10.0.0.1/24", "10.0.0.9/24"), ("::/0", "fd00::1/64")] {
            assert!(subnet(wide).holds(&subnet(narrow)), "{wide} {narrow}");
        }
        for (one, other) in [("10.0.0.1/24", "10.0.1.1/24"), ("10.1.2.3/24", "10.0.0.1/8"), ("0.0.0.0/0", "fd00::1/64")]
        {
            assert!(!subnet(one).holds(&subnet(other)), "{one} {other}");
        }
    }
}
