//! `seedbed init --auto` and `--minimal`: a server that can run instances, without questions.

use std::net::{IpAddr, SocketAddr};

use clap::Args;

use super::draft::{self, Draft};
use super::machine::{Machine, PORT};
use seedbed_model::{Config, Secret};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

// The options of `--auto`, with the names that they have in LXD.
#[derive(Args, Debug)]
pub struct AutoArgs {
    /// With --auto: the address to listen on; none by default
    #[arg(long, value_name = "IP")]
    network_address: Option<IpAddr>,
    /// With --auto: the port to listen on; 8443 by default
    #[arg(long, requires = "network_address", value_name = "PORT")]
    network_port: Option<u16>,
    /// With --auto: the password with which clients become trusted. Other users of the machine can see it here
    #[arg(long, requires = "network_address", value_name = "PASSWORD")]
    trust_password: Option<String>,
    /// With --auto: the driver of the storage pool; dir by default
    #[arg(long, value_name = "DRIVER")]
    storage_backend: Option<String>,
    /// With --auto: create the pool on this empty disk
    #[arg(long, requires = "storage_backend", value_name = "DEVICE")]
    storage_create_device: Option<String>,
    /// With --auto: create the pool in a loop file of this size in GiB
    #[arg(long, requires = "storage_backend", conflicts_with = "storage_create_device", value_name = "SIZE")]
    storage_create_loop: Option<u32>,
}

impl AutoArgs {
    /// Whether any of them is given.
    pub fn is_given(&self) -> bool {
        self.network_address.is_some() || self.storage_backend.is_some()
    }

    /// What the options ask for, and what the default profile still lacks.
    pub fn draft(&self, machine: &Machine) -> Result<Draft, Failure> {
        let mut draft = Draft::default();
        if let Some(address) = self.network_address {
            draft.address = SocketAddr::new(address, self.network_port.unwrap_or(PORT)).to_string();
            draft.password = Secret::new(self.trust_password.clone().unwrap_or_default());
        }
        if !machine.has_root || self.storage_backend.is_some() {
            let driver = self.storage_backend.as_deref().unwrap_or("dir");
            let own = self.pool_keys();
            if driver == "dir" && !own.is_empty() {
                return Err(Failure::usage("a dir storage pool cannot use a disk or a loop file"));
            }
            if let Some(fault) = machine.driver_fault(driver) {
                return Err(Failure::new(Exit::Failed, fault).untouched("Nothing was changed."));
            }
            draft.add_pool(draft::pool("default", driver, own), !machine.has_root);
        }
        if !machine.has_nic {
            draft.add_bridge(draft::bridge(&machine.bridge_name(), "auto", "auto"), true);
        }
        Ok(draft)
    }

    fn pool_keys(&self) -> Config {
        let mut own = Config::default();
        if let Some(device) = &self.storage_create_device {
            own.insert("source".to_owned(), device.clone());
        }
        if let Some(size_gib) = self.storage_create_loop {
            own.insert("size".to_owned(), format!("{size_gib}GiB"));
        }
        own
    }
}
