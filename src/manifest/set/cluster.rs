//! The `cluster:` section: the parameters for a bootstrap or a join, and the members of the cluster.

use std::collections::{BTreeMap, BTreeSet};

use crate::report::findings::Findings;
use crate::schema::grammar::{ClusterGrammar, MemberConfigGrammar, MemberGrammar};
use crate::schema::validate::SchemaResult;
use crate::yaml::dom::{Document, Span, YamlNode};
use crate::yaml::pem::{self, Pasted};
use seedbed_kinds::tables::key_table::{self, KeyScope};
use seedbed_model::{Code, CollectMap as _, Config, MemberName, Place, Secret, decode, pointer};

/// The `cluster:` section of a manifest. Empty strings count as absent, because `lxd init` prints them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeclaredCluster {
    /// Whether this daemon should be clustered; `None` when it is not declared.
    pub enabled: Option<bool>,
    /// The name of the member that reads the file.
    pub server_name: Option<MemberName>,
    /// The address at which other members reach this one.
    pub server_address: Option<String>,
    /// The address of an existing member. With it, the section requests a join.
    pub cluster_address: Option<String>,
    /// The certificate of the cluster in PEM, with doubled newlines and indentation removed.
    pub cluster_certificate: Option<String>,
    /// A file with that certificate.
    pub cluster_certificate_path: Option<String>,
    /// A join token.
    pub cluster_token: Option<Secret>,
    /// The trust password of the cluster (LXD up to 5.21).
    pub cluster_password: Option<Secret>,
    /// Member-specific keys of the joining member.
    pub member_config: Vec<MemberConfig>,
    /// All members of the cluster, in the order of the file. The first one bootstraps the cluster.
    pub members: Vec<MemberSection>,
    /// The place of the section.
    pub at: Place,
}

impl DeclaredCluster {
    /// The member with this name.
    pub fn member(&self, name: &MemberName) -> Option<&MemberSection> {
        self.members.iter().find(|member| member.name == *name)
    }
}

/// One entry of `cluster.member_config`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberConfig {
    /// `storage-pool` or `network`.
    pub entity: String,
    /// The name of the pool or network.
    pub name: String,
    /// The key.
    pub key: String,
    /// Its value on the joining member.
    pub value: String,
    /// The explanation that LXD has printed.
    pub description: String,
    /// The position in the list.
    pub index: usize,
}

/// One entry of `cluster.members`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemberSection {
    /// Its name.
    pub name: MemberName,
    /// The address for members and clients, with a port.
    pub address: Option<String>,
    /// The failure domain, whose members may fail together.
    pub failure_domain: Option<String>,
    /// Free text.
    pub description: Option<String>,
    /// The cluster groups of the member.
    pub groups: Vec<String>,
    /// Roles in addition to those that Raft assigns.
    pub roles: Vec<String>,
    /// The configuration of the member's record, such as `scheduler.instance`.
    pub config: Config,
    /// Member-specific server keys, such as `core.https_address`.
    pub here: Config,
    /// The place of the entry.
    pub at: Place,
}

/// The `cluster:` section of one document, with access to its syntax tree.
pub struct ClusterNode<'d> {
    /// The document.
    pub document: &'d Document<'d>,
    /// The parsed section.
    pub cluster: DeclaredCluster,
    /// Members with invalid entries.
    pub faulty_members: BTreeSet<MemberName>,
    /// The `remote` of each member that has one.
    pub remotes: BTreeMap<MemberName, String>,
}

/// Parses the section; `None` when it is missing or empty.
pub fn read<'d>(
    document: &'d Document<'d>,
    validation: &SchemaResult,
    findings: &mut Findings,
) -> Option<ClusterNode<'d>> {
    let entry = document.root.entry("cluster").filter(|entry| !entry.value.entries().is_empty())?;
    let path = ["cluster".to_owned()];
    let grammar: ClusterGrammar = decode::value(&validation.usable(&entry.value, || path.to_vec())).ok()?;
    let members = grammar.members.iter().flatten();
    let remotes = members.filter_map(|(name, it)| Some((name.clone(), it.as_ref()?.remote.clone()?))).collect_map();
    let mut section =
        ClusterNode { document, cluster: DeclaredCluster::default(), faulty_members: BTreeSet::new(), remotes };
    section.cluster = section.cluster(grammar, findings);
    section.cluster.at = document.place(entry.key_span, pointer(&path));
    // Invalid entries are left out, but the others keep their positions.
    let count = entry.value.get("member_config").map_or(0, |list| list.items().len());
    let is_left =
        |index: &usize| !validation.broken.contains(&pointer(&["cluster", "member_config", &index.to_string()]));
    for (member, index) in section.cluster.member_config.iter_mut().zip((0..count).filter(is_left)) {
        member.index = index;
    }
    let has_error =
        |name: &&MemberName| validation.is_broken_below(&["cluster".into(), "members".into(), name.to_string()]);
    section.faulty_members =
        section.cluster.members.iter().map(|member| &member.name).filter(has_error).cloned().collect();
    Some(section)
}

