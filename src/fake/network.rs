//! Networks in memory, with the same states as real ones.

mod steps;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use self::steps::change;
use super::{Faults, persisted};
use seedbed_host::{
    BridgeFacts, BridgeMedium, BridgePart, BridgeStep, Counters, DesiredBridge, Disturbance, Family, HostError,
    HostFuture, HostNetwork, Lease, Link, LinkAddress, Mac, ObservedBridge, Reach, RejectedSetting, Reservation, Rules,
    Service, ServiceState,
};
use seedbed_model::{ReasonCode, Revision, decode};

/// The networks of a fake machine.
pub struct FakeNetwork {
    faults: Faults,
    file: Option<PathBuf>,
    machine: Mutex<Machine>,
    disturbance: Notify,
}

/// The state of a fake machine's networks. The interface `eth1` has no addresses and can be attached to bridges.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Machine {
    bridges: BTreeMap<String, FakeBridge>,
    links: BTreeMap<String, Link>,
    forwarded: BTreeSet<Family>,
    /// What is kept for each container.
    #[serde(default)]
    reserved: BTreeMap<String, Vec<Reservation>>,
    /// The parts that are not empty, with their bridges.
    #[serde(default)]
    parts: Vec<(String, BridgePart)>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct FakeBridge {
    interface: Option<(Revision, BridgeFacts)>,
    rules: Option<Rules>,
    service: Option<Service>,
    files: bool,
}

impl Default for Machine {
    fn default() -> Self {
        let links = [("lo", 1, "loopback"), ("eth0", 2, "physical"), ("eth1", 3, "physical")];
        let link = |(name, index, kind): (&str, u32, &str)| {
            (
                name.to_owned(),
                Link { name: name.to_owned(), index, kind: kind.to_owned(), mtu: 1500, up: true, ..Link::default() },
            )
        };
        Self {
            bridges: BTreeMap::new(),
            links: links.map(link).into(),
            forwarded: BTreeSet::new(),
            reserved: BTreeMap::new(),
            parts: Vec::new(),
        }
    }
}

impl FakeNetwork {
    /// A machine without networks, or with those of a file below `persisted`.
    pub fn new(faults: Faults, persisted: Option<&Path>) -> Self {
        let file = persisted.map(|dir| dir.join("fake-network.json"));
        let text = file.as_deref().and_then(|file| std::fs::read_to_string(file).ok());
        let machine = text.and_then(|text| decode::text(&text).ok()).unwrap_or_default();
        Self { faults, file, machine: Mutex::new(machine), disturbance: Notify::new() }
    }

    /// The settings of a bridge's interface; `None` when it does not exist.
    pub fn facts(&self, name: &str) -> Option<BridgeFacts> {
        let machine = self.machine();
        machine.bridges.get(name)?.interface.as_ref().map(|(_, facts)| facts.clone())
    }

    /// Changes the interface of a bridge behind the daemon's back.
    pub fn disturb(&self, name: &str, change: impl FnOnce(&mut BridgeFacts)) {
        if let Some((_, facts)) = self.machine().bridges.get_mut(name).and_then(|bridge| bridge.interface.as_mut()) {
            change(facts);
        }
    }

    /// What is kept for a container.
    pub fn reservations(&self, container: &str) -> Vec<Reservation> {
        self.machine().reserved.get(container).cloned().unwrap_or_default()
    }

    /// Adds an interface that no network uses.
    pub fn plug(&self, link: Link) {
        self.machine().links.insert(link.name.clone(), link);
    }

    /// Removes an interface.
    pub fn unplug(&self, name: &str) {
        self.machine().links.remove(name);
    }

    /// Ends the DHCP and DNS server of a bridge, as a crash does.
    pub fn crash_service(&self, name: &str) {
        if let Some(bridge) = self.machine().bridges.get_mut(name) {
            bridge.service = None;
        }
        self.disturbance.notify_one();
    }

    /// Simulates a restart of the machine: everything but files and foreign interfaces is lost.
    pub fn reboot(&self) {
        let mut machine = self.machine();
        machine.forwarded.clear();
        machine.parts.clear();
        for bridge in machine.bridges.values_mut() {
            *bridge = FakeBridge { files: bridge.files, ..FakeBridge::default() };
        }
    }

