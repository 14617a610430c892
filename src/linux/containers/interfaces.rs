//! The interfaces of a container, as it sees them itself.

use std::fs::File;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::fd::AsFd;

use rtnetlink::LinkUnspec;
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use tokio::net::{TcpSocket, TcpStream};

use crate::namespaces;
use crate::network::{Handle, links_through, open_netlink};
use crate::process::Process;
use seedbed_host::{ByteSink, ByteStream, HostError, Link, Reach};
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

/// Connects to a port of the container whose first process is `init`: on its loopback interface, or else on one of its own
/// addresses. The socket belongs to its network, so it reaches nothing that the container could not reach.
pub async fn connect(init: Process, port: u16) -> Result<(ByteStream, ByteSink), HostError> {
    let failed = |cause| HostError::transient(format!("connect to port {port}"), ReasonCode::IoFailed, cause);
    let network = namespaces::of(init, "net").map_err(failed)?;
    let mut connected = connect_in(&network, (Ipv4Addr::LOCALHOST, port).into()).await;
    if connected.is_err() {
        let own = links_of(init.pid).await?.into_iter().flat_map(|link| link.addresses);
        let own = own.filter(|address| address.scope == Reach::Global).map(|address| address.cidr.address);
        for address in [IpAddr::from(Ipv6Addr::LOCALHOST)].into_iter().chain(own) {
            if let Ok(stream) = connect_in(&network, (address, port).into()).await {
                connected = Ok(stream);
                break;
            }
        }
    }
    let (from, to) = connected.map_err(failed)?.into_split();
    Ok((Box::pin(from), Box::pin(to)))
}

async fn connect_in(network: &File, address: SocketAddr) -> io::Result<TcpStream> {
    let socket = namespaces::on_own_thread(|| {
        move_into_link_name_space(network.as_fd(), Some(LinkNameSpaceType::Network))?;
        if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }
    });
    socket?.connect(address).await
}

async fn sockets_of(pid: i32) -> Result<[Handle; 2], HostError> {
    let doing = format!("inspect the interfaces of process {pid}");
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