impl ClusterNode<'_> {
    /// The place of the value at a path of the section, or of the section itself.
    pub fn place(&self, path: &[&str]) -> Place {
        let steps: Vec<&str> = ["cluster"].iter().chain(path).copied().collect();
        let node = |steps: &[&str]| self.document.root.at(steps).map(|node| node.span);
        match node(&steps) {
            Some(span) => self.document.place(span, pointer(&steps)),
            None => self.cluster.at.clone(),
        }
    }

    fn cluster(&self, grammar: ClusterGrammar, findings: &mut Findings) -> DeclaredCluster {
        let ClusterGrammar {
            enabled,
            server_name,
            server_address,
            cluster_address,
            cluster_certificate,
            cluster_certificate_path,
            cluster_token,
            cluster_password,
            member_config,
            members,
        } = grammar;
        DeclaredCluster {
            enabled: enabled.map(|flag| flag.0),
            server_name: filled(server_name).map(MemberName),
            server_address: filled(server_address),
            cluster_address: filled(cluster_address),
            cluster_certificate: filled(cluster_certificate).and_then(|text| self.certificate(&text, findings)),
            cluster_certificate_path: filled(cluster_certificate_path),
            cluster_token: cluster_token.filter(|secret| !secret.reveal().is_empty()),
            cluster_password: cluster_password.filter(|secret| !secret.reveal().is_empty()),
            member_config: member_config.unwrap_or_default().into_iter().map(MemberConfig::from).collect(),
            members: self.members(members.unwrap_or_default()),
            at: Place::default(),
        }
    }

    fn certificate(&self, text: &str, findings: &mut Findings) -> Option<String> {
        let place = || self.place(&["cluster_certificate"]);
        match pem::normalise(text) {
            Ok(Pasted::Good(pem)) => Some(pem),
            Ok(Pasted::Folded(pem)) => {
                let message = "the newlines of the certificate have become spaces: LXD and Incus cannot read it";
                let finding = Code::OneLineCertificate.warning(message).at(place());
                findings.push(finding.helping("double every newline, or use a block: `cluster_certificate: |`"));
                Some(pem)
            }
            Err(reason) => {
                let finding =
                    Code::InvalidCertificate.error(format!("this is not a certificate: {reason}")).at(place());
                findings.push(finding.helping("paste the whole cluster.crt of a member that is in the cluster"));
                None
            }
        }
    }

    /// In the order of the file, because JSON maps are unordered.
    fn members(&self, mut grammars: BTreeMap<MemberName, Option<MemberGrammar>>) -> Vec<MemberSection> {
        let list = self.document.root.at(&["cluster", "members"]);
        let names = list.into_iter().flat_map(YamlNode::entries).map(|entry| MemberName::from(entry.key.as_ref()));
        let members = names.filter_map(|name| grammars.remove(&name).map(|grammar| (name, grammar)));
        members.map(|(name, grammar)| self.member(name, grammar.unwrap_or_default())).collect()
    }

    fn member(&self, name: MemberName, grammar: MemberGrammar) -> MemberSection {
        let MemberGrammar { address, remote: _, failure_domain, description, groups, roles, config } = grammar;
        let is_server = |key: &str| key_table::lookup("server", key).is_some_and(|info| info.scope != KeyScope::Global);
        let config = config.unwrap_or_default().0;
        let (here, config) = config.into_iter().partition(|(key, _)| is_server(key));
        MemberSection {
            address: filled(address),
            failure_domain: filled(failure_domain),
            description,
            groups: groups.unwrap_or_default(),
            roles: roles.unwrap_or_default(),
            config: Config(config),
            here: Config(here),
            at: self.key_place(&["members", name.as_str()]),
            name,
        }
    }

    /// The place of the key at a path of the section.
    pub fn key_place(&self, path: &[&str]) -> Place {
        let Some((last, above)) = path.split_last() else { return self.cluster.at.clone() };
        let steps: Vec<&str> = ["cluster"].iter().chain(above).copied().collect();
        let span = |node: &YamlNode<'_>| -> Option<Span> { Some(node.entry(last)?.key_span) };
        match self.document.root.at(&steps).and_then(span) {
            Some(span) => self.document.place(span, pointer(&steps) + &pointer(&[last])),
            None => self.place(above),
        }
    }
}

impl From<MemberConfigGrammar> for MemberConfig {
    fn from(grammar: MemberConfigGrammar) -> Self {
        let MemberConfigGrammar { entity, name, key, value, description } = grammar;
        let (value, description) = (value.unwrap_or_default(), description.unwrap_or_default());
        Self { entity, name, key, value, description, index: 0 }
    }
}

// `lxd init` prints every field, even empty ones.
fn filled(text: Option<String>) -> Option<String> {
    text.filter(|text| !text.is_empty())
}