    fn machine(&self) -> MutexGuard<'_, Machine> {
        self.machine.lock()
    }

    fn observe_now(&self, desired: &DesiredBridge) -> Result<Option<ObservedBridge>, HostError> {
        self.faults.check("network.look", &desired.name)?;
        let machine = self.machine();
        let none = FakeBridge::default();
        let bridge = machine.bridges.get(&desired.name).unwrap_or(&none);
        let observed = ObservedBridge {
            medium: medium(desired, bridge, machine.links.get(&desired.name)),
            rules: compare(bridge.rules.as_ref(), desired.rules.as_ref()),
            service: compare(bridge.service.as_ref(), desired.service.as_ref()),
            not_forwarded: desired
                .forward
                .iter()
                .copied()
                .filter(|family| !machine.forwarded.contains(family))
                .collect(),
            files: bridge.files,
        };
        let is_empty =
            matches!(observed.medium, BridgeMedium::Absent) && bridge.rules.is_none() && bridge.service.is_none();
        Ok((!is_empty || observed.files).then_some(observed))
    }

    fn act_now(&self, desired: &DesiredBridge, step: &BridgeStep) -> Result<(), HostError> {
        self.faults.check(&format!("network.{}", operation(step)), &desired.name)?;
        let mut machine = self.machine();
        if let BridgeStep::Attach(port) = step {
            attachable(&machine, desired, port)?;
        }
        if let BridgeStep::Forward(family) = step {
            machine.forwarded.insert(*family);
        }
        let bridge = machine.bridges.entry(desired.name.clone()).or_default();
        change(bridge, desired, step);
        if *step == BridgeStep::Forget {
            machine.bridges.remove(&desired.name);
            machine.reserved.values_mut().for_each(|all| all.retain(|it| it.bridge != desired.name));
        }
        self.keep(&machine)
    }

    fn keep(&self, machine: &Machine) -> Result<(), HostError> {
        let Some(file) = &self.file else { return Ok(()) };
        let failed =
            |cause: String| HostError::transient(format!("write `{}`", file.display()), ReasonCode::Unwritable, cause);
        let text = serde_json::to_string_pretty(machine).map_err(|cause| failed(cause.to_string()))?;
        persisted::replace(file, text.as_bytes()).map_err(|cause| failed(cause.to_string()))
    }

    fn links_now(&self) -> Vec<Link> {
        let machine = self.machine();
        let made = machine.bridges.iter().zip(100..).filter_map(|((name, bridge), index)| {
            bridge.interface.as_ref().map(|(uid, facts)| shown(name, index, *uid, facts))
        });
        let mut all: Vec<Link> = machine.links.values().cloned().chain(made).collect();
        all.sort_by(|one, other| one.name.cmp(&other.name));
        all
    }
}

impl Machine {
    /// Those that are for bridges of the daemon.
    fn served(&self, wanted: &[Reservation]) -> Vec<Reservation> {
        wanted.iter().filter(|it| self.bridges.contains_key(&it.bridge)).cloned().collect()
    }
}

fn is_same_part((of, held): &(String, BridgePart), bridge: &str, part: &BridgePart) -> bool {
    of == bridge && held.emptied() == part.emptied()
}

fn medium(desired: &DesiredBridge, bridge: &FakeBridge, foreign: Option<&Link>) -> BridgeMedium {
    match (&bridge.interface, foreign) {
        (_, Some(link)) => BridgeMedium::Foreign { what: format!("an interface of kind {}", link.kind) },
        (Some((uid, facts)), None) if *uid == desired.uid => BridgeMedium::Ours(facts.clone()),
        (Some(_), None) => BridgeMedium::Foreign { what: format!("a bridge of an earlier network `{}`", desired.name) },
        (None, None) => BridgeMedium::Absent,
    }
}

fn compare<T: PartialEq>(have: Option<&T>, want: Option<&T>) -> ServiceState {
    match have {
        None => ServiceState::Absent,
        Some(_) if have == want => ServiceState::AsDesired,
        Some(_) => ServiceState::Otherwise,
    }
}

fn attachable(machine: &Machine, desired: &DesiredBridge, port: &str) -> Result<(), HostError> {
    let doing = format!("attach the interface `{port}` to the bridge `{}`", desired.name);
    match machine.links.get(port) {
        None => {
            Err(HostError::permanent(doing, ReasonCode::InterfaceMissing, format!("there is no interface `{port}`")))
        }
        Some(link) if link.addresses.iter().any(|address| address.scope == Reach::Global) => {
            Err(HostError::permanent(doing, ReasonCode::InterfaceInUse, format!("`{port}` has addresses of its own")))
        }
        Some(_) => Ok(()),
    }
}

fn shown(name: &str, index: u32, uid: Revision, facts: &BridgeFacts) -> Link {
    let address = |cidr: &_| LinkAddress { cidr: *cidr, scope: Reach::Global };
    Link {
        name: name.to_owned(),
        index,
        kind: "bridge".to_owned(),
        alias: Some(format!("seedbed:{uid}")),
        mtu: facts.mtu,
        hwaddr: Some(facts.hwaddr).filter(|mac| *mac != Mac::default()),
        up: facts.up,
        controller: None,
        addresses: facts.addresses.iter().map(address).collect(),
        counters: Counters::default(),
    }
}

