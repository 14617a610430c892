//! Finds the API extensions that the manifest needs and that servers lack.

use std::collections::BTreeSet;

use crate::info::Info;
use seedbed_api::extensions_digest;
use seedbed_client::Client;
use seedbed_kinds as kinds;
use seedbed_kinds::project::FEATURES_BY_DEFAULT;
use seedbed_kinds::tables::extension::{self, Required};
use seedbed_model::{Code, Declared, Desired, Finding, Key, Severity};

/// Limit for the findings. The rest is only counted.
const FINDINGS_MAX: usize = 1_000;

/// How many objects or keys a finding names.
const NAMED_MAX: usize = 5;

/// The extensions of one server.
#[derive(Clone, Debug)]
pub struct ServerExtensions {
    /// For a sentence: `node2`, `LXD 5.0.2`.
    pub name: String,
    /// Its extensions.
    pub extensions: BTreeSet<String>,
    /// Whether it is a member of a Seedbed cluster, which accepts everything that it writes itself.
    pub is_seedbed: bool,
}

/// The extensions of all members. Members with the digest of the queried one have its extensions; the others are
/// queried. The second list names the members without an answer.
pub async fn extensions_of_members(
    client: &Client,
    info: &Info,
    members: &[(String, String)],
) -> (Vec<ServerExtensions>, Vec<String>) {
    let (mut known, mut unanswered) = (Vec::new(), Vec::new());
    let names: Vec<&String> = info.extensions.iter().collect();
    let digest = extensions_digest(&names);
    for (name, theirs) in members {
        let extensions = if *theirs == digest || *name == info.name {
            Some(info.extensions.clone())
        } else {
            Info::query(client, Some(name)).await.ok().map(|info| info.extensions)
        };
        match extensions {
            Some(extensions) => known.push(ServerExtensions { name: name.clone(), extensions, is_seedbed: true }),
            None => unanswered.push(name.clone()),
        }
    }
    (known, unanswered)
}

/// Findings for what a server does not support, one for each part of an object.
pub fn lacking(desired: &Desired, servers: &[ServerExtensions], severity: Severity) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut more = 0_usize;
    for (key, declared) in &desired.objects {
        let found = of_object(key, declared, servers, severity);
        let free = FINDINGS_MAX - findings.len();
        more += found.len().saturating_sub(free);
        findings.extend(found.into_iter().take(free));
    }
    if more > 0 {
        let message = format!("{more} more keys need extensions that are missing");
        findings.push(Finding { severity, ..Code::MissingExtension.warning(message) });
    }
    findings
}

fn of_object(key: &Key, declared: &Declared, servers: &[ServerExtensions], severity: Severity) -> Vec<Finding> {
    let mut reported: Vec<(Vec<String>, BTreeSet<&str>)> = Vec::new();
    let mut findings = Vec::new();
    for required in extension::required(key, declared) {
        let is_new = |server: &&ServerExtensions| {
            let inside = |(path, names): &(Vec<String>, BTreeSet<&str>)| {
                required.path.starts_with(path) && names.contains(server.name.as_str())
            };
            !reported.iter().any(inside)
        };
        let is_by_default = is_by_default(key, &required);
        let takes = |server: &ServerExtensions| {
            let is_named = required.any_of.iter().any(|name| server.extensions.contains(*name));
            is_named || server.is_seedbed && is_by_default
        };
        let without: Vec<&str> =
            servers.iter().filter(|server| !takes(server)).filter(is_new).map(|server| server.name.as_str()).collect();
        if without.is_empty() {
            continue;
        }
        findings.push(finding(key, declared, &required, &without, severity));
        if let Some(depth) = required.whole {
            reported.push((required.path[..depth].to_vec(), without.into_iter().collect()));
        }
    }
    findings
}

// Every new project sets a default for buckets. There are none yet, and so members do not announce their extension.
fn is_by_default(key: &Key, required: &Required) -> bool {
    let is_feature = |step: &String| FEATURES_BY_DEFAULT.contains(&step.as_str());
    kinds::project_of(key).is_some() && required.path.last().is_some_and(is_feature)
}

