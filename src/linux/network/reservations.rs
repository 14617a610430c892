//! The addresses and names that DHCP servers keep for containers. Each container has a file in the directory of the server,
//! with a line for each of its interfaces; the server reads all of them.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use super::arguments::file;
use super::release::release;
use super::{leases, service};
use crate::Doing;
use crate::files::{Files, gone};
use seedbed_host::{HostError, Reservation, ServiceState};
use seedbed_model::ReasonCode;

/// Compares what is kept for a container with what is wanted. Bridges without a server do not count.
pub fn state(networks: &Path, container: &str, wanted: &[Reservation]) -> Result<ServiceState, HostError> {
    let (mut has_any, mut is_same) = (false, true);
    for (bridge, files) in served(networks)? {
        let held = held(&files, container);
        has_any |= held.is_some();
        is_same &= held == text(&bridge, wanted);
    }
    Ok(match (is_same, has_any) {
        (false, _) => ServiceState::Otherwise,
        (true, true) => ServiceState::AsDesired,
        (true, false) => ServiceState::Absent,
    })
}

/// Lets the servers keep exactly this for a container.
///
/// # Errors
/// When an address is kept for another container. This one has then released the addresses that it no longer wants, so that two
/// containers can exchange theirs.
pub fn reserve(networks: &Path, container: &str, wanted: &[Reservation]) -> Result<(), HostError> {
    for (bridge, files) in served(networks)? {
        let text = text(&bridge, wanted);
        let before = held(&files, container);
        if before == text {
            continue;
        }
        let here = || wanted.iter().filter(|reservation| reservation.bridge == bridge);
        if let Err(error) = must_be_free(&files, container, here()) {
            let rest = before.as_deref().map(|before| without_unwanted(before, text.as_deref().unwrap_or_default()));
            if rest != before {
                store(&files, &bridge, container, rest)?;
            }
            return Err(error);
        }
        here().try_for_each(|wanted| must_spare_other_projects(&files, container, wanted))?;
        // A lease would outlive its interface, and the server gives nobody an address that another one has leased.
        release(&files, |hwaddr, address| {
            let was_its_own = before.as_ref().is_some_and(|before| before.contains(&format!("{hwaddr},")));
            let is_gone = was_its_own && here().all(|it| it.hwaddr != hwaddr);
            is_gone || here().any(|it| it.ipv4 == Some(address) && it.hwaddr != hwaddr)
        })?;
        store(&files, &bridge, container, text)?;
    }
    Ok(())
}

/// The file `before` without the IP addresses that the file `wanted` does not have.
fn without_unwanted(before: &str, wanted: &str) -> String {
    let is_address = |word: &str| word.trim_matches(['[', ']']).parse::<std::net::IpAddr>().is_ok();
    let stays = |word: &&str| !is_address(word) || wanted.split(',').any(|it| it == *word);
    before.split(',').filter(stays).collect::<Vec<_>>().join(",")
}

fn store(files: &Files, bridge: &str, container: &str, text: Option<String>) -> Result<(), HostError> {
    let path = files.path(file::HOSTS).join(container);
    match text {
        None => gone(fs::remove_file(&path)).doing("remove", &path)?,
        Some(text) => {
            // The server reads a file as soon as it is in its directory, and is not root.
            let new = files.path(&format!("{container}.host"));
            fs::write(&new, text).doing("write", &new)?;
            fs::set_permissions(&new, Permissions::from_mode(0o644)).doing("open", &new)?;
            fs::rename(&new, &path).doing("write", &path)?;
        }
    }
    service::reload(files, bridge)
}

/// The bridges that have, or had, a server of this daemon, with their files.
fn served(networks: &Path) -> Result<BTreeMap<String, Files>, HostError> {
    let mut found = BTreeMap::new();
    let entries = match fs::read_dir(networks) {
        Err(cause) if cause.kind() == std::io::ErrorKind::NotFound => return Ok(found),
        other => other.doing("list", networks)?,
    };
    for entry in entries {
        let entry = entry.doing("list", networks)?;
        let files = Files::in_dir(entry.path());
        if files.path(file::HOSTS).is_dir() {
            found.insert(entry.file_name().to_string_lossy().into_owned(), files);
        }
    }
    Ok(found)
}

fn held(files: &Files, container: &str) -> Option<String> {
    fs::read_to_string(files.path(file::HOSTS).join(container)).ok()
}

/// The file of a container in the form of `--dhcp-host`; `None` when it has no interface on the bridge.
fn text(bridge: &str, wanted: &[Reservation]) -> Option<String> {
    let mut text = String::new();
    for Reservation { hwaddr, hostname, ipv4, ipv6, .. } in wanted.iter().filter(|it| it.bridge == bridge) {
        let ipv4 = ipv4.map(|address| format!(",{address}")).unwrap_or_default();
        let ipv6 = ipv6.map(|address| format!(",[{address}]")).unwrap_or_default();
        let _never_fails = writeln!(text, "{hwaddr}{ipv4}{ipv6},{hostname}");
    }
    (!text.is_empty()).then_some(text)
}

