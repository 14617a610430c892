//! New addresses of members: their checks, what they change in the database, and the file that has them until then.

use std::net::{ToSocketAddrs as _, UdpSocket};

use crate::rewrite::name_of;
use seedbed_api::ApiError;
use seedbed_kinds::tables::value::address_fault;
use seedbed_membership::durable;
use seedbed_membership::error::api_error;
use seedbed_membership::state_dir::StateDir;
use seedbed_model::with_port;
use seedbed_model::{Change, Config, Object, decode};
use seedbed_service::cluster::listen::moved;
use seedbed_service::objects::records;
use seedbed_service::peers::address_change::AddressChange;
use seedbed_service::{HTTPS_ADDRESS, listen_keys};

const FILE: &str = "address-changes.json";

/// The changes that the database does not have yet.
pub fn read(dir: &StateDir) -> Result<Vec<AddressChange>, ApiError> {
    let path = dir.path(FILE);
    let Some(text) = durable::read(&path).map_err(|error| api_error(&error))? else { return Ok(Vec::new()) };
    decode::text(&text).map_err(|cause| {
        ApiError::failed(format!(
            "`{}` cannot be read ({cause}): remove it, and run `seedbed cluster edit`",
            path.display()
        ))
    })
}

/// Replaces them.
pub fn write(dir: &StateDir, changes: &[AddressChange]) -> Result<(), ApiError> {
    let written = match changes {
        [] => durable::remove(&dir.path(FILE)),
        _ => durable::write(&dir.path(FILE), &serde_json::json!(changes).to_string(), 0o600),
    };
    written.map_err(|error| api_error(&error))
}

/// Whether a change concerns the member with this record.
pub fn concerns(change: &AddressChange, member: &Object) -> bool {
    change.is_of(member.spec.text("certificate"), member.spec.text("address"))
}

/// The address that a member has.
pub fn of(member: &Object, changes: &[AddressChange]) -> String {
    let change = changes.iter().find(|change| concerns(change, member));
    change.map_or(member.spec.text("address"), |change| change.to.as_str()).to_owned()
}

/// Notes that a member has the address `to`.
pub fn set(changes: &mut Vec<AddressChange>, member: &Object, to: &str) {
    let (certificate, from) = (member.spec.text("certificate").to_owned(), member.spec.text("address").to_owned());
    changes.retain(|change| change.certificate != certificate);
    if from != to {
        changes.push(AddressChange { certificate, from, to: to.to_owned() });
    }
}

/// The address with its port, if `member` may have it.
pub fn checked(address: &str, member: &Object, all: &[&Object]) -> Result<String, ApiError> {
    let (name, address) = (&member.key.name, with_port(address));
    let no_port = address.ends_with(":0").then_some("nobody can connect to port 0");
    if let Some(fault) = address_fault(&address).or(no_port) {
        return Err(ApiError::bad_request(format!("`{address}` is not an address for {name}: {fault}")));
    }
    match all
        .iter()
        .find(|other| other.key != member.key && seedbed_model::is_same_address(other.spec.text("address"), &address))
    {
        Some(other) => Err(ApiError::conflict(format!(
            "{name} cannot have {address} while the database lists {} there: move it to another address or port first",
            other.key.name
        ))),
        None => Ok(address),
    }
}

/// Refuses an address at which the daemon of this machine could not listen.
pub fn require_local(address: &str) -> Result<(), ApiError> {
    if address.to_socket_addrs().is_ok_and(|mut all| all.any(|it| UdpSocket::bind((it.ip(), 0)).is_ok())) {
        return Ok(());
    }
    Err(ApiError::bad_request(format!("{address} is not an address of this machine: give one with --address")))
}

/// Unsets the keys with addresses of another machine, with which no daemon would start here, and says so.
pub fn unset_foreign(own: &mut Config) -> Vec<String> {
    let mut foreign = listen_keys(own);
    foreign.retain(|_, address| !address.starts_with(':') && require_local(&with_port(address)).is_err());
    own.retain(|key, _| !foreign.contains_key(key));
    foreign
        .iter()
        .map(|(key, address)| format!("{key} is unset: {address} is not an address of this machine."))
        .collect()
}

/// The changes of a member's record, and of its keys in the server configuration.
pub fn changes(member: &Object, server: Option<&Object>, to: &str) -> Vec<Change> {
    let (from, mut spec) = (member.spec.text("address"), member.spec.clone());
    // A standalone server only has the address that it listens on.
    if !from.is_empty() {
        spec.0.insert("address".to_owned(), to.into());
    }
    let configured = server.map(|server| {
        let mut configs = server.member_configs();
        let own = configs.entry(name_of(member)).or_default();
        *own = if from.is_empty() { own.overlaid(&Config::from([(HTTPS_ADDRESS, to)])) } else { moved(own, from, to) };
        records::revised(server, server.spec.clone(), configs)
    });
    [records::revised(member, spec, Default::default())].into_iter().chain(configured).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_service::CLUSTER_ADDRESS;
    use seedbed_service::METRICS_ADDRESS;

    #[test]
    fn ports_on_the_old_host_move_along_and_others_stay() {
        let (from, to) = ("10.0.0.1:8443", "[fd00::1]:9443");
        for (before, after) in [(from, to), (":8443", ":8443"), ("10.0.0.1:443", "[fd00::1]:443"), ("h:1", "h:1")] {
            let own = Config::from([(HTTPS_ADDRESS, before), (METRICS_ADDRESS, "10.0.0.1")]);
            let wanted = Config::from([(HTTPS_ADDRESS, after), (CLUSTER_ADDRESS, to), (METRICS_ADDRESS, "[fd00::1]")]);
            assert_eq!(moved(&own, from, to), wanted);
        }
    }
}