fn finding(key: &Key, declared: &Declared, required: &Required, without: &[&str], severity: Severity) -> Finding {
    let names: Vec<&str> = required.any_of.iter().copied().collect();
    let finding = absent(&format!("{key}: {}", required.what), &names.join("` or `"), without, severity);
    Finding { place: Some(declared.place(&required.path)), ..finding }
}

/// The finding for a missing extension.
pub fn absent<S: AsRef<str>>(what: &str, extension: &str, without: &[S], severity: Severity) -> Finding {
    let verb = if without.len() == 1 { "does" } else { "do" };
    let message = format!("{what} needs the API extension `{extension}`, which {} {verb} not have", listed(without));
    Finding { severity, ..Code::MissingExtension.warning(message) }.helping("leave it out, or upgrade the server first")
}

/// The first names of a list, and the number of the others; `None` for an empty one.
pub(crate) fn some_of(mut all: Vec<String>) -> Option<String> {
    let more = all.split_off(all.len().min(NAMED_MAX)).len();
    all.extend((more > 0).then(|| format!("{more} more")));
    (!all.is_empty()).then(|| listed(&all))
}

/// `a`, `a and b`, `a, b and c`.
pub fn listed<S: AsRef<str>>(names: &[S]) -> String {
    match names {
        [] => String::new(),
        [only] => only.as_ref().to_owned(),
        [first @ .., last] => {
            let first: Vec<&str> = first.iter().map(AsRef::as_ref).collect();
            format!("{} and {}", first.join(", "), last.as_ref())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_manifest::{self as manifest, Options, Source};

    fn server(name: &str, extensions: &[&str]) -> ServerExtensions {
        let extensions = extensions.iter().map(|name| (*name).to_owned()).collect();
        ServerExtensions { name: name.to_owned(), extensions, is_seedbed: false }
    }

    fn findings(text: &str, servers: &[ServerExtensions]) -> Vec<String> {
        let sources = [Source::new("a.yaml", text)];
        let desired = manifest::load(&sources, &Options::default()).desired;
        let mut findings = lacking(&desired, servers, Severity::Error);
        manifest::locate(&mut findings, &sources);
        findings.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_member_that_lacks_an_extension_is_named_with_the_key_and_its_line() {
        let text = "\
networks:
- name: br0
  type: bridge
  config:
    ipv4.address: 10.0.0.1/24
    ipv4.nat.address: 10.0.0.9
";
        let old = server("node2", &["network"]);
        let new = server("node1", &["network", "network_nat_address"]);
        assert_eq!(findings(text, std::slice::from_ref(&new)), [""; 0]);
        assert_eq!(
            findings(text, &[new, old.clone(), server("node3", &["network"])]),
            [
                "error[SB142]: network/br0: `ipv4.nat.address` needs the API extension `network_nat_address`, which node2 \
             and node3 do not have (a.yaml:6:23)"
            ]
        );
    }

    #[test]
    fn members_accept_the_default_features_of_new_projects() {
        let text = "projects: [{name: web, config: {features.storage.buckets: 'true'}}]";
        let other = server("LXD 5.0.2", &["projects"]);
        let member = ServerExtensions { name: "node1".to_owned(), is_seedbed: true, ..other.clone() };
        assert_eq!(findings(text, &[member]), [""; 0]);
        assert!(
            findings(text, &[other])[0].contains("needs the API extension `storage_buckets`, which LXD 5.0.2 does not")
        );
    }

    #[test]
    fn keys_of_an_unsupported_device_type_are_not_reported() {
        let text = "\
profiles:
- name: p
  devices:
    eth0: {type: nic, nictype: routed, gvrp: 'true', parent: eth0}
    eth1: {type: nic, nictype: macvlan, gvrp: 'true', parent: eth0}
";
        let findings = findings(text, &[server("LXD 3.0", &[])]);
        assert_eq!(findings.len(), 2, "{findings:#?}");
        assert!(
            findings[0].contains("nictype `routed` needs the API extension `container_nic_routed`, which LXD 3.0 does")
        );
        assert!(findings[1].contains("profile/p: `gvrp` needs the API extension `network_gvrp`"));
    }
}
