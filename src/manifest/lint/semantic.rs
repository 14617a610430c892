//! Runs the rules that each kind has for its objects in manifests: see
//! [`Resource::lint`](seedbed_kinds::Resource::lint).

use crate::dialect::Dialect;
use crate::set::cluster::DeclaredCluster;
use crate::set::index::SetIndex;
use crate::set::object_set::{ObjectSet, SetObject};
use seedbed_kinds::network::{Cidr, Family};
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::tables::dialect::Product;
use seedbed_kinds::{DeclaredObject, Resource as _, Spot};
use seedbed_model::{Code, Config, Finding, Key, MemberName, Place, Spec};

/// All findings of these rules.
pub fn check(set: &mut ObjectSet<'_>, index: &SetIndex<'_>, cluster: Option<&DeclaredCluster>, dialect: Dialect) {
    let is_joining =
        cluster.is_some_and(|cluster| cluster.cluster_address.is_some() || cluster.cluster_token.is_some());
    let mut findings = Vec::new();
    for (key, found) in &set.objects {
        findings.extend(found.kind.lint(&InSet { key, found, index, is_joining, dialect }));
        findings.extend(cluster.into_iter().flat_map(|cluster| members_without_source(key, found, cluster)));
    }
    set.findings.extend(findings);
}

/// A warning for each declared member that lacks a `source` which all others have. It would get a pool on its system disk.
fn members_without_source(key: &Key, found: &SetObject<'_>, cluster: &DeclaredCluster) -> Vec<Finding> {
    let declared = &found.declared;
    let has_source = |config: &Config| config.value("source").is_some();
    let is_local_pool = key.kind.as_str() == StoragePool::KIND
        && ["btrfs", "lvm", "zfs"].contains(&declared.spec.text("driver"))
        && !declared.members.contains_key(MemberName::EVERY)
        && declared.here.is_empty();
    if !is_local_pool || declared.members.is_empty() || !declared.members.values().all(has_source) {
        return Vec::new();
    }
    let mut findings = Vec::new();
    for name in cluster.members.iter().map(|member| &member.name).filter(|name| !declared.members.contains_key(*name)) {
        let text = format!("{key} has a `source` on the other members, and none on {name}, which gets a loop file");
        let finding = Code::EmptyMemberConfig.warning(text).at(found.place(&["members".to_owned()], Spot::Key));
        findings.push(finding.helping(format!("name its disk, or accept the loop file: {name}: {{}}")));
    }
    findings
}

/// An object with its set.
struct InSet<'a, 'd, 's> {
    key: &'a Key,
    found: &'a SetObject<'d>,
    index: &'a SetIndex<'s>,
    is_joining: bool,
    dialect: Dialect,
}

impl DeclaredObject for InSet<'_, '_, '_> {
    fn key(&self) -> &Key {
        self.key
    }

    fn spec(&self) -> &Spec {
        &self.found.declared.spec
    }

    fn has_error(&self) -> bool {
        self.found.has_error
    }

    fn place(&self, path: &[&str], spot: Spot) -> Place {
        let path: Vec<String> = path.iter().map(|step| (*step).to_owned()).collect();
        self.found.place(&path, spot)
    }

    fn has_other(&self, key: &Key) -> bool {
        self.index.objects.contains_key(key)
    }

    fn has_kind(&self, kind: &str) -> bool {
        self.index.of_kind(kind).next().is_some()
    }

    fn subnet_of(&self, network: &Key, family: Family) -> Option<(Cidr, Place)> {
        let subnet = self.index.subnets.get(&(network.clone(), family))?;
        Some((subnet.cidr, self.index.place(&subnet.seen)))
    }

    fn is_joining(&self) -> bool {
        self.is_joining
    }

    fn product(&self) -> Option<Product> {
        match self.dialect {
            Dialect::Of(product) => Some(product),
            Dialect::Auto | Dialect::Seedbed => None,
        }
    }
}
