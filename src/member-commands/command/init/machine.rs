//! What the server has already. Defaults come from it, and answers are checked against it.

use std::net::{IpAddr, SocketAddr, TcpListener};

use serde_json::Value;

use crate::session::{Session, failure};
use seedbed_api::joining::{CHOICES, InitChoices};
use seedbed_api::{Environment, Profile};
use seedbed_kinds::tables::value::address_fault;
use seedbed_model::address_covers;
use seedbed_model::with_port;
use seedbed_terminal::failure::Failure;

/// The port of an address without one.
pub const PORT: u16 = 8443;

/// The server before the init.
pub struct Machine {
    /// Its name and the addresses that it listens on.
    pub environment: Environment,
    /// The names of its storage pools.
    pub pools: Vec<String>,
    /// The names of its networks and interfaces.
    pub networks: Vec<String>,
    /// Whether the default profile has a root disk.
    pub has_root: bool,
    /// Whether the default profile has an interface.
    pub has_nic: bool,
    choices: InitChoices,
}

impl Machine {
    /// Asks the daemon.
    pub async fn read(session: &Session) -> Result<Self, Failure> {
        let profile: Profile = session.client.get("/1.0/profiles/default").await.map_err(failure)?;
        Ok(Self {
            environment: session.client.server().await.map_err(failure)?.environment.unwrap_or_default(),
            pools: names(session, "/1.0/storage-pools?recursion=1").await?,
            networks: names(session, "/1.0/networks?recursion=1").await?,
            has_root: profile.devices.values().any(|device| device.value("path") == Some("/")),
            has_nic: profile.devices.values().any(|device| device.value("type") == Some("nic")),
            choices: session.client.get(CHOICES).await.map_err(failure)?,
        })
    }

    /// The likeliest address for other members; empty when there is none.
    pub fn address(&self) -> String {
        let own = self.choices.addresses.iter().filter_map(|address| address.parse::<IpAddr>().ok());
        let own = own.map(|address| SocketAddr::new(address, PORT).to_string());
        let mut all = self.environment.addresses.iter().cloned().chain(own);
        all.find(|address| self.member_address_fault(address).is_none()).unwrap_or_default()
    }

    /// Why other members could not reach this one there.
    pub fn member_address_fault(&self, address: &str) -> Option<String> {
        address_fault(address).map(str::to_owned).or_else(|| self.listen_fault(address))
    }

    /// Why the daemon could not listen there.
    pub fn listen_fault(&self, address: &str) -> Option<String> {
        let address = with_port(address);
        if self.environment.addresses.iter().any(|open| address_covers(open, &address)) {
            return None;
        }
        // The daemon may have rights that this command lacks.
        let cause = TcpListener::bind(&address).err().filter(|it| it.kind() != std::io::ErrorKind::PermissionDenied)?;
        Some(format!("this machine cannot listen on {address}: {cause}"))
    }

    /// The storage drivers that work here, as a list for people.
    pub fn drivers(&self) -> String {
        let usable = self.choices.drivers.iter().filter(|(_, missing)| missing.is_none());
        usable.map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(", ")
    }

    /// Why a storage driver does not work here.
    pub fn driver_fault(&self, driver: &str) -> Option<String> {
        match self.choices.drivers.get(driver) {
            Some(missing) => missing.as_ref().map(|missing| format!("the driver {driver} needs {missing}")),
            None => Some(format!("there is no driver `{driver}`: choose one of {}", self.drivers())),
        }
    }

    /// The first name of a bridge that is free.
    pub fn bridge_name(&self) -> String {
        let mut names = (0..=self.networks.len()).map(|number| format!("lxdbr{number}"));
        names.find(|name| !self.networks.contains(name)).unwrap_or_default()
    }
}

async fn names(session: &Session, path: &str) -> Result<Vec<String>, Failure> {
    let all: Vec<Value> = session.client.get(path).await.map_err(failure)?;
    Ok(all.iter().filter_map(|object| object["name"].as_str().map(str::to_owned)).collect())
}