/// The name of a step in [`FakeHost::fail`](super::FakeHost::fail): `network.make`.
fn operation(step: &BridgeStep) -> &'static str {
    match step {
        BridgeStep::Make => "make",
        BridgeStep::SetIpv6 { .. } => "set-ipv6",
        BridgeStep::SetMtu(_) => "set-mtu",
        BridgeStep::SetHwaddr(_) => "set-hwaddr",
        BridgeStep::Up => "up",
        BridgeStep::AddAddress(_) => "add-address",
        BridgeStep::DropAddress(_) => "drop-address",
        BridgeStep::AddRoute(_) => "add-route",
        BridgeStep::DropRoute(_) => "drop-route",
        BridgeStep::Forward(_) => "forward",
        BridgeStep::Attach(_) => "attach",
        BridgeStep::Detach(_) => "detach",
        BridgeStep::LoadRules => "load-rules",
        BridgeStep::DropRules => "drop-rules",
        BridgeStep::StartService => "start-service",
        BridgeStep::StopService => "stop-service",
        BridgeStep::Remove => "remove",
        BridgeStep::Forget => "forget",
    }
}

impl HostNetwork for FakeNetwork {
    fn observe<'a>(&'a self, bridge: &'a DesiredBridge) -> HostFuture<'a, Option<ObservedBridge>> {
        Box::pin(async move { self.observe_now(bridge) })
    }

    fn act<'a>(&'a self, bridge: &'a DesiredBridge, step: &'a BridgeStep) -> HostFuture<'a, ()> {
        Box::pin(async move {
            self.faults.pause(&format!("network.{}", operation(step)), &bridge.name).await;
            self.act_now(bridge, step)
        })
    }

    fn judge<'a>(&'a self, bridge: &'a DesiredBridge) -> HostFuture<'a, Option<RejectedSetting>> {
        let why = self.faults.check("network.judge", &bridge.name).err().map(|error| error.cause);
        let rejected = why.map(|why| RejectedSetting {
            doing: format!("start the DHCP and DNS server of the bridge `{}`", bridge.name),
            setting: "raw.dnsmasq".to_owned(),
            program: Some("dnsmasq".to_owned()),
            why,
            hint: None,
        });
        Box::pin(std::future::ready(Ok(rejected)))
    }

    fn attachable<'a>(&'a self, bridge: &'a DesiredBridge, port: &'a str) -> HostFuture<'a, ()> {
        Box::pin(async move { attachable(&self.machine(), bridge, port) })
    }

    /// A simulated machine has no other firewall.
    fn blocked_by_firewall<'a>(&'a self, _: &'a DesiredBridge) -> HostFuture<'a, Option<String>> {
        Box::pin(async { Ok(None) })
    }

    fn has_part<'a>(&'a self, bridge: &'a str, part: &'a BridgePart) -> HostFuture<'a, bool> {
        let held = self.machine().parts.iter().find(|held| is_same_part(held, bridge, part)).cloned();
        Box::pin(std::future::ready(Ok(held.map_or(part.is_empty(), |(_, held)| held == *part))))
    }

    fn set_part<'a>(&'a self, bridge: &'a str, part: &'a BridgePart) -> HostFuture<'a, ()> {
        Box::pin(async move {
            self.faults.check("network.set-part", bridge)?;
            let mut machine = self.machine();
            machine.parts.retain(|held| !is_same_part(held, bridge, part));
            machine.parts.extend((!part.is_empty()).then(|| (bridge.to_owned(), part.clone())));
            self.keep(&machine)
        })
    }

    fn links(&self) -> HostFuture<'_, Vec<Link>> {
        Box::pin(async move { self.faults.check("network.links", Faults::ANY).map(|()| self.links_now()) })
    }

    fn link<'a>(&'a self, name: &'a str) -> HostFuture<'a, Option<Link>> {
        Box::pin(async move {
            self.faults.check("network.link", name)?;
            Ok(self.links_now().into_iter().find(|link| link.name == name))
        })
    }

    fn leases<'a>(&'a self, bridge: &'a str) -> HostFuture<'a, Vec<Lease>> {
        Box::pin(async move { self.faults.check("network.leases", bridge).map(|()| Vec::new()) })
    }

    fn reserved<'a>(&'a self, container: &'a str, wanted: &'a [Reservation]) -> HostFuture<'a, ServiceState> {
        Box::pin(async move {
            self.faults.check("network.reserved", container)?;
            let (held, wanted) = (self.reservations(container), self.machine().served(wanted));
            Ok(match held == wanted {
                false => ServiceState::Otherwise,
                true if held.is_empty() => ServiceState::Absent,
                true => ServiceState::AsDesired,
            })
        })
    }

    fn reserve<'a>(&'a self, container: &'a str, wanted: &'a [Reservation]) -> HostFuture<'a, ()> {
        Box::pin(async move {
            self.faults.check("network.reserve", container)?;
            let mut machine = self.machine();
            let wanted = machine.served(wanted);
            machine.reserved.insert(container.to_owned(), wanted);
            self.keep(&machine)
        })
    }

    fn disturbed(&self) -> Disturbance<'_> {
        Box::pin(self.disturbance.notified())
    }
}
