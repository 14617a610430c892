//! The interfaces of a container, as it sees them itself.

use std::fs::File;
use std::os::fd::AsFd;

use rtnetlink::LinkUnspec;
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use crate::network::{Handle, links_through, open_netlink};
use crate::process::Process;
use seedbed_host::{HostError, Link};
use seedbed_model::ReasonCode;

/// The interfaces that a process sees.
pub async fn links_of(pid: i32) -> Result<Vec<Link>, HostError> {
    let [links, addresses] = sockets_of(pid).await?;
    links_through(&links, &addresses).await
}

/// Switches on an interface of the container whose first process is `init`.
pub async fn bring_up(init: Process, name: &str, doing: &str) -> Result<(), HostError> {
    let [links, _] = sockets_of(init.pid).await?;
    if !init.runs() {
        return Err(HostError::transient(doing, ReasonCode::NotRunning, "it has just ended"));
    }
    let request = links.link().set(LinkUnspec::new_with_name(name).up().build());
    request.execute().await.map_err(|cause| HostError::transient(doing, ReasonCode::NetlinkFailed, cause))
}

async fn sockets_of(pid: i32) -> Result<[Handle; 2], HostError> {
    let doing = format!("look at the interfaces of process {pid}");
    let network = File::open(format!("/proc/{pid}/ns/net"));
    sockets_in(&network.map_err(|cause| HostError::transient(&doing, ReasonCode::NetlinkFailed, cause))?, &doing).await
}

/// Two netlink sockets in a network namespace.
pub async fn sockets_in(network: &File, doing: &str) -> Result<[Handle; 2], HostError> {
    let failed = |cause: &dyn std::fmt::Display| HostError::transient(doing, ReasonCode::NetlinkFailed, cause);
    let (answer, answered) = tokio::sync::oneshot::channel();
    let (runtime, network) = (tokio::runtime::Handle::current(), network.try_clone().map_err(|cause| failed(&cause))?);
    // A socket belongs to the network that its thread is in when it is opened. No other work may meet this thread there.
    let opened = std::thread::Builder::new().name("container-network".to_owned()).spawn(move || {
        let _entered = runtime.enter();
        let entered = move_into_link_name_space(network.as_fd(), Some(LinkNameSpaceType::Network));
        let _nobody_waits = answer.send(entered.map(|()| Ok([open_netlink()?, open_netlink()?])));
    });
    opened.map_err(|cause| failed(&cause))?;
    answered.await.map_err(|cause| failed(&cause))?.map_err(|cause| failed(&cause))?
}
