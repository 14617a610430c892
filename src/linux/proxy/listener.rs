//! The sockets at which the clients of a proxy device arrive.

use std::io;
use std::net::{TcpListener, UdpSocket};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::fs::FileTypeExt;
use std::os::unix::net::{SocketAddr, UnixDatagram, UnixListener};

use rustix::fs::Mode;

use crate::namespaces::make_files_as;
use seedbed_host::{Account, Protocol, Proxy, ProxySocket};

/// One socket.
pub enum Listener {
    Tcp(TcpListener),
    Udp(UdpSocket),
    Unix(UnixListener),
}

impl Listener {
    /// Listens on every port of a device, in their order. The file of a Unix socket belongs to `owner`.
    pub fn all(proxy: &Proxy, owner: Account) -> io::Result<Vec<Self>> {
        // The file is made as it is to be: afterwards a link could stand in its place.
        rustix::process::umask(Mode::from_raw_mode(!proxy.socket_mode & 0o777));
        make_files_as(owner)?;
        let bind = |at: ProxySocket| {
            let failed = |cause| io::Error::other(format!("cannot listen on {at}: {cause}"));
            Self::bind(proxy.listen.protocol, &at).map_err(failed)
        };
        proxy.listen.endpoints().map(bind).collect()
    }

    fn bind(protocol: Protocol, at: &ProxySocket) -> io::Result<Self> {
        match at {
            ProxySocket::Ip(at) if protocol == Protocol::Udp => UdpSocket::bind(at).map(Self::Udp),
            ProxySocket::Ip(at) => TcpListener::bind(at).map(Self::Tcp),
            ProxySocket::Unix(path) => match path.strip_prefix('@') {
                Some(name) => UnixListener::bind_addr(&SocketAddr::from_abstract_name(name)?).map(Self::Unix),
                None => remove_if_stale(path).and_then(|()| UnixListener::bind(path)).map(Self::Unix),
            },
        }
    }
}

/// Removes the file of a socket on which nobody listens any more, and nothing else.
pub fn remove_if_stale(path: &str) -> io::Result<()> {
    if !std::fs::symlink_metadata(path).is_ok_and(|found| found.file_type().is_socket()) {
        return Ok(());
    }
    // A datagram socket neither waits for a server nor is noticed by it: one that lives is of the wrong type.
    match UnixDatagram::unbound()?.connect(path) {
        Err(cause) if cause.kind() == io::ErrorKind::ConnectionRefused => std::fs::remove_file(path),
        Ok(()) | Err(_) => Ok(()),
    }
}
