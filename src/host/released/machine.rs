//! The frozen traits of pools, networks and hardware.

use std::future::{pending, ready};
use std::path::PathBuf;
use std::sync::Arc;

use super::frozen_trait::{Adapted, Shared};
use crate::hardware::{Resources, SystemLoad};
use crate::{
    BridgePart, BridgeStep, DesiredBridge, DesiredPool, Disturbance, DriverState, HostError, HostFuture, Lease, Link,
    ObservedBridge, ObservedPool, PoolStep, PoolUsage, RejectedSetting, Reservation, ServiceState,
};
use seedbed_model::{DiskSpace, ReasonCode};

frozen_trait! {
    /// The storage pools of one machine.
    Storage = crate::Storage;
    unchanged {
        /// All storage drivers, each with its version or with what it lacks.
        fn drivers() -> HostFuture<'a, Vec<DriverState>>;
        /// The state of a pool; `None` when nothing of it exists.
        fn observe(pool: &'a DesiredPool) -> HostFuture<'a, Option<ObservedPool>>;
        /// Fails when the source of a new pool is missing or holds foreign data.
        fn judge(pool: &'a DesiredPool) -> HostFuture<'a, ()>;
        /// Does one step, which may be repeated after a crash.
        fn act(pool: &'a DesiredPool, step: &'a PoolStep) -> HostFuture<'a, ()>;
        /// The disk usage of a pool.
        fn usage(pool: &'a DesiredPool) -> HostFuture<'a, PoolUsage>;
        /// Waits until a pool has lost a part. The default waits forever.
        fn disturbed() -> Disturbance<'a> = Box::pin(pending());
    }
    changed(this) {}
    adapted {}
}

frozen_trait! {
    /// The networks of one machine.
    HostNetwork = crate::HostNetwork;
    unchanged {
        /// The state of a bridge; `None` when nothing of this name exists.
        fn observe(bridge: &'a DesiredBridge) -> HostFuture<'a, Option<ObservedBridge>>;
        /// Does one step, which may be repeated after a crash.
        fn act(bridge: &'a DesiredBridge, step: &'a BridgeStep) -> HostFuture<'a, ()>;
        /// A setting that the programs of the machine reject.
        fn judge(bridge: &'a DesiredBridge) -> HostFuture<'a, Option<RejectedSetting>>;
        /// Fails when an interface cannot be attached to a bridge.
        fn attachable(bridge: &'a DesiredBridge, port: &'a str) -> HostFuture<'a, ()>;
        /// The traffic of a bridge that other firewalls drop. The default is none.
        fn blocked_by_firewall(bridge: &'a DesiredBridge) -> HostFuture<'a, Option<String>> = Box::pin(ready(Ok(None)));
        /// Every interface, in the order of their names.
        fn links() -> HostFuture<'a, Vec<Link>>;
        /// The interface of this name.
        fn link(name: &'a str) -> HostFuture<'a, Option<Link>>;
        /// The DHCP leases of a bridge.
        fn leases(bridge: &'a str) -> HostFuture<'a, Vec<Lease>>;
        /// Compares the DHCP reservations of a container with the wanted ones.
        fn reserved(container: &'a str, wanted: &'a [Reservation]) -> HostFuture<'a, ServiceState>;
        /// Replaces the DHCP reservations of a container.
        fn reserve(container: &'a str, wanted: &'a [Reservation]) -> HostFuture<'a, ()>;
        /// Waits until a bridge was changed from outside. The default waits forever.
        fn disturbed() -> Disturbance<'a> = Box::pin(pending());
    }
    changed(this) {}
    adapted {
        fn has_part<'a>(&'a self, _: &'a str, part: &'a BridgePart) -> HostFuture<'a, bool> {
            Box::pin(ready(Ok(part.is_empty())))
        }

        fn set_part<'a>(&'a self, bridge: &'a str, part: &'a BridgePart) -> HostFuture<'a, ()> {
            let doing = format!("{part} (bridge `{bridge}`)");
            Box::pin(ready(Err(HostError::permanent(doing, ReasonCode::Unsupported, "this host cannot do that"))))
        }
    }
}

frozen_trait! {
    /// The hardware of one machine.
    Hardware = crate::Hardware;
    unchanged {
        /// The processors, memory, disks and cards.
        fn resources() -> HostFuture<'a, Resources>;
        /// The load.
        fn load() -> HostFuture<'a, SystemLoad>;
        /// The space of the file system that has this path.
        fn disk_space(path: PathBuf) -> HostFuture<'a, DiskSpace>;
        /// Whether the machine has the hierarchy of cgroup v1. The default is no.
        fn has_cgroup_v1() -> bool = false;
    }
    changed(this) {}
    adapted {}
}