/// The server itself would take the last line with an address, and only say so in its log.
fn must_be_free<'a>(
    files: &Files,
    container: &str,
    wanted: impl Iterator<Item = &'a Reservation>,
) -> Result<(), HostError> {
    let ipv4 = |it: &Reservation| it.ipv4.map(|address| address.to_string());
    let ipv6 = |it: &Reservation| it.ipv6.map(|address| format!("[{address}]"));
    let addresses: Vec<String> = wanted.flat_map(|it| [ipv4(it), ipv6(it)]).flatten().collect();
    if addresses.is_empty() {
        return Ok(());
    }
    let hosts = files.path(file::HOSTS);
    for entry in fs::read_dir(&hosts).doing("list", &hosts)? {
        let other = entry.doing("list", &hosts)?.file_name().to_string_lossy().into_owned();
        let text = held(files, &other).filter(|_| other != container).unwrap_or_default();
        if let Some(taken) = text.split([',', '\n']).find(|word| addresses.iter().any(|address| address == word)) {
            let cause = match project(&other) == project(container) {
                true => format!("{taken} is the address of the container `{other}`"),
                false => format!("{taken} is the address of a container of another project"),
            };
            return Err(HostError::permanent(
                format!("reserve an address for `{container}`"),
                ReasonCode::AddressInUse,
                cause,
            )
            .hinting("give one of them another address"));
        }
    }
    Ok(())
}

/// Refuses the hardware address of a container of another project, and the address that it has leased.
fn must_spare_other_projects(files: &Files, container: &str, wanted: &Reservation) -> Result<(), HostError> {
    let leased = leases::read(&fs::read_to_string(files.path(file::LEASES)).unwrap_or_default());
    let holders = leased.into_iter().filter(|lease| wanted.ipv4.is_some_and(|address| lease.address == address));
    let hwaddrs: Vec<String> = holders.map(|lease| lease.hwaddr).chain([wanted.hwaddr.to_string()]).collect();
    let has_one =
        |text: String| text.split([',', '\n']).any(|word| !word.is_empty() && hwaddrs.iter().any(|it| it == word));
    let hosts = files.path(file::HOSTS);
    for entry in fs::read_dir(&hosts).doing("list", &hosts)? {
        let other = entry.doing("list", &hosts)?.file_name().to_string_lossy().into_owned();
        if project(&other) != project(container) && held(files, &other).is_some_and(has_one) {
            let cause = "a container of another project has this `hwaddr` or `ipv4.address`";
            return Err(HostError::permanent(
                format!("reserve an address for `{container}`"),
                ReasonCode::AddressInUse,
                cause,
            )
            .hinting("choose another one"));
        }
    }
    Ok(())
}

fn project(container: &str) -> Option<&str> {
    container.rsplit_once('_').map(|(project, _)| project)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reservation(last: u8, ipv4: Option<&str>) -> Reservation {
        Reservation {
            bridge: "br0".to_owned(),
            hwaddr: seedbed_host::Mac([0, 0x16, 0x3e, 0, 0, last]),
            hostname: format!("c{last}"),
            ipv4: ipv4.map(|address| address.parse().expect("an address")),
            ipv6: None,
        }
    }

    #[test]
    fn a_container_has_a_file_with_its_interfaces_while_it_has_some() {
        let dir = tempfile::tempdir().expect("a directory");
        let (networks, hosts) = (dir.path(), dir.path().join("br0").join(file::HOSTS));
        let one =
            [Reservation { ipv6: Some("fd42::9".parse().expect("an address")), ..reservation(1, Some("10.0.0.9")) }];
        assert_eq!(state(networks, "c1", &one).expect("looked"), ServiceState::Absent, "there is no server");
        reserve(networks, "c1", &one).expect("nothing to do");
        fs::create_dir_all(&hosts).expect("the directory of a server");
        assert_eq!(state(networks, "c1", &one).expect("looked"), ServiceState::Otherwise);
        reserve(networks, "c1", &one).expect("reserved");
        let line = fs::read_to_string(hosts.join("c1")).expect("a file");
        assert_eq!(line, "00:16:3e:00:00:01,10.0.0.9,[fd42::9],c1\n");
        assert_eq!(state(networks, "c1", &one).expect("looked"), ServiceState::AsDesired);
        let taken = reserve(networks, "c2", &[reservation(2, Some("10.0.0.9"))]).expect_err("c1 has it");
        assert_eq!(
            (taken.reason, taken.cause.as_str()),
            ("AddressInUse", "10.0.0.9 is the address of the container `c1`")
        );
        reserve(networks, "c2", &[reservation(2, None)]).expect("any address");
        reserve(networks, "c1", &[]).expect("released");
        assert_eq!(state(networks, "c1", &[]).expect("looked"), ServiceState::Absent);
        reserve(networks, "c2", &[reservation(2, Some("10.0.0.9"))]).expect("it is free now");
        assert_eq!(fs::read_dir(dir.path().join("br0")).expect("a list").count(), 1, "nothing else is left");
    }
}
