//! Passes on connections: TCP and Unix sockets, each to either.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use rustix::net::sockopt::set_socket_keepalive;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream, UnixListener, UnixStream};
use tokio::sync::Semaphore;

use seedbed_host::{ProxySocket, task};

/// The connections of one device at a time; further ones wait. This process is outside of the container's limits.
static CONNECTIONS: Semaphore = Semaphore::const_new(8192);

/// The pause after a client could not be accepted: without free file descriptors the next try would fail at once.
const PAUSE: Duration = Duration::from_millis(50);

/// Leads the clients of a TCP socket to `to`, for ever.
pub async fn from_tcp(listener: std::net::TcpListener, to: ProxySocket, sends_header: bool) -> io::Result<()> {
    listener.set_nonblocking(true)?;
    let listener = TcpListener::from_std(listener)?;
    loop {
        let accepted = listener.accept().await.and_then(|(client, from)| {
            let at = client.local_addr()?;
            Ok((tuned(client)?, sends_header.then(|| header(from, at))))
        });
        admit(accepted, &to).await?;
    }
}

/// Leads the clients of a Unix socket to `to`, for ever.
pub async fn from_unix(
    listener: std::os::unix::net::UnixListener,
    to: ProxySocket,
    sends_header: bool,
) -> io::Result<()> {
    listener.set_nonblocking(true)?;
    let listener = UnixListener::from_std(listener)?;
    loop {
        let header = sends_header.then(|| "PROXY UNKNOWN\r\n".to_owned());
        admit(listener.accept().await.map(|(client, _)| (client, header)), &to).await?;
    }
}

async fn admit<C>(accepted: io::Result<(C, Option<String>)>, to: &ProxySocket) -> io::Result<()>
where
    C: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let Ok((client, header)) = accepted else {
        tokio::time::sleep(PAUSE).await;
        return Ok(());
    };
    let (place, to) = (CONNECTIONS.acquire().await.map_err(io::Error::other)?, to.clone());
    task::spawn(async move {
        let _the_client_sees_the_end = pass_on(client, header, to).await;
        drop(place);
    });
    Ok(())
}

async fn pass_on(
    mut client: impl AsyncRead + AsyncWrite + Unpin,
    header: Option<String>,
    to: ProxySocket,
) -> io::Result<()> {
    match to {
        ProxySocket::Ip(to) => {
            let mut server = tuned(TcpStream::connect(to).await?)?;
            server.write_all(header.unwrap_or_default().as_bytes()).await?;
            copy_bidirectional(&mut client, &mut server).await.map(drop)
        }
        ProxySocket::Unix(path) => {
            let path = path.strip_prefix('@').map_or_else(|| path.clone(), |name| format!("\0{name}"));
            copy_bidirectional(&mut client, &mut UnixStream::connect(path).await?).await.map(drop)
        }
    }
}

/// Holds nothing back, and finds out by itself when the other end has vanished.
fn tuned(stream: TcpStream) -> io::Result<TcpStream> {
    stream.set_nodelay(true)?;
    set_socket_keepalive(&stream, true)?;
    Ok(stream)
}

/// The first line of the PROXY protocol.
fn header(client: SocketAddr, at: SocketAddr) -> String {
    let (from, to) = (client.ip().to_canonical(), at.ip().to_canonical());
    let family = if from.is_ipv4() { "TCP4" } else { "TCP6" };
    format!("PROXY {family} {from} {to} {} {}\r\n", client.port(), at.port())
}
