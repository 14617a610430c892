//! A bridge together with its optional parts, for one member. Pure.

use super::desired::{desired, invalid};
use super::fan::{self, FanPlace};
use super::settings::Settings;
use super::{NetworkSpec, acls, tunnels};
use crate::registry::Local;
use seedbed_host::{AclFilter, BridgePart, DesiredBridge, HostError, Link};

/// Everything that a member is to have of a bridge.
#[derive(Clone, Debug)]
pub struct WholeBridge {
    pub bridge: DesiredBridge,
    pub parts: [BridgePart; 3],
    /// The member's place in the fan, for a fan bridge.
    pub fan: Option<FanPlace>,
}

/// The parts of a bridge that has none.
pub const NO_PARTS: [BridgePart; 3] =
    [BridgePart::Acl(None), BridgePart::Relay(false), BridgePart::Tunnels(Vec::new())];

/// The desired state. Only a fan bridge depends on `links`, the interfaces of the member.
pub fn whole(local: &Local<NetworkSpec>, links: &[Link]) -> Result<WholeBridge, HostError> {
    let fan = fan::is_fan(&local.spec.config).then(|| FanPlace::find(local, links)).transpose()?;
    let mut standard = local.clone();
    standard.config.extend(fan.iter().flat_map(|place| place.keys().0));
    let (name, config) = (&local.key.name, standard.spec.config.overlaid(&standard.config));
    let mut tunnels = tunnels::tunnels(name, Settings(&config)).map_err(|wrong| invalid(local, wrong))?;
    if !tunnels.is_empty() && config.value("bridge.mtu").is_none() {
        standard.config.insert("bridge.mtu".to_owned(), tunnels::MTU.to_string());
    }
    tunnels.extend(fan.iter().map(|place| place.tunnel(local)));
    let rules = acls::entries(&local.key, Settings(&config), &local.inputs).map_err(|wrong| invalid(local, wrong))?;
    let filter = (!rules.is_empty()).then(|| AclFilter { fan: fan.as_ref().map(|_| fan::interface(name)), rules });
    let parts = [BridgePart::Acl(filter), BridgePart::Relay(fan.is_some()), BridgePart::Tunnels(tunnels)];
    Ok(WholeBridge { bridge: desired(&standard)?, parts, fan })
}
