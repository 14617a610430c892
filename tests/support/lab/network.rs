//! A bridge that connects the machines of one test.

use super::Namespace;

/// One /24 network.
pub struct Network {
    /// The namespace of the bridge `lab`. Its port `vN` leads to machine N.
    pub hub: Namespace,
}

impl Network {
    /// Creates a network without machines.
    pub fn create() -> Self {
        let hub = Namespace::create();
        hub.ip("link add lab up type bridge");
        Self { hub }
    }

    /// Creates a machine that has this address on `eth0`.
    pub fn add_machine(&self, number: usize, address: &str) -> Namespace {
        let machine = Namespace::create();
        self.hub.ip(&format!("link add v{number} type veth peer name eth0 netns {}", machine.name()));
        self.hub.ip(&format!("link set v{number} master lab up"));
        machine.ip(&format!("addr add {address}/24 dev eth0"));
        machine.ip("link set eth0 up");
        machine
    }

    /// Sets the port of a machine `up` or `down`.
    pub fn set_port(&self, number: usize, state: &str) {
        self.hub.ip(&format!("link set v{number} {state}"));
    }
}
