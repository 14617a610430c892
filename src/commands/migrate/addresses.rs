//! Keeps the addresses of containers: their hardware addresses, and the IPv4 addresses that they have leased.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::draft::{Arrival, is_of};
use super::origin::SourceServer;
use crate::session::failure;
use seedbed_api::paths::escape;
use seedbed_host::Cidr;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::network::Network;
use seedbed_model::{Config, Desired, Key, ProjectName, Spec};
use seedbed_terminal::failure::Failure;

const IPV4: &str = "ipv4.address";
const HWADDR: &str = "hwaddr";
/// With another ID, cloud-init would set a container up again, and replace its host keys.
const CLOUD_INIT_ID: &str = "volatile.cloud-init.instance-id";

/// Declares the addresses and the cloud-init IDs of all instances.
pub async fn keep(desired: &mut Desired, origin: &SourceServer, arrival: &Arrival) -> Result<(), Failure> {
    // A server shows the leases of one project at a time.
    let mut leases: BTreeMap<(Key, ProjectName), Vec<Value>> = BTreeMap::new();
    for (key, declared) in desired.objects.iter_mut().filter(|(key, _)| is_of(key, Instance::KIND)) {
        if let Some(id) = origin.answer(key)["config"][CLOUD_INIT_ID].as_str() {
            declared.spec.set_config(&declared.spec.config().overlaid(&Config::from([(CLOUD_INIT_ID, id)])));
        }
        for (name, device) in origin.devices(key).filter(|(_, device)| device.value("type") == Some("nic")) {
            let volatile = format!("volatile.{name}.{HWADDR}");
            let generated = origin.answer(key)["config"][&volatile].as_str();
            let Some(hwaddr) = device.value(HWADDR).or(generated) else { continue };
            if device.value(HWADDR).is_none() {
                declared
                    .spec
                    .set_config(&declared.spec.config().overlaid(&Config::from([(volatile.as_str(), hwaddr)])));
            }
            let network = device.value("network").or(device.value("parent")).unwrap_or_default();
            let network = origin.effective(&Key::in_project(Network::KIND, &key.project, network));
            if device.value(IPV4).is_some() || origin.answer(&network)["type"] != "bridge" {
                continue;
            }
            let subnet = subnet(&network, origin, arrival);
            let list = (network, key.project.clone());
            if !leases.contains_key(&list) {
                let path = format!("/1.0/networks/{}/leases?project={}", escape(&list.0.name), escape(list.1.as_str()));
                let all: Option<Vec<Value>> = origin.client.get(&path).await.map_err(failure)?;
                leases.insert(list.clone(), all.unwrap_or_default());
            }
            if let Some(address) = subnet.and_then(|subnet| leased(&leases[&list], hwaddr, subnet)) {
                pin(&mut declared.spec, (name, &device), address);
            }
        }
    }
    Ok(())
}

/// The subnet that a network will have here.
fn subnet(network: &Key, origin: &SourceServer, arrival: &Arrival) -> Option<Cidr> {
    let spec = arrival.held.get(network).or_else(|| Some(&origin.state.get(network)?.spec))?;
    spec.config().value(IPV4)?.parse().ok()
}

/// The address in a subnet that is leased to an interface.
fn leased<'a>(leases: &'a [Value], hwaddr: &str, subnet: Cidr) -> Option<&'a str> {
    let own = leases.iter().filter(|lease| lease[HWADDR].as_str().is_some_and(|it| it.eq_ignore_ascii_case(hwaddr)));
    own.filter_map(|lease| lease["address"].as_str()).find(|it| it.parse().is_ok_and(|it| subnet.contains(it)))
}

/// Gives an interface a fixed address. One that came from a profile becomes the instance's own.
fn pin(spec: &mut Spec, (name, device): (&str, &Config), address: &str) {
    let own = &mut spec.0.entry("devices").or_insert(Value::Null)[name];
    if own.is_null() {
        *own = json!(device);
    }
    own[IPV4] = address.into();
}
