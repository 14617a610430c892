//! Overlapping subnets, among stored and declared objects: routes would be ambiguous, and a second DHCP server would
//! find its address in use.

use std::collections::BTreeMap;

use crate::context::PlanInput;
use seedbed_kinds as kinds;
use seedbed_kinds::network::Cidr;
use seedbed_model::{Change, Code, CollectMap as _, Finding, Key, Object, Phase, Spec};

/// Warns of changes that make the subnets of two objects overlap.
pub fn check<'a>(input: &PlanInput<'_>, changes: impl Iterator<Item = &'a Change> + Clone) -> Vec<Finding> {
    let puts = changes.clone().filter_map(|change| match change {
        Change::Put(put) => Some((&put.key, &put.spec)),
        _ => None,
    });
    let changing: BTreeMap<&Key, &Spec> = puts.filter(|(key, _)| !keys(key).is_empty()).collect_map();
    if changing.is_empty() {
        return Vec::new();
    }
    let goes = |key: &Key| changes.clone().any(|change| matches!(change, Change::Delete { key: gone } if gone == key));
    let stored_subnets =
        |object: &&Object| object.phase != Phase::Deleting && !keys(&object.key).is_empty() && !goes(&object.key);
    let stored_subnets = input.state.objects.values().filter(stored_subnets);
    let mut all: BTreeMap<&Key, &Spec> = stored_subnets.map(|object| (&object.key, &object.spec)).collect_map();
    all.extend(changing.clone());
    let before = |key: &Key| input.state.get(key).map(|object| subnets(key, &object.spec)).unwrap_or_default();
    let mut findings = Vec::new();
    for (key, spec) in &changing {
        // An overlap that existed before is not reported again.
        let new = subnets(key, spec).into_iter().filter(|subnet| !before(key).contains(subnet));
        for subnet in new {
            let hits =
                |other: &Key, spec: &Spec| subnets(other, spec).into_iter().find(|theirs| theirs.overlaps(subnet));
            // Of two changed objects, only the later one is reported.
            let others =
                all.iter().filter(|(other, _)| *other < key || (*other != key && !changing.contains_key(*other)));
            let met = others.filter_map(|(other, theirs)| Some((*other, hits(other, theirs)?)));
            // An overlap between two declarations was reported when the files were read.
            let new_overlaps =
                met.filter(|(other, theirs)| !(declares(input, key, subnet) && declares(input, other, *theirs)));
            findings.extend(new_overlaps.map(|(other, theirs)| overlap(key, input, (subnet, other, theirs))));
        }
    }
    findings
}

fn overlap(key: &Key, input: &PlanInput<'_>, (subnet, other, theirs): (Cidr, &Key, Cidr)) -> Finding {
    let text = format!("the subnets of {key} ({}) and {other} ({}) overlap", subnet.subnet(), theirs.subnet());
    let finding = Code::OverlappingSubnets
        .warning(text)
        .helping("routes would be ambiguous: give each network a subnet of its own");
    match input.wanted.get(key) {
        Some(declared) => finding.at(declared.at.clone()),
        None => finding,
    }
}

fn declares(input: &PlanInput<'_>, key: &Key, subnet: Cidr) -> bool {
    input.wanted.get(key).is_some_and(|declared| subnets(key, &declared.spec).contains(&subnet))
}

/// The configuration keys that hold the subnets of this object.
fn keys(key: &Key) -> &'static [&'static str] {
    kinds::of(key).map(|kind| kind.handling().subnets).unwrap_or_default()
}

fn subnets(key: &Key, spec: &Spec) -> Vec<Cidr> {
    let config = spec.config();
    keys(key).iter().filter_map(|name| config.value(name)?.parse().ok()).collect()
}
