//! The optional parts of bridges on this machine.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::net::{IpAddr, Ipv4Addr};
use std::os::unix::fs::PermissionsExt as _;

use super::arguments::file;
use super::rules::RuleTable;
use super::{LinuxNetwork, hairpin, part_rules, service};
use crate::Doing;
use crate::files::Files;
use seedbed_host::{BridgePart, HostError, ServiceState};

impl LinuxNetwork {
    pub(super) async fn has_part_now(&self, bridge: &str, part: &BridgePart) -> Result<bool, HostError> {
        let servers = || fs::read_to_string(self.files(bridge).path(file::SERVERS)).ok();
        match part {
            BridgePart::Acl(_) | BridgePart::Forward(..) => {
                let (table, text) = self.rule_table(bridge, part);
                let wanted = if text.is_some() { ServiceState::AsDesired } else { ServiceState::Absent };
                Ok(table.state(text.as_deref()).await? == wanted)
            }
            BridgePart::Tunnels(tunnels) => self.has_tunnels(bridge, tunnels).await,
            BridgePart::Relay(is_on) => Ok(servers().is_some() == *is_on),
            BridgePart::Counts(names) => {
                Ok(fs::read_to_string(self.files(bridge).path(file::COUNTS)).unwrap_or_default() == host_lines(names))
            }
            BridgePart::Names(names) => Ok(servers().is_none_or(|text| text == server_lines(names))),
        }
    }

    pub(super) async fn set_part_now(&self, bridge: &str, part: &BridgePart) -> Result<(), HostError> {
        let files = self.files(bridge);
        match part {
            BridgePart::Acl(_) | BridgePart::Forward(..) => match self.rule_table(bridge, part) {
                (table, Some(text)) if matches!(part, BridgePart::Forward(..)) => {
                    table.load(&text).await?;
                    hairpin::enable_all(&self.kernel, bridge).await
                }
                (table, Some(text)) => table.load(&text).await,
                (table, None) => table.remove().await,
            },
            BridgePart::Tunnels(tunnels) => self.set_tunnels(bridge, tunnels).await,
            BridgePart::Relay(true) => {
                files.make_dir(file::HOSTS).and_then(|()| write_readable(&files, file::SERVERS, ""))
            }
            BridgePart::Relay(false) => files.remove(file::SERVERS),
            BridgePart::Names(names) if files.path(file::SERVERS).exists() => {
                write_readable(&files, file::SERVERS, &server_lines(names))?;
                service::reload(&files, bridge)
            }
            BridgePart::Counts(names) if files.path(file::HOSTS).exists() => {
                write_readable(&files, file::COUNTS, &host_lines(names))?;
                if service::lacks_counts(&files) {
                    self.watch.disturb();
                }
                service::reload(&files, bridge)
            }
            BridgePart::Names(_) | BridgePart::Counts(_) => Ok(()),
        }
    }

    /// The table of an ACL filter or a forward, and the text that loads it.
    fn rule_table(&self, bridge: &str, part: &BridgePart) -> (RuleTable<'_>, Option<String>) {
        let runner = self.runner.as_ref();
        if let BridgePart::Forward(listen, rules) = part {
            let name = hairpin::forward_prefix(bridge) + &listen.to_string().replace(':', "-");
            let text = rules.as_ref().map(|rules| part_rules::forward(&name, bridge, *listen, rules));
            let (files, record) = (Files::in_dir(hairpin::forward_records(&self.state)), format!("{name}.json"));
            return (RuleTable { runner, files, record, name, what: format!("the forward of {listen}") }, text);
        }
        let (name, what) = (format!("seedbed-acl.{bridge}"), format!("the ACLs of the bridge `{bridge}`"));
        let text = match part {
            BridgePart::Acl(Some(filter)) => Some(part_rules::acl(&name, bridge, filter)),
            _ => None,
        };
        (RuleTable { runner, files: self.files(bridge), record: "acl.json".to_owned(), name, what }, text)
    }
}

fn host_lines(names: &BTreeMap<String, Vec<IpAddr>>) -> String {
    names.iter().flat_map(|(name, all)| all.iter().map(move |address| format!("{address} {name}\n"))).collect()
}

fn server_lines(names: &BTreeMap<String, Ipv4Addr>) -> String {
    names.iter().flat_map(|(name, server)| ["server=/".to_owned(), format!("{name}/{server}\n")]).collect()
}

/// The server reads the file again when it is no longer root.
fn write_readable(files: &Files, name: &str, text: &str) -> Result<(), HostError> {
    let (new, path) = (files.path(&format!("{name}.new")), files.path(name));
    let written = fs::write(&new, text).and_then(|()| fs::set_permissions(&new, Permissions::from_mode(0o644)));
    written.and_then(|()| fs::rename(&new, &path)).doing("write", &path)
}
